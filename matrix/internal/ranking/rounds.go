package ranking

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"felix/internal/cli"
	"felix/internal/judge/rank"
	"felix/internal/record/finding"
	"felix/internal/session"
	"felix/internal/session/design"
	"felix/internal/show/display"
	"felix/internal/small/phrase"
	"felix/matrix/internal/cmd"
	"felix/matrix/internal/engine"
)

// This file follows the rounds of a ranking: it shows them, drops the servers that fail, and says when to stop.

// showStatus updates the status line when a trial starts.
func (r *ranking) showStatus(t session.Trial) {
	share, where := float64(t.Pair)/float64(r.x.Pairs+1), fmt.Sprintf("round %d of %d", t.Pair, r.x.Pairs)
	if r.searches != nil {
		share, where = time.Since(r.x.Began).Seconds()/r.searchBudget().Seconds(), t.Arm.Grid.Cells[t.Case].Name
	}
	r.x.Live.Show(fmt.Sprintf("%-11s %s  %s   %s", r.x.Kind, display.Bar(min(1, share), cmd.ProgressBarWidth), where, t.Arm.Name))
}

// sayWrapped is Log for a text that may be longer than a line.
func (r *ranking) sayWrapped(text string) {
	const prefix = len("matrix: ")
	for _, line := range display.Wrap(text, display.Columns-prefix, "  ") {
		r.x.Log(line)
	}
}

// noteTrial is called after each trial.
func (r *ranking) noteTrial(trial session.Done) {
	if r.searches != nil {
		r.noteStep(trial)
		return
	}
	summary := engine.TrialSummary(trial.Record)
	if cause, _ := trial.Record.Why(); !trial.Record.Valid {
		summary = string(cause)
	}
	r.results[trial.Arm.Name] = summary
}

// roundEnded is called when every server has completed the round. It reports whether more rounds are needed.
func (r *ranking) roundEnded(round int) (more bool) {
	var results []string
	for _, a := range r.x.Arms {
		if summary, ok := r.results[a.Name]; ok {
			results = append(results, a.Name+" "+summary)
		}
	}
	clear(r.results)
	heading := fmt.Sprintf("round %d of %d", round, r.x.Pairs)
	if round == engine.WarmUpPair {
		heading = "round 0, discarded"
	}
	const resultsPerLine = 3
	for some := range slices.Chunk(results, resultsPerLine) { // a resumed session has none for the rounds that it passes through
		r.sayWrapped(heading + ": " + strings.Join(some, ", "))
	}
	if err := unsuitableCase(r.x.Session.Done); round == engine.WarmUpPair && err != nil {
		r.x.Session.FailOn(err)
		return false
	}
	r.dropFailed()
	current := r.current()
	if w := current.Within; w != nil {
		r.x.Forecast(round, 1, w.MoreRounds, "round", time.Duration(w.MoreRounds)*r.roundTime())
	}
	return len(r.remaining()) > 0 && !current.Settled
}

// unsuitableCase returns an error if a trial of the warm-up is invalid through the case itself. Further rounds would repeat that,
// and a ranking of the other servers would lack the fastest.
func unsuitableCase(trials []session.Done) error {
	for _, d := range trials {
		if f := d.Record.Obstacle(); d.Pair == engine.WarmUpPair && f.Blame == finding.BlameCase {
			return cli.Usagef(f.Hint, "the case cannot be measured on %s: %s", d.Arm.Name, f.Text)
		}
	}
	return nil
}

// dropFailed takes the servers out of the session whose further trials would only use up time.
func (r *ranking) dropFailed() {
	current := r.current()
	for _, a := range r.remaining() {
		trials := design.TrialsOf(&a.Arm, r.x.Session.Done)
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
		r.x.Session.FailOn(r.x.Description.Write(r.x.Dir()))
		r.x.Session.StopServer(&a.Arm)
	}
	r.scheduleRemaining()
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

// usualBudget ends a ranking that has none of --budget, --trials and --within, but not before rank.SureRounds.
const usualBudget = 160 * time.Second

// fitsBudget is called before each round. It reports whether there is time for it, and otherwise says why the session ends.
func (r *ranking) fitsBudget(round int) bool {
	budget := r.x.Budget
	if budget == 0 && r.x.Within == 0 && len(r.x.Spec.Looks) == 0 && round > rank.SureRounds(len(r.remaining())) {
		budget = usualBudget
	}
	return r.hasTimeForRound(budget)
}

func (r *ranking) hasTimeForRound(budget time.Duration) bool {
	fits := r.x.HasTimeFor("round", r.roundTime(), budget)
	if !fits {
		r.x.Log(r.x.Session.ResumeHint())
	}
	return fits
}

// roundTime estimates how long a round takes: from the latest trial of each server, or else from the plan.
func (r *ranking) roundTime() (total time.Duration) {
	for _, a := range r.remaining() {
		planned := &a.Grid.Cells[0]
		took := r.x.Session.Model.Trial(planned)
		if !startsSlowly(&planned.Case) {
			took += planned.ColdWarmup()
		}
		if latest := design.ShortTrialTime(design.TrialsOf(&a.Arm, r.x.Session.Done)); latest > 0 {
			took = latest
		}
		total += r.x.Cooldown + took
	}
	return total
}

// startTime estimates how long the servers that stay up need to become warm.
func (r *ranking) startTime() (total time.Duration) {
	for _, a := range r.remaining() {
		if planned := &a.Grid.Cells[0]; startsSlowly(&planned.Case) {
			total += session.ServerSetUp(planned)
		}
	}
	return total
}

// timeFor estimates how long the session takes up to the given round.
func (r *ranking) timeFor(round int) time.Duration {
	return r.startTime() + time.Duration(round+1)*r.roundTime()
}
