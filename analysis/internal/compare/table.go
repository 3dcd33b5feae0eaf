package compare

import (
	"slices"
	"strconv"

	"felix/internal/judge/compare"
	"felix/internal/judge/contrast"
	"felix/internal/judge/effect"
	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
)

// buildTable gives every row its cell, and the comparison its pools. rounds is nil unless the sides are levels of a factor.
func (c *Comparison) buildTable(rounds *effect.Rounds) {
	method := compare.Method{Risk: compare.RiskOfFigures, Planned: map[compare.Role]int{compare.Watched: c.cases() * len(runrecord.MetricInfos)}}
	if slices.ContainsFunc(c.Rows, func(r Row) bool { return r.isEffect() }) {
		method.Risk -= compare.RiskOfEffects + compare.RiskOfCases
	}
	figures := make([]compare.Figure, len(c.Rows))
	gated := c.countRows(func(r *Row) bool { return r.besideGate }) == len(c.Rows)
	for i := range c.Rows {
		if figures[i] = c.Rows[i].figure(); gated && c.Rows[i].judged() { // a gate asks about each figure, and averages none
			figures[i].Role, figures[i].Name = compare.Other, strconv.Itoa(i)
		}
	}
	table := compare.Build(method, figures)
	for i, cell := range table.Cells {
		c.Rows[i].read(cell)
	}
	c.addPoolsOfEffects(rounds)
	for _, p := range table.Pools {
		var rows []*Row
		for _, i := range p.Of {
			rows = append(rows, &c.Rows[i])
		}
		c.addPool(rows, p.Cell)
	}
	c.decided = c.countRows((*Row).judged) > 0 && !c.isSequential()
}

// isEffect reports whether the row has its cell in the table of the effects of its session, which gives it its risk.
func (r *Row) isEffect() bool { return r.Main && r.sample.Design == compare.Rounds }

func (r *Row) figure() compare.Figure {
	f := compare.Figure{Sample: r.sample, Role: compare.Other, Name: string(r.Metric) + " " + r.Label, Tested: r.tested}
	switch {
	case !r.judged() || r.isEffect():
		f.Role = compare.Unjudged
	case r.watched:
		f.Role = compare.Watched
	case r.Main:
		f.Role = compare.Main
	case r.Counted:
		f.Role = compare.Counted
	}
	return f
}

// read completes the row with its cell.
func (r *Row) read(cell compare.Cell) {
	if r.Cell = cell; r.Pairs > 0 { // the medians of the pairs, as in the verdict and its explanation
		r.Base.median, r.Head.median = cell.Base, cell.Head
	}
	if !r.judged() {
		return
	}
	if cell.HigherIsBetter = r.Metric.HigherIsBetter(); cell.Level.Within == 0 { // a sequential test has a margin of its own
		cell.Margin = verdict.DefaultFailMargin
	}
	switch r.Finding = cell.Finding(); {
	case !r.besideGate || !r.Finding.Differs() || r.exceedsMargin():
	case r.hasMargin():
		r.Why = r.Label + ": " + notBeyondMargin
	default:
		r.Why = r.Label + ": not tested by the gate"
	}
}

func (r *Row) judged() bool {
	return r.Finding != Few && r.Finding != NotJudged && r.Finding != NoRatio
}

// showsNoChange reports whether the row is judged, and neither better nor worse.
func (r *Row) showsNoChange() bool {
	return r.Finding == contrast.Same || r.Finding == contrast.Unclear
}

func (c *Comparison) isSequential() bool {
	return c.countRows(func(r *Row) bool { return r.Level.Within > 0 }) > 0
}

// IntervalName is what a heading or a legend calls the intervals. Those of a gate have the levels of its tests.
func (c *Comparison) IntervalName() string {
	if c.isSequential() {
		return "interval"
	}
	return "95 % interval"
}
