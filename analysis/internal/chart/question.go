package chart

import (
	"slices"
	"strings"
)

// Question asks how the main metric of some cases depends on the one factor in which they differ.
type Question struct {
	Text, Factor string
	Levels, Keys []string  // Keys[i] is the case of Levels[i]
	Amounts      []float64 // the Levels as numbers; nil if they are only names
}

// QuestionKind is the kind of the picture of a Question.
const QuestionKind = "question"

// questions adds a picture for each question, and returns the cells that are in none.
func (s *cellSet) questions(g *gallery, questions []Question) (rest []cell) {
	rest = slices.Clone(s.cells)
	for _, q := range questions {
		asked := slices.DeleteFunc(slices.Clone(s.cells), func(c cell) bool { return !slices.Contains(q.Keys, c.Key) })
		slices.SortStableFunc(asked, func(a, b cell) int { return q.place(a) - q.place(b) })
		onePerLevel := len(slices.CompactFunc(slices.Clone(asked), func(a, b cell) bool { return a.Key == b.Key })) == len(asked)
		if len(asked) < 2 || !onePerLevel || len(metricKinds(asked)) > 1 {
			continue
		}
		g.add(QuestionKind, q.figure(newCellSet(asked)))
		rest = slices.DeleteFunc(rest, func(c cell) bool { return slices.Contains(q.Keys, c.Key) })
	}
	return rest
}

func (q *Question) place(c cell) int { return slices.Index(q.Keys, c.Key) }

// figure draws the cells as one line, or as rows if their levels have no place on an axis.
func (q *Question) figure(s *cellSet) Figure {
	first := s.cells[0]
	kind := first.metricKind()
	about := About{Title: q.Text, Caption: first.text(s.varies...), Source: s.source(), Shape: sharedShape(s.cells), Notes: promiseNotes(s.cells)}
	if q.Amounts == nil || slices.Contains(q.Amounts, 0) {
		panel := kind.panelOf(s.cells, s.varies)
		for i, c := range s.cells {
			panel.Rows[i].Name = q.Factor + "=" + q.Levels[q.place(c)]
		}
		return &Trials{About: about, Panels: []TrialPanel{panel}}
	}
	f := &Levels{About: about, Measure: strings.ToLower(kind.Heading), Unit: kind.unit, Factor: q.Factor, XUnit: unitOfAmounts(q.Factor, q.Levels)}
	for _, c := range s.cells {
		f.addPoint(kind.Short, q.Amounts[q.place(c)], c.mainValue())
	}
	return f
}

// unitOfAmounts returns the unit of a factor whose levels are numbers or sizes.
func unitOfAmounts(factor string, levels []string) Unit {
	hasUnit := slices.ContainsFunc(levels, func(level string) bool { return strings.HasSuffix(level, "B") })
	if hasUnit || factor == payloadFactor || strings.HasSuffix(factor, "_size") || strings.HasSuffix(factor, "_bytes") {
		return Bytes
	}
	return Count
}
