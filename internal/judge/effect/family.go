package effect

import (
	"cmp"
	"slices"

	"felix/internal/judge/bycase"
	"felix/internal/judge/compare"
	"felix/internal/judge/unvaried"
	"felix/internal/plan/casekey"
	"felix/internal/record/runrecord"
)

// family holds the cases whose main figures mean the same, so that their ratios may be pooled.
type family struct {
	kind    kind
	metric  runrecord.Metric
	cases   []*bycase.MeasuredCase
	names   bycase.Names
	factors []string // in which the names of the cases differ

	lacksEmpty bool // see Figure.LacksEmpty
}

type kind struct {
	place int    // see RunKind.Place
	label string // of the main metric
}

// families divides the cases in the order of the sections of a table. It leaves out the cases that no comparison judges,
// and those under overload, whose result is their losses.
func families(all []bycase.MeasuredCase, names bycase.Names) (list []*family) {
	for i := range all {
		c := &all[i]
		if c.Obstacles(unvaried.Unfit, c) != 0 || c.Main.Obscured || c.Case.Overload {
			continue
		}
		own := kind{c.Case.RunKind().Place, c.Case.Label(c.Main.Metric)}
		at := slices.IndexFunc(list, func(f *family) bool { return f.kind == own })
		if at < 0 {
			at, list = len(list), append(list, &family{kind: own, metric: c.Main.Metric, names: names})
		}
		list[at].cases = append(list[at].cases, c)
	}
	for _, f := range list {
		f.keepOneUnit()
		var keys []casekey.Key
		for _, c := range f.cases {
			keys = append(keys, casekey.ParseKey(names.Of(c)).Except(func(t casekey.Term) bool { return t.Bare }))
		}
		f.factors = casekey.Differing(keys...)
	}
	slices.SortStableFunc(list, func(a, b *family) int { return cmp.Compare(a.kind.place, b.kind.place) })
	return list
}

// keepOneUnit leaves out the cases without a payload if others have a rate in bytes. In messages, every larger payload would
// look worse.
func (f *family) keepOneUnit() {
	inBytes := slices.DeleteFunc(slices.Clone(f.cases), func(c *bycase.MeasuredCase) bool { return c.Main.Metric.Unit() != "B/s" })
	if len(inBytes) > 0 && len(inBytes) < len(f.cases) {
		f.cases, f.metric, f.lacksEmpty = inBytes, inBytes[0].Main.Metric, true
	}
}

// label names the metric. A rate has its unit, because a larger payload can raise it in bytes and lower it in messages.
func (f *family) label() string {
	switch unit := f.metric.Unit(); unit {
	case "B/s":
		return f.kind.label + " MB/s"
	case "msg/s":
		return f.kind.label + " " + unit
	}
	return f.kind.label
}

// step leads from the reference level of a factor to another level.
type step struct {
	factor, from, to string
	matches          []match // may be empty
}

// match is two cases that differ only in the factor of their step.
type match struct{ base, head *bycase.MeasuredCase }

// steps returns a step to each level of the factor but the reference. The reference is the level that has the most cases
// to be compared with, and of several such the first. In a complete grid, that is the first level.
func (f *family) steps(list []*bycase.MeasuredCase, factor string) (steps []step) {
	groups, levels := f.names.Siblings(list, factor)
	if len(levels) < 2 {
		return nil
	}
	partners := map[string]int{} // by level
	for _, g := range groups {
		for level := range g.Cases {
			partners[level] += len(g.Cases) - 1
		}
	}
	reference := slices.MaxFunc(levels, func(a, b string) int { return cmp.Compare(partners[a], partners[b]) })
	for _, level := range levels {
		if level != reference {
			steps = append(steps, step{factor, reference, level, matchesOf(groups, reference, level)})
		}
	}
	return steps
}

// listedSteps returns the steps of all factors but the system. A ranking compares systems, with their guarantees.
func (f *family) listedSteps() (steps []step) {
	for _, factor := range f.factors {
		if factor != "system" {
			steps = append(steps, f.steps(f.cases, factor)...)
		}
	}
	return steps
}

func matchesOf(groups []*bycase.Siblings, from, to string) (matches []match) {
	for _, g := range groups {
		if base, head := g.Cases[from], g.Cases[to]; base != nil && head != nil && bycase.DesignOf(base, head) == compare.Rounds {
			matches = append(matches, match{base, head})
		}
	}
	return matches
}
