package compare

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"felix/internal/runrecord"
)

// describeBestLevel returns a sentence about the group's level with the best median of the main metric,
// or "" if the group has fewer than two levels or no median.
//
// Among many levels, one often comes out on top by chance. The sentence therefore calls a level the
// best only if it is significantly better than its rivals: its neighbours and the reference level.
func (g *group) describeBestLevel(sessionLevels []string, factor, reference string) string {
	levels := g.presentLevels(sessionLevels)
	if len(levels) < 2 {
		return ""
	}
	sortIfNumeric(levels) // so that neighbours have similar values
	first := g.cells[levels[0]]
	topIndex := g.indexOfBestMedian(levels, first.Main.Metric)
	if topIndex < 0 {
		return ""
	}
	top := levels[topIndex]
	rivals := rivalsOf(levels, topIndex, reference)

	metricLabel := first.Case.Label(first.Main.Metric)
	subject := factor
	if g.name != "" {
		subject += " of " + g.name
	}
	for _, rival := range rivals {
		m := Matched{Base: g.cells[rival], Head: g.cells[top]}
		mainRow := m.compareInPairs(factor)[0]
		if mainRow.Finding != Better {
			return fmt.Sprintf("no best %s: %s has the best median %s, but is not surely better than %s (n=%d pairs)",
				subject, top, metricLabel, rival, mainRow.Pairs)
		}
	}
	return fmt.Sprintf("best %s: %s, by %s; surely better than %s",
		subject, top, metricLabel, strings.Join(rivals, " and "))
}

// presentLevels returns those of the levels at which the group has a cell.
func (g *group) presentLevels(levels []string) []string {
	var present []string
	for _, level := range levels {
		if g.cells[level] != nil {
			present = append(present, level)
		}
	}
	return present
}

// indexOfBestMedian returns the index of the level with the best median, or -1 if none has a median.
func (g *group) indexOfBestMedian(levels []string, metric runrecord.Metric) int {
	best := -1
	var bestMedian float64
	for i, level := range levels {
		median := g.cells[level].Figure(metric).Median
		if math.IsNaN(median) {
			continue
		}
		better := median > bestMedian
		if !metric.HigherIsBetter() {
			better = median <= bestMedian // on a tie, the last level wins
		}
		if best < 0 || better {
			best = i
			bestMedian = median
		}
	}
	return best
}

// rivalsOf returns the levels that levels[i] must beat: its neighbours, and the reference level if
// that is among the other levels.
func rivalsOf(levels []string, i int, reference string) []string {
	var rivals []string
	if i > 0 {
		rivals = append(rivals, levels[i-1])
	}
	if i+1 < len(levels) {
		rivals = append(rivals, levels[i+1])
	}
	isOtherLevel := reference != levels[i] && slices.Contains(levels, reference)
	if isOtherLevel && !slices.Contains(rivals, reference) {
		rivals = append(rivals, reference)
	}
	return rivals
}

// sortIfNumeric sorts the levels by numeric value, unless one of them is not a number.
func sortIfNumeric(levels []string) {
	values := map[string]float64{}
	for _, level := range levels {
		v, err := strconv.ParseFloat(level, 64)
		if err != nil {
			return
		}
		values[level] = v
	}
	slices.SortFunc(levels, func(a, b string) int { return cmp.Compare(values[a], values[b]) })
}
