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
	"felix/internal/show/display"
	"felix/internal/small/phrase"
)

// sweepReport has the outcome, its reasons and a chart of the two ends in its comment.
func sweepReport(w gate.Sweep) Report {
	after := afterText(w.Pairs, w.Dropped, "round")
	if after != "" {
		after += " of " + phrase.Count(len(w.Range.Measured()), "commit")
	}
	headline := twoArmsHeadline(w.TwoArms, after)
	s := sweepScreen(w, headline)
	return Report{Headline: headline, Screen: s, chart: textChart(w.Metrics, w.FailMargin, SweepNames(w))}
}

// sweepScreen adds to that of the gate the shape of each metric, and every commit against the first.
func sweepScreen(w gate.Sweep, headline string) display.Screen {
	s, words := twoArmsScreen(w.TwoArms, headline), SweepNames(w).Wording(w.Sides)
	s.Passed = false // the commits need more lines than a pass may have

	differing := s.Reasons[:len(w.Unvaried)]
	lead, rest := s.Reasons[len(differing):], words.All(stories(w))
	if w.Outcome == verdict.Fail && !w.Faults.InHead() {
		lead, rest = rest, lead
	}
	const beforeProblems = 2
	n := min(len(lead), beforeProblems)
	s.Reasons = slices.Concat(differing, lead[:n], words.All(w.Problems), lead[n:], rest)

	s.Table.Header = append(s.Table.Header, "shape")
	for i, m := range failuresFirst(w.Metrics) {
		shape := phrase.NotAvailable
		for k := range w.Courses {
			if c := &w.Courses[k]; c.Total().Result.Case == m.Case && c.Total().Result.Metric == m.Metric {
				shape = c.Shape.String()
				s.Table.Rows[i].Detail = s.Table.Rows[i].Detail && c.Shape == verdict.ShapeNone
			}
		}
		s.Table.Rows[i].Columns = append(s.Table.Rows[i].Columns, shape)
	}
	if tables := commitTables(w, words); len(tables) > 0 {
		s.Second, s.Details = tables[0], append(tables[1:], s.Details...)
	}
	s.Remarks = slices.Insert(s.Remarks, len(w.Seen), sweepRemarks(w)...)
	return s
}

// SweepNames returns the short names of the cases, also of those without a judged metric.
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
func commitTables(w gate.Sweep, words verdict.Wording) (tables []display.Table) {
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
		t := display.Table{Title: words.Of(verdict.Reason{Case: caseName}.Saying("%s", title)), Key: "commit"}
		for i := range shown[0].Points {
			row := display.Row{Case: phrase.Cut(w.Range.Title(shown[0].Points[i].To), titleWidth)}
			for k := range shown {
				r := &shown[k].Points[i].Result
				row.Columns = append(row.Columns, r.Percent(), intervalText(r))
			}
			row.Columns = append(row.Columns, strconv.Itoa(shown[0].Points[i].Result.Pairs))
			t.Rows = append(t.Rows, row)
		}
		for k := range shown {
			t.Header = append(t.Header, shown[k].Total().Result.Metric.Label(), "")
		}
		t.Header = append(t.Header, "n")
		tables = append(tables, t)
	}
	return tables
}

func sweepRemarks(w gate.Sweep) (remarks []display.Remark) {
	for _, ends := range w.Suspects() {
		command := phrase.Shell(slices.Concat([]string{"matrix", "bisect"}, ends[:], w.Range.Bisect)...)
		remarks = append(remarks, display.Remark{Label: "next", Text: command, Command: true})
	}
	commits := w.Range.Commits
	remarks = append(remarks,
		display.Remark{Label: pairing.Base, Text: w.Range.Title(commits[0].Arm)},
		display.Remark{Label: pairing.Head, Text: w.Range.Title(commits[len(commits)-1].Arm)})
	for _, c := range commits {
		if c.Skipped != "" {
			const maxReason = 160
			remarks = append(remarks, display.Remark{Label: "skipped", Text: w.Range.Title(c.Arm) + ": " + phrase.Cut(c.Skipped, maxReason)})
		}
	}
	return remarks
}
