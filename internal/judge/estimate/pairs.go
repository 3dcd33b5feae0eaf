package estimate

import (
	"math"

	"felix/internal/judge/contrast"
	"felix/internal/judge/stat"
)

// OfPairs compares trials that ran in Pairs or in Rounds, given log(head/base) of each pair. The ratio is the Hodges-Lehmann
// estimate, and the interval is Wilcoxon's.
//
// Ranks need six pairs. An A/B session can measure another one, but a grid has five rounds by default, whose range is widened.
func OfPairs(d Design, logs []float64) Comparison {
	centre, iv, enough := stat.HodgesLehmann(logs, stat.Confidence)
	if !enough && d == Rounds && len(logs) >= stat.FewestTrials {
		iv, enough = stat.WidenedRange(logs, stat.Confidence), true
	}
	c := Comparison{
		Change: contrast.By(math.Exp(centre)), Design: d, Pairs: len(logs), Enough: enough, logs: logs, byRanks: true,
		log:       logRatio{centre, stat.HodgesLehmannVariance(stat.TamedPairs(logs)), float64(len(logs) - 1)},
		narrowest: stat.Interval{Low: math.Exp(iv.Low), High: math.Exp(iv.High), Coverage: iv.Coverage},
	}
	return c.with(c.narrowest)
}

// Swapped returns the comparison of base with head.
func (c Comparison) Swapped() Comparison {
	c.Base, c.Head, c.Ratio, c.Low, c.High = c.Head, c.Base, 1/c.Ratio, 1/c.High, 1/c.Low
	c.narrowest.Low, c.narrowest.High = 1/c.narrowest.High, 1/c.narrowest.Low
	c.log.centre, c.Allowance.Bias = -c.log.centre, -c.Allowance.Bias
	c.Allowance.Machine.Least, c.Allowance.Machine.Most = -c.Allowance.Machine.Most, -c.Allowance.Machine.Least
	negated := make([]float64, len(c.logs))
	for i, log := range c.logs {
		negated[i] = -log
	}
	c.logs = negated
	return c
}
