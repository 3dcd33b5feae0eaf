package cells

import (
	"encoding/base64"
	"fmt"
	"math"

	"felix/internal/runrecord"
)

// Bins is a coarse latency histogram for drawing a small chart. The bins cover the range from FastestNs to SlowestNs, and
// have equal widths on a logarithmic scale.
type Bins struct {
	Counts               []int64 // samples per bin, fastest bin first
	FastestNs, SlowestNs int64
}

// BinsOf condenses the fine-grained HDR histogram of d into n bins. It returns nil if d has no histogram or no samples.
func BinsOf(d *runrecord.Distribution, n int) (*Bins, error) {
	if d == nil || d.HDR == nil {
		return nil, nil
	}
	packed, err := base64.StdEncoding.DecodeString(*d.HDR)
	if err != nil {
		return nil, fmt.Errorf("histogram: %w", err)
	}
	histogram := mergers.Get().(*merger) // decodes the HDR histogram into one count per bucket
	defer mergers.Put(histogram)
	histogram.reset()
	slowest, err := histogram.add(packed)
	if err != nil {
		return nil, fmt.Errorf("histogram: %w", err)
	}
	if histogram.n == 0 {
		return nil, nil
	}
	if d.MaxNs != nil { // prefer the exact maximum to the upper bound of its bucket
		slowest = *d.MaxNs
	}
	bins := &Bins{Counts: make([]int64, n), SlowestNs: slowest}
	for bucket, count := range histogram.counts[:] { // fastest first
		if count == 0 {
			continue
		}
		ns := min(bucketTop(bucket), slowest) // the last bucket can extend beyond the slowest sample
		ns = max(ns, 1)                       // 0 has no logarithm
		if bins.FastestNs == 0 {
			bins.FastestNs = ns
		}
		// On the logarithmic scale, position runs from 0 (fastest) to 1 (slowest). It is NaN if all samples are equal.
		fastest := float64(bins.FastestNs)
		position := math.Log(float64(ns)/fastest) / math.Log(float64(slowest)/fastest)
		bin := 0
		if position > 0 { // false for NaN
			bin = min(int(position*float64(n)), n-1)
		}
		bins.Counts[bin] += count
	}
	return bins, nil
}
