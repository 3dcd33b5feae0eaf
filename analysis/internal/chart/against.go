package chart

import (
	"fmt"
	"slices"
	"strings"
)

// The numbers of levels that a factor needs to become an x axis. With fewer, the picture would add nothing to the
// overview. That shows a throughput in one unit only, so two payloads are enough.
const (
	minLevels   = 3
	minPayloads = 2
)

// againstFactor adds pictures that plot latency or throughput against s.xFactor.
func (s *cellSet) againstFactor(g *gallery) {
	if s.xFactor == rateFactor {
		return // the Load pictures plot against the rate
	}
	lineFactor := s.lineFactor()
	for _, kind := range metricKinds(s.cells) {
		isOfKind := func(c cell) bool { return c.metricKind() == kind }
		needed := minLevels
		inBothUnits := s.xFactor == payloadFactor && slices.ContainsFunc(s.cells, func(c cell) bool { return isOfKind(c) && c.hasByteRate() })
		if inBothUnits {
			needed = minPayloads
		}
		for _, grp := range s.groups(isOfKind, cell.shapeKey, s.xFactor, lineFactor) {
			f := s.levelsChart(grp, kind, lineFactor, cell.mainValue)
			if len(f.distinctLevels()) < needed {
				continue
			}
			if kind.unit == Nanoseconds {
				s.addP99IfSingleLine(f, grp.cells)
				g.add("latency", f)
			} else {
				g.add("rate", f)
			}
		}
		if inBothUnits {
			s.messagesAgainstPayload(g, metricKind{kind.Panel, MsgsPerSec}, lineFactor)
		}
	}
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
