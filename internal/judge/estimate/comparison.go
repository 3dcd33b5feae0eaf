// Package estimate has the one type that holds head against base: a Comparison, with the ratio, its interval and the finding.
// The Design of the experiment chooses the method, and nothing else does. The results that are stored as JSON are filled from it.
//
// A comparison that stands alone has a 95 % interval. One of several gets its share of the risk from AtRisk.
// The figures of a gate get theirs from Sequential.
package estimate

import (
	"math"

	"felix/internal/judge/contrast"
	"felix/internal/judge/stat"
)

// Design says how the trials of the two sides have run.
type Design int

const (
	Pairs    Design = iota // back to back or in time slices, as the arms of an A/B session do
	Rounds                 // in one session, of which each round has one trial of each side
	Sessions               // at different times
)

// Comparison is the ratio head/base of one figure. It is Significant if it has Enough trials, and its interval excludes 1.
type Comparison struct {
	contrast.Change
	Design   Design
	Pairs    int     // trials that share a server process count as one; 0 between sessions
	Enough   bool    // the trials give an interval at the confidence level; otherwise pairs give their range
	Coverage float64 // of the interval

	// Allowance takes effect with the next call of AtRisk.
	Allowance Allowance

	log             logRatio
	logs            []float64     // of head/base in each pair
	narrowest       stat.Interval // which the interval holds at any risk
	byRanks         bool          // the interval is still narrowest
	within, differs float64       // see Sequential; differs is 0 for any other interval
}

// Unknown returns a comparison without a ratio.
func Unknown(d Design) Comparison {
	return Comparison{Change: contrast.By(math.NaN()), Design: d, Coverage: math.NaN()}
}

// AtRisk returns c with an interval that misses the truth with at most the given risk, and the finding that follows from it.
// The interval is Student's, which exists at any risk however few the trials are. Pairs keep at least the 95 % interval of their
// ranks, which holds whatever their distribution. Without Enough trials, c stays as it is.
func (c Comparison) AtRisk(risk float64) Comparison {
	if !c.Enough {
		return c
	}
	return c.withStudentInterval(risk)
}

func (c Comparison) withStudentInterval(risk float64) Comparison {
	low, high := c.log.interval(c.Allowance, risk)
	c.byRanks, c.differs = false, 0
	return c.with(stat.Interval{Low: min(low, c.narrowest.Low), High: max(high, c.narrowest.High), Coverage: 1 - risk})
}

func (c Comparison) with(iv stat.Interval) Comparison {
	c.Low, c.High, c.Coverage = iv.Low, iv.High, iv.Coverage
	c.Significant = c.Enough && c.ExcludesOne()
	return c
}

// P returns the two-sided p-value of the test that gives the finding: c is Significant if P is below 1 - Coverage.
// It is NaN without Enough trials.
func (c Comparison) P() float64 {
	narrowestAgrees := c.log.centre > 0 && c.narrowest.Low > 1 || c.log.centre < 0 && c.narrowest.High < 1
	switch {
	case !c.Enough:
		return math.NaN()
	case c.differs > 0:
		return c.sequentialP()
	case c.byRanks:
		return stat.CentreP(c.logs)
	case narrowestAgrees:
		return c.log.p(c.Allowance)
	case c.Design == Sessions:
		return 1
	}
	return max(c.log.p(c.Allowance), stat.CentreP(c.logs), 1-stat.Confidence)
}

// Centre returns the Hodges-Lehmann estimate of log(head/base), around which Student's interval lies.
func (c Comparison) Centre() float64 { return c.log.centre }

// Variance returns that of Centre, as far as the trials show it. One wild trial hardly raises it.
func (c Comparison) Variance() float64 { return c.log.variance }

// Bounds returns the interval.
func (c Comparison) Bounds() stat.Interval {
	return stat.Interval{Low: c.Low, High: c.High, Coverage: c.Coverage}
}

// Pool returns the typical ratio of several cases. If they all have pairs, it is that of all their pairs. The interval is about
// these cases, and says nothing of others.
func Pool(cases []Comparison) Comparison {
	if len(cases) == 1 {
		return cases[0]
	}
	var logs []float64
	for _, c := range cases {
		if c.Design == Sessions {
			return average(cases)
		}
		logs = append(logs, c.logs...)
	}
	pooled := OfPairs(cases[0].Design, logs)
	pooled.HigherIsBetter = cases[0].HigherIsBetter
	return pooled
}
