package run

import (
	"fmt"
	"strings"

	"felix/internal/cli/caseflags"
	"felix/internal/experiment"
	"felix/internal/experiment/watch"
	"felix/internal/session"
	"felix/internal/show/table"
	"felix/internal/small/phrase"
	"felix/matrix/internal/cmd"
)

// writeBriefPlan says in four lines what is about to be measured.
func (r *runner) writeBriefPlan() {
	p, g := watch.Plan{Writer: r.Stderr, Brief: true}, r.grid
	r.LogLeftOut(g)
	if r.investigates() {
		p.Line("grid", "%s: one case, and %s", g.Name, phrase.Count(len(g.Investigation.Suspects), "suspect"))
	} else {
		p.Line("grid", "%s: %s, with %s of each", g.Name, phrase.Count(len(g.Cells), "case"), phrase.Count(r.repeats.Trials, "trial"))
	}
	r.writeServer(p)
	p.Outlook(r.x, r.policy())
}

func (r *runner) writeServer(p watch.Plan) {
	if server := r.opts.target.String(); server != "" {
		p.Line("server", "%s", server)
	}
}

// writePlan prints the cases, the order of the trials and the estimated duration.
func (r *runner) writePlan(p watch.Plan) {
	g := r.grid
	p.Line("grid", "%s (%s)", g.Name, phrase.ShortHash(g.Digest))
	if g.Why != "" && !r.investigates() {
		p.Line("why", "%s", strings.Join(strings.Fields(g.Why), " "))
	}
	r.writeServer(p)
	r.opts.target.WriteReading(p)
	caseflags.WriteReading(p, r.opts.Flags, r.opts.Reading)
	cmd.WriteLeftOut(p, g)
	if r.investigates() {
		p.Line("case", "%s", g.Cells[0].Key())
		p.Line("suspects", "%d, in groups or alone, each in up to %d pairs with the case", len(g.Investigation.Suspects), r.repeats.Trials)
		for _, s := range g.Investigation.Suspects {
			p.Line("", "%-18s  %s", s.Name, table.SuspectChange(s))
		}
	} else {
		r.writeRepeats(p)
	}
	p.Outlook(r.x, r.policy())
}

func (r *runner) writeRepeats(p watch.Plan) {
	var names, times []string
	for i, c := range r.grid.Cells {
		takes := r.x.TimeOf(experiment.Step{{Arm: r.x.Arms[0], Slot: session.Slot{Case: i}}})
		names, times = append(names, c.Name), append(times, fmt.Sprintf("%6s per trial", phrase.About(takes)))
	}
	p.Line("cases", "%d", len(names))
	p.Cases(1, names, times)
	trials, open := r.repeats.Trials, r.repeats.Totals(r.x).Open
	if shared := r.repeats.PerBlock; shared > 1 {
		p.Line("trials", "%d of every case, %d to run; %d share a server process and count as one, so n=%d", trials, open, shared, (trials+shared-1)/shared)
	} else {
		p.Line("trials", "%d of every case, %d to run, in rounds: trial 1 of all cases, then trial 2 …", trials, open)
	}
	if r.repeats.Listed {
		p.Line("order", "as listed: if the machine gets slower, the same cases suffer each time")
	} else {
		p.Line("order", "random within each round, seed %d", r.repeats.Seed)
	}
}
