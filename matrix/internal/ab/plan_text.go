package ab

import (
	"fmt"
	"runtime"
	"slices"
	"strconv"

	"felix/internal/cli/caseflags"
	"felix/internal/experiment"
	"felix/internal/experiment/watch"
	"felix/internal/judge/gate"
	"felix/internal/judge/verdict"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/show/display"
	"felix/internal/small/enum"
	"felix/internal/small/phrase"
	"felix/matrix/internal/cmd"
	"felix/matrix/internal/engine"
)

// writePlan prints the whole plan of a gate, but for its duration.
func (g *gated) writePlan(p watch.Plan) {
	g.writeMeasuring(p)
	if g.explainsChanges() {
		felix := g.x.Arms.Head().Grid.Cells[0].Case.System == workload.SystemFelix
		p.Line("explains", "a failure or a change, from %s (not with --no-explain)", phrase.Either(felix, "CPU profiles", "the CPU time and memory of the server"))
	}
	if budget := g.x.Experiment.Budget; budget > 0 {
		p.Line("budget", "%v: undecided by then is inconclusive, with the figures so far", budget)
	}
}

// writeMeasuring prints what will be measured.
func (g *gated) writeMeasuring(p watch.Plan) {
	g.writePlannedGate(p)
	for i, a := range g.x.Arms {
		if i == 0 || a.Target.File != g.x.Arms[0].Target.File {
			a.Target.WriteReading(p)
		}
	}
	if g.x.Range != nil {
		g.writeCommits(p)
	} else {
		for _, a := range g.x.Arms {
			p.Line(a.Name, "%s", a.Text())
		}
	}
	for _, text := range g.x.Doubts() {
		p.Line("warning", "%s", text)
	}
	if g.x.Bench == gate.BenchHead {
		p.Line("bench", "%s", engine.BenchOfBrokers)
	} else if g.x.BenchInBase {
		p.Line("bench", "head's, which has changed: the broker and client of base are built into it")
	}
	g.writePlannedCases(p)
	if onlyLong := g.x.Arms[0].Grid.Cells[0].Long; !onlyLong { // long cases come last, and have their own numbers of pairs
		g.writePlannedPairs(p)
	}
}

func (g *gated) writeCommits(p watch.Plan) {
	r := g.x.Range
	p.Line("commits", "%d of %d; the first is base and the last is head; a pair is a round of all", len(r.Commits), r.Commits[len(r.Commits)-1].Position+1)
	for _, c := range r.Commits {
		title := phrase.Either(c.Skipped != "", "skipped: ", "") + r.Title(c.Arm)
		fmt.Fprintln(p, phrase.Cut(fmt.Sprintf("  %3d  %s", c.Position+1, title), display.Width()))
	}
}

func (g *gated) writePlannedGate(p watch.Plan) {
	s := &g.x.Spec
	fmt.Fprintf(p, "gate       %s: fails if head is significantly more than %.4g %% worse,\n", g.x.Gate, 100*s.FailMargin)
	p.Line("", "passes if significantly less than %.4g %% (alpha %v, %s)", 100*s.PassMargin, s.Alpha, phrase.Count(g.draft.Tests, "test"))
	p.Line("", "for a rate, these margins are %s and %s",
		verdict.MarginText(runrecord.DeliveredBytesPerSec, s.FailMargin), verdict.MarginText(runrecord.DeliveredBytesPerSec, s.PassMargin))
	if s.Accepted != "" {
		p.Line("accepts", "every regression, but no fault and no broken limit")
	}
	if len(g.draft.Omits) > 0 {
		p.Line("omits", "the default gate's %s, which a file keeps if it names no grids", phrase.List(g.draft.Omits))
	}
	if len(s.Margins) > 0 {
		p.Line("margins", "%s", s.Margins)
	}
	if len(s.Cost) > 0 {
		margin := s.CostMargin()
		p.Line("cost", "%s the server's CPU time (margins %.3g %% and %.3g %%), its memory and p50",
			phrase.Plural(len(s.Cost)/len(g.x.Arms), "case judges", "cases judge"), 100*margin.Fail, 100*margin.Pass)
	}
	if s.Watch {
		p.Line("watches", "every other recorded figure, which fails if it is more than twice as bad")
	}
	if runtime.GOOS == "darwin" {
		p.Line("macOS", "CPU time and memory are NOT JUDGED for a server that runs already or in a container; "+
			"noise is not detected, nothing is bound to CPUs, and rates are measured without slices")
	}
	for _, l := range s.Limits {
		p.Line("limit", "%s", l.Text)
	}
}

func (g *gated) writePlannedCases(p watch.Plan) {
	cmd.WriteLeftOut(p, g.x.Arms[0].Grid)
	caseflags.WriteReading(p, g.opts.Flags, g.opts.Reading)
	listed := 0
	for _, group := range []struct {
		long, scouted bool
		label, text   string
	}{
		{false, false, "cases", ""},
		{false, true, "scouts", ", with one pair each, and more for one that looks worse or may drop"},
		{true, true, "long", fmt.Sprintf(", with one pair for stalls and drift, early in the gate; a failure takes about %d", verdict.PairsToFailLong)},
	} {
		var names, times []string
		for i, c := range g.x.Arms[0].Grid.Cells {
			if c.Long == group.long && g.x.Experiment.Pairs.OnlyScouts(i) == group.scouted {
				names = append(names, g.x.Arms.CaseName(i))
				times = append(times, phrase.About(g.x.Experiment.PairTime(i))+" per pair"+serverCPUsText(g.x.Arms.Head().FullGrid.Cells[i].Case.CPUs))
			}
		}
		if names != nil {
			p.Line(group.label, "%d%s", len(names), group.text)
			p.Cases(listed+1, names, times)
			listed += len(names)
		}
	}
}

// serverCPUsText says to how many CPUs a case binds its server, if it does.
func serverCPUsText(cpus workload.CPUs) string {
	n := len(cpus.Of(workload.RoleBroker))
	if n == 0 {
		return ""
	}
	return ", server on " + phrase.Count(n, "CPU") + phrase.Either(cpus.BrokerIsAlone(), "", " shared with the clients")
}

// writePlannedPairs prints how many pairs a case gets, and when the gate will try to decide.
func (g *gated) writePlannedPairs(p watch.Plan) {
	x := g.x
	p.Line("pairs", "%s%d of every case%s, in random order, seed %d", phrase.Either(!x.AllPairs && x.FewestPairs() < x.Pairs, "up to ", ""),
		x.Pairs, phrase.Either(x.FirstPair == experiment.WarmUpPair, ", after one that is discarded", ""), x.Seed)
	if size := x.BlockPairs(); size > 1 {
		p.Line("servers", "stay up for %d pairs, which count as one, so n is at most %d", size, x.Pairs/size)
	}
	if x.AllPairs || x.Settles != nil {
		return
	}
	stops := "after any pair"
	if looks := x.Spec.Looks; len(looks) > 0 {
		stops = "only after " + enum.OneOf(phrase.Each(slices.Compact(slices.Concat([]int{x.Spec.FirstStop()}, looks)), strconv.Itoa)) + " pairs"
	} else if x.Spec.Early > 0 {
		stops += fmt.Sprintf(" from pair %d on", x.Spec.Early)
	}
	p.Line("stops", "when it is decided, %s; a pass takes at least %d pairs", stops, x.FewestPairs())
	if x.Within > 0 {
		p.Line("", "but not before the change in each case's main figure is known within %s", x.Within)
	}
}
