package engine

import (
	"slices"
	"time"

	"felix/internal/judge/verdict"
	"felix/internal/plan/grid"
	"felix/internal/session"
	"felix/presets"
)

// Estimate says how long trials will take. Its model learns from every trial.
type Estimate struct {
	*Comparison
	model *grid.DurationModel
	done  []session.Done
}

// Estimate returns the estimate before any trial.
func (d *Draft) Estimate() Estimate {
	model := presets.Model()
	model.KeepsServer = (&session.Session{Stored: d.Stored}).KeepsServer
	return Estimate{&d.Comparison, model, nil}
}

// Estimate returns the estimate after the trials so far.
func (x *Engine) Estimate() Estimate { return Estimate{&x.Comparison, x.Session.Model, x.Session.Done} }

// TimeFor estimates how long the given number of pairs and any warm-up pair take for all cases, with the fewest pairs of each scout.
func (e Estimate) TimeFor(pairs int) (total time.Duration) {
	for caseIndex := range e.Arms[0].Grid.Cells {
		own := pairs + 1 - e.FirstPair
		if e.onlyScouts(caseIndex) {
			own = verdict.FewestScoutPairs(&e.Arms[0].Grid.Cells[caseIndex].Case)
		}
		total += time.Duration(own) * e.PairTime(caseIndex)
	}
	return total
}

// PairTime estimates how long one pair of a case takes.
func (e Estimate) PairTime(caseIndex int) (total time.Duration) {
	for _, a := range e.Arms {
		total += e.TrialTime(a, caseIndex)
		if e.BlockPairs() > 1 && !a.Grid.Cells[caseIndex].Scout {
			total += session.ServerSetUp(&a.Grid.Cells[caseIndex]) / time.Duration(e.BlockPairs())
		}
	}
	return total
}

// TrialTime estimates the part of a pair's time that is due to one arm, with the pauses before it.
func (e Estimate) TrialTime(a *Arm, caseIndex int) time.Duration {
	c := &a.Grid.Cells[caseIndex]
	apart := func(other *Arm) bool { return !session.TakeTurns(c, &other.Grid.Cells[caseIndex]) }
	cold := c.ColdWarmup()
	if e.BlockPairs() > 1 && session.CanKeepServer(&c.Case) && !c.Long {
		cold = 0
	}
	if slices.ContainsFunc(e.Arms, apart) || session.SliceObstacle(e.done, caseIndex) != "" {
		return e.Cooldown + cold + e.model.Trial(c)
	}
	share := e.model.Turn(c, len(e.Arms)) + cold/time.Duration(len(e.Arms))
	if !e.CoolAlone {
		share += e.Cooldown / time.Duration(len(e.Arms))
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
	c := &e.Arms[0].Grid.Cells[caseIndex]
	trial := e.Cooldown + e.model.Trial(c)
	if !c.Case.MeasuresThroughput() || c.Scout {
		trial += profiledTime
	}
	const trialsPerPair = 2
	return max(time.Second, trialsPerPair*trial)
}

// LongestProfilingTime estimates how long it takes, at most, to profile one case.
func (e Estimate) LongestProfilingTime() time.Duration {
	var longest time.Duration
	for caseIndex, c := range e.Arms[0].Grid.Cells {
		if !c.Long { // which is never profiled
			longest = max(longest, e.profilingTime(caseIndex))
		}
	}
	return longest
}
