package estimate

import (
	"math"

	"felix/internal/judge/stat"
)

// Sequential returns c, a comparison of pairs, with the interval of a gate's sequential tests. It holds although the data have chosen
// the moment to stop. With too few pairs there is none.
//
// A gate makes two kinds of claim. That a change stays within a bound needs only the level within, because a pass needs all such
// claims at once. That there is a change needs the level differs, which is corrected for the number of figures. So the end that
// faces away from 1 has the first level, and an end lies beyond 1 only as far as the second allows. Otherwise it stops at 1.
// The interval misses the truth with a chance of at most within + differs.
//
// Source: Hsu, Hwang, Liu and Ruberg, Confidence intervals associated with tests for bioequivalence, Biometrika 81 (1994).
func (c Comparison) Sequential(within, differs float64) Comparison {
	test := stat.NewSequence(c.logs)
	upperEnd := func(s stat.Sequence, estimate float64) float64 {
		end := max(0, s.UpperBound(within))
		if math.IsInf(end, 1) || s.FarBelow(0) <= differs {
			end = -s.Mirrored().LowerBound(differs)
		}
		return max(end, estimate) // a test keeps the best bound that it has ever had, and later pairs can move the estimate beyond it
	}
	low, high := -upperEnd(test.Mirrored(), -c.log.centre), upperEnd(test, c.log.centre)
	if c.Enough = high-low < math.Inf(1); !c.Enough {
		low, high = math.NaN(), math.NaN()
	}
	c.within, c.differs = within, differs
	return c.with(stat.Interval{Low: math.Exp(low), High: math.Exp(high), Coverage: 1 - within - differs})
}

// Levels returns those of Sequential, if the interval comes from there.
func (c Comparison) Levels() (within, differs float64, ok bool) {
	return c.within, c.differs, c.differs > 0
}

// sequentialP returns the p-value of "there is a change", with the correction that the interval has.
func (c Comparison) sequentialP() float64 {
	test := stat.NewSequence(c.logs)
	if c.log.centre < 0 {
		test = test.Mirrored()
	}
	return min(1, test.FarAbove(0)*(1-c.Coverage)/c.differs)
}
