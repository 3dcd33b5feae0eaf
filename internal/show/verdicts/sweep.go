package verdicts

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"felix/internal/judge/gate"
	"felix/internal/judge/pairing"
	"felix/internal/judge/verdict"
	"felix/internal/show/doc"
	"felix/internal/small/phrase"
)

// ofSweep adds to the verdict on the two ends how each metric has changed on the way, and every commit against the first.
func ofSweep(w gate.Sweep) *summary {
	s := ofTwoArms(w.TwoArms)
	s.Result, s.names = w, SweepNames(w)
	if w.Pairs > 0 {
		s.measured = countText(w.Pairs, w.Dropped, "round") + " of " + phrase.Count(len(w.Range.Measured()), "commit")
	}
	told := s.words().All(stories(w))
	first := min(1, len(told))
	s.leading = slices.Concat(told[:first], s.words().All(w.Problems))
	for _, c := range w.Range.Commits {
		if c.Skipped != "" {
			const maxReason = 160
			s.leading = append(s.leading, "skipped "+w.Range.Title(c.Arm)+": "+phrase.Cut(c.Skipped, maxReason))
		}
	}
	s.leading = append(s.leading, told[first:]...)
	if tables := commitTables(w, s.words()); len(tables) > 0 {
		s.more, s.details = tables[:1], doc.Document{doc.Details{Title: "Each commit in the other figures", Blocks: tables[1:]}}
	}
	const longestTitle = 68 // fits into one line of 80 columns
	commits := w.Range.Commits
	s.next = append(s.next,
		doc.Fact{Label: pairing.Base, Text: phrase.Cut(w.Range.Title(commits[0].Arm), longestTitle), Minor: true},
		doc.Fact{Label: pairing.Head, Text: phrase.Cut(w.Range.Title(commits[len(commits)-1].Arm), longestTitle), Minor: true})
	for i, ends := range w.Suspects() {
		command := phrase.Shell(slices.Concat([]string{"matrix", "bisect"}, ends[:], w.Range.Bisect)...)
		s.next = append(s.next, doc.Fact{Label: "next", Text: command, Command: true, Minor: i > 0})
	}
	return s
}

// SweepNames returns the plain names of the cases, also of those without a judged metric.
func SweepNames(w gate.Sweep) CaseNames {
	v := *w.Verdict
	v.Shown = slices.Clone(v.Shown)
	for i := range w.Courses {
		v.Shown = append(v.Shown, w.Courses[i].Total().Result)
	}
	return NamesOf(&v)
}

// Story says how the metric of c changed from the first commit to the last.
func Story(w gate.Sweep, c *verdict.Course) string {
	effect := func(r *verdict.MetricResult) string { return r.Change.String() }
	total := &c.Total().Result
	text := fmt.Sprintf("%s is %s, n=%d", total.Metric.Label(), effect(total), total.Pairs)
	switch c.Shape {
	case verdict.ShapeNone:
		return text + ": no significant change between the ends"
	case verdict.ShapeSlope:
		return text + ": a slope, and no single step explains it"
	case verdict.ShapeUnclear:
		return text + ": the data cannot tell a step from a slope"
	case verdict.ShapeStep:
	}
	var steps []string
	for i := range c.Steps {
		step := &c.Steps[i]
		where := "at " + step.To + ", whose parent is " + step.From
		if n := w.Range.Distance(step.From, step.To); n > 1 {
			where = fmt.Sprintf("in the %d commits from %s to %s", n, step.From, step.To)
		}
		steps = append(steps, fmt.Sprintf("a step %s (%s)", where, effect(&step.Result)))
	}
	return text + ": " + strings.Join(steps, ", and ")
}

// stories returns a sentence for each metric that has changed by its fail margin, or was worse on the way.
func stories(w gate.Sweep) (all []verdict.Reason) {
	for _, c := range w.Ranked() {
		total := c.Total()
		var worse []string
		for i := range c.Points {
			if c.Points[i].Result.Outcome == verdict.Fail {
				worse = append(worse, c.Points[i].To)
			}
		}
		r := &total.Result
		switch {
		case c.Shape != verdict.ShapeNone && r.Size() >= math.Log1p(r.FailMargin):
			all = append(all, verdict.Reason{Case: r.Case, Metric: r.Metric}.Saying("%s", Story(w, &c)))
		case len(worse) > 0:
			all = append(all, verdict.Reason{Case: r.Case, Metric: r.Metric}.Saying("%s was significantly worse on the way, in %s",
				r.Metric.Label(), strings.Join(phrase.FirstFew(worse, 4), ", ")))
		}
	}
	return all
}

// commitTables returns tables with a row for each commit, and a column for each of two metrics of one case.
func commitTables(w gate.Sweep, words verdict.Wording) (tables doc.Document) {
	const titleWidth = 36 // leaves room for the figures
	for ranked := w.Ranked(); len(ranked) > 0; {
		shown, caseName := []verdict.Course{ranked[0]}, ranked[0].Total().Result.Case
		ranked = ranked[1:]
		if i := slices.IndexFunc(ranked, func(c verdict.Course) bool { return c.Total().Result.Case == caseName }); i >= 0 {
			shown = append(shown, ranked[i])
			ranked = slices.Delete(ranked, i, i+1)
		}
		title := "each commit against base, with its interval"
		if total := &shown[0].Total().Result; !total.HasInterval() {
			title = "each commit against base; too few rounds for an interval"
		}
		t := doc.Table{Title: words.Of(verdict.Reason{Case: caseName}.Saying("%s", title)), Columns: []doc.Column{{Heading: "commit"}}}
		for k := range shown {
			t.Columns = append(t.Columns, doc.Column{Heading: shown[k].Total().Result.Metric.Label(), Right: true}, doc.Column{})
		}
		t.Columns = append(t.Columns, doc.Column{Heading: "n", Right: true})
		for i, point := range shown[0].Points {
			row := []string{phrase.Cut(w.Range.Title(point.To), titleWidth)}
			for k := range shown {
				r := &shown[k].Points[i].Result
				row = append(row, r.Percent(), intervalText(r))
			}
			t.Rows = append(t.Rows, append(row, strconv.Itoa(point.Result.Pairs)))
		}
		tables = append(tables, t)
	}
	return tables
}
