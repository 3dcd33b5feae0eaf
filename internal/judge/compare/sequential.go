package compare

import (
	"math"

	"felix/internal/judge/stat"
)

// The tests in this file are for pairs, and may be asked again after each one. A margin is a logarithm, in which more is worse.

func (s Sample) test() stat.Sequence {
	if s.HigherIsBetter {
		return stat.NewSequence(s.logs).Mirrored()
	}
	return stat.NewSequence(s.logs)
}

// PWorse returns the p-value of "head is worse by more than the margin". It weighs the sizes of the changes too.
func (s Sample) PWorse(margin float64) float64 { return s.test().FarAbove(margin) }

// PBetter is the mirror image of PWorse.
func (s Sample) PBetter(margin float64) float64 { return s.test().FarBelow(-margin) }

// PNotWorse returns the p-value of "head is worse by less than the margin, or better". It assumes nothing of the distribution.
func (s Sample) PNotWorse(margin float64) float64 { return s.test().Below(margin) }

// PNotBetter is the mirror image of PNotWorse.
func (s Sample) PNotBetter(margin float64) float64 { return s.test().Above(-margin) }

// LeastHarm returns the largest margin for which PWorse reaches the level.
func (s Sample) LeastHarm(level float64) float64 { return s.test().LowerBound(level) }

// Margins is what the tests of a figure against its margins have shown. Its interval does not contradict them.
type Margins struct {
	ExceededAt float64 // the level at which the change is shown to exceed the fail margin, or 0
	Open       float64 // otherwise that margin, as a share. Its test is stricter than the interval, and has not ruled it out
	Doubtful   bool    // the values may be wrong in a way that only that test allows for, so the interval gives no finding

	// Quieter is a second measure of the harm to a rate, which decides on a pass. Kept is the ratio that such a pass has ruled out.
	Quieter *Sample
	Kept    float64
}

// Sequential gives the interval that holds although the data have chosen the moment to stop. With too few pairs there is none.
//
// A gate makes two kinds of claim. That a change stays within a bound needs only l.Within, because a pass needs all such claims at
// once. That there is a change needs l.Risk, which is corrected for the number of figures. So the end that faces away from 1 has the
// first level, and an end lies beyond 1 only as far as the second allows. Otherwise it stops at 1. The interval misses the truth with
// a chance of at most their sum.
//
// Source: Hsu, Hwang, Liu and Ruberg, Confidence intervals associated with tests for bioequivalence, Biometrika 81 (1994).
func (s Sample) Sequential(l Level, m Margins) Cell {
	test := stat.NewSequence(s.logs)
	upperEnd := func(t stat.Sequence, estimate float64) float64 {
		end := max(0, t.UpperBound(l.Within))
		if math.IsInf(end, 1) || t.FarBelow(0) <= l.Risk {
			end = -t.Mirrored().LowerBound(l.Risk)
		}
		return max(end, estimate) // a test keeps the best bound that it has ever had, and later pairs can move the estimate beyond it
	}
	low, high := -upperEnd(test.Mirrored(), -s.log.centre), upperEnd(test, s.log.centre)
	enough := high-low < math.Inf(1)
	if !enough {
		low, high = math.NaN(), math.NaN()
	}
	iv := stat.Interval{Low: math.Exp(low), High: math.Exp(high), Coverage: 1 - l.Within - l.Risk}
	c := s.cell(l, iv, enough, func(Allowance) float64 {
		if s.log.centre < 0 {
			test = test.Mirrored()
		}
		return min(1, test.FarAbove(0)*(l.Within+l.Risk)/l.Risk)
	})
	if m.Quieter != nil && enough && !c.Significant {
		c.Low = m.lowByQuieter(c)
	}
	if m.Open > 0 {
		c.Low, c.High = min(c.Low, 1+m.Open), max(c.High, 1/(1+m.Open))
	}
	c.Significant = c.Significant && !m.Doubtful || m.ExceededAt > 0
	return c
}

// lowByQuieter returns the lower end of a rate. If the bound of the quieter measure excludes the estimate, the two disagree on the
// size of the change. Then the rate's own bound stands, or the margin that both have kept.
func (m Margins) lowByQuieter(own Cell) float64 {
	switch low := math.Exp(-m.Quieter.test().UpperBound(own.Level.Within)); {
	case low > 0 && low <= own.Ratio:
		return min(1, low)
	case own.Ratio > m.Kept:
		return max(own.Low, m.Kept)
	}
	return own.Low
}
