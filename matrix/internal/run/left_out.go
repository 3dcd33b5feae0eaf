package run

import (
	"felix/internal/plan/grid"
	"felix/internal/record/finding"
	"felix/internal/session"
)

// A case that can have no valid trial gets no further one, and the session measures the others.

// checkSizes leaves out the cases whose length rules out a valid trial. It refuses a new session that has no others.
func (r *runner) checkSizes() error {
	if !r.resumed && !r.choosesLengths() {
		if err := r.CheckSizes(r.session.Arms); err != nil {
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

// leaveOutAfter leaves out the case of a trial that its server has refused, or whose first trial is as undersized as was foreseen.
func (r *runner) leaveOutAfter(d session.Done) {
	foreseen, _ := grid.Undersized(&r.grid.Cells[d.Case], false)
	switch main := d.Record.MainFinding(); {
	case main.Code == finding.CodeCaseRefused:
		r.leaveOut(d.Case, "the server refuses it; if you change the server, "+r.session.ResumeHint())
	case main.Code == finding.CodeUndersized && !d.Record.Valid && foreseen != "" && d.Slot.Trial == 1:
		r.leaveOut(d.Case, foreseen)
	default:
		return
	}
	r.progress.dropCase(d.Case)
}

func (r *runner) leaveOut(cell int, why string) {
	r.design.LeaveOut(cell)
	r.Logf("left out %s: %s", r.grid.Cells[cell].Name, why)
}
