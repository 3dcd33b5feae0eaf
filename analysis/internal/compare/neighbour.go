package compare

import (
	"math"

	"felix/internal/judge/bycase"
	"felix/internal/machine/noise"
)

// allowForNeighbour lets the machine explain all of a change in a time or a rate, if that goes against the side which had a busy
// neighbour. The speed check does not see the waits for a CPU, and they can make a p99 ten times as high.
func (r *Row) allowForNeighbour() {
	if m := &r.sample.Allowance.Machine; r.neighbourExplains() {
		m.Least, m.Most = min(m.Least, r.sample.Centre()), max(m.Most, r.sample.Centre())
	}
}

func (r *Row) neighbourExplains() bool {
	const leastExcess = 1.0 / 3 // fewer such trials only add to the scatter
	excess := r.neighbourExcess()
	headIsWorse := (r.sample.Centre() > 0) != r.Metric.HigherIsBetter()
	return !r.Counted && math.Abs(excess) > leastExcess && headIsWorse == (excess > 0)
}

// neighbourExcess is positive if head had the busier machine.
func (r *Row) neighbourExcess() float64 {
	return contaminatedShare(r.Head.MeasuredCase) - contaminatedShare(r.Base.MeasuredCase)
}

// contaminatedShare returns the share of the trials in which other programs took much of the machine.
func contaminatedShare(c *bycase.MeasuredCase) (share float64) {
	for i := range c.Trials {
		if t := &c.Trials[i]; t.Used() && t.Noise == string(noise.Contaminated) {
			share += 1 / float64(c.N)
		}
	}
	return share
}

// noteNeighbour adds to the differences of two sessions which of them had a busy neighbour.
func (c *Comparison) noteNeighbour() {
	base, head := c.Names()
	for side, name := range []string{base, head} {
		if c.countRows(func(r *Row) bool {
			return r.isApart() && r.neighbourExplains() && (r.neighbourExcess() > 0) == (side == 1)
		}) > 0 {
			c.Differences = append(c.Differences, "other programs kept the machine busier for "+name+": that can explain its worse times and rates")
		}
	}
}
