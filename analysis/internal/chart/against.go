package chart

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"felix/internal/plan/workload"
	"felix/internal/small/phrase"
)

// The numbers of levels that a factor needs to become an x axis. With fewer, the picture would add nothing to the
// overview. Two payloads are enough, because the page of a grid opens with these pictures.
const (
	minLevels   = 3
	minPayloads = 2
)

// The kinds of the pictures of a main metric against a factor.
const (
	rateKind    = "rate"
	latencyKind = "latency"
)

// openingRounds is the number of pictures of each kind that open a page. The latency matrix has one for each of its two fanouts.
const openingRounds = 2

// SuspectsKind is the kind of the picture of an investigation.
const SuspectsKind = "suspects"

// Opening takes the pictures of the questions or the suspects out of pictures, and then the first ones of throughput and of latency against the
// payload, the two kinds in turns.
func Opening(pictures []Picture) (opening, rest []Picture) {
	for _, p := range pictures {
		if p.Kind == QuestionKind || p.Kind == SuspectsKind {
			opening = append(opening, p)
		} else {
			rest = append(rest, p)
		}
	}
	for _, kind := range slices.Repeat([]string{rateKind, latencyKind}, openingRounds) {
		i := slices.IndexFunc(rest, func(p Picture) bool {
			levels, ok := p.Figure.(*Levels)
			return ok && p.Kind == kind && levels.Factor == payloadFactor
		})
		if i >= 0 {
			opening = append(opening, rest[i])
			rest = slices.Delete(rest, i, i+1)
		}
	}
	return opening, rest
}

// againstFactor adds pictures that plot latency or throughput against s.xFactor.
func (s *cellSet) againstFactor(g *gallery) {
	if s.xFactor == rateFactor {
		return // the Load pictures plot against the rate
	}
	s = s.withoutAliasesOfX()
	needed := minLevels
	if s.xFactor == payloadFactor {
		needed = minPayloads
	}
	for _, kind := range metricKinds(s.cells) {
		isOfKind := func(c cell) bool { return c.metricKind() == kind }
		// A factor such as batch may vary only between the panels, and would give each of them a single line.
		ofPanel := newCellSet(slices.DeleteFunc(slices.Clone(s.cells), func(c cell) bool { return c.metricKind().Panel != kind.Panel }))
		ofPanel.xFactor = s.xFactor
		lineFactor := cmp.Or(ofPanel.lineFactor(), s.lineFactor())
		inBothUnits := s.xFactor == payloadFactor && slices.ContainsFunc(s.cells, func(c cell) bool { return isOfKind(c) && c.hasByteRate() })
		for _, grp := range s.groups(isOfKind, cell.shapeKey, s.xFactor, lineFactor) {
			f := s.levelsChart(grp, kind, lineFactor, cell.mainValue)
			if len(f.distinctLevels()) < needed {
				continue
			}
			if kind.unit == Nanoseconds {
				s.addP99IfSingleLine(f, grp.cells)
				g.add(latencyKind, f)
			} else {
				g.add(rateKind, f)
			}
		}
		if inBothUnits {
			s.messagesAgainstPayload(g, metricKind{kind.Panel, MsgsPerSec}, lineFactor)
		}
	}
}

// withoutAliasesOfX drops the factors that are only another name for the payload on the x axis, such as a named level that sets it.
// Each of their levels would become a line of one point.
func (s *cellSet) withoutAliasesOfX() *cellSet {
	isAlias := func(name string) bool {
		pairs := phrase.Distinct(phrase.Each(s.cells, func(c cell) string { return c.factors.Only(name, s.xFactor).String() }))
		isNamed := workload.FindFactor(name) == nil && !strings.Contains(name, ".") // neither of the workload nor a setting
		return isNamed && len(pairs) == len(s.levels[name]) && len(pairs) == len(s.levels[s.xFactor])
	}
	aliases := slices.DeleteFunc(slices.Clone(s.varies), func(name string) bool { return !isAlias(name) })
	if len(aliases) == 0 || s.xFactor != payloadFactor || len(s.levels[payloadFactor]) < minLevels {
		return s
	}
	cells := slices.Clone(s.cells)
	for i := range cells {
		cells[i].factors = cells[i].factors.Without(aliases...)
	}
	return newCellSet(cells)
}

// messagesAgainstPayload adds the pictures of a throughput in messages. Unlike those in bytes, they include payload 0.
func (s *cellSet) messagesAgainstPayload(g *gallery, kind metricKind, lineFactor string) {
	isOfPanel := func(c cell) bool { return c.metricKind().Panel == kind.Panel }
	for _, grp := range s.groups(isOfPanel, cell.shapeKey, payloadFactor, lineFactor) {
		if f := s.levelsChart(grp, kind, lineFactor, cell.messageRate); len(f.distinctLevels()) >= minPayloads {
			f.Title = "Messages a second " + f.Measure + ", against payload"
			g.add("messages", f)
		}
	}
}

// hasByteRate reports whether the main metric of c is its throughput in bytes.
func (c cell) hasByteRate() bool {
	_, bytes := c.Case.RateMetrics()
	return c.Case.RunKind().Metrics[0] == bytes
}

func (c cell) shapeKey() string   { return fmt.Sprint(c.shape) }
func (c cell) mainValue() Value   { return valueOf(c.MeasuredCase, c.Main) }
func (c cell) messageRate() Value { return valueOf(c.MeasuredCase, c.Rate) }

// levelsChart plots a value of the group's cells, with one line per level of lineFactor. If
// lineFactor is "", all cells share one line.
func (s *cellSet) levelsChart(grp *group, kind metricKind, lineFactor string, value func(cell) Value) *Levels {
	first := grp.cells[0]
	f := &Levels{
		About: About{
			Title:   kind.Heading + ", against " + s.xFactor,
			Caption: grp.caption,
			Source:  first.source,
			Shape:   first.shape,
			Notes:   promiseNotes(grp.cells),
		},
		Measure: strings.ToLower(kind.Heading),
		Unit:    kind.unit,
		Factor:  s.xFactor,
		XUnit:   s.xUnit(),
	}
	for _, c := range grp.cells {
		line := "all"
		if lineFactor != "" {
			line = lineFactor + "=" + c.level(lineFactor)
		}
		f.addPoint(line, s.xOf(c), value(c))
	}
	return f
}

// addP99IfSingleLine adds the 99th percentile to a latency chart whose single line leaves room for it.
func (s *cellSet) addP99IfSingleLine(f *Levels, list []cell) {
	if len(f.Lines) != 1 {
		return
	}
	f.Lines[0].Name = "p50"
	f.Lines = append(f.Lines, Line{Name: "p99", RepeatsTrials: true})
	for _, c := range list {
		f.addPoint("p99", s.xOf(c), valueOf(c.MeasuredCase, c.P99))
	}
}
