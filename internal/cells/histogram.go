package cells

import (
	"encoding/base64"
	"errors"
	"fmt"

	"felix/internal/optional"
	"felix/internal/runrecord"
)

// ErrNoHistograms is returned by Cell.EndToEnd if Grouper.KeepHistograms was not set.
var ErrNoHistograms = errors.New("histograms were not kept: set KeepHistograms")

// EndToEnd returns the distribution of the end-to-end latency over all messages of the cell's trials (repeated runs of one
// benchmark case). It merges the trials' histograms, so the result has true percentiles rather than averages of percentiles.
// A percentile is nil if fewer than 10 samples lie beyond it.
//
// Trials that are not Used or have no histogram are skipped. If no trial remains, the distribution is empty.
//
// EndToEnd returns ErrNoHistograms if the histograms were not kept. It also fails if a histogram is damaged or has an
// unexpected range. It is safe for concurrent use.
func (c *Cell) EndToEnd() (runrecord.Distribution, error) {
	if !c.histogramsKept {
		return runrecord.Distribution{}, ErrNoHistograms
	}
	sum := mergers.Get().(*merger)
	defer mergers.Put(sum)
	sum.reset()
	mergedTrials := 0
	maxNs := int64(-1)
	for i := range c.Trials {
		t := &c.Trials[i]
		if t.histogram == nil || !t.Used() {
			continue
		}
		trialMaxNs, err := sum.add(t.histogram.packed)
		if err != nil {
			return runrecord.Distribution{}, fmt.Errorf("histogram of run %s: %w", t.RunID, err)
		}
		if t.histogram.maxNs >= 0 { // prefer the exact maximum
			trialMaxNs = t.histogram.maxNs
		}
		maxNs = max(maxNs, trialMaxNs)
		mergedTrials++
	}
	if mergedTrials == 0 {
		return runrecord.Distribution{}, nil
	}
	encoded, err := sum.encode()
	if err != nil {
		return runrecord.Distribution{}, fmt.Errorf("encode merged histogram: %w", err)
	}
	d := runrecord.Distribution{
		N: sum.n, HDR: &encoded,
		P50Ns: sum.percentile(500, maxNs), P90Ns: sum.percentile(900, maxNs),
		P99Ns: sum.percentile(990, maxNs), P999Ns: sum.percentile(999, maxNs),
	}
	if d.N > 0 {
		d.MaxNs = &maxNs
	}
	return d, nil
}

// trialHistogram is the latency histogram of one trial.
type trialHistogram struct {
	packed []byte // compressed, in the form that merger.add accepts
	maxNs  int64  // the exact maximum, which the histogram only approximates; -1 if unknown
}

// histogramOf returns the histogram of d, or nil if d is nil or has no histogram.
func histogramOf(d *runrecord.Distribution) *trialHistogram {
	if d == nil || d.HDR == nil || *d.HDR == "" {
		return nil
	}
	packed, err := base64.StdEncoding.DecodeString(*d.HDR)
	if err != nil {
		packed = nil // merger.add rejects nil, so EndToEnd reports the error
	}
	return &trialHistogram{packed: packed, maxNs: optional.Or(d.MaxNs, -1)}
}
