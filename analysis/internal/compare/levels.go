package compare

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"felix/internal/judge/bycase"
	"felix/internal/judge/contrast"
	"felix/internal/judge/effect"
	"felix/internal/judge/stat"
	"felix/internal/judge/unvaried"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
)

// Levels compares the values of one parameter within a session, such as payload=256 and payload=4096.
// It returns one comparison for each level other than the reference level. If reference is "", the
// session's first level is used.
//
// Only cells that differ in nothing but the factor are compared, in pairs of trials that ran close
// together. Such cells form a group:
//
//	group "fanout=1":   payload=256 fanout=1    payload=4096 fanout=1
//	group "fanout=10":  payload=256 fanout=10   payload=4096 fanout=10
//
// For each group, best holds a sentence about its best level.
func Levels(session Side, factor, reference string) (comparisons []*Comparison, best []Best, err error) {
	groups, levels := groupCells(session, factor)
	if len(levels) < 2 { // a variable is env.NAME if a grid has set it, and otherwise NAME
		other, ofGrid := strings.CutPrefix(factor, workload.VariablePrefix)
		if !ofGrid {
			other = workload.VariablePrefix + factor
		}
		if otherGroups, otherLevels := groupCells(session, other); len(otherLevels) >= 2 {
			factor, groups, levels = other, otherGroups, otherLevels
		}
	}
	if factor == "fault" && len(levels) > 1 {
		if levels = slices.DeleteFunc(levels, func(level string) bool { return level == "none" }); len(levels) < 2 {
			return nil, nil, errors.New("a case without a fault has no stop to compare: want two faults")
		}
	}
	if len(levels) < 2 {
		return nil, nil, constantFactorError(session, factor)
	}
	if reference == "" {
		reference = levels[0]
	}
	if reference = spelledAsIn(levels, factor, reference); !slices.Contains(levels, reference) {
		available := strings.Join(levels, ", ")
		return nil, nil, fmt.Errorf("no case has %s=%s: there is %s", factor, reference, available)
	}
	rounds := effect.RoundsOf(session.Cells, session.Names)
	for _, level := range levels {
		if level != reference {
			comparisons = append(comparisons, compareLevels(session, rounds, groups, factor, reference, level))
		}
	}
	for _, g := range groups {
		if b := g.describeBestLevel(levels, factor, reference, rounds); b.Text != "" {
			best = append(best, b)
		}
	}
	return comparisons, best, nil
}

