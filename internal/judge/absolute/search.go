package absolute

import (
	"cmp"
	"slices"

	"felix/internal/judge/evidence"
	"felix/internal/judge/pairing"
	"felix/internal/judge/proviso"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/small/optional"
)

// A search for a capacity overloads the server on purpose. So it takes these causes for the answer to a rate that is too high,
// unless the server has carried overloadFactor times that rate. No load excuses any other fault.
var causesOfOverload = []finding.Cause{
	finding.CauseHang, finding.CauseRefused, finding.CauseLost, finding.CauseUndelivered, finding.CauseCutOff,
}

const overloadFactor = 2

// WeighSearch adds to the result of a search what its trials have found, apart from the rate. kept reports whether a trial has
// met the objective.
func WeighSearch(c *store.Capacity, trials []*runrecord.Record, kept func(*runrecord.Record) bool) {
	carried := 0.0
	for _, r := range where(trials, kept) {
		carried = max(carried, r.Case.Rate)
	}
	unexcused := func(r *runrecord.Record) bool {
		return slices.ContainsFunc(r.AllFindings(), func(f finding.Finding) bool { return f.IsFault() && !loadExplains(f, r, carried) })
	}
	c.Faults = faultsText(where(trials, unexcused), len(trials))
	c.Overloaded = faultsText(where(trials, func(r *runrecord.Record) bool { return r.HasFault() && !unexcused(r) }), len(trials))

	found := optional.OrZero(c.MsgsPerSec)
	upToFound := where(trials, func(r *runrecord.Record) bool { return r.Case.Rate <= found })
	within := evidence.OfAll(upToFound)
	c.Allowed, c.Warnings = within.Allowed(), within.Warnings()
	objective := &Limit{Metric: c.Metric, Bound: float64(c.LatencyLimitNs)}
	c.AtLeast = found > 0 && !slices.ContainsFunc(trials, func(r *runrecord.Record) bool {
		return r.Case.Rate >= found && !kept(r) && showsServer(r) && ObscuredMiss(objective, r) == nil
	})
	missed := where(trials, func(r *runrecord.Record) bool { return r.Case.Rate >= found && !r.Interrupted && !kept(r) })
	c.AtLeast = c.AtLeast || found > 0 && endedByBench(objective, missed)

	provisos := proviso.Of(upToFound...)
	if found == 0 {
		provisos = proviso.Of(trials...)
	}
	if throttled := where(missed, func(r *runrecord.Record) bool { return r.Has(finding.CodeServerThrottled) }); 2*len(throttled) > len(missed) {
		provisos = provisos.With(proviso.OverQuota) // the capacity is that of the quota
	}
	c.Provisos = provisos.Brief()
}

// loadExplains reports whether a fault may be the answer of a sound server to the rate of its trial. On a busy machine a
// sound server can fall behind at any rate, and then cut off a subscriber.
func loadExplains(f finding.Finding, r *runrecord.Record, carried float64) bool {
	starved := r.Host.Noisy() && r.Has(finding.CodeSubscriberEnded, finding.CodeDrainTooSlow)
	mayBeTooHigh := starved || overloadFactor*r.Case.Rate > carried
	return f.Cause() == finding.CauseBehind || mayBeTooHigh && slices.Contains(causesOfOverload, f.Cause())
}

// showsServer reports whether a trial that has missed the objective says anything about the server.
func showsServer(r *runrecord.Record) bool {
	return r.HasFault() || pairing.IsValid(r) && !r.Has(finding.CodeGeneratorBound, finding.CodeSubscribersBusy)
}

// CountSearch adds what a search has found to the evidence of the run that it follows.
func (v *RunVerdict) CountSearch(c *store.Capacity) { v.weight = max(v.weight, searchWeight(c)) }

// searchWeight returns the weight of what WeighSearch has found.
func searchWeight(c *store.Capacity) evidence.Weight {
	if c.Faults != "" {
		return evidence.Guilty
	}
	return evidence.Clear
}

// SearchExitCode returns the exit code of a search with this result.
func SearchExitCode(c *store.Capacity, interrupted bool) int {
	figures := evidence.Pass
	if c.MsgsPerSec == nil || interrupted {
		figures = evidence.CannotJudge
	}
	return evidence.ExitCode(evidence.Measuring, searchWeight(c), figures)
}

// ObscuredMiss returns the bench's share if a trial of a search has missed the objective by nothing but an obscured value.
func ObscuredMiss(objective *Limit, r *runrecord.Record) *runrecord.OwnShare {
	if !pairing.IsValid(r) || objective.LeavesOut(r) || r.Has(finding.CodeRateNotAchieved, finding.CodeRateNotSustained, finding.CodeSubscribersBusy) {
		return nil
	}
	return objective.Obscured(r)
}

// endedByBench reports whether the bench's delays have set the result of a search: they explain at least half of the misses
// with the lowest rates. That the server fails at some far higher rate does not change that. It sorts missed.
func endedByBench(objective *Limit, missed []*runrecord.Record) bool {
	const nearest = 3
	slices.SortStableFunc(missed, func(a, b *runrecord.Record) int { return cmp.Compare(a.Case.Rate, b.Case.Rate) })
	missed = missed[:min(nearest, len(missed))]
	obscured := len(where(missed, func(r *runrecord.Record) bool { return ObscuredMiss(objective, r) != nil }))
	return obscured > 0 && 2*obscured >= len(missed)
}
