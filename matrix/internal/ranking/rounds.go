package ranking

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"felix/internal/cli"
	"felix/internal/experiment"
	"felix/internal/judge/rank"
	"felix/internal/plan/grid"
	"felix/internal/record/finding"
	"felix/internal/session"
	"felix/internal/show/display"
	"felix/internal/small/phrase"
	"felix/matrix/internal/engine"
)

// This file follows the rounds of a ranking: it drops the servers that fail, and says when to stop.

// sayWrapped is Log for a text that may be longer than a line.
func (r *ranking) sayWrapped(text string) {
	const prefix = len("matrix: ")
	for _, line := range display.Wrap(text, display.Columns-prefix, "  ") {
		r.x.Log(line)
	}
}

// usualBudget ends a ranking that has none of --budget, --trials and --within, but not before rank.SureRounds.
const usualBudget = 160 * time.Second

// Decide implements experiment.Policy.
func (r *ranking) Decide(e *experiment.Experiment) (none experiment.Decision, err error) {
	if r.searches != nil {
		if err := errors.Join(r.storeCapacities(), r.dropFailed()); err != nil {
			return none, err
		}
		return r.searches.Decide(e)
	}
	if len(r.remaining()) == 0 {
		return none, nil
	}
	round := e.Pairs.Latest(e.Done(), 0)
	if err := unsuitableCase(e.Done()); round == experiment.WarmUpPair && err != nil {
		return none, err
	}
	apart := false
	if round >= experiment.WarmUpPair {
		if err := r.dropFailed(); err != nil {
			return none, err
		}
		current := r.current()
		if len(r.remaining()) == 0 || current.Settled {
			return none, nil
		}
		if err := errors.Join(r.spanTimers(current), r.excusePlaced(current)); err != nil {
			return none, err
		}
		apart = current.HasShortTimer() // which would fire in the turns of the others
		if w := current.Within; w != nil {
			r.x.Forecast(round, 1, w.MoreRounds, "round", time.Duration(w.MoreRounds)*e.PairTime(0))
		}
	}
	if e.Budget == 0 && r.x.Within == 0 && len(r.x.Spec.Looks) == 0 && round >= rank.SureRounds(r.contenders()) {
		e.Budget = usualBudget
	}
	d := e.NextPairs(nil, r.x.Pairs)
	if d.Unit = "round"; apart {
		d.KeepApart()
	}
	return d, nil
}

// contenders counts the servers that have not been dropped.
func (r *ranking) contenders() int {
	return len(slices.DeleteFunc(slices.Clone(r.x.Arms), func(a *engine.Arm) bool { return r.stored(a).Dropped != "" }))
}

// Rest implements experiment.Policy. Whether ranks stay open after the first look, nobody knows.
func (r *ranking) Rest(e *experiment.Experiment) time.Duration {
	if r.searches != nil || len(r.remaining()) == 0 {
		return 0
	}
	return e.TimeUpTo(0, r.x.FirstStop())
}

// unsuitableCase returns an error if a trial of the warm-up is invalid through the case itself. Further rounds would repeat that,
// and a ranking of the other servers would lack the fastest.
func unsuitableCase(trials []session.Done) error {
	for _, d := range trials {
		if f := d.Record.Obstacle(); d.Pair == experiment.WarmUpPair && f.Blame == finding.BlameCase {
			return cli.Usagef(f.Hint, "the case cannot be measured on %s: %s", d.Arm.Name, f.Text)
		}
	}
	return nil
}

// dropFailed takes the servers out of the session whose further trials would only use up time.
func (r *ranking) dropFailed() (err error) {
	current := r.current()
	for _, a := range r.remaining() {
		trials := session.TrialsOf(&a.Arm, r.x.Experiment.Done())
		why := whyDropped(trials, current.IsOut(a.Name))
		if why == "" {
			continue
		}
		if first := trials[0]; first.Refused { // as when the server is not installed, which is no fault of it
			r.x.Description.Superseded = append(r.x.Description.Superseded, first.Record.RunID)
			r.stored(a).Capacity = nil
		}
		r.stored(a).Dropped = oneLine(why)
		r.sayWrapped(a.Name + " comes last, and gets no further trial: " + oneLine(why))
		err = errors.Join(err, r.x.Description.Write(r.x.Dir()), r.x.Experiment.StopServer(&a.Arm))
	}
	r.scheduleRemaining()
	return err
}

// spanTimers lengthens the trials of all servers if the warm-up has shown that they are too short for the timer of one.
func (r *ranking) spanTimers(current *rank.Ranking) error {
	needed := current.TimeForTimers()
	if !r.x.FitsTimers || needed <= r.remaining()[0].Grid.Cells[0].Sizes.Duration {
		return nil
	}
	for _, a := range r.remaining() {
		sizes := &a.Grid.Cells[0].Sizes // ab.json has the same grid, so a resumed ranking keeps the length
		sizes.Duration, sizes.Total, sizes.MaxDeliveries = needed, 0, 0
		a.Grid.Digest = grid.Digest(a.Grid.Cells)
	}
	r.sayWrapped(fmt.Sprintf("each trial now lasts %v, to span several periods of a server's sync timer", needed))
	return r.x.Description.Write(r.x.Dir())
}

// excusePlaced ends the trials of the levels whose rank is known.
func (r *ranking) excusePlaced(current *rank.Ranking) (err error) {
	placed := current.Placed()
	for _, a := range r.remaining() {
		if slices.Contains(placed, a.Name) {
			r.stored(a).PlacedAfter = current.Rounds
			r.sayWrapped(a.Name + " is clearly behind, and needs no further trial")
			err = errors.Join(err, r.x.Description.Write(r.x.Dir()), r.x.Experiment.StopServer(&a.Arm))
		}
	}
	r.scheduleRemaining()
	return err
}

// hopelessAfter is the number of trials after which a server is dropped if none of them is valid, whatever is to blame.
const hopelessAfter = 4

// whyDropped returns why a server with these trials is dropped, or "". isOut tells whether its faults have decided its rank.
func whyDropped(trials []session.Done, isOut bool) string {
	trials = slices.DeleteFunc(slices.Clone(trials), func(d session.Done) bool { return d.Record.Interrupted })
	failed := slices.DeleteFunc(slices.Clone(trials), func(d session.Done) bool { return d.Record.Valid })
	if len(failed) == 0 {
		return ""
	}
	last := failed[len(failed)-1]
	_, why := last.Record.Why()
	switch {
	case last.Refused: // it is gone, or not installed
		return why
	case isOut || len(failed) == len(trials) && len(trials) >= hopelessAfter:
		return fmt.Sprintf("%d of %s failed; the last: %s", len(failed), phrase.Count(len(trials), "trial"), why)
	}
	return ""
}
