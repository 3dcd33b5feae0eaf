package experiment

import (
	"time"

	"felix/internal/experiment/ratesearch"
	"felix/internal/session"
)

// TimeOf estimates how long steps take, with their pauses and the starts of their servers. The estimate learns from every trial.
func (x *Experiment) TimeOf(steps ...Step) (total time.Duration) {
	started := map[*session.Arm]bool{} // the arms whose one server is counted
	for _, step := range steps {
		total += x.bareTimeOf(step)
		for _, t := range step {
			if x.OneServer && !x.UntimedStart && !started[t.Arm] || !x.OneServer && t.BeginsBlock {
				total, started[t.Arm] = total+x.session.SetUpTime(t), true
			}
		}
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
			total += x.Cooldown + cold + x.session.Model.Trial(t.GridCase())
		case x.CoolAlone:
			total += cold/n + x.session.Model.Turn(t.GridCase(), len(step))
		default:
			total += (x.Cooldown+cold)/n + x.session.Model.Turn(t.GridCase(), len(step))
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
