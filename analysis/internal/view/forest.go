package view

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"felix/analysis/internal/chart"
	"felix/analysis/internal/compare"
	"felix/internal/judge/bycase"
	"felix/internal/judge/contrast"
	"felix/internal/plan/casekey"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// ForestsOf builds the forest plot of a comparison. In a long one, the costs get a plot of their own.
func ForestsOf(c *compare.Comparison) []*chart.Forest {
	isCost := func(r compare.Row) bool { return r.IsCost() }
	results := slices.DeleteFunc(slices.Clone(c.Rows), isCost)
	costs := slices.DeleteFunc(slices.Clone(c.Rows), func(r compare.Row) bool { return !isCost(r) })
	if len(c.Rows) <= chart.MostRows || len(results) == 0 || len(costs) == 0 {
		return []*chart.Forest{forestOf(*c, slices.Concat(results, costs))}
	}
	return []*chart.Forest{forestOf(*c, results), forestOf(*c, costs)}
}

// forestOf plots some rows of c: metric by metric, and within a metric in the order of the cells.
func forestOf(c compare.Comparison, rows []compare.Row) *chart.Forest {
	plot := &chart.Forest{
		About: chart.About{
			Caption: timingCaption(&c),
			Notes:   comparisonNotes(&c),
			Shape:   loadShape(&c, rows),
			Source:  sideSource(&c.Head),
		},
		BaseSource: sideSource(&c.Base),
		Interval:   c.IntervalName(),
		HasTimes:   slices.ContainsFunc(rows, isTime),
		HasRates:   slices.ContainsFunc(rows, func(r compare.Row) bool { return r.Main && r.Head.MainIsRate }),
	}
	if base, head := armNames(&c); base != head && !c.Sides.Named() {
		baseArm, headArm := c.Arms()
		plot.Caption += fmt.Sprintf(" Here %s is %s, and %s is %s.", baseArm, base, headArm, head)
	}
	c.Rows = rows
	plot.Title = c.Headline(c.Conclusion())
	plot.Base, plot.Head = c.Names()
	plot.Notes = slices.Insert(plot.Notes, 0, fmt.Sprintf("Under each case: the median of %s -> that times the ratio, for %s.", plot.Base, plot.Head))

	place := map[string]int{} // of the first cell with a key, from 1
	for i := len(c.Base.Cells) - 1; i >= 0; i-- {
		place[c.Base.Cells[i].Key] = i + 1
	}
	metrics := runrecord.Metrics()
	slices.SortStableFunc(rows, func(a, b compare.Row) int {
		return cmp.Or(slices.Index(metrics, a.Metric)-slices.Index(metrics, b.Metric), place[a.Key]-place[b.Key])
	})
	var labels []string
	byLabel := map[string][]compare.Row{}
	for _, r := range rows {
		labels, byLabel[r.Label] = append(labels, r.Label), append(byLabel[r.Label], r)
	}
	for _, label := range phrase.Distinct(labels) {
		short, shared := rowNames(byLabel[label])
		for i := range byLabel[label] {
			row := forestRowOf(&byLabel[label][i], &c)
			row.Cell, row.Shared = short[i], shared
			plot.Rows = append(plot.Rows, row)
		}
	}
	for _, m := range c.Missing {
		plot.Rows = append(plot.Rows, chart.ForestRow{Cell: m.Cell, Metric: chart.NoResult, Change: contrast.By(math.NaN()), Note: c.ForPeople(m.Why)})
	}
	if names := casesWithoutTrials(&c); len(names) > 0 {
		const maxListed = 3
		plot.Notes = append(plot.Notes, "Planned, but not measured: "+strings.Join(phrase.FirstFew(names, maxListed), "; ")+".")
	}
	return plot
}

func isTime(r compare.Row) bool { return r.Metric.Info().Kind == runrecord.LatencyMetric }

// rowNames returns what tells the rows of one metric apart, and what they share. A name that leaves a default out gets it back
// if another name has that factor: among three payloads, none is "(defaults)".
func rowNames(rows []compare.Row) (own []string, shared string) {
	var names []casekey.Key
	for _, r := range rows {
		own, names = append(own, r.Case), append(names, casekey.ParseKey(r.Case))
	}
	if len(phrase.Distinct(own)) == 1 {
		return own, ""
	}
	factors := casekey.FactorsOf(names...)
	for i, name := range names {
		names[i] = nil
		for _, f := range factors {
			if terms := name.Only(f); len(terms) > 0 {
				names[i] = append(names[i], terms...)
			} else {
				names[i] = append(names[i], casekey.ParseKey(rows[i].Key).Only(f)...)
			}
		}
	}
	common, rest := casekey.Split(names...)
	for i, k := range rest {
		own[i] = cmp.Or(k.String(), own[i])
	}
	return own, common.String()
}

