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

// Levels compares the levels of a factor within one session, such as the payloads 256 and 4096. It compares every level with the
// reference level, against, in pairs of trials. If against is "", the reference is the level of the first cell. Best holds a
// sentence on the best level, for each group of cells that differ only in the factor.
func Levels(session Side, factor, against string) (comparisons []*Comparison, best []string, err error) {
	groups, levels := groupCells(session, factor)
	if len(levels) < 2 {
		others := varyingFactors(session)
		if len(others) == 0 {
			return nil, nil, fmt.Errorf("%s does not vary in this session, nor does any other factor", factor)
		}
		return nil, nil, fmt.Errorf("%s does not vary in this session: want one of %s", factor, strings.Join(others, ", "))
	}
	if against == "" {
		against = levels[0]
	}
	if !slices.Contains(levels, against) {
		return nil, nil, fmt.Errorf("no cell has %s=%s: there is %s", factor, against, strings.Join(levels, ", "))
	}
	for _, level := range levels {
		if level != against {
			comparisons = append(comparisons, compareLevel(session, groups, level, factor, against))
		}
	}
	for _, g := range groups {
		if sentence := g.bestLevel(levels, factor, against); sentence != "" {
			best = append(best, sentence)
		}
	}
	return comparisons, best, nil
}

// compareLevel compares one level with the reference level, in every group that has both.
func compareLevel(session Side, groups []*group, level, factor, against string) *Comparison {
	c := &Comparison{Factor: factor, Base: session, Head: session}
	c.Base.Label, c.Head.Label = factor+"="+against, factor+"="+level
	var matched []Matched
	for _, g := range groups {
		base, head := g.cells[against], g.cells[level]
		switch {
		case base == nil && head == nil: // the group has only other levels
		case base == nil:
			c.Missing = append(c.Missing, Missing{g.name, head.Key, g.whyMissing(against, c.Base.Label)})
		case head == nil:
			c.Missing = append(c.Missing, Missing{g.name, base.Key, g.whyMissing(level, c.Head.Label)})
		default:
			m := Matched{g.name, base, head}
			matched = append(matched, m)
			c.Rows = append(c.Rows, m.compareInPairs(factor)...)
		}
	}
	if others := otherFactors(matched, factor); len(others) > 0 { // the difference may come from them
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
	ambiguous map[string]bool        // levels with several cells, of which none is compared
}

func (g *group) whyMissing(level, label string) string {
	if g.ambiguous[level] {
		return "two cells with different settings at " + label
	}
	return "not at " + label
}

// groupCells groups the cells that differ only in the factor. It returns the levels in the order of the cells.
func groupCells(s Side, factor string) (groups []*group, levels []string) {
	compared := []string{factor}
	if factor == armFactor { // the settings of the arms differ on purpose, and so do not separate groups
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

// groupKey returns a text that is the same for all cells of a group. Name is the cell's name without the compared factors.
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

// bestLevel returns a sentence that names the level with the best median of the main metric. It calls that level the best only
// if pairs show it to be better than the neighbouring levels and the reference. Otherwise the best of many levels would often
// be best by luck. The result is "" if there are fewer than two levels to choose from, or no median.
func (g *group) bestLevel(levels []string, factor, against string) string {
	levels = slices.DeleteFunc(slices.Clone(levels), func(l string) bool { return g.cells[l] == nil })
	if len(levels) < 2 {
		return ""
	}
	sortNumbers(levels) // so that neighbours have similar values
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
	if g.cells[against] != nil && against != levels[top] && !slices.Contains(rivals, against) {
		rivals = append(rivals, against)
	}
	label := first.Case.Label(first.Main.Metric)
	ofGroup := ""
	if g.name != "" {
		ofGroup = " of " + g.name
	}
	for _, rival := range rivals {
		m := Matched{Base: g.cells[rival], Head: g.cells[levels[top]]}
		if main := m.compareInPairs(factor)[0]; main.Finding != Better {
			return fmt.Sprintf("no best %s%s: %s has the best median %s, but is not surely better than %s (n=%d pairs)",
				factor, ofGroup, levels[top], label, rival, main.Pairs)
		}
	}
	return fmt.Sprintf("best %s%s: %s, by %s; surely better than %s", factor, ofGroup, levels[top], label,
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
			better = median <= topMedian // of equal levels, the last one
		}
		if top < 0 || better {
			top, topMedian = i, median
		}
	}
	return top
}

// sortNumbers sorts the levels by value. If one of them is not a number, it leaves all in their order.
func sortNumbers(levels []string) {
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
