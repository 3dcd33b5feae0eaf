package rank

import (
	"cmp"
	"math"
	"slices"

	"felix/internal/judge/causes"
	"felix/internal/judge/contrast"
	"felix/internal/judge/pairing"
	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/small/optional"
)

// byCapacity ranks servers by the results of their searches.
func (r *Ranking) byCapacity() {
	r.Metric, r.Settled = runrecord.CapacityMsgsPerSec, true
	tail := runrecord.P99
	if len(r.Spec.Limits) > 0 {
		r.Objective, tail = r.Spec.Limits[0].Text, r.Spec.Limits[0].Metric
	}
	for i := range r.Servers {
		s := &r.Servers[i]
		found := optional.OrZero(s.Arm.Capacity)
		s.addCapacity(&found, tail)
		s.Standing, s.Reason = s.standingInSearch(&found)
		r.Settled = r.Settled && (found.Exact || found.Faults != "" || s.Arm.Dropped != "")
	}
	r.sort()
	r.listPairs()
	for i := range r.Pairs {
		p := &r.Pairs[i]
		p.compareCapacities(r.Servers[p.first].Main, r.Servers[p.second].Main, r.Margin())
	}
	r.assignRanks()
}

// addCapacity sets the figures. Those beside the capacity come from the trials at that rate, and the anomalies from all up to it.
func (s *Server) addCapacity(found *store.Capacity, tail runrecord.Metric) {
	number := func(rate *float64) verdict.Number { return verdict.Number(optional.OrNaN(rate)) }
	s.Main = Figure{
		Metric: runrecord.CapacityMsgsPerSec, Median: number(found.MsgsPerSec), N: found.Trials, AtLeast: found.AtLeast,
		Interval: Interval{Low: number(found.Low), High: number(found.High)},
	}
	if found.AtLeast { // the upper bound would be the bench's
		s.Main.High = unknown
	}
	rate := optional.OrZero(found.MsgsPerSec)
	within := where(s.trials, func(t *runrecord.Record) bool { return pairing.IsValid(t) && t.Case.Rate <= rate })
	s.counted = where(within, func(t *runrecord.Record) bool { return t.Case.Rate == rate })
	s.addFigures(tail)
	s.Bottleneck = causes.Among([]*runrecord.Bottleneck{found.Bottleneck})
	if found.Faults != "" {
		within = append(within, where(s.trials, (*runrecord.Record).HasFault)...)
	}
	s.addFindings(within)
	s.SetAside = s.spoilt(where(s.trials, func(t *runrecord.Record) bool { return !pairing.IsValid(t) && !t.HasFault() }))
}

func (s *Server) standingInSearch(found *store.Capacity) (_ Standing, reason string) {
	showsServer := func(t *runrecord.Record) bool {
		return t.HasFault() || pairing.IsValid(t) && s.Tail.Metric.Obscured(t) == nil
	}
	switch {
	case found.Faults != "":
		return Faulty, found.Faults
	case s.Arm.Dropped != "":
		return Unmeasured, s.Arm.Dropped
	case found.MsgsPerSec != nil:
		return Ranked, ""
	case slices.ContainsFunc(s.trials, showsServer):
		return NoCapacity, cmp.Or(optional.OrZero(found.LimitingCause), found.Overloaded)
	}
	return Unmeasured, ""
}

// compareCapacities has only the two intervals to go by. They must lie apart by the margin, which is stricter than a test.
func (p *Pair) compareCapacities(first, second Figure, margin verdict.Margin) {
	p.Change = contrast.Within(second.Median/first.Median, second.Low/first.High, second.High/first.Low)
	p.HigherIsBetter, p.Enough, p.Margin, p.Significant = true, true, margin.Pass, p.ExcludesOne()
	unbounded := func(f Figure) bool { return math.IsNaN(float64(f.Low+f.High)) && !f.AtLeast }
	switch { // every comparison with an unknown bound is false
	case p.High*(1+margin.Fail) < 1:
		p.Outcome = verdict.Fail
	case p.IsWithin(margin.Pass):
		p.Outcome = verdict.Pass
	case !unbounded(first) && !unbounded(second):
		p.Outcome = verdict.Inconclusive
	}
}
