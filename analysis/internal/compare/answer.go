package compare

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"felix/internal/judge/bycase"
	"felix/internal/judge/contrast"
	"felix/internal/judge/effect"
	"felix/internal/judge/stat"
	"felix/internal/judge/unvaried"
	"felix/internal/plan/grid"
	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
)

// Answer describes how the main metric of a benchmark changes with one parameter, the factor. For
// example, a session measures publishers=1, 2 and 4 to learn whether throughput depends on the number
// of publishers. These three values are the factor's levels, and the answer might be:
//
//	delivered rises by 52 % from publishers=1 (100.0 MB/s) to publishers=4 (152.0 MB/s) (n=7)
type Answer struct {
	Question grid.Question
	Metric   runrecord.Metric
	Levels   []AnswerLevel // the levels that have a valid trial, in the question's order
	Trend    grid.Trend
	Text     string // one sentence with the trend, its figures, and the question's conclusion for it
	TooFew   string // what people read in place of Text, if no trend could have been significant
	Unequal  string // how the delivery guarantees differ between levels; "" if they are comparable
	// Unvaried has the conditions that change with the factor. The question's conclusion is then not drawn.
	Unvaried unvaried.Differences

	rounds *effect.Rounds
}

// AnswerLevel is the result at one level of the factor.
type AnswerLevel struct {
	Name   string
	Figure bycase.Figure        // statistics of Answer.Metric
	cell   *bycase.MeasuredCase // the trials at this level
}

// AnswerQuestions answers each question from the trials of the session. Because machine speed drifts
// over time, levels are compared using pairs of trials that ran close together.
func AnswerQuestions(questions []grid.Question, session Side) []Answer {
	var answers []Answer
	rounds := effect.RoundsOf(session.Cells, session.Names)
	for _, q := range questions {
		answers = append(answers, answerQuestion(q, session, rounds))
	}
	return answers
}

func answerQuestion(q grid.Question, session Side, rounds *effect.Rounds) Answer {
	a := Answer{Question: q, Trend: grid.Unclear, rounds: rounds}
	var sides []unvaried.Side
	for i, key := range q.Keys { // q.Keys[i] identifies the cell of q.Levels[i]
		if c := session.cellWithValidTrial(key); c != nil {
			a.Metric, sides = c.Main.Metric, append(sides, c.Side(q.Factor+"="+q.Levels[i]))
			a.Levels = append(a.Levels, AnswerLevel{Name: q.Levels[i], Figure: c.Main, cell: c})
		}
	}
	if len(a.Levels) < 2 {
		a.Text = "Too few cases have a valid trial."
		return a
	}
	if i := slices.IndexFunc(a.Levels, func(l AnswerLevel) bool { return l.Figure.Obscured }); i >= 0 {
		a.Text = fmt.Sprintf("not judged: at %s, %s", a.describe(&a.Levels[i]), bycase.MarkObscured.Words())
		return a
	}
	if i := slices.IndexFunc(a.Levels, func(l AnswerLevel) bool { return l.Figure.Metric != a.Metric }); i >= 0 {
		a.Text = fmt.Sprintf("not judged: the result is the %s at %s=%s, and the %s at %s=%s", a.Levels[i].Figure.Metric.Info().PlainName,
			q.Factor, a.Levels[i].Name, a.Metric.Info().PlainName, q.Factor, a.Levels[len(a.Levels)-1].Name)
		return a
	}
	e := extremesOf(a.Levels)
	a.Trend = a.classify(e)
	a.Unequal = a.unequalPromises()
	a.Unvaried = unvaried.Find(sides...)
	a.Text = a.sentence(e) + runrecord.UnequalWarning(a.Unequal)
	if r := a.between(e.first, e.last); a.Trend == grid.Unclear && !r.Enough {
		a.TooFew = fmt.Sprintf("too few trials to tell how %s changes from %s to %s (n=%d): measure it again with --trials %d or more%s",
			r.Label, a.describe(e.first), a.describe(e.last), r.Pairs, stat.FewestTrials, runrecord.UnequalWarning(a.Unequal))
	}
	if len(a.Unvaried) > 0 {
		a.Text, a.TooFew = strings.Join(a.Unvaried.Sentences(), ", and ")+". With that, "+a.Text, ""
	}
	return a
}

