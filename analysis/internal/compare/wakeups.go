package compare

import (
	"fmt"
	"math"

	"felix/internal/judge/bycase"
	"felix/internal/judge/compare"
	"felix/internal/judge/stat"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
)

// A virtual machine can wake its threads more slowly for a whole session, which the speed check does not see. A lone message
// is typically later by that difference for each wake-up on its path. Its tail and its costs grow at most as a wake-up does.
// Where messages overlap, slower wake-ups also change the order in which threads run.
// In such sessions of one build, wake-ups that took 28 % longer came with a p50 that was 52 % higher, acks that were 10 % faster,
// and 7 % more allocated bytes. A flood lost up to 12 % of its rate to wake-ups that took 33 % longer.
const (
	leastWakeupChange = 0.1 // in logarithms; sessions in one state of that machine differ by up to 4 %
	wakeupPower       = 2   // of the time of a wake-up, which the latency of overlapping messages can follow
	reorderingPower   = 0.5 // by which any of their figures can move, either way
)

// slowerWakeups returns the logarithm of the factor by which wake-ups took longer for head. It is 0 if that is small or unknown.
func (r *Row) slowerWakeups() float64 {
	change := math.Log(wakeNs(r.Head.MeasuredCase) / wakeNs(r.Base.MeasuredCase))
	if math.Abs(change) >= leastWakeupChange {
		return change
	}
	return 0
}

// wakeNs returns the median time of a wake-up, or NaN.
func wakeNs(c *bycase.MeasuredCase) float64 {
	var times []float64
	for i := range c.Trials {
		if t := &c.Trials[i]; t.Used() && t.WakeNs > 0 {
			times = append(times, float64(t.WakeNs))
		}
	}
	return stat.Median(times)
}

// loneWakeupsNs returns how much longer the wake-ups on the path of a lone message took for head. It is 0 unless the row is a
// median latency of such messages.
func (r *Row) loneWakeupsNs() float64 {
	c, isMedian := &r.Base.Case.Case, r.Metric == runrecord.P50 || r.Metric == runrecord.AckP50
	if !isMedian || !workload.SendsOneAtATime(c) || r.slowerWakeups() == 0 {
		return 0
	}
	const beforeSubscribers = 2 // the server and the clients' connection wake up, and then each subscriber
	return float64(beforeSubscribers+c.Fanout) * (wakeNs(r.Head.MeasuredCase) - wakeNs(r.Base.MeasuredCase))
}

// allowForWakeups adds to the machine's share of the change.
func (r *Row) allowForWakeups() {
	slower := r.slowerWakeups()
	if ns := r.loneWakeupsNs(); ns != 0 {
		share := math.Log1p(math.Abs(ns) / min(r.Base.median, r.Head.median))
		r.sample.Allowance.Bias = math.Copysign(min(share, math.Abs(slower)), slower)
		return
	}
	eitherWay, along := reorderingPower*math.Abs(slower), wakeupPower*slower
	if r.Base.Case.Lone {
		eitherWay, along = 0, slower
	}
	switch {
	case r.Counted || r.Base.Case.MeasuresRate():
		along = 0
	case r.Metric.HigherIsBetter():
		along = -along
	}
	most := math.Log(compare.SlowWakeups)
	r.sample.Allowance.Machine.Most += min(most, max(eitherWay, along))
	r.sample.Allowance.Machine.Least -= min(most, max(eitherWay, -along))
}

// wakeupNote returns a sentence on the first case whose wake-ups differ, if there is one.
func (c *Comparison) wakeupNote() []string {
	rows := c.rowsThat(func(r *Row) bool { return r.Main && r.isApart() && r.slowerWakeups() != 0 })
	if len(rows) == 0 {
		return nil
	}
	base, head := wakeNs(rows[0].Base.MeasuredCase), wakeNs(rows[0].Head.MeasuredCase)
	return []string{fmt.Sprintf("the machine's time to wake a thread went %s -> %s us (n=%d); the intervals allow for that",
		phrase.Digits(base/1e3), phrase.Digits(head/1e3), rows[0].trials())}
}
