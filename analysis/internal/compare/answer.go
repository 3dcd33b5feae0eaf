package compare

import (
	"fmt"
	"math"
	"slices"

	"felix/internal/cells"
	"felix/internal/runrecord"
	"felix/internal/workload"
)

// Answer tells how the main metric of a case changes with one factor, such as the number of publishers. The question comes
// from the grid, the list of cases that the session measured.
type Answer struct {
	Question workload.Question
	Metric   runrecord.Metric
	Levels   []AnswerLevel // levels of the factor that have a valid trial, in the order of the grid
	Trend    workload.Trend
	Text     string // one sentence: the trend with figures, and what the grid concludes from it
	Unequal  string // how the systems of the levels differ in their promises; "" if they do not
}

// AnswerLevel is the result at one level of the factor.
type AnswerLevel struct {
	Name   string
	Figure cells.Figure // of the metric
	cell   *cells.Cell
}

// AnswerQuestions answers the questions of a grid from the trials of its session. The speed of the machine changes with time.
// So trials are compared in pairs.
func AnswerQuestions(questions []workload.Question, session Side) []Answer {
	var answers []Answer
	for _, q := range questions {
		a := Answer{Question: q, Trend: workload.Unclear}
		for i, key := range q.Keys { // a cell for each of q.Levels
			k := slices.IndexFunc(session.Cells, func(c cells.Cell) bool { return c.Key == key && c.N > 0 })
			if k < 0 {
				continue // no valid trial at this level
			}
			c := &session.Cells[k]
			a.Metric = c.Main.Metric
			a.Levels = append(a.Levels, AnswerLevel{q.Levels[i], c.Main, c})
		}
		if len(a.Levels) < 2 {
			a.Text = "Too few cases have a valid trial."
		} else {
			a.setTrend()
			a.Unequal = a.unequalPromises()
			a.Text += runrecord.UnequalWarning(a.Unequal)
		}
		answers = append(answers, a)
	}
	return answers
}

// unequalPromises names a level whose system promises something else than that of the first level, or returns "".
func (a *Answer) unequalPromises() string {
	first := promiseOf(a.Levels[0].Name, a.Levels[0].cell)
	for _, level := range a.Levels[1:] {
		if difference := runrecord.UnequalPromises(first, promiseOf(level.Name, level.cell)); difference != "" {
			return difference
		}
	}
	return ""
}

// setTrend sets the trend and the text.
func (a *Answer) setTrend() {
	first, last := &a.Levels[0], &a.Levels[len(a.Levels)-1]
	highest, lowest := first, first
	for i := range a.Levels {
		level := &a.Levels[i]
		if level.Figure.Median > highest.Figure.Median {
			highest = level
		}
		if level.Figure.Median < lowest.Figure.Median {
			lowest = level
		}
	}
	metric := first.cell.Case.Label(a.Metric)
	pairs := compareMain(first, last).Pairs
	switch {
	case a.isFlat():
		a.Trend = workload.Flat
		a.Text = fmt.Sprintf("%s stays within %s from %s to %s", metric, change(lowest, highest), a.describe(first), a.describe(last))
	case surelyHigher(highest, first) && surelyHigher(highest, last):
		a.Trend = workload.Peaks
		a.Text = fmt.Sprintf("%s is highest at %s: %s more than at %s, and %s more than at %s", metric, a.describe(highest),
			change(first, highest), a.describe(first), change(last, highest), a.describe(last))
	case surelyHigher(first, lowest) && surelyHigher(last, lowest):
		a.Trend = workload.Dips
		a.Text = fmt.Sprintf("%s is lowest at %s: %s less than at %s, and %s less than at %s", metric, a.describe(lowest),
			change(first, lowest), a.describe(first), change(last, lowest), a.describe(last))
	case surelyHigher(last, first):
		a.Trend = workload.Rises
		a.Text = fmt.Sprintf("%s rises by %s from %s to %s", metric, change(first, last), a.describe(first), a.describe(last))
	case surelyHigher(first, last):
		a.Trend = workload.Falls
		a.Text = fmt.Sprintf("%s falls by %s from %s to %s", metric, change(first, last), a.describe(first), a.describe(last))
	default:
		a.Text = fmt.Sprintf("%s does not certainly change from %s to %s, but is not certainly within %d %% either (n=%d): "+
			"measure it again with more --trials", metric, a.describe(first), a.describe(last), flatPercent, pairs)
		return
	}
	a.Text += fmt.Sprintf(" (n=%d)", pairs)
	if conclusion := a.Question.Answers[a.Trend]; conclusion != "" {
		a.Text += ", so " + conclusion
	}
}

// flatPercent is how far apart the figures of any two levels may be if the trend is flat.
const flatPercent = 10

// isFlat reports whether the figures of all levels are certainly nearly the same.
func (a *Answer) isFlat() bool {
	const most = 1 + flatPercent/100.0
	for i := range a.Levels {
		for k := range i {
			r := compareMain(&a.Levels[k], &a.Levels[i])
			if !r.Enough || r.Interval.Low < 1/most || r.Interval.High > most {
				return false
			}
		}
	}
	return true
}

// surelyHigher reports whether the figure of a is certainly higher than that of b.
func surelyHigher(a, b *AnswerLevel) bool {
	r := compareMain(b, a)
	return r.Enough && r.Interval.Low > 1
}

// compareMain compares the main metric of two levels in pairs of trials.
func compareMain(base, head *AnswerLevel) Row {
	m := Matched{Base: base.cell, Head: head.cell}
	return m.compareInPairs("")[0] // the factor only matters for the count of slow trials
}

// change returns by how much the median changes between two levels, as "52 %".
func change(from, to *AnswerLevel) string {
	return fmt.Sprintf("%.0f %%", 100*math.Abs(to.Figure.Median/from.Figure.Median-1))
}

// describe names a level with its median, as "publishers=4 (152.0 MB/s)".
func (a *Answer) describe(l *AnswerLevel) string {
	u := cells.UnitOf(a.Metric.Unit(), l.Figure.Median)
	return fmt.Sprintf("%s=%s (%s %s)", a.Question.Factor, l.Name, u.Number(l.Figure.Median), u.Name)
}
