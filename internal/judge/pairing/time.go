package pairing

import (
	"cmp"
	"slices"
	"time"

	"felix/internal/plan/runsize"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
)

// Duration returns the time that the trials of the pair took.
func (p *Pair) Duration() time.Duration {
	base, head := cmp.Or(p.Base, &runrecord.Record{}), cmp.Or(p.Head, &runrecord.Record{})
	if head.Together != nil {
		return time.Duration(max(base.DurationNs, head.DurationNs))
	}
	return time.Duration(base.DurationNs + head.DurationNs)
}

// PairTime returns the time that a further pair of the case is likely to take. The first takes longer: it tests its slices
// thoroughly, and finds out how long the servers' rates climb, and what they do not tell.
func (c *PairedCase) PairTime() (mean time.Duration) {
	whole := slices.DeleteFunc(slices.Clone(c.Pairs), func(p Pair) bool { return !p.IsWhole() })
	if len(whole) == 1 {
		p := &whole[0]
		return p.Duration() - onlyAtFirst(p.Base) - onlyAtFirst(p.Head) - max(waitInVain(p.Base), waitInVain(p.Head))
	}
	for i := 1; i < len(whole); i++ {
		mean += whole[i].Duration() / time.Duration(len(whole)-1)
	}
	return mean
}

// onlyAtFirst returns the time that a first trial in slices has taken, and that a later one saves.
func onlyAtFirst(r *runrecord.Record) (extra time.Duration) {
	if r.Slices == nil {
		return 0
	}
	if lead := r.Rates.Lead; lead != nil && lead.ClimbNs != nil {
		extra = (r.Case.WarmupWatchTime() - workload.BusyWarmupTime) / runsize.SlicedWarmupFactor
	}
	return extra + max(0, time.Duration(r.Slices.LongNs)-runsize.LongSlice(time.Duration(optional.OrZero(r.Case.DurationNs)), false, 0))
}

// waitInVain returns about how long a trial has waited for something that its server does not tell.
func waitInVain(r *runrecord.Record) time.Duration {
	if r.Phases == nil || !r.Has(finding.CodeUnobserved) {
		return 0
	}
	return time.Duration(r.Phases.WaitNs + r.Phases.EndNs)
}
