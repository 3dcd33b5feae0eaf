package compare

import (
	"math"
	"slices"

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

// Sample is what the trials of two sides have measured of one figure. Its Change has the ratio, but neither interval nor finding.
type Sample struct {
	contrast.Change
	Design    Design
	Pairs     int  // trials that share a server process count as one; 0 between sessions
	Enough    bool // for a 95 % interval
	Allowance Allowance

	log   logRatio
	logs  []float64     // of head/base in each pair
	ranks stat.Interval // Wilcoxon's, of pairs
}

// Unknown returns a cell without a ratio.
func Unknown(d Design) Cell { return Sample{Change: contrast.By(math.NaN()), Design: d}.Estimate() }

// OfPairs takes log(head/base) of each pair of trials that ran in Pairs or in Rounds. The ratio is the Hodges-Lehmann estimate.
//
// Ranks need six pairs. An A/B session can measure another one, but a grid has five rounds by default, whose range is widened.
func OfPairs(d Design, logs []float64) Sample {
	centre, iv, enough := stat.HodgesLehmann(logs, stat.Confidence)
	if !enough && d == Rounds && len(logs) >= stat.FewestTrials {
		iv, enough = stat.WidenedRange(logs, stat.Confidence), true
	}
	return Sample{
		Change: contrast.By(math.Exp(centre)), Design: d, Pairs: len(logs), Enough: enough, logs: logs,
		log:   logRatio{centre, stat.HodgesLehmannVariance(stat.TamedPairs(logs)), float64(len(logs) - 1)},
		ranks: stat.Interval{Low: math.Exp(iv.Low), High: math.Exp(iv.High), Coverage: iv.Coverage},
	}
}

// Pooled returns the sample of several cases with one design. If they have pairs, it is that of all their pairs.
func Pooled(cases []Sample) (s Sample) {
	if cases[0].Design == Sessions {
		s = average(cases)
	} else {
		var logs []float64
		for _, c := range cases {
			logs = append(logs, c.logs...)
		}
		s = OfPairs(cases[0].Design, logs)
	}
	s.HigherIsBetter = cases[0].HigherIsBetter
	return s
}

// Swapped returns the sample of base against head. It is for pairs, which have no Allowance.
func (s Sample) Swapped() Sample {
	s.Change, s.log.centre, s.logs = swapped(s.Change), -s.log.centre, slices.Clone(s.logs)
	s.ranks.Low, s.ranks.High = 1/s.ranks.High, 1/s.ranks.Low
	for i := range s.logs {
		s.logs[i] = -s.logs[i]
	}
	return s
}

// Centre returns the Hodges-Lehmann estimate of log(head/base), around which Student's interval lies.
func (s Sample) Centre() float64 { return s.log.centre }

// Harm is Centre with the sign that makes more worse.
func (s Sample) Harm() float64 {
	if s.HigherIsBetter {
		return -s.log.centre
	}
	return s.log.centre
}

// Variance returns that of Centre, as far as the trials show it. One wild trial hardly raises it.
func (s Sample) Variance() float64 { return s.log.variance }

// Estimate returns a cell with the ratio alone.
func (s Sample) Estimate() Cell {
	return Cell{Change: s.Change, Design: s.Design, Pairs: s.Pairs, Coverage: math.NaN(), PValue: math.NaN(), POfScatter: math.NaN()}
}

// ByItself returns the cell of a figure that shares its risk with no other.
func (s Sample) ByItself() Cell { return s.At(Level{}) }

// At is Build for one figure whose level is known. Without Enough trials, only a sequential level makes a difference.
func (s Sample) At(l Level) Cell {
	switch alone := l.Risk == 0 || !s.Enough; {
	case l.Within > 0:
		return s.Sequential(l, Margins{})
	case alone && s.Design != Sessions:
		return s.cell(Level{}, s.ranks, s.Enough, func(Allowance) float64 { return stat.CentreP(s.logs) })
	case alone && !(s.log.degreesOfFreedom > 0):
		return s.Estimate()
	case alone:
		l.Risk = 1 - stat.Confidence
	}
	return s.student(l)
}

// cell asks for p only if the trials are enough.
func (s Sample) cell(l Level, iv stat.Interval, enough bool, p func(Allowance) float64) Cell {
	c := s.Estimate()
	c.Level, c.Low, c.High, c.Coverage, c.Enough = l, iv.Low, iv.High, iv.Coverage, enough
	if c.Significant = enough && c.ExcludesOne(); enough {
		c.PValue = p(s.Allowance)
		if c.POfScatter = c.PValue; s.Design == Sessions {
			c.POfScatter = p(Allowance{SessionSD: s.Allowance.SessionSD, AssumedSD: s.Allowance.AssumedSD})
		}
	}
	return c
}

// student gives the interval that exists at any risk, however few the trials are. It holds the ratio. Pairs also keep the 95 %
// interval of their ranks, which is valid whatever their distribution.
func (s Sample) student(l Level) Cell {
	least := s.ranks
	if s.Design == Sessions {
		least = stat.Interval{Low: s.Ratio, High: s.Ratio}
	}
	low, high := s.log.interval(s.Allowance, l.Risk)
	return s.cell(l, stat.Interval{Low: min(low, least.Low), High: max(high, least.High), Coverage: 1 - l.Risk}, s.Enough, func(a Allowance) float64 {
		switch {
		case s.log.centre > 0 && least.Low > 1, s.log.centre < 0 && least.High < 1:
			return s.log.p(a)
		case s.Design == Sessions:
			return 1
		}
		return max(s.log.p(a), stat.CentreP(s.logs), 1-stat.Confidence)
	})
}
