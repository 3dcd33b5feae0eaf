package main

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"felix/analysis/internal/report"
	"felix/internal/cells"
	"felix/internal/workload"
)

// mainFigures returns the most important figures of a session that compares nothing: the lowest latency, its tail, and the
// highest rate. If the session has no latency or no rate, other figures take their place.
func mainFigures(s *loadedSession) []report.Figure {
	var names []string // of the cells, which sum up the trials of one case each
	for i := range s.Cells {
		names = append(names, cmp.Or(s.Names[s.Cells[i].Key], s.Cells[i].Key))
	}
	names, _ = cells.ShortNames(names)
	onlyOverload := !slices.ContainsFunc(s.Cells, func(c cells.Cell) bool { return !c.Case.Overload })
	if onlyOverload { // then it matters more what arrived
		return overloadFigures(s.Cells, names)
	}
	nameOf := map[*cells.Cell]string{}
	var latencies, rates, capacities []*cells.Cell // by the kind of their main figure
	// Probes are minimal stand-ins for the broker. They count only if nothing else was measured.
	anyBroker := slices.ContainsFunc(s.Cells, func(c cells.Cell) bool { return c.Case.Probe == workload.ProbeNone })
	for i := range s.Cells {
		c := &s.Cells[i]
		nameOf[c] = names[i]
		switch {
		case c.Main.N == 0 || c.Case.Probe != workload.ProbeNone && anyBroker: // left out
		case c.Case.Ramp > 0: // the rate grew until the broker could not follow
			capacities = append(capacities, c)
		case c.Throughput:
			rates = append(rates, c)
		default:
			latencies = append(latencies, c)
		}
	}
	fastest, slowest := extremes(latencies)
	lowest, highest := extremes(rates)
	_, capacity := extremes(capacities)

	var figures []report.Figure // the most important ones first
	add := func(what string, c *cells.Cell, f cells.Figure) {
		if f.N > 0 {
			figures = append(figures, figureOf(what+", "+nameOf[c], f))
		}
	}
	add("lowest median latency", fastest, fastest.Main)
	add("99 of 100 messages within", fastest, fastest.P99)
	add("capacity", capacity, capacity.Main)
	add("highest rate", highest, highest.Main)
	if slowest != fastest {
		add("highest median latency", slowest, slowest.Main)
	}
	if lowest != highest {
		add("lowest rate", lowest, lowest.Main)
	}
	add("CPU time per GB", highest, highest.CPUPerGB)
	return figures[:min(mostFigures, len(figures))]
}

// extremes returns the cells with the lowest and the highest main figure. From an empty list it returns an empty cell, whose
// figures have N = 0.
func extremes(list []*cells.Cell) (lowest, highest *cells.Cell) {
	if len(list) == 0 {
		none := &cells.Cell{}
		return none, none
	}
	byMedian := func(a, b *cells.Cell) int { return cmp.Compare(a.Main.Median, b.Main.Median) }
	return slices.MinFunc(list, byMedian), slices.MaxFunc(list, byMedian)
}

// figureOf returns a figure with its interval. With too few trials for one, it returns the range of all trials.
func figureOf(what string, f cells.Figure) report.Figure {
	u := cells.UnitOf(f.Metric.Unit(), f.Median)
	interval := fmt.Sprintf("n=%d", f.N)
	if !math.IsNaN(f.Low) {
		kind := "95 % interval"
		if f.Coverage < cells.Confidence {
			kind = "all trials"
		}
		interval = fmt.Sprintf("%s %s to %s, n=%d", kind, u.Number(f.Low), u.Number(f.High), f.N)
	}
	return report.Figure{What: what, Value: withUnit(f.Metric, f.Median), Interval: interval}
}

// overloadFigures returns the highest rate that arrived, the case that lost most messages, and the slowest tail.
func overloadFigures(list []cells.Cell, names []string) (figures []report.Figure) {
	add := func(what string, cell int, f cells.Figure, text string) {
		interval := fmt.Sprintf("median, n=%d", f.N)
		figures = append(figures, report.Figure{What: what + ", " + names[cell], Value: text, Interval: interval})
	}
	if i := withHighest(list, func(c *cells.Cell) float64 { return c.Rate.Median }); i >= 0 {
		add("highest delivered rate", i, list[i].Rate, figureValue(list[i].Rate).Text)
	}
	if i := withHighest(list, func(c *cells.Cell) float64 { return -c.Arrived().Median }); i >= 0 { // the lowest share
		add("fewest messages that arrived", i, list[i].Arrived(), cells.Percent(list[i].Arrived().Median))
	}
	if i := withHighest(list, func(c *cells.Cell) float64 { return c.P99.Median }); i >= 0 {
		add("slowest: 99 of 100 messages within", i, list[i].P99, figureValue(list[i].P99).Text)
	}
	return figures
}

// withHighest returns the index of the cell with the highest value, or -1 if no cell has one. A missing value is NaN.
func withHighest(list []cells.Cell, valueOf func(*cells.Cell) float64) int {
	best, highest := -1, math.NaN()
	for i := range list {
		if v := valueOf(&list[i]); !math.IsNaN(v) && (best < 0 || v > highest) {
			best, highest = i, v
		}
	}
	return best
}