// armNames names two arms by their systems, or else by the only setting in which they differ. Otherwise the names are equal.
func armNames(c *compare.Comparison) (base, head string) {
	for i, r := range c.Rows {
		b, h := r.Base.Case.System.String(), r.Head.Case.System.String()
		baseLevels, headLevels := r.Base.Levels(), r.Head.Levels()
		sameCode := optional.OrZero(r.Base.Build.BinarySHA256) == optional.OrZero(r.Head.Build.BinarySHA256)
		if f := casekey.Differing(baseLevels, headLevels); b == h && len(f) == 1 && sameCode && maps.Equal(r.Base.Env, r.Head.Env) {
			word := func(k casekey.Key) string { return workload.Word(f[0], cmp.Or(k.Level(f[0]), bycase.DefaultLevel)) }
			b, h = word(baseLevels), word(headLevels)
		}
		if c.Factor != compare.ArmFactor || i > 0 && (b != base || h != head) {
			return "", ""
		}
		base, head = b, h
	}
	return base, head
}

// casesWithoutTrials returns the cases that an A/B session has planned, but measured in no arm.
func casesWithoutTrials(c *compare.Comparison) (missing []string) {
	if c.Factor != compare.ArmFactor {
		return nil
	}
	names := phrase.Distinct(slices.Sorted(maps.Values(c.Base.Names)))
	for _, name := range names {
		if !slices.ContainsFunc(c.Base.Cells, func(cell bycase.MeasuredCase) bool { return c.Base.Names[cell.Key] == name }) {
			missing = append(missing, name)
		}
	}
	return missing
}

// forestRowOf converts one ratio of c.
func forestRowOf(r *compare.Row, c *compare.Comparison) chart.ForestRow {
	sampleSize := r.Pairs
	if r.BetweenSessions() {
		sampleSize = min(r.Base.Figure.N, r.Head.Figure.N)
	}
	change := r.Change()
	return chart.ForestRow{Change: change, Medians: change.Values(), Metric: r.Label, TooFewTrials: !r.Enough, N: sampleSize, Note: findingText(r, c.Sides)}
}

// findingText returns the row's finding, or the reason why the row was not judged.
func findingText(r *compare.Row, sides contrast.Sides) string {
	if r.Finding == compare.NotJudged || r.Finding == compare.NoRatio {
		return r.WhyFor(sides)
	}
	if r.DroppedPairs > 0 {
		return fmt.Sprintf("%s; %s dropped", r.FindingText(), phrase.Count(r.DroppedPairs, "pair"))
	}
	return r.FindingText()
}

// timingCaption says how far apart in time the compared trials ran, which matters because a machine's
// speed drifts.
func timingCaption(c *compare.Comparison) string {
	switch {
	case c.CommonBase != "":
		return c.How()
	case c.KnowsSpeed():
		return "Sessions of different times."
	case !c.Paired():
		return "Sessions of different times: the machine may have changed."
	case c.Factor == compare.ArmFactor:
		return "Trials in pairs, back to back."
	}
	return "Trials in pairs, minutes apart."
}

// comparisonNotes returns the plot's footnotes: the parameters shared by all cells, and other differences.
func comparisonNotes(c *compare.Comparison) []string {
	var notes []string
	if c.Shared != "" {
		notes = append(notes, "All cases: "+c.Shared+".")
	}
	if note := c.SpeedNote(); note != "" {
		notes = append(notes, note+".")
	}
	for _, d := range append(c.Unvaried.Sentences(), c.Differences...) {
		notes = append(notes, c.ForPeople(d)+".")
	}
	return notes
}

// sideSource describes the session, build and machine that a side was measured with.
func sideSource(s *compare.Side) string {
	// When arms are compared, each side holds the cells of all arms, and their builds may differ.
	inOwnArm := func(c bycase.MeasuredCase) bool { return compare.ArmFactor+"="+c.Arm == s.Label }
	cell := preferredCell(s.Cells, inOwnArm)
	return chart.SourceOf(s.Session.Name(), &cell.Build, cell.HostName)
}

// loadShape describes how the load was generated, which the reader needs to interpret the latencies.
func loadShape(c *compare.Comparison, rows []compare.Row) chart.Shape {
	cell := &c.Head.Cells[0]
	if len(rows) > 0 {
		cell = rows[max(0, slices.IndexFunc(rows, isTime))].Head.MeasuredCase
	}
	shape := chart.ShapeOf(&cell.Case.Case)
	if slices.ContainsFunc(rows, func(r compare.Row) bool { return chart.ShapeOf(&r.Head.Case.Case).Load != shape.Load }) {
		shape.Load = "several loads"
	}
	return shape
}

// preferredCell returns the first cell that satisfies prefer, or the first cell if none does.
func preferredCell(all []bycase.MeasuredCase, prefer func(bycase.MeasuredCase) bool) *bycase.MeasuredCase {
	if i := slices.IndexFunc(all, prefer); i >= 0 {
		return &all[i]
	}
	return &all[0]
}
