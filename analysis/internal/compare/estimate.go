package compare

import (
	"math"
	"slices"

	"felix/internal/judge/stat"
)

// A session has luck that all its trials share, so more trials or cases do not average it out. Two sessions cannot show how large
// it is. Its deviation is taken to be luckPerScatter of that between trials, because a restless machine also moves from minute
// to minute, and at least leastLuck. At equal speed, the sessions in testdata have 0.3 and 0.45 of it.
const (
	luckPerScatter   = 0.5
	leastLuck        = 0.02
	leastLuckOfCount = 0.01 // replaces leastLuck for a cost that is not timed
)

// The variances of robust estimates, relative to that of the mean of normal values.
const (
	medianVariance        = math.Pi / 2
	hodgesLehmannVariance = math.Pi / 3
)

// estimate is the logarithm of a ratio head/base, with what the trials tell of its error.
type estimate struct {
	mean, variance         float64 // these are pooled
	centre, centreVariance float64 // these are shown: for a single case, a robust estimate
	freedom                float64 // degrees of freedom of the variances
	luck                   float64 // deviation of the luck of one session; 0 for pairs, which share theirs
	assumedLuck            float64 // the part of luck that does not rest on the trials
}

// estimateOfSessions takes two samples of at least two values, and the least luck of a session.
func estimateOfSessions(base, head []float64, assumedLuck float64) estimate {
	const negligible = 1e-6 // stands in for a value of 0, which has no logarithm
	least := negligible * slices.Max(base)
	var e estimate
	var unsure, scatter float64
	logsOf := func(values []float64) []float64 {
		logs := make([]float64, len(values))
		for i, v := range values {
			logs[i] = math.Log(max(v, least))
		}
		return logs
	}
	add := func(sign float64, values, others []float64) {
		logs := tamedTrials(logsOf(values), logsOf(others))
		n, ofTrial := float64(len(logs)), square(stat.StandardDeviation(logs))
		e.mean += sign * mean(logs)
		e.centre += sign * math.Log(max(stat.Median(values), least))
		e.variance += ofTrial / n
		unsure += square(ofTrial/n) / (n - 1)
		scatter += ofTrial / 2
	}
	add(-1, base, head)
	add(1, head, base)
	e.centreVariance, e.freedom = medianVariance*e.variance, freedom(e.variance, unsure)
	e.assumedLuck, e.luck = assumedLuck, max(assumedLuck, luckPerScatter*math.Sqrt(scatter))
	return e
}

// estimateOfPairs takes the Hodges-Lehmann ratio of pairs, and the logarithms of their ratios.
func estimateOfPairs(ratio float64, logs []float64) estimate {
	logs = tamedPairs(logs)
	n := float64(len(logs))
	variance := square(stat.StandardDeviation(logs)) / n
	return estimate{mean: mean(logs), variance: variance, centre: math.Log(ratio), centreVariance: hodgesLehmannVariance * variance, freedom: n - 1}
}

// average pools the estimates of cases. That shrinks their variance, but not the luck.
func average(cases []estimate) (e estimate) {
	if len(cases) == 1 {
		return cases[0]
	}
	n, unsure := float64(len(cases)), 0.0
	for _, c := range cases {
		part := c.variance / square(n)
		e.mean, e.variance, e.luck = e.mean+c.mean/n, e.variance+part, e.luck+c.luck/n
		e.assumedLuck += c.assumedLuck / n
		unsure += square(part) / c.freedom
	}
	e.centre, e.centreVariance, e.freedom = e.mean, e.variance, freedom(e.variance, unsure)
	return e
}

// freedom returns Satterthwaite's degrees of freedom for a sum of variances. unsure is the sum of their squares, each divided by
// its own degrees of freedom.
func freedom(variance, unsure float64) float64 {
	const asIfKnown = 1000
	if unsure == 0 {
		return asIfKnown
	}
	return min(square(variance)/unsure, asIfKnown)
}

func (e estimate) ratio() float64 { return math.Exp(e.centre) }

// interval returns Student's interval of the ratio, which misses the truth with the given risk.
func (e estimate) interval(risk float64) stat.Interval {
	variance := e.centreVariance + 2*square(e.luck)
	estimated := variance - 2*square(e.assumedLuck)
	reach := stat.StudentQuantile(1-risk/2, freedom(variance, square(estimated)/e.freedom)) * math.Sqrt(variance)
	return stat.Interval{Low: math.Exp(e.centre - reach), High: math.Exp(e.centre + reach), Coverage: 1 - risk}
}

func square(x float64) float64 { return x * x }

func mean(xs []float64) (m float64) {
	for _, x := range xs {
		m += x / float64(len(xs))
	}
	return m
}
