package experiment

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/session"
	"felix/internal/small/phrase"
)

// A Policy says what to measure next, and when to stop.
type Policy interface {
	// Decide is asked before the first trial, and after the steps of each decision. An error ends the experiment.
	Decide(*Experiment) (Decision, error)
	// Rest estimates how long the trials that are still needed take, or returns 0 if the policy cannot tell. It changes nothing.
	Rest(*Experiment) time.Duration
}

// Decision is what a Policy wants now.
type Decision struct {
	Next []Step // if there is none, the experiment is over

	// Next begins only if the budget has room for it, and for Needs. Unit names the longer of the two, as "round".
	Needs time.Duration
	Unit  string

	Loads []Load // what the trials so far show, if the policy compares two arms
}

// Step holds trials of one case that belong together: a single one, or one of each arm. They take turns if that is fair, and
// otherwise run back to back in this order.
type Step []session.Trial

// Measure runs trials until the policy wants no more, the budget ends or the user interrupts. A failed trial is no error, because the
// failure goes into its record.
func (x *Experiment) Measure(p Policy) error {
	x.began, x.OutOfTime = time.Now().Add(-x.spent), false
	d, err := p.Decide(x)
	if err == nil && x.Resumed && len(d.Next) > 0 {
		if err := x.reopen(); err != nil {
			return x.session.WithDiskHint(err)
		}
	}
	if err == nil {
		err = x.follow(p, d)
	}
	x.report(p, Progress{Event: Over})
	if x.Run != nil {
		return err
	}
	if err = errors.Join(err, x.session.StopServers()); x.opened {
		err = errors.Join(err, x.end())
	}
	return x.session.WithDiskHint(err)
}

// follow is the loop of Measure, which has made the first decision.
func (x *Experiment) follow(p Policy, d Decision) (err error) {
	if x.Strict && x.Budget > 0 {
		defer x.stopAtEndOfBudget()()
	}
	if x.Run == nil {
		had := len(x.Done())
		if err := x.session.Start(); err != nil {
			return err
		}
		if len(x.Done()) > had { // a server has failed its check
			d, err = p.Decide(x)
		}
	}
	for err == nil && len(d.Next) > 0 && !x.Interrupted() && x.admits(p, d) {
		had := len(x.Done())
		for _, step := range d.Next {
			if err == nil {
				err = x.runStep(p, step, d.Loads)
			}
		}
		ran := slices.Clone(x.Done()[had:])
		x.report(p, Progress{Event: Ended, Ran: ran, Loads: d.Loads})
		if err != nil || x.Interrupted() {
			break
		}
		if err = x.stopFutileCases(p, ran); err != nil {
			break
		}
		if d, err = p.Decide(x); err == nil && len(d.Next) > 0 {
			x.report(p, Progress{Event: Judged, Ran: ran, Loads: d.Loads})
		}
	}
	return err
}

// admits reports whether the budget has room for a decision. It warns once if the budget will not last for the rest.
func (x *Experiment) admits(p Policy, d Decision) bool {
	if x.Budget == 0 {
		return true
	}
	x.WarnOfBudget(p.Rest(x))
	needs := max(x.TimeOf(d.Next...), d.Needs)
	if x.OutOfTime = !x.HasTimeFor(needs); x.OutOfTime {
		text := fmt.Sprintf("budget %v: stopping, because %s are used and one more %s takes about %s",
			x.Budget, phrase.About(x.Used()), d.Unit, phrase.About(needs))
		x.Stored.Notes = append(x.Stored.Notes, text)
		x.Say(text)
	}
	return !x.OutOfTime
}

// WarnOfBudget tells the user if the budget has no room for so much more, but only once.
func (x *Experiment) WarnOfBudget(rest time.Duration) {
	if !x.warned && rest > 0 && !x.HasTimeFor(rest) {
		x.warned = true
		x.Say(fmt.Sprintf("budget %v may be too short: the trials that are needed take about %s", x.Budget, phrase.About(rest)))
	}
}

// runStep runs the trials of a step, up to an interruption.
func (x *Experiment) runStep(p Policy, step Step, loads []Load) error {
	size := 1
	if obstacle := x.sliceObstacle(step); obstacle != "" && x.evidence == x.session {
		x.Note(step[0].GridCase().Name + " runs one trial after the other, so its pairs vary more: " + obstacle)
	} else if x.TakesTurns(step) {
		size = len(step)
	}
	for together := range slices.Chunk(step, size) {
		if x.Run == nil && !x.Interrupted() {
			began, startsServer := time.Now(), x.OneServer && x.session.SetUpTime(together[0]) > 0
			if err := x.session.Prepare(together); err != nil {
				return err
			}
			if x.UntimedStart && startsServer {
				x.began = x.began.Add(time.Since(began))
			}
		}
		if x.Interrupted() {
			break
		}
		x.report(p, Progress{Event: Running, Step: together, Takes: x.TimeOf(together), Loads: loads})
		if err := x.run(together); err != nil {
			return err
		}
	}
	return nil
}

func (x *Experiment) run(together Step) error {
	if x.Run == nil {
		return x.session.Run(together)
	}
	for _, t := range together {
		began := time.Now()
		r, err := x.Run(t)
		if r != nil {
			x.session.Done = append(x.Done(), session.Done{Trial: t, Record: r, Took: time.Since(began)})
			x.session.Model.Observe(t.GridCase(), time.Since(began))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// TakesTurns reports whether the trials of a step run at the same time, and publish in turns. They do so where that is fair, because
// changes in the machine's speed then affect them alike.
func (x *Experiment) TakesTurns(step Step) bool {
	if len(step) < 2 || step[0].Apart || len(x.Stored.Launch) > 0 || x.sliceObstacle(step) != "" {
		return false
	}
	arms := slices.DeleteFunc(slices.Clone(x.Arms), func(a *session.Arm) bool {
		return !slices.ContainsFunc(step, func(t session.Trial) bool { return t.Arm == a })
	})
	return session.CanTakeTurns(x.evidence.Done, step[0].Case, arms...)
}

func (x *Experiment) sliceObstacle(step Step) string {
	if len(step) < 2 {
		return ""
	}
	return session.SliceObstacle(x.evidence.Done, step[0].Case)
}

// stopAtEndOfBudget interrupts the trial that runs when the budget ends, until restore is called.
func (x *Experiment) stopAtEndOfBudget() (restore func()) {
	const grace = time.Second
	users, end := x.Stop, x.began.Add(x.Budget)
	soft, cancelSoft := context.WithDeadline(users.Soft, end)
	hard, cancelHard := context.WithDeadline(users.Hard, end.Add(grace))
	x.Stop.Soft = soft
	if a := x.Arms[0]; a.Grid.Cells[0].Case.System == workload.SystemFelix && a.Target.IsZero() { // any other server must be cleaned up
		x.Stop.Hard = hard
	}
	return func() {
		x.Stop, x.OutOfTime = users, x.OutOfTime || errors.Is(soft.Err(), context.DeadlineExceeded)
		cancelSoft()
		cancelHard()
	}
}
