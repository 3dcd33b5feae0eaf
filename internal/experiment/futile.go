package experiment

import (
	"cmp"
	"slices"
	"time"

	"felix/internal/cli"
	"felix/internal/plan/grid"
	"felix/internal/plan/runsize"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/session"
	"felix/internal/small/phrase"
)

// caseLeaver is a policy whose other cases are worth measuring without one of them. A comparison is not: its verdict is on all.
type caseLeaver interface{ LeaveOut(caseIndex int) }

// stopFutileCases gives no further trial to a case of which a trial in ran shows that no repetition can be valid. It returns an
// error if p cannot do without that case.
func (x *Experiment) stopFutileCases(p Policy, ran []session.Done) error {
	for _, d := range ran {
		c := d.GridCase()
		// A fault must still get its verdict. A gate does without a scout, and an investigation without a suspect.
		counts := func(o session.Done) bool {
			return o.Case == d.Case && (o.Record.HasFault() || o.Arm == d.Arm && o.Record.Valid)
		}
		if !isFutile(d.Record) || c.Scout || d.Arm.Grid.Investigation != nil && d.Case > 0 || slices.ContainsFunc(x.Done(), counts) {
			continue
		}
		f, name := d.Record.MainFinding(), cmp.Or(c.Name, "the case")
		leaver, canLeave := p.(caseLeaver)
		if !canLeave {
			return cli.Usagef(f.Hint, "%s cannot be measured%s: %s", name, phrase.Either(d.Arm.Name == "", "", " on "+d.Arm.Name), f.Text)
		}
		leaver.LeaveOut(d.Case)
		x.Say("left out " + name + ": no trial can be valid; hint: " + f.Hint)
	}
	return nil
}

// isFutile reports whether r is invalid through its case, and by more than trials differ from each other.
func isFutile(r *runrecord.Record) bool {
	const nearMiss = runsize.MinThroughputTime * 3 / 4
	switch c := r.Case.AsAsked(); r.Obstacle().Code {
	case finding.CodeUndersized:
		foreseen, hopeless := grid.Undersized(c, false)
		brief := time.Duration(r.Rates.WindowNs) < nearMiss
		needsTime := c.Case.Load == workload.LoadSaturate && c.Sizes.Total > 0 // however fast it was expected to be
		return hopeless || foreseen != "" && (brief || c.Sizes.Total == 0) || needsTime && brief
	case finding.CodeSubscribersBusy:
		const shortOfLoad = 0.75
		delivered := r.Rates.DeliveredMsgsPerSec
		return c.Case.FixedRate() && delivered != nil && *delivered < shortOfLoad*r.Case.OfferedDeliveries()
	}
	return false
}
