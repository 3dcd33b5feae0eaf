package experiment

import (
	"time"

	"felix/internal/experiment/ratesearch"
	"felix/internal/session"
)

// TimeOf estimates how long steps take, with their pauses and the starts of their servers. The estimate learns from every trial.
func (x *Experiment) TimeOf(steps ...Step) (total time.Duration) {
	for _, step := range steps {
		if total += x.bareTimeOf(step); step[0].BeginsBlock || x.OneServer && !x.UntimedStart {
			total += x.setUpTime(step)
		}
	}
	return total
}

// setUpTime estimates how long it takes to start and to warm those servers of a step that stay up.
func (x *Experiment) setUpTime(step Step) (total time.Duration) {
	for _, t := range step {
		total += x.session.SetUpTime(t)
	}
	return total
}

// bareTimeOf is TimeOf without the starts of servers that stay up.
func (x *Experiment) bareTimeOf(step Step) (total time.Duration) {
	inTurns, n := x.TakesTurns(step), time.Duration(len(step))
	for _, t := range step {
		cold := x.session.ColdWarmup(t.GridCase())
		switch {
		case t.Arm.AtRate != nil:
			total += x.Cooldown + ratesearch.TrialTime(t, session.TrialsOf(t.Arm, x.Done()))
		case !inTurns:
			total += x.PauseBefore(Step{t}) + cold + x.session.Model.Trial(t.GridCase())
		default:
			total += (x.PauseBefore(step)+cold)/n + x.session.Model.Turn(t.GridCase(), len(step))
		}
	}
	return total
}

// Spend counts time against the budget that has gone into trials before Measure.
func (x *Experiment) Spend(d time.Duration) { x.spent += d }

// Used returns how much of the budget is gone.
func (x *Experiment) Used() time.Duration {
	if x.began.IsZero() {
		return x.spent
	}
	return time.Since(x.began)
}

// HasTimeFor reports whether the budget has room for so much more.
func (x *Experiment) HasTimeFor(d time.Duration) bool { return x.Budget == 0 || x.Used()+d <= x.Budget }
