package compare

import (
	"fmt"
	"math"
	"slices"

	"felix/internal/cells"
	"felix/internal/runrecord"
	"felix/internal/workload"
)

// Answer describes how the main metric of a benchmark changes with one factor (parameter), for example whether throughput
// rises with the number of publishers. The question is declared in the grid, the list of cases that the session measured.
type Answer struct {
	Question workload.Question
	Metric   runrecord.Metric
	Levels   []AnswerLevel // values of the factor that have a valid trial (run), in grid order
	Trend    workload.Trend
	Text     string // one sentence with the trend, its figures, and the grid's conclusion for that trend
	Unequal  string // how the delivery guarantees differ between levels; "" if they are comparable
}

// AnswerLevel is the result at one level (value) of the factor.
type AnswerLevel struct {
	Name   string
	Figure cells.Figure // statistics of Answer.Metric
	cell   *cells.Cell  // the trials at this level
}

// AnswerQuestions answers a grid's questions from the trials of its session. Because machine speed drifts over time, levels
// are compared using pairs of trials that ran close together.
func AnswerQuestions(questions []workload.Question, session Side) []Answer {
	var answers []Answer
	for _, q := range questions {
		a := Answer{Question: q, Trend: workload.Unclear}
		for i, key := range q.Keys { // q.Keys[i] identifies the cell of q.Levels[i]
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

// unequalPromises describes the first level whose delivery guarantee differs from the first level's. It returns "" if all
// levels are comparable.
func (a *Answer) unequalPromises() string {
	first := promiseOf(a.Levels[0].Name, a.Levels[0].cell)
	for _, level := range a.Levels[1:] {
		if difference := runrecord.PromiseDifference(first, promiseOf(level.Name, level.cell)); difference != "" {
			return difference
		}
	}
	return ""
}

// setTrend classifies the trend and sets Trend and Text. It requires at least two levels.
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
		a.Text = fmt.Sprintf("%s stays within %s from %s to %s",
			metric, percentChange(lowest, highest), a.describe(first), a.describe(last))
	case significantlyHigher(highest, first) && significantlyHigher(highest, last):
		a.Trend = workload.Peaks
		a.Text = fmt.Sprintf("%s is highest at %s: %s more than at %s, and %s more than at %s", metric, a.describe(highest),
			percentChange(first, highest), a.describe(first), percentChange(last, highest), a.describe(last))
	case significantlyHigher(first, lowest) && significantlyHigher(last, lowest):
		a.Trend = workload.Dips
		a.Text = fmt.Sprintf("%s is lowest at %s: %s less than at %s, and %s less than at %s", metric, a.describe(lowest),
			percentChange(first, lowest), a.describe(first), percentChange(last, lowest), a.describe(last))
	case significantlyHigher(last, first):
		a.Trend = workload.Rises
		a.Text = fmt.Sprintf("%s rises by %s from %s to %s",
			metric, percentChange(first, last), a.describe(first), a.describe(last))
	case significantlyHigher(first, last):
		a.Trend = workload.Falls
		a.Text = fmt.Sprintf("%s falls by %s from %s to %s",
			metric, percentChange(first, last), a.describe(first), a.describe(last))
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

// flatPercent is the maximum difference between any two levels of a flat trend.
const flatPercent = 10

// isFlat reports whether, for every two levels, the whole confidence interval of their ratio lies within flatPercent.
func (a *Answer) isFlat() bool {
	const maxRatio = 1 + flatPercent/100.0
	for i := range a.Levels {
		for k := range i {
			r := compareMain(&a.Levels[k], &a.Levels[i])
			if !r.Enough || r.Interval.Low < 1/maxRatio || r.Interval.High > maxRatio {
				return false
			}
		}
	}
	return true
}

// significantlyHigher reports whether the main metric of a exceeds that of b with statistical significance.
func significantlyHigher(a, b *AnswerLevel) bool {
	r := compareMain(b, a)
	return r.Enough && r.Interval.Low > 1
}

// compareMain compares the main metric of two levels in pairs of trials.
func compareMain(base, head *AnswerLevel) Row {
	m := Matched{Base: base.cell, Head: head.cell}
	return m.compareInPairs("")[0] // row 0 is the main metric; the factor only affects the count of slow trials
}

// percentChange formats the absolute change of the median between two levels, as "52 %".
func percentChange(from, to *AnswerLevel) string {
	return fmt.Sprintf("%.0f %%", 100*math.Abs(to.Figure.Median/from.Figure.Median-1))
}

// describe names a level with its median, as "publishers=4 (152.0 MB/s)".
func (a *Answer) describe(l *AnswerLevel) string {
	u := cells.UnitOf(a.Metric.Unit(), l.Figure.Median)
	return fmt.Sprintf("%s=%s (%s %s)", a.Question.Factor, l.Name, u.Number(l.Figure.Median), u.Name)
}
