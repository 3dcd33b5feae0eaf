package cells

import (
	"encoding/base64"
	"errors"
	"fmt"

	"felix/internal/optional"
	"felix/internal/runrecord"
)

// ErrNoHistograms is the error of Cell.EndToEnd if Grouper.KeepHistograms was not set.
var ErrNoHistograms = errors.New("histograms were not kept: set KeepHistograms")

// EndToEnd returns the distribution of the end-to-end latency, over all messages of the trials that are part of the cell's
// figures. It merges the histograms of the trials, so the percentiles are not means of percentiles. A percentile is nil if
// fewer than 10 samples lie beyond it. Trials without a histogram are left out, and N is 0 if no trial has one.
//
// It returns ErrNoHistograms if the histograms were not kept. It also fails if a histogram is damaged or has another range
// than records use. It is safe for concurrent use.
func (c *Cell) EndToEnd() (runrecord.Distribution, error) {
	if !c.histogramsKept {
		return runrecord.Distribution{}, ErrNoHistograms
	}
	m := mergers.Get().(*merger) // adds up compressed histograms
	defer mergers.Put(m)
	m.reset()
	merged := 0
	longest := int64(-1)
	for i := range c.Trials {
		t := &c.Trials[i]
		if t.histogram == nil || !t.Used() {
			continue
		}
		longestOfTrial, err := m.add(t.histogram.packed)
		if err != nil {
			return runrecord.Distribution{}, fmt.Errorf("histogram of run %s: %w", t.RunID, err)
		}
		if t.histogram.maxNs >= 0 {
			longestOfTrial = t.histogram.maxNs
		}
		longest = max(longest, longestOfTrial)
		merged++
	}
	if merged == 0 {
		return runrecord.Distribution{}, nil
	}
	text, err := m.encode()
	if err != nil {
		return runrecord.Distribution{}, fmt.Errorf("encode merged histogram: %w", err)
	}
	d := runrecord.Distribution{
		N: m.n, HDR: &text,
		P50Ns: m.percentile(500, longest), P90Ns: m.percentile(900, longest),
		P99Ns: m.percentile(990, longest), P999Ns: m.percentile(999, longest),
	}
	if d.N > 0 {
		d.MaxNs = &longest
	}
	return d, nil
}

// trialHistogram is the latency histogram of one trial, as merger.add takes it.
type trialHistogram struct {
	packed []byte
	maxNs  int64 // the exact maximum, which the histogram only approximates; -1 if unknown
}

// histogramOf returns the histogram of a distribution, or nil if the record has none.
func histogramOf(d *runrecord.Distribution) *trialHistogram {
	if d == nil || d.HDR == nil || *d.HDR == "" {
		return nil
	}
	packed, err := base64.StdEncoding.DecodeString(*d.HDR)
	if err != nil {
		packed = nil // merger.add rejects it, so EndToEnd returns an error
	}
	return &trialHistogram{packed: packed, maxNs: optional.Or(d.MaxNs, -1)}
}
