package run

import (
	"felix/internal/experiment"
	"felix/internal/plan/grid"
	"felix/internal/record/finding"
)

// A case that can have no valid trial gets no further one, and the session measures the others.

// checkSizes leaves out the cases whose length rules out a valid trial. It refuses a new session that has no others.
func (r *runner) checkSizes() error {
	if !r.x.Resumed && !r.choosesLengths() {
		if err := r.CheckSizes(r.x.Arms); err != nil {
			return err
		}
	}
	for i := range r.grid.Cells {
		if why, hopeless := grid.Undersized(&r.grid.Cells[i], false); hopeless && !r.investigates() {
			r.leaveOut(i, why)
		}
	}
	return nil
}

// everyCase is the policy of a grid.
type everyCase struct {
	*experiment.Repeats
	runner *runner
	seen   int // the number of trials that it has looked at, or that an earlier invocation has run
}

// Decide leaves out the case of a trial that its server has refused.
func (e *everyCase) Decide(x *experiment.Experiment) (experiment.Decision, error) {
	for _, d := range x.Done()[e.seen:] {
		if d.Record.MainFinding().Code == finding.CodeCaseRefused {
			e.runner.leaveOut(d.Case, "the server refuses it; if you change the server, "+x.ResumeHint())
		}
	}
	e.seen = len(x.Done())
	return e.Repeats.Decide(x)
}

func (r *runner) leaveOut(cell int, why string) {
	r.repeats.LeaveOut(cell)
	r.Logf("left out %s: %s", r.grid.Cells[cell].Name, why)
}
