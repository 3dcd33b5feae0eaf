package compare

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"felix/internal/cells"
	"felix/internal/runrecord"
)

// Levels compares the levels (values) of one factor (parameter) within a session, for example payload=256 and payload=4096.
// It returns one comparison for each level other than the reference level. If reference is "", the level of the session's
// first cell (the trials of one benchmark case) is used. Levels are compared using pairs of trials that ran close together.
//
// Cells that differ only in the factor form a group. For each group, best holds a sentence about its best level.
func Levels(session Side, factor, reference string) (comparisons []*Comparison, best []string, err error) {
	groups, levels := groupCells(session, factor)
	if len(levels) < 2 {
		others := varyingFactors(session)
		if len(others) == 0 {
			return nil, nil, fmt.Errorf("%s does not vary in this session, nor does any other factor", factor)
		}
		return nil, nil, fmt.Errorf("%s does not vary in this session: want one of %s", factor, strings.Join(others, ", "))
	}
	if reference == "" {
		reference = levels[0]
	}
	if !slices.Contains(levels, reference) {
		return nil, nil, fmt.Errorf("no cell has %s=%s: there is %s", factor, reference, strings.Join(levels, ", "))
	}
	for _, level := range levels {
		if level != reference {
			comparisons = append(comparisons, compareLevel(session, groups, level, factor, reference))
		}
	}
	for _, g := range groups {
		if sentence := g.bestLevel(levels, factor, reference); sentence != "" {
			best = append(best, sentence)
		}
	}
	return comparisons, best, nil
}

// compareLevel compares one level with the reference level, in every group that has both.
func compareLevel(session Side, groups []*group, level, factor, reference string) *Comparison {
	c := &Comparison{Factor: factor, Base: session, Head: session}
	c.Base.Label, c.Head.Label = factor+"="+reference, factor+"="+level
	var matched []Matched
	for _, g := range groups {
		base, head := g.cells[reference], g.cells[level]
		switch {
		case base == nil && head == nil: // the group has only other levels
		case base == nil:
			c.Missing = append(c.Missing, Missing{g.name, head.Key, g.whyMissing(reference, c.Base.Label)})
		case head == nil:
			c.Missing = append(c.Missing, Missing{g.name, base.Key, g.whyMissing(level, c.Head.Label)})
		default:
			m := Matched{g.name, base, head}
			matched = append(matched, m)
			c.Rows = append(c.Rows, m.compareInPairs(factor)...)
		}
	}
	if others := otherFactors(matched, factor); len(others) > 0 { // these factors may be the real cause of a difference
		c.Differences = append(c.Differences, "with "+factor+" go other factors: "+strings.Join(others, ", "))
	}
	c.Differences = append(c.Differences, differences(matched)...)
	c.notePromises(matched)
	c.sortRows()
	c.shortenNames()
	return c
}

// group holds the cells that differ only in the compared factor.
type group struct {
	name      string
	cells     map[string]*cells.Cell // by level
	ambiguous map[string]bool        // levels that have several cells, and are therefore not compared
}

func (g *group) whyMissing(level, label string) string {
	if g.ambiguous[level] {
		return "two cells with different settings at " + label
	}
	return "not at " + label
}

// groupCells groups the cells that differ only in the factor. It also returns the factor's levels in order of appearance.
func groupCells(s Side, factor string) (groups []*group, levels []string) {
	compared := []string{factor}
	if factor == armFactor { // the arms of an A/B session differ in settings by design, which must not split groups
		compared = append(compared, armFactors(s)...)
	}
	byKey := map[string]*group{}
	for i := range s.Cells {
		c := &s.Cells[i]
		level, ok := s.levelOf(c, factor)
		if !ok {
			continue
		}
		if !slices.Contains(levels, level) {
			levels = append(levels, level)
		}
		name := withoutFactors(s.nameOf(c), compared)
		key := groupKey(c, name, factor)
		g := byKey[key]
		if g == nil {
			g = &group{name: name, cells: map[string]*cells.Cell{}, ambiguous: map[string]bool{}}
			byKey[key] = g
			groups = append(groups, g)
		}
		if g.cells[level] != nil || g.ambiguous[level] {
			g.ambiguous[level] = true
			delete(g.cells, level)
			continue
		}
		g.cells[level] = c
	}
	return groups, levels
}

// groupKey returns a key that all cells of a group share. The name must not contain the compared factors.
func groupKey(c *cells.Cell, name, factor string) string {
	parts := []string{
		name, strconv.FormatBool(c.Throughput), string(c.Case.LatencyKind()), c.Host, strings.Join(c.Perturbed, "+"),
	}
	if factor != armFactor { // arms may differ in environment variables
		env := maps.Clone(c.Env)
		delete(env, factor)
		parts = append(parts, c.Arm, fmt.Sprintf("%q", env))
	}
	return strings.Join(parts, "\x00")
}

// bestLevel returns a sentence that names the level with the best median of the main metric. Among many levels, one often
// comes out on top by chance. The sentence therefore calls a level the best only if it is significantly better than its
// neighbours and the reference level. The result is "" if the group has fewer than two levels or no median.
func (g *group) bestLevel(levels []string, factor, reference string) string {
	levels = slices.DeleteFunc(slices.Clone(levels), func(l string) bool { return g.cells[l] == nil })
	if len(levels) < 2 {
		return ""
	}
	sortIfNumeric(levels) // so that neighbours have similar values
	first := g.cells[levels[0]]
	top := g.topLevel(levels, first.Main.Metric)
	if top < 0 {
		return ""
	}
	var rivals []string
	if top > 0 {
		rivals = append(rivals, levels[top-1])
	}
	if top+1 < len(levels) {
		rivals = append(rivals, levels[top+1])
	}
	if g.cells[reference] != nil && reference != levels[top] && !slices.Contains(rivals, reference) {
		rivals = append(rivals, reference)
	}
	label := first.Case.Label(first.Main.Metric)
	groupSuffix := ""
	if g.name != "" {
		groupSuffix = " of " + g.name
	}
	for _, rival := range rivals {
		m := Matched{Base: g.cells[rival], Head: g.cells[levels[top]]}
		if main := m.compareInPairs(factor)[0]; main.Finding != Better {
			return fmt.Sprintf("no best %s%s: %s has the best median %s, but is not surely better than %s (n=%d pairs)",
				factor, groupSuffix, levels[top], label, rival, main.Pairs)
		}
	}
	return fmt.Sprintf("best %s%s: %s, by %s; surely better than %s", factor, groupSuffix, levels[top], label,
		strings.Join(rivals, " and "))
}

// topLevel returns the index of the level with the best median, or -1 if no level has a median.
func (g *group) topLevel(levels []string, metric runrecord.Metric) int {
	top, topMedian := -1, 0.0
	for i, level := range levels {
		median := g.cells[level].Figure(metric).Median
		if math.IsNaN(median) {
			continue
		}
		better := median > topMedian
		if !metric.HigherIsBetter() {
			better = median <= topMedian // on a tie, the last level wins
		}
		if top < 0 || better {
			top, topMedian = i, median
		}
	}
	return top
}

// sortIfNumeric sorts the levels by numeric value. If any level is not a number, it leaves the order unchanged.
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