// fewestPairs returns the pairs that two levels of the factor need.
func fewestPairs(factor string) int {
	if factor == ArmFactor {
		return stat.FewestPairs
	}
	return stat.FewestTrials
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
func compareLevels(session Side, rounds *effect.Rounds, groups []*group, factor, baseLevel, headLevel string) *Comparison {
	c := &Comparison{Factor: factor, Base: session, Head: session}
	c.Base.Label = factor + "=" + baseLevel
	c.Head.Label = factor + "=" + headLevel

	var matched []Matched
	tests := session.Gate.between(baseLevel, headLevel)
	for _, g := range groups {
		base, head := g.Cases[baseLevel], g.Cases[headLevel]
		switch {
		case base == nil && head == nil: // the group has only other levels
		case base == nil:
			why := g.whyMissing(baseLevel, c.Base.Label)
			c.Missing = append(c.Missing, Missing{Cell: g.Name, Key: head.Key, Why: why})
		case head == nil:
			why := g.whyMissing(headLevel, c.Head.Label)
			c.Missing = append(c.Missing, Missing{Cell: g.Name, Key: base.Key, Why: why})
		default:
			m := Matched{Name: g.Name, Base: base, Head: head, gate: tests}
			if factor == "probe" && session.Session != nil && session.Session.Kind == store.SessionKindSingle && m.whyNoPairs() == "" {
				m.gate = besideProbe(base, head)
			}
			matched = append(matched, m)
			c.Rows = append(c.Rows, m.compareInPairs(m.newRows(), rounds, factor)...)
		}
	}

	c.nameSystems(matched)
	if factor == ArmFactor && c.Sides.Named() && c.Sides.Base == matched[0].Base.Case.System.String() {
		factor = SystemFactor // the names of the sides say that the system changes
	}
	if g := session.Gate; g != nil && g.Experiment.Sides().Named() {
		c.Sides = contrast.Sides{Base: g.Experiment.Sides().Arm(baseLevel), Head: g.Experiment.Sides().Arm(headLevel)}
	}
	c.noteConfounders(matched, factor)
	c.Differences = append(c.Differences, differences(matched)...)
	c.noteUnvaried(matched)
	c.notePromises(matched)
	c.buildTable(rounds)
	c.sortRows()
	c.shortenNames()
	c.weigh()
	return c
}

// compareMain compares the main metric of two levels of a factor.
func compareMain(rounds *effect.Rounds, factor string, base, head *bycase.MeasuredCase) *Row {
	m := Matched{Base: base, Head: head}
	r := m.newRow(base.Main.Metric)
	r.tested = new(rounds.Between(factor, base, head))
	r.withhold(cmp.Or(m.whyNotJudged(unfit), m.whyNoPairs()))
	r.read(*r.tested)
	return &r
}

// noteConfounders adds to c.Differences the factors that change together with the compared one.
func (c *Comparison) noteConfounders(matched []Matched, factor string) {
	if others := confoundingFactors(matched, factor); len(others) > 0 {
		sentence := "other factors change together with " + factor + ": " + strings.Join(others, ", ")
		c.Differences = append(c.Differences, sentence)
	}
}

// group holds the cells that differ only in the compared factor.
type group bycase.Siblings

// whyMissing explains why the group has no cell at a level. The label is "factor=level".
func (g *group) whyMissing(level, label string) string {
	if g.Ambiguous[level] {
		return "two cases with different settings at " + label
	}
	return "not at " + label
}

// groupCells groups the cells that differ only in the factor. It also returns the factor's levels in
// order of appearance.
func groupCells(s Side, factor string) (groups []*group, levels []string) {
	var along []string
	if factor == ArmFactor {
		// The arms of an A/B session differ in settings by design, which must not split groups.
		along = factorsThatDefineArms(s)
	}
	var list []*bycase.MeasuredCase
	for i := range s.Cells {
		list = append(list, &s.Cells[i])
	}
	siblings, levels := s.Names.Siblings(list, factor, along...)
	for _, g := range siblings {
		groups = append(groups, (*group)(g))
	}
	return groups, levels
}

// Best says which level of a group is the best, if any.
type Best struct {
	Text   string
	TooFew string // what people read in place of Text, if no level could have been significantly better
}

// MarshalText returns Text, which is the form in JSON.
func (b Best) MarshalText() ([]byte, error) { return []byte(b.Text), nil }

// describeBestLevel returns a sentence about the group's level with the best median of the main metric,
// or the zero value if the group has fewer than two levels or no median.
//
// Among many levels, one often comes out on top by chance. The sentence therefore calls a level the
// best only if it is significantly better than its rivals: its neighbours and the reference level.
func (g *group) describeBestLevel(sessionLevels []string, factor, reference string, rounds *effect.Rounds) Best {
	levels := slices.DeleteFunc(slices.Clone(sessionLevels), func(level string) bool { return g.Cases[level] == nil })
	if len(levels) < 2 {
		return Best{}
	}
	sortIfNumeric(levels) // so that neighbours have similar values
	first := g.Cases[levels[0]]
	topIndex := g.indexOfBestMedian(levels, first.Main.Metric)
	if topIndex < 0 {
		return Best{}
	}
	top := levels[topIndex]
	rivals := rivalsOf(levels, topIndex, reference)

	metricLabel := first.Case.Label(first.Main.Metric)
	subject := factor
	if g.Name != "" {
		subject += " of " + g.Name
	}
	sides := []unvaried.Side{g.Cases[top].Side(top)}
	for _, rival := range rivals {
		sides = append(sides, g.Cases[rival].Side(rival))
		mainRow := compareMain(rounds, factor, g.Cases[rival], g.Cases[top])
		if mainRow.Finding != contrast.Better {
			text := fmt.Sprintf("no best %s: %s has the best median %s, but ", subject, top, metricLabel)
			best := Best{Text: text + fmt.Sprintf("is not significantly better than %s (n=%d pairs)", rival, mainRow.Pairs)}
			if !mainRow.Enough {
				best.TooFew = text + fmt.Sprintf("the trials are too few to tell it from %s (n=%d pairs, %d needed)",
					rival, mainRow.Pairs, fewestPairs(factor))
			}
			return best
		}
	}
	return Best{Text: fmt.Sprintf("best %s: %s, by %s; significantly better than %s%s",
		subject, top, metricLabel, strings.Join(rivals, " and "), unvaried.Find(sides...).Suffix())}
}

// indexOfBestMedian returns the index of the level with the best median, or -1 if none has a median.
func (g *group) indexOfBestMedian(levels []string, metric runrecord.Metric) int {
	best := -1
	var bestMedian float64
	for i, level := range levels {
		median := g.Cases[level].Figure(metric).Median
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
