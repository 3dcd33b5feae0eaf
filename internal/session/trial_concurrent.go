package session

import (
	"slices"

	"felix/internal/plan/workload"
)

// concurrentFlag tells latencydemo to meet the other trials between its phases, through the files that it inherits.
const concurrentFlag = "--abreast"

// concurrent reports whether the trials of a pair of c publish at the same time. The kernel counts the CPU time of each server apart, so
// that of both can be taken on the same CPU in the same second. One after the other, it varies as the speed of the machine does.
//
// The arrivals must be Poisson, because with equal intervals one side could always come second. A head that takes more CPU time
// also delays base, so p50 understates such a regression, while the server's CPU time shows all of it.
func concurrent(c *workload.PlannedCase) bool {
	return (c.Cost || c.Scout) && c.Case.CanRunAbreast()
}

// canRunConcurrently is CanTakeTurns for such a case. More than two servers would not fit on a CPU, and two that are running already
// may be the same. A long case accepts that, because its load is light, and it would otherwise take twice as long.
func canRunConcurrently(caseIndex int, arms []*Arm) bool {
	return len(arms) == 2 && !slices.ContainsFunc(arms, func(a *Arm) bool {
		c := &a.Grid.Cells[caseIndex]
		mayMix := a.Target.Running() && (!c.Long || a.hasFixedNames(caseIndex))
		return !concurrent(c) || mayMix
	})
}
