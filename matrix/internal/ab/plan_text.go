package ab

import (
	"fmt"
	"io"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"felix/internal/cli/caseflags"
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

func (g *gated) writePlan(w io.Writer) {
	g.writeMeasuring(w)
	g.writeEnding(w)
}

// writeMeasuring prints what will be measured, and how long it will take.
func (g *gated) writeMeasuring(w io.Writer) {
	g.writePlannedGate(w)
	for i, a := range g.x.Arms {
		if g.opts.DryRun && (i == 0 || a.Target.File != g.x.Arms[0].Target.File) {
			a.Target.WriteReading(w)
		}
	}
	if g.x.Range != nil {
		g.writeCommits(w)
	} else {
		g.writeArms(w)
	}
	if g.x.Bench == gate.BenchHead {
		fmt.Fprintf(w, "bench      %s\n", engine.BenchOfBrokers)
	} else if g.x.BenchInBase {
		fmt.Fprintln(w, "bench      head's, which has changed: the broker and client of base are built into it")
	}
	g.writePlannedCases(w)
	g.writePlannedPairs(w)
	g.writePlannedTimes(w)
}

func (g *gated) writeArms(w io.Writer) {
	for _, a := range g.x.Arms {
		fmt.Fprintf(w, "%-10s %s\n", a.Name, a.Text())
	}
	for _, text := range g.x.MutedSettings() {
		fmt.Fprintln(w, strings.Join(display.Wrap("warning    "+text, display.Columns, "           "), "\n"))
	}
	if g.x.Behind != "" {
		fmt.Fprintln(w, strings.Join(display.Wrap("behind     "+g.x.Behind, display.Columns, "           "), "\n"))
	}
}

func (g *gated) writeCommits(w io.Writer) {
	r := g.x.Range
	fmt.Fprintf(w, "commits    %d of %d; the first is base and the last is head; a pair is a round of all\n",
		len(r.Commits), r.Commits[len(r.Commits)-1].Position+1)
	for _, c := range r.Commits {
		title := r.Title(c.Arm)
		if c.Skipped != "" {
			title = "skipped: " + title
		}
		fmt.Fprintln(w, phrase.Cut(fmt.Sprintf("  %3d  %s", c.Position+1, title), display.Width()))
	}
}

// missingOn has the lines of a plan that say what an operating system keeps from a gate.
var missingOn = map[string]string{
	"darwin": "macOS      CPU time and memory are NOT JUDGED for a server that runs already or in a container;\n" +
		"           noise is not detected, nothing is bound to CPUs, and rates are measured without slices\n",
}

func (g *gated) writePlannedGate(w io.Writer) {
	failPercent := 100 * g.x.Spec.FailMargin
	passPercent := 100 * g.x.Spec.PassMargin
	fmt.Fprintf(w, "gate       %s: fails if head is significantly more than %.4g %% worse,\n", g.x.Gate, failPercent)
	fmt.Fprintf(w, "           passes if significantly less than %.4g %% (alpha %v, %s)\n", passPercent, g.x.Spec.Alpha, phrase.Count(g.draft.Tests, "test"))
	fmt.Fprintf(w, "           for a rate, these margins are %s and %s\n",
		verdict.MarginText(runrecord.DeliveredBytesPerSec, g.x.Spec.FailMargin),
		verdict.MarginText(runrecord.DeliveredBytesPerSec, g.x.Spec.PassMargin))
	if len(g.draft.Omits) > 0 {
		omits := "omits      the default gate's " + phrase.List(g.draft.Omits) + ","
		fmt.Fprintln(w, strings.Join(display.Wrap(omits, display.Columns, "           "), "\n"))
		fmt.Fprintln(w, "           which a file keeps if it names no grids")
	}
	if len(g.x.Spec.Margins) > 0 {
		fmt.Fprintf(w, "margins    %s\n", g.x.Spec.Margins)
	}
	if len(g.x.Spec.Cost) > 0 {
		margin := g.x.Spec.CostMargin()
		fmt.Fprintf(w, "cost       %s the server's CPU time (margins %.3g %% and %.3g %%), its memory and p50\n",
			phrase.Plural(len(g.x.Spec.Cost)/len(g.x.Arms), "case judges", "cases judge"), 100*margin.Fail, 100*margin.Pass)
	}
	if g.x.Spec.Watch {
		fmt.Fprintln(w, "watches    every other recorded figure, which fails if it is more than twice as bad")
	}
	fmt.Fprint(w, missingOn[runtime.GOOS])
	for _, l := range g.x.Spec.Limits {
		fmt.Fprintf(w, "limit      %s\n", l.Text)
	}
}

func (g *gated) writePlannedCases(w io.Writer) {
	cases := g.x.Arms[0].Grid.Cells
	cmd.WriteLeftOut(w, g.x.Arms[0].Grid)
	caseflags.WriteReading(w, g.opts.Flags, g.opts.Reading)
	var proved, scouted, long []int
	for i := range cases {
		switch {
		case cases[i].Long:
			long = append(long, i)
		case cases[i].IsOnlyScouted(g.x.Spec.Scouting):
			scouted = append(scouted, i)
		default:
			proved = append(proved, i)
		}
	}
	if len(proved) > 0 {
		fmt.Fprintf(w, "cases      %d\n", len(proved))
	}
	for line, i := range slices.Concat(proved, scouted, long) {
		if line == len(proved)+len(scouted) {
			fmt.Fprintf(w, "long       one pair for stalls and drift, early in the gate; a failure takes about %d pairs\n", verdict.PairsToFailLong)
		} else if line == len(proved) {
			fmt.Fprintf(w, "scouts     %d, with one pair each, and more for one that looks worse or may drop\n", len(scouted))
		}
		takes := phrase.About(g.x.Estimate().TrialTime(g.x.Arms[0], i)) + " per trial"
		if cases[i].Long {
			takes = phrase.About(g.x.Estimate().PairTime(i)) + " per pair"
		}
		cpus := g.x.Arms.Head().FullGrid.Cells[i].Case.CPUs
		fmt.Fprintf(w, "  %3d  %s  %s%s\n", line+1, g.x.Arms.CaseName(i), takes, serverCPUsText(cpus))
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

func (g *gated) writePlannedPairs(w io.Writer) {
	if g.x.Resumed {
		if done := g.x.Design.CompletePairs(g.x.Session.Done); done > 0 {
			fmt.Fprintf(w, "recorded   %s already\n", phrase.Count(done, "pair"))
		}
	}
	if g.hasOnlyLongCases() {
		return
	}
	pairs := strconv.Itoa(g.x.Pairs)
	if !g.x.AllPairs && g.x.FewestPairs() < g.x.Pairs {
		pairs = "up to " + pairs
	}
	pairs += " of every case"
	if g.x.FirstPair == engine.WarmUpPair {
		pairs += ", after one that is discarded"
	}
	fmt.Fprintf(w, "pairs      %s, in random order, seed %d\n", pairs, g.x.Seed)
	if size := g.x.BlockPairs(); size > 1 {
		fmt.Fprintf(w, "servers    stay up for %d pairs, which count as one, so n is at most %d\n", size, g.x.Pairs/size)
	}
}

// hasOnlyLongCases reports whether the numbers of pairs of the gate apply to no case. Long cases come last.
func (g *gated) hasOnlyLongCases() bool { return g.x.Arms[0].Grid.Cells[0].Long }

// writePlannedTimes prints when the gate will try to decide.
func (g *gated) writePlannedTimes(w io.Writer) {
	if g.hasOnlyLongCases() {
		fmt.Fprintf(w, "duration   a pass takes at least %s\n", phrase.About(g.x.Estimate().TimeFor(1)))
		return
	}
	if g.x.AllPairs { // all are run
		fmt.Fprintf(w, "duration   about %s\n", phrase.About(g.x.Estimate().TimeFor(g.x.Pairs)))
		return
	}
	stops := "after any pair"
	if looks := g.x.Spec.Looks; len(looks) > 0 {
		counts := phrase.Each(slices.Compact(slices.Concat([]int{g.x.Spec.FirstStop()}, looks)), strconv.Itoa)
		stops = "only after " + enum.OneOf(counts) + " pairs"
	} else if g.x.Spec.Early > 0 {
		stops += fmt.Sprintf(" from pair %d on", g.x.Spec.Early)
	}
	fmt.Fprintf(w, "stops      when it is decided, %s\n", stops)
	if g.x.Within > 0 {
		fmt.Fprintf(w, "           but not before the change in each case's main figure is known within %s\n", g.x.Within)
	}
	fewest := g.x.FewestPairs()
	fmt.Fprintf(w, "duration   a pass takes at least %d pairs, or about %s\n", fewest, phrase.About(g.x.Estimate().TimeFor(fewest)))
}

// writeEnding prints what follows a failure, and the end of the budget.
func (g *gated) writeEnding(w io.Writer) {
	if g.explainsFailures() && g.x.Arms.Head().Grid.Cells[0].Case.System != workload.SystemFelix {
		fmt.Fprintln(w, "explains   a failure, from the CPU time and memory of the server (not with --no-explain)")
	} else if g.explainsFailures() && !g.hasOnlyLongCases() {
		fmt.Fprintf(w, "explains   a failure, from CPU profiles that take up to %s more (not with --no-explain)\n",
			phrase.About(g.x.Estimate().LongestProfilingTime()))
	}
	if g.x.Budget > 0 {
		fmt.Fprintf(w, "budget     %v: undecided by then is inconclusive, with the figures so far\n", g.x.Budget)
	}
}
