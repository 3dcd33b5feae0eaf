package history

import (
	"fmt"
	"math"
	"slices"

	"felix/internal/judge/contrast"
	"felix/internal/judge/evidence"
	"felix/internal/judge/stat"
)

// leastChange is the share by which a level must move to be reported, unless FailOn is smaller.
const leastChange = 0.05

// Change is a significant step or slope in the medians of a series. Its levels are in the unit of the metric.
type Change struct {
	contrast.Change // from the level before to the level after. The search gives it a p-value, and no interval

	From, At int // the last point of the old level, and the first of the new one
	Slope    bool
	P        float64
}

// findChanges searches every series. They share the level, so that a large grid raises no more false alarms than a small one.
func (r *Report) findChanges() {
	searched := 0
	for i := range r.Series {
		if !r.Series[i].tooShort() {
			searched++
		}
	}
	for i := range r.Series {
		s := &r.Series[i]
		search := s.searchMedians
		if s.lineage != nil {
			search = s.searchRatios
		}
		moves, ofMachine := search(r.Level / float64(max(1, searched)))
		for k := range moves {
			moves[k].P = min(1, moves[k].P*float64(searched))
		}
		if s.Changes = s.large(moves, math.Log1p(r.least())); len(s.Changes) == 0 || s.lineage != nil {
			s.explained = s.large(ofMachine, math.Log1p(r.least()))
		}
		s.hidden = r.FailOn > 0 && s.hidesBehindMachine(math.Log1p(r.FailOn))
		if r.FailOn > 0 && !s.Ended && len(moves) > 0 {
			s.findRegression(moves, math.Log1p(r.FailOn))
		}
		if r.FailOn > 0 && !s.Ended && s.Regression == nil {
			s.findJump(max(jumpFactor, 1+r.FailOn))
		}
	}
}

// searchMedians returns the moves at equal speed of the machine, and if that is known, those of the medians as measured.
func (s *Series) searchMedians(level float64) (moves, asMeasured []stat.Change) {
	if s.knowsSpeed() {
		asMeasured = stat.Changes(s.logsBy((*Point).measuredLog), level)
	}
	return slices.DeleteFunc(stat.Changes(s.logsBy((*Point).logValue), level), s.mayBeMachine), asMeasured
}

// least returns the share by which a level must move to be reported.
func (o Options) least() float64 {
	if o.FailOn > 0 {
		return min(leastChange, o.FailOn)
	}
	return leastChange
}

func (s *Series) tooShort() bool { return len(s.measured()) < stat.MinSeries }

// large returns the moves of at least that size. Smaller ones in one direction add up to a slope.
func (s *Series) large(moves []stat.Change, least float64) (changes []Change) {
	first := 0
	for i, m := range moves {
		if size := m.After - m.Before; math.Abs(size) >= least || size*(moves[first].After-moves[first].Before) < 0 {
			first = i
		}
		if math.Abs(m.After-moves[first].Before) >= least {
			changes = append(changes, s.join(moves[first:i+1]))
			first = i + 1
		}
	}
	return changes
}

// findRegression sets s.Regression if the last level is worse than an earlier one by the limit, in one move or in many.
func (s *Series) findRegression(moves []stat.Change, limit float64) {
	now := moves[len(moves)-1].After
	worsens := func(i int) bool { return s.worseBy(moves[i].Before, moves[i].After) > 0 }
	first, last := -1, -1
	for i, m := range moves {
		if s.worseBy(m.Before, now) >= limit {
			first = i
		}
		if worsens(i) {
			last = i
		}
	}
	if first < 0 {
		return
	}
	for first > 0 && worsens(first-1) {
		first--
	}

	// A mend shows in the newest sessions before it is significant.
	logs := s.logs()
	newest := logs[len(logs)-stat.MinLevel:]
	if s.worseBy(moves[first].Before, stat.Median(newest)) >= limit/2 {
		decline := slices.Clone(moves[first : last+1])
		decline[last-first].After = now
		s.Regression = new(s.join(decline))
	}
}

// A step needs stat.MinLevel sessions or more to be significant. Until then, jumpSessions that are all jumpFactor times worse
// than the sessions before them forbid a pass.
const (
	jumpSessions = 2
	jumpFactor   = 2
)

// findJump sets s.jump if the last sessions are worse by the factor than the median of up to stat.MinSeries before them.
func (s *Series) findJump(factor float64) {
	logs := s.logs()
	if s.lineage != nil { // the correction would level a jump that comes with a new machine
		logs = slices.DeleteFunc(s.logsBy((*Point).measuredLog), math.IsNaN)
	}
	first := len(logs) - jumpSessions
	if first < 1 {
		return
	}
	before, least := stat.Median(logs[max(0, first-stat.MinSeries):first]), math.Inf(1)
	for _, after := range logs[first:] {
		least = min(least, s.worseBy(before, after))
	}
	if least >= math.Log(factor) {
		s.jump = fmt.Sprintf("%s is at least %.1f times worse in the last %d sessions than before (%s), which is not yet significant",
			s.Metric.Label(), math.Exp(least), jumpSessions, s.fromTo(math.Exp(before), math.Exp(logs[len(logs)-1])))
	}
}

// worseBy returns by how much the logarithm after is worse than before.
func (s *Series) worseBy(before, after float64) float64 {
	if s.Metric.HigherIsBetter() {
		return before - after
	}
	return after - before
}

// join returns successive moves of the logarithms as one change, with the largest of their p-values.
func (s *Series) join(moves []stat.Change) Change {
	c := moves[0]
	for _, m := range moves[1:] {
		c.At, c.After, c.Slope, c.P = m.At, m.After, true, max(c.P, m.P)
	}
	change := contrast.By(math.Exp(c.After - c.Before))
	change.Base, change.Head, change.Unit = math.Exp(c.Before), math.Exp(c.After), s.Unit()
	change.HigherIsBetter, change.Significant = s.Metric.HigherIsBetter(), true
	return Change{Change: change, From: c.From, At: c.At, Slope: c.Slope, P: c.P}
}

// Verdict answers Options.FailOn for the series that have not ended.
func (r *Report) Verdict() evidence.Outcome {
	if r.FailOn == 0 {
		return evidence.CannotJudge
	}
	return evidence.Decide(r.found.Weight(), r.figures())
}

// ExitCode returns the exit code for the Verdict.
func (r *Report) ExitCode() int {
	if r.FailOn == 0 {
		return 0
	}
	return evidence.ExitCode(evidence.Judging, r.found.Weight(), r.figures())
}

// figures returns what the medians say.
func (r *Report) figures() evidence.Outcome {
	switch {
	case r.count(func(s *Series) bool { return s.Regression != nil }) > 0:
		return evidence.Fail
	case r.count((*Series).blind) > 0 || r.count(func(s *Series) bool { return !s.Ended }) == 0:
		return evidence.Inconclusive
	}
	return evidence.Pass
}

// blind reports whether a series goes on, but cannot tell how things stand.
func (s *Series) blind() bool {
	return !s.Ended && (s.tooShort() || s.lacksLast() || s.doubt != "" || s.jump != "" || s.hidden)
}

// count returns the number of series that match.
func (r *Report) count(matches func(*Series) bool) int {
	n := 0
	for i := range r.Series {
		if matches(&r.Series[i]) {
			n++
		}
	}
	return n
}
