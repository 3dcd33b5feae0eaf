package ranking

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"felix/internal/cli/caseflags"
	"felix/internal/experiment/watch"
	"felix/internal/judge/rank"
	"felix/internal/plan/casekey"
	"felix/matrix/internal/engine"
)

// writePlan prints what a ranking will measure.
func (r *ranking) writePlan(w watch.Plan) {
	servers := r.x.Arms
	if !r.x.Experiment.Resumed {
		servers = slices.Concat(servers, r.x.Refused)
	}
	for _, a := range servers {
		a.Target.WriteReading(w)
		w.Line("server", "%s: %s", a.Name, origin(a))
	}
	caseflags.WriteReading(w, r.opts.Flags, r.opts.Reading)
	w.Line("case", "%s", r.caseText())
	if r.x.ByCapacity {
		w.Line("ranks by", "the highest rate with %s, searched in rounds of one trial of each server", r.x.Spec.Limits[0].Text)
		return
	}
	for _, l := range r.x.Spec.Limits {
		w.Line("limit", "%s", l.Text)
	}
	first := r.x.FirstStop()
	w.Line("rounds", "%d with one trial of each server, after one that is discarded; seed %d", first, r.x.Seed)
	if r.x.FitsTimers && r.x.Arms[0].Grid.Cells[0].Case.System.Traits().Stores && !r.x.Experiment.Resumed {
		w.Line("length", "the trials get longer if a server reports that it syncs by a timer of a few seconds")
	}
	if r.x.Within > 0 {
		w.Line("then", "until each ratio to the best is known within %s, up to round %d", r.x.Within, r.x.Pairs)
	} else if first < r.x.Pairs {
		sure := ""
		if rounds := rank.SureRounds(len(r.x.Arms)); r.x.Experiment.Budget == 0 && rounds > first {
			sure = fmt.Sprintf("up to round %d, and ", rounds)
		}
		w.Line("then", "while ranks are open, %sup to %d within %v (--budget)", sure, r.x.Pairs, cmp.Or(r.x.Experiment.Budget, usualBudget))
	}
}

// origin says where the server of a ranking comes from.
func origin(a *engine.Arm) string {
	if a.Dropped != "" {
		return "comes last: " + a.Dropped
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
	planned := &r.x.Arms[0].FullGrid.Cells[0]
	hidden := []string{"system", "topology"}
	if r.x.Experiment.Resumed { // the grids of searches have grown apart since
		hidden = append(hidden, r.x.Description.ArmFactors...)
	} else {
		hidden = append(hidden, r.x.Arms.ArmFactors()...)
	}
	if r.x.ByCapacity {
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
