package verdict

import (
	"felix/internal/judge/evidence"
	"felix/internal/judge/pairing"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
)

// dropPairs is the fewest pairs of a case that may drop messages. They miss a loss that comes in half of the trials 1 time in 32.
const dropPairs = 5

// FewestScoutPairs returns the number of pairs that a scout gets even if it looks sound.
func FewestScoutPairs(c *workload.Case) int {
	if mayDrop(c) {
		return dropPairs
	}
	return 1
}

func mayDrop(c *workload.Case) bool {
	return c.Policy == workload.PolicyProduction || c.Load == workload.LoadBurst
}

// awaitsDrops reports whether a scout needs more pairs to show what head drops. If base drops too, no trial of head is stark, and a
// few prove nothing. So it goes on while head has dropped half as much again, until the test of the shares has had its chance.
func (s *Spec) awaitsDrops(e *examinedCase) bool {
	if !e.scouted || e.isLong || !mayDrop(&e.paired.Case.Case) || len(e.pairs) >= min(sharePairs, s.MaxPairs) {
		return false
	}
	sides := evidenceOf([]pairing.PairedCase{*e.paired})[0]
	lost := func(ts evidence.Trials) float64 { return ts.Anomaly(runrecord.AnomalyLost).Share() }
	return len(e.validPairs) < dropPairs || lost(sides.Head) > 1.5*lost(sides.Base)
}
