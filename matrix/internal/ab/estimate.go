package ab

import (
	"slices"
	"time"

	"felix/internal/plan/grid"
	"felix/internal/session"
)

// Estimate says how long trials will take. Its model learns from every trial.
type Estimate struct {
	opts  *Options
	model *grid.DurationModel
	arms  sides
	done  []session.Done

	onlyScouts func(caseIndex int) bool
}

// Estimate returns the estimate for the present plan.
func (x *Experiment) Estimate() Estimate {
	return Estimate{x.opts, x.Model, x.arms, x.Done, x.onlyScouts}
}

// TimeFor estimates how long the given number of pairs and any warm-up pair take for all cases, with one pair of each scout.
func (e Estimate) TimeFor(pairs int) (total time.Duration) {
	for caseIndex := range e.arms[0].Grid.Cells {
		own := pairs + 1 - e.opts.firstPair
		if e.onlyScouts(caseIndex) {
			own = 1
		}
		total += time.Duration(own) * e.pairTime(caseIndex)
	}
	return total
}

// pairTime estimates how long one pair of a case takes.
func (e Estimate) pairTime(caseIndex int) (total time.Duration) {
	for _, a := range e.arms {
		total += e.trialTime(a, caseIndex)
		if e.opts.blockPairs() > 1 && !a.Grid.Cells[caseIndex].Scout {
			total += session.ServerWarmUp(&a.Grid.Cells[caseIndex]) / time.Duration(e.opts.blockPairs())
		}
	}
	return total
}

// trialTime estimates the part of a pair's time that is due to one arm, with the pauses before it.
func (e Estimate) trialTime(a *arm, caseIndex int) time.Duration {
	c := &a.Grid.Cells[caseIndex]
	apart := func(other *arm) bool { return !session.TakeTurns(c, &other.Grid.Cells[caseIndex]) }
	cold := c.ColdWarmup()
	if e.opts.blockPairs() > 1 && session.CanKeepServer(&c.Case) {
		cold = 0
	}
	if slices.ContainsFunc(e.arms, apart) || session.SliceObstacle(e.done, caseIndex) != "" {
		return e.opts.Cooldown + cold + e.model.Trial(c)
	}
	share := e.model.Turn(c, len(e.arms)) + cold/time.Duration(len(e.arms))
	if !e.opts.coolAlone {
		share += e.opts.Cooldown / time.Duration(len(e.arms))
	}
	return share
}

// profiledPairs returns the number of pairs in which a case is profiled.
func (e Estimate) profiledPairs(caseIndex int) int {
	return min(max(int(profilingBudget/e.profiledPairTime(caseIndex)), minProfiledPairs), maxProfiledPairs)
}

// profilingTime estimates how long the profiled pairs of a case take.
func (e Estimate) profilingTime(caseIndex int) time.Duration {
	return time.Duration(e.profiledPairs(caseIndex)) * e.profiledPairTime(caseIndex)
}

// profiledPairTime estimates how long a profiled pair of a case takes.
func (e Estimate) profiledPairTime(caseIndex int) time.Duration {
	c := &e.arms[0].Grid.Cells[caseIndex]
	trial := e.opts.Cooldown + e.model.Trial(c)
	if !c.Case.MeasuresThroughput() || c.Scout {
		trial += profiledTime
	}
	const trialsPerPair = 2
	return max(time.Second, trialsPerPair*trial)
}

// longestProfilingTime estimates how long it takes, at most, to profile one case.
func (e Estimate) longestProfilingTime() time.Duration {
	var longest time.Duration
	for caseIndex := range e.arms[0].Grid.Cells {
		longest = max(longest, e.profilingTime(caseIndex))
	}
	return longest
}
