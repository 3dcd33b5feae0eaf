// Package hist merges the latency histograms of records, so that percentiles can be computed across
// trials. The histograms are HdrHistograms that cover 1 ns to 1 h with 3 significant digits.
package hist

import (
	"encoding/base64"
	"fmt"

	"felix/internal/optional"
	"felix/internal/runrecord"
)

// Histogram is the latency histogram of one trial.
type Histogram struct {
	runID  string
	packed []byte // compressed, in the form that merger.add accepts
	maxNs  int64  // the exact maximum, which the histogram only approximates; -1 if unknown
}

// Of returns the histogram of d, which the run with the given ID measured, or nil if d is nil
// or has no histogram.
func Of(runID string, d *runrecord.Distribution) *Histogram {
	if d == nil || d.HDR == nil || *d.HDR == "" {
		return nil
	}
	h := &Histogram{runID: runID, maxNs: optional.Or(d.MaxNs, -1)}
	// Bad base64 leaves packed nil. Merge then reports the histogram as damaged, with its run ID.
	if packed, err := base64.StdEncoding.DecodeString(*d.HDR); err == nil {
		h.packed = packed
	}
	return h
}

// addTo adds h to sum. It returns the largest sample of h: the exact value if that is known, and
// otherwise an upper bound.
func (h *Histogram) addTo(sum *merger) (maxNs int64, err error) {
	upperBound, err := sum.add(h.packed)
	if err != nil {
		return 0, err
	}
	if h.maxNs >= 0 {
		return h.maxNs, nil
	}
	return upperBound, nil
}

// Merge returns the distribution of the samples of all histograms together. It is empty if there
// are no histograms. Merge fails if a histogram is damaged or has an unexpected range. It is safe for
// concurrent use.
func Merge(histograms []*Histogram) (runrecord.Distribution, error) {
	if len(histograms) == 0 {
		return runrecord.Distribution{}, nil
	}
	sum := borrowMerger()
	defer sum.release()
	maxNs := int64(-1)
	for _, h := range histograms {
		trialMaxNs, err := h.addTo(sum)
		if err != nil {
			return runrecord.Distribution{}, fmt.Errorf("histogram of run %s: %w", h.runID, err)
		}
		maxNs = max(maxNs, trialMaxNs)
	}
	return distributionOf(sum, maxNs)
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
