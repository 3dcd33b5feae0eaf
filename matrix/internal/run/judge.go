package run

import (
	"fmt"

	"felix/internal/judge/absolute"
	"felix/internal/record/runrecord"
	"felix/internal/show/display"
	"felix/internal/show/runkind"
)

// checkLimits refuses a --limit that fits no cell of the grid.
func (r *runner) checkLimits() error {
	var cases []runrecord.Case
	for _, c := range r.grid.Cells {
		cases = append(cases, runrecord.CaseOfPlan(&c))
	}
	for _, warning := range r.opts.limits.Shortages(cases...) {
		r.Logf("warning: %s", warning)
	}
	return r.opts.limits.Check(cases...)
}

// judge judges every attempt of the session, also those before it was resumed, and prints what the table does not say.
func (r *runner) judge(incomplete bool) *absolute.RunVerdict {
	attempts := r.x.Records()
	run := absolute.OfAttempts(attempts)
	run.Incomplete = incomplete
	if len(r.grid.Cells) > 1 {
		run.Names = r.x.Stored.Grid.Names()
	}
	return r.judgeRun(run)
}

// judgeRun holds run to the limits, and prints its faults, warnings and limits.
func (r *runner) judgeRun(run absolute.Run) *absolute.RunVerdict {
	run.Limits = r.opts.limits
	v := run.Judge()
	page := display.NewPage(r.Stdout)
	runkind.VerdictOf(v).AddFaults(page)
	runkind.VerdictOf(v).AddWarnings(page)
	runkind.VerdictOf(v).AddLimits(page)
	fmt.Fprint(r.Stdout, page.String())
	return v
}