// Sentence returns the answer for people.
func (a *Answer) Sentence() string { return cmp.Or(a.TooFew, a.Text) }

// Finding returns the conclusion that the question draws from the trend, or else the trend in a few words. It is "" if that is unclear.
func (a *Answer) Finding() string {
	if len(a.Unvaried) > 0 {
		return "the levels of " + a.Question.Factor + " ran with " + a.Unvaried.Brief() + ", so no conclusion can be drawn"
	}
	if a.Trend == grid.Unclear {
		return ""
	}
	e, factor := extremesOf(a.Levels), a.Question.Factor
	trend := map[grid.Trend]string{
		grid.Flat:  "does not depend on " + factor,
		grid.Rises: "rises with " + factor,
		grid.Falls: "falls with " + factor,
		grid.Peaks: "is highest at " + factor + "=" + e.highest.Name,
		grid.Dips:  "is lowest at " + factor + "=" + e.lowest.Name,
	}[a.Trend]
	conclusion, _ := a.conclude(e)
	finding := cmp.Or(conclusion, "the "+a.Metric.Info().PlainName+" "+trend)
	if a.Unequal != "" {
		finding += runrecord.UnequalSuffix
	}
	return finding
}

// cellWithValidTrial returns the first cell with the given key that has a valid trial, or nil.
func (s Side) cellWithValidTrial(key string) *bycase.MeasuredCase {
	for i := range s.Cells {
		if c := &s.Cells[i]; c.Key == key && c.N > 0 {
			return c
		}
	}
	return nil
}

// extremes are the levels that determine the shape of a trend.
type extremes struct {
	first, last     *AnswerLevel
	lowest, highest *AnswerLevel // by median
}

func extremesOf(levels []AnswerLevel) extremes {
	first := &levels[0]
	e := extremes{first: first, last: &levels[len(levels)-1], lowest: first, highest: first}
	for i := range levels {
		level := &levels[i]
		if level.Figure.Median < e.lowest.Figure.Median {
			e.lowest = level
		}
		if level.Figure.Median > e.highest.Figure.Median {
			e.highest = level
		}
	}
	return e
}

// classify returns the first trend that the trials support.
func (a *Answer) classify(e extremes) grid.Trend {
	switch {
	case a.isFlat(e):
		return grid.Flat
	case a.significantlyHigher(e.highest, e.first) && a.significantlyHigher(e.highest, e.last):
		return grid.Peaks
	case a.significantlyHigher(e.first, e.lowest) && a.significantlyHigher(e.last, e.lowest):
		return grid.Dips
	case a.significantlyHigher(e.last, e.first):
		return grid.Rises
	case a.significantlyHigher(e.first, e.last):
		return grid.Falls
	}
	return grid.Unclear
}

// flatPercent is the maximum difference between the medians of any two levels of a flat trend.
const flatPercent = 10

// isFlat reports whether all medians lie within flatPercent, and the intervals rule out a change that would matter.
func (a *Answer) isFlat(e extremes) bool {
	const maxRatio = 1 + flatPercent/100.0
	return e.highest.Figure.Median <= maxRatio*e.lowest.Figure.Median && a.largestPossible() <= a.tolerance()
}

// tolerance returns the size of the change that a flat trend must rule out: flatPercent for each doubling of the factor, but no
// more than a comparison calls equal. If the rate changes by a fifth where the factor changes 16-fold, it is not the limit.
func (a *Answer) tolerance() float64 {
	doublings := 1.0
	if values := grid.Amounts(phrase.Each(a.Levels, func(l AnswerLevel) string { return l.Name })); values != nil && slices.Min(values) > 0 {
		doublings = max(1, math.Log2(slices.Max(values)/slices.Min(values)))
	}
	return min(doublings*math.Log1p(flatPercent/100.0), tooLargeToMiss.Size())
}

