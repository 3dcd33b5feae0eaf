package compare

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"felix/internal/cells"
)

// Levels compares the values of one parameter within a session, such as payload=256 and payload=4096.
// The parameter is called the factor, and its values levels. Levels returns one comparison for each
// level other than the reference level. If reference is "", the session's first level is used.
//
// A cell holds the trials of one benchmark case. Only cells that differ in nothing but the factor are
// compared, in pairs of trials that ran close together. Such cells form a group:
//
//	group "fanout=1":   payload=256 fanout=1    payload=4096 fanout=1
//	group "fanout=10":  payload=256 fanout=10   payload=4096 fanout=10
//
// For each group, best holds a sentence about its best level.
func Levels(session Side, factor, reference string) (comparisons []*Comparison, best []string, err error) {
	groups, levels := groupCells(session, factor)
	if len(levels) < 2 {
		return nil, nil, constantFactorError(session, factor)
	}
	if reference == "" {
		reference = levels[0]
	}
	if !slices.Contains(levels, reference) {
		available := strings.Join(levels, ", ")
		return nil, nil, fmt.Errorf("no cell has %s=%s: there is %s", factor, reference, available)
	}
	for _, level := range levels {
		if level != reference {
			comparisons = append(comparisons, compareLevels(session, groups, factor, reference, level))
		}
	}
	for _, g := range groups {
		if sentence := g.describeBestLevel(levels, factor, reference); sentence != "" {
			best = append(best, sentence)
		}
	}
	return comparisons, best, nil
}

// constantFactorError says that the factor does not vary, and suggests those that do.
func constantFactorError(session Side, factor string) error {
	varying := varyingFactors(session)
	if len(varying) == 0 {
		return fmt.Errorf("%s does not vary in this session, nor does any other factor", factor)
	}
	return fmt.Errorf("%s does not vary in this session: want one of %s", factor, strings.Join(varying, ", "))
}

// compareLevels compares headLevel with baseLevel, in every group that has both.
func compareLevels(session Side, groups []*group, factor, baseLevel, headLevel string) *Comparison {
	c := &Comparison{Factor: factor, Base: session, Head: session}
	c.Base.Label = factor + "=" + baseLevel
	c.Head.Label = factor + "=" + headLevel

	var matched []Matched
	for _, g := range groups {
		base, head := g.cells[baseLevel], g.cells[headLevel]
		switch {
		case base == nil && head == nil: // the group has only other levels
		case base == nil:
			why := g.whyMissing(baseLevel, c.Base.Label)
			c.Missing = append(c.Missing, Missing{Cell: g.name, Key: head.Key, Why: why})
		case head == nil:
			why := g.whyMissing(headLevel, c.Head.Label)
			c.Missing = append(c.Missing, Missing{Cell: g.name, Key: base.Key, Why: why})
		default:
			m := Matched{Name: g.name, Base: base, Head: head}
			matched = append(matched, m)
			c.Rows = append(c.Rows, m.compareInPairs(factor)...)
		}
	}

	if others := confoundingFactors(matched, factor); len(others) > 0 {
		sentence := "other factors change together with " + factor + ": " + strings.Join(others, ", ")
		c.Differences = append(c.Differences, sentence)
	}
	c.Differences = append(c.Differences, differences(matched)...)
	c.notePromises(matched)
	c.sortRows()
	c.shortenNames()
	return c
}

// group holds the cells that differ only in the compared factor.
type group struct {
	name      string                 // the cells' name without that factor
	cells     map[string]*cells.Cell // by level
	ambiguous map[string]bool        // levels that have several cells, and are therefore not compared
}

func newGroup(name string) *group {
	return &group{name: name, cells: map[string]*cells.Cell{}, ambiguous: map[string]bool{}}
}

// add makes c the cell of a level. A second cell at the same level makes the level ambiguous.
func (g *group) add(level string, c *cells.Cell) {
	if g.cells[level] != nil || g.ambiguous[level] {
		g.ambiguous[level] = true
		delete(g.cells, level)
		return
	}
	g.cells[level] = c
}

// whyMissing explains why the group has no cell at a level. The label is "factor=level".
func (g *group) whyMissing(level, label string) string {
	if g.ambiguous[level] {
		return "two cells with different settings at " + label
	}
	return "not at " + label
}

// groupCells groups the cells that differ only in the factor. It also returns the factor's levels in
// order of appearance.
func groupCells(s Side, factor string) (groups []*group, levels []string) {
	ignored := []string{factor}
	if factor == armFactor {
		// The arms of an A/B session differ in settings by design, which must not split groups.
		ignored = append(ignored, factorsThatDefineArms(s)...)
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
		name := withoutFactors(s.nameOf(c), ignored)
		key := groupKey(c, name, factor)
		if byKey[key] == nil {
			byKey[key] = newGroup(name)
			groups = append(groups, byKey[key])
		}
		byKey[key].add(level, c)
	}
	return groups, levels
}

// groupKey returns a key that all cells of a group share, and no others.
func groupKey(c *cells.Cell, groupName, factor string) string {
	parts := []string{
		groupName,
		strconv.FormatBool(c.MainIsRate),
		string(c.Case.LatencyKind()),
		c.Host,
		strings.Join(c.Perturbed, "+"),
	}
	if factor != armFactor { // arms may differ in environment variables
		env := maps.Clone(c.Env)
		delete(env, factor) // the factor may itself be a variable
		parts = append(parts, c.Arm, fmt.Sprintf("%q", env))
	}
	return strings.Join(parts, "\x00")
}
