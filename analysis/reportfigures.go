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

// mainFigures picks the headline numbers for the HTML report of a session that is not a comparison. It prefers the lowest
// median latency, the p99 of the same benchmark case, and the capacity or highest rate. If the session lacks any of these,
// less important numbers fill the maxFigures slots.
func mainFigures(s *loadedSession) []report.Figure {
	var names []string // one name per cell; a cell summarises the trials of one case
	for i := range s.Cells {
		names = append(names, cmp.Or(s.Names[s.Cells[i].Key], s.Cells[i].Key))
	}
	names, _ = cells.ShortNames(names)
	onlyOverload := !slices.ContainsFunc(s.Cells, func(c cells.Cell) bool { return !c.Case.Overload })
	if onlyOverload { // under overload, the delivered share matters more than latency
		return overloadFigures(s.Cells, names)
	}
	nameOf := map[*cells.Cell]string{}
	var latencies, rates, capacities []*cells.Cell // the cells, split by what their main metric measures
	// Probes are minimal stand-ins for the broker. They are shown only if no real broker was measured.
	hasRealBroker := slices.ContainsFunc(s.Cells, func(c cells.Cell) bool { return c.Case.Probe == workload.ProbeNone })
	for i := range s.Cells {
		c := &s.Cells[i]
		nameOf[c] = names[i]
		hasResult := c.Main.N > 0
		isProbe := c.Case.Probe != workload.ProbeNone
		if !hasResult || (isProbe && hasRealBroker) {
			continue
		}
		switch {
		case c.Case.Ramp > 0: // the rate grew until the broker could not follow
			capacities = append(capacities, c)
		case c.Throughput:
			rates = append(rates, c)
		default:
			latencies = append(latencies, c)
		}
	}
	fastest, slowest := extremes(latencies)
	lowestRate, highestRate := extremes(rates)
	_, capacity := extremes(capacities)

	var figures []report.Figure // in order of importance
	add := func(label string, c *cells.Cell, f cells.Figure) {
		if f.N > 0 {
			figures = append(figures, figureOf(label+", "+nameOf[c], f))
		}
	}
	add("lowest median latency", fastest, fastest.Main)
	add("99 of 100 messages within", fastest, fastest.P99)
	add("capacity", capacity, capacity.Main)
	add("highest rate", highestRate, highestRate.Main)
	if slowest != fastest {
		add("highest median latency", slowest, slowest.Main)
	}
	if lowestRate != highestRate {
		add("lowest rate", lowestRate, lowestRate.Main)
	}
	add("CPU time per GB", highestRate, highestRate.CPUPerGB)
	return figures[:min(maxFigures, len(figures))]
}

// extremes returns the cells with the lowest and the highest median of their main metric. For an empty list it returns zero
// cells rather than nil, so that callers only need to check for N == 0.
func extremes(list []*cells.Cell) (lowest, highest *cells.Cell) {
	if len(list) == 0 {
		none := &cells.Cell{}
		return none, none
	}
	byMedian := func(a, b *cells.Cell) int { return cmp.Compare(a.Main.Median, b.Main.Median) }
	return slices.MinFunc(list, byMedian), slices.MaxFunc(list, byMedian)
}

// figureOf formats a median with its 95 % confidence interval. With too few trials for that confidence, the interval is
// labelled as the range of all trials.
func figureOf(label string, f cells.Figure) report.Figure {
	unit := cells.UnitOf(f.Metric.Unit(), f.Median)
	interval := fmt.Sprintf("n=%d", f.N)
	if !math.IsNaN(f.Low) {
		kind := "95 % interval"
		if f.Coverage < cells.Confidence {
			kind = "all trials"
		}
		interval = fmt.Sprintf("%s %s to %s, n=%d", kind, unit.Number(f.Low), unit.Number(f.High), f.N)
	}
	return report.Figure{What: label, Value: withUnit(f.Metric, f.Median), Interval: interval}
}

// overloadFigures picks the headline numbers for a session of overload cases: the highest delivered rate, the lowest share of
// messages delivered, and the highest p99 latency. names[i] is the display name of list[i].
func overloadFigures(list []cells.Cell, names []string) (figures []report.Figure) {
	add := func(label string, cellIndex int, f cells.Figure, text string) {
		interval := fmt.Sprintf("median, n=%d", f.N)
		figures = append(figures, report.Figure{What: label + ", " + names[cellIndex], Value: text, Interval: interval})
	}
	if i := indexOfMax(list, func(c *cells.Cell) float64 { return c.Rate.Median }); i >= 0 {
		add("highest delivered rate", i, list[i].Rate, figureValue(list[i].Rate).Text)
	}
	if i := indexOfMax(list, func(c *cells.Cell) float64 { return -c.Arrived().Median }); i >= 0 { // negated to find the minimum
		add("fewest messages that arrived", i, list[i].Arrived(), cells.Percent(list[i].Arrived().Median))
	}
	if i := indexOfMax(list, func(c *cells.Cell) float64 { return c.P99.Median }); i >= 0 {
		add("slowest: 99 of 100 messages within", i, list[i].P99, figureValue(list[i].P99).Text)
	}
	return figures
}

// indexOfMax returns the index of the cell for which valueOf is largest, ignoring NaN. It returns -1 if no cell has a value.
func indexOfMax(list []cells.Cell, valueOf func(*cells.Cell) float64) int {
	best, highest := -1, math.NaN()
	for i := range list {
		if v := valueOf(&list[i]); !math.IsNaN(v) && (best < 0 || v > highest) {
			best, highest = i, v
		}
	}
	return best
}