// largestPossible returns the size of the largest change between any two levels that their interval allows.
func (a *Answer) largestPossible() (size float64) {
	for i := range a.Levels {
		for k := range i {
			r := a.between(&a.Levels[k], &a.Levels[i])
			if !r.Enough || !r.judged() {
				return math.Inf(1)
			}
			size = max(size, r.Reach())
		}
	}
	return size
}

// significantlyHigher reports whether the main metric is significantly higher at one level than at another.
func (a *Answer) significantlyHigher(high, low *AnswerLevel) bool {
	r := a.between(low, high)
	return r.Change().Significant && r.Ratio > 1
}

// between compares the main metric of two levels.
func (a *Answer) between(base, head *AnswerLevel) *Row {
	return compareMain(a.rounds, a.Question.Factor, base.cell, head.cell)
}

// sentence puts a.Trend into words, followed by the conclusion that the question draws from it.
func (a *Answer) sentence(e extremes) string {
	metric := e.first.cell.Case.Label(a.Metric)
	pairs := a.between(e.first, e.last).Pairs
	text := fmt.Sprintf("%s %s (n=%d)", metric, a.trendText(e), pairs)
	if len(a.Unvaried) > 0 {
		return text + ". No conclusion about " + a.Question.Factor + " follows: " + a.Unvaried.Advice()
	}
	if a.Trend == grid.Unclear {
		return text + ": measure it again with more --trials"
	}
	_, conclusion := a.conclude(e)
	return text + conclusion
}

// trendText says what the metric does, as "rises by 52 % from ... to ...".
func (a *Answer) trendText(e extremes) string {
	first, last := a.describe(e.first), a.describe(e.last)
	switch a.Trend {
	case grid.Flat:
		return fmt.Sprintf("stays %s from %s to %s", contrast.WithinText(a.largestPossible()), first, last)
	case grid.Rises:
		return fmt.Sprintf("rises by %s from %s to %s", a.percentChange(e.first, e.last), first, last)
	case grid.Falls:
		return fmt.Sprintf("falls by %s from %s to %s", a.percentChange(e.first, e.last), first, last)
	case grid.Peaks:
		return fmt.Sprintf("is highest at %s: %s more than at %s, and %s more than at %s",
			a.describe(e.highest),
			a.percentChange(e.first, e.highest), first,
			a.percentChange(e.last, e.highest), last)
	case grid.Dips:
		return fmt.Sprintf("is lowest at %s: %s less than at %s, and %s less than at %s",
			a.describe(e.lowest),
			a.percentChange(e.first, e.lowest), first,
			a.percentChange(e.last, e.lowest), last)
	}
	return fmt.Sprintf("shows no significant change from %s to %s, but may vary by more than %d %%",
		first, last, flatPercent)
}

// percentChange formats the size of the change between two levels, as "52 %".
func (a *Answer) percentChange(from, to *AnswerLevel) string {
	return fmt.Sprintf("%.0f %%", 100*math.Abs(a.between(from, to).Ratio-1))
}

// describe names a level with its median, as "publishers=4 (152.0 MB/s)".
func (a *Answer) describe(l *AnswerLevel) string {
	u := phrase.UnitOf(a.Metric.Unit(), l.Figure.Median)
	return fmt.Sprintf("%s=%s (%s %s)", a.Question.Factor, l.Name, u.Number(l.Figure.Median), u.Name)
}

// unequalPromises describes the first level whose delivery guarantee differs from the first level's. It
// returns "" if all levels are comparable.
func (a *Answer) unequalPromises() string {
	first := promiseOf(a.Levels[0].Name, a.Levels[0].cell)
	for _, level := range a.Levels[1:] {
		difference := runrecord.PromiseDifference(first, promiseOf(level.Name, level.cell))
		if difference != "" {
			return difference
		}
	}
	return ""
}
