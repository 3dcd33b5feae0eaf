package main

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"felix/analysis/internal/report"
	"felix/internal/cells"
)

// This file holds what the HTML report shows for sessions that overload the broker on purpose. Under
// overload, the share of the messages that arrived matters more than their latency.

// onlyOverload reports whether every cell belongs to an overload case.
func onlyOverload(list []cells.Cell) bool {
	for i := range list {
		if !list[i].Case.Overload {
			return false
		}
	}
	return true
}

// overloadFigures picks the headline numbers: the highest delivered rate, the lowest share of
// messages that arrived, and the highest p99 latency. It omits a number that no cell has.
func overloadFigures(list []namedCell) []report.Figure {
	rates := knownFigures(list, func(c *cells.Cell) cells.Figure { return c.Rate })
	arrivedShares := knownFigures(list, (*cells.Cell).Arrived)
	p99s := knownFigures(list, func(c *cells.Cell) cells.Figure { return c.P99 })
	byMedian := func(a, b cellFigure) int { return cmp.Compare(a.Median, b.Median) }

	var figures []report.Figure
	if len(rates) > 0 {
		best := slices.MaxFunc(rates, byMedian)
		value := figureValue(best.Figure).Text
		figures = append(figures, best.headline("highest delivered rate", value))
	}
	if len(arrivedShares) > 0 {
		worst := slices.MinFunc(arrivedShares, byMedian)
		value := cells.Percent(worst.Median)
		figures = append(figures, worst.headline("fewest messages that arrived", value))
	}
	if len(p99s) > 0 {
		worst := slices.MaxFunc(p99s, byMedian)
		value := figureValue(worst.Figure).Text
		figures = append(figures, worst.headline("slowest: 99 of 100 messages within", value))
	}
	return figures
}

// cellFigure is the summary of one metric over the trials of the named cell.
type cellFigure struct {
	cells.Figure
	cellName string
}

// knownFigures returns the figure that pick selects in each cell, except those without a median.
func knownFigures(list []namedCell, pick func(*cells.Cell) cells.Figure) []cellFigure {
	var known []cellFigure
	for _, c := range list {
		if f := pick(c.Cell); !math.IsNaN(f.Median) {
			known = append(known, cellFigure{Figure: f, cellName: c.name})
		}
	}
	return known
}

func (f cellFigure) headline(label, value string) report.Figure {
	return report.Figure{
		What:     label + ", " + f.cellName,
		Value:    value,
		Interval: fmt.Sprintf("median, n=%d", f.N),
	}
}
