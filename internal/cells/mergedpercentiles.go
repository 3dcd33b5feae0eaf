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

// EndToEnd returns the distribution of the end-to-end latency over all messages of the cell's
// trials, the repeated runs of one benchmark case. It merges the trials' histograms, so the result
// has true percentiles rather than averages of percentiles. A percentile is nil if fewer than 10
// samples lie beyond it.
//
// Trials that are invalid or superseded, or have no histogram, are skipped. If no trial remains,
// the distribution is empty.
//
// EndToEnd returns ErrNoHistograms if the histograms were not kept. It also fails if a histogram is
// damaged or has an unexpected range. It is safe for concurrent use.
func (c *Cell) EndToEnd() (runrecord.Distribution, error) {
	if !c.histogramsKept {
		return runrecord.Distribution{}, ErrNoHistograms
	}
	trials := c.trialsWithHistogram()
	if len(trials) == 0 {
		return runrecord.Distribution{}, nil
	}
	sum := borrowMerger()
	defer sum.release()
	maxNs := int64(-1)
	for _, t := range trials {
		trialMaxNs, err := t.histogram.addTo(sum)
		if err != nil {
			return runrecord.Distribution{}, fmt.Errorf("histogram of run %s: %w", t.RunID, err)
		}
		maxNs = max(maxNs, trialMaxNs)
	}
	return distributionOf(sum, maxNs)
}

func (c *Cell) trialsWithHistogram() []*Trial {
	var trials []*Trial
	for i := range c.Trials {
		t := &c.Trials[i]
		if t.Used() && t.histogram != nil {
			trials = append(trials, t)
		}
	}
	return trials
}

// distributionOf summarises a merged histogram whose largest sample is maxNs.
func distributionOf(sum *merger, maxNs int64) (runrecord.Distribution, error) {
	encoded, err := sum.encode()
	if err != nil {
		return runrecord.Distribution{}, fmt.Errorf("encode merged histogram: %w", err)
	}
	const p50, p90, p99, p999 = 500, 900, 990, 999 // per mille
	d := runrecord.Distribution{
		N:      sum.n,
		HDR:    &encoded,
		P50Ns:  sum.percentile(p50, maxNs),
		P90Ns:  sum.percentile(p90, maxNs),
		P99Ns:  sum.percentile(p99, maxNs),
		P999Ns: sum.percentile(p999, maxNs),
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
	h := &trialHistogram{maxNs: optional.Or(d.MaxNs, -1)}
	// Bad base64 leaves packed nil. EndToEnd then reports the histogram as damaged, with its run ID.
	if packed, err := base64.StdEncoding.DecodeString(*d.HDR); err == nil {
		h.packed = packed
	}
	return h
}

// addTo adds h to sum. It returns the largest sample of h: the exact value if that is known, and
// otherwise an upper bound.
func (h *trialHistogram) addTo(sum *merger) (maxNs int64, err error) {
	upperBound, err := sum.add(h.packed)
	if err != nil {
		return 0, err
	}
	if h.maxNs >= 0 {
		return h.maxNs, nil
	}
	return upperBound, nil
}
