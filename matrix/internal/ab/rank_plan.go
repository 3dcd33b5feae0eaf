package ab

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"felix/internal/cli/caseflags"
	"felix/internal/judge/rank"
	"felix/internal/plan/casekey"
	"felix/internal/show/display"
	"felix/internal/small/phrase"
	"felix/matrix/internal/cmd"
)

// writePlan prints what a ranking will measure, and how long that will take.
func (r *ranking) writePlan(w io.Writer) {
	line := func(label, format string, args ...any) {
		const margin = "           "
		text := fmt.Sprintf("%-10s %s", label, fmt.Sprintf(format, args...))
		fmt.Fprintln(w, strings.Join(display.Wrap(text, display.Columns, margin), "\n"))
	}
	for _, a := range slices.Concat(r.arms, r.refused) {
		if r.opts.DryRun {
			a.Target.WriteReading(w)
		}
		line("server", "%s: %s", a.Name, a.origin())
	}
	caseflags.WriteReading(w, r.opts.Flags, r.opts.Reading)
	line("case", "%s", r.caseText())
	if len(r.Done) > 0 {
		line("recorded", "%s already", phrase.Count(len(r.Done), "trial"))
	}
	if r.opts.byCapacity {
		line("ranks by", "the highest rate with %s, searched in rounds of one trial of each server", r.Spec.Limits[0].Text)
		line("duration", "up to %s (--budget)", cmd.About(r.searchBudget()))
		return
	}
	for _, l := range r.Spec.Limits {
		line("limit", "%s", l.Text)
	}
	first := r.firstStop()
	line("rounds", "%d with one trial of each server, after one that is discarded; seed %d", first, r.opts.Seed)
	line("duration", "about %s", cmd.About(r.timeFor(first)))
	if r.opts.within > 0 {
		line("then", "until each ratio to the best is known within %s, up to round %d", r.opts.within, r.Pairs)
	} else if first < r.Pairs {
		sure := ""
		if rounds := rank.SureRounds(len(r.arms)); r.opts.Budget == 0 && rounds > first {
			sure = fmt.Sprintf("up to round %d, and ", rounds)
		}
		line("then", "while ranks are open, %sup to %d within %v (--budget)", sure, r.Pairs, cmp.Or(r.opts.Budget, usualBudget))
	}
}

// origin says where the server of a ranking comes from.
func (a *arm) origin() string {
	if a.dropped != "" {
		return "comes last: " + a.dropped
	}
	c := &a.Grid.Cells[0].Case
	what := c.System.String()
	if named := a.Target.String(); named != "" && a.Target.Running() {
		return what + ", running at " + named
	} else if named != "" {
		what += " of " + named
	}
	if startsSlowly(c) {
		return what + ", started once, because it starts slowly"
	}
	return what + ", started for each trial"
}

// caseText returns the factors that all servers share, and the length of a trial.
func (r *ranking) caseText() string {
	planned := &r.arms[0].fullGrid.Cells[0]
	hidden := []string{"system", "topology"}
	if r.resumed { // the grids of searches have grown apart since
		hidden = append(hidden, r.Description.ArmFactors...)
	} else {
		hidden = append(hidden, r.arms.armFactors()...)
	}
	if r.opts.byCapacity {
		hidden = append(hidden, "rate", "overload")
	}
	var words []string
	for _, term := range casekey.ParseKey(planned.Key()) {
		if !slices.Contains(hidden, term.Factor) {
			words = append(words, term.String())
		}
	}
	if sizes := planned.Sizes.Args(); len(sizes) > 0 {
		return strings.Join(words, " ") + "; each trial with " + strings.Join(sizes, " ")
	}
	return strings.Join(words, " ")
}
