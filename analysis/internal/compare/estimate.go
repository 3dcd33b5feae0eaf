package compare

import (
	"math"
	"slices"

	"felix/internal/judge/pairing"
	"felix/internal/judge/speed"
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

// estimate is the Hodges-Lehmann estimate of the logarithm of a ratio head/base, with what the trials tell of its error.
type estimate struct {
	centre, variance float64
	freedom          float64     // degrees of freedom of the variance
	luck             float64     // deviation of the luck of one session; 0 for pairs, which share theirs
	assumedLuck      float64     // the part of luck that does not rest on the trials
	machine          speed.Share // of centre; none in pairs
	slack            float64     // by how much a change of machine may have moved centre, either way
}

// estimateOfSessions takes two samples, and the least luck of a session. Its error is NaN unless both have two values.
func estimateOfSessions(base, head []float64, assumedLuck float64) (e estimate) {
	const negligible = 1e-6 // stands in for a value of 0, which has no logarithm
	least := negligible * slices.Max(base)
	logsOf := func(values []float64) []float64 {
		logs := make([]float64, len(values))
		for i, v := range values {
			logs[i] = math.Log(max(v, least))
		}
		return logs
	}
	base, head = logsOf(base), logsOf(head)
	e.centre, _, _ = stat.Shift(base, head, stat.Confidence)
	var unsure, scatter float64
	for _, logs := range [][]float64{stat.TamedTrials(base, head), stat.TamedTrials(head, base)} {
		part := stat.HodgesLehmannVariance(logs)
		e.variance += part
		unsure += square(part) / float64(len(logs)-1)
		scatter += square(stat.StandardDeviation(logs)) / 2
	}
	e.freedom = freedom(e.variance, unsure)
	e.assumedLuck, e.luck = assumedLuck, max(assumedLuck, luckPerScatter*math.Sqrt(scatter))
	return e
}

func estimateOfPairs(e pairing.Estimate) estimate {
	return estimate{centre: math.Log(e.Ratio), variance: e.Variance, freedom: float64(e.Pairs - 1)}
}

// average pools the estimates of cases. That shrinks their variance, but neither the luck nor the machine's share.
func average(cases []estimate) (e estimate) {
	if len(cases) == 1 {
		return cases[0]
	}
	n, unsure := float64(len(cases)), 0.0
	for _, c := range cases {
		part := c.variance / square(n)
		e.centre, e.variance, e.luck = e.centre+c.centre/n, e.variance+part, e.luck+c.luck/n
		e.assumedLuck += c.assumedLuck / n
		e.machine.Least += c.machine.Least / n
		e.machine.Most += c.machine.Most / n
		e.slack += c.slack / n
		unsure += square(part) / c.freedom
	}
	e.freedom = freedom(e.variance, unsure)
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

// interval returns Student's interval of the ratio, which misses the truth with the given risk. It reaches further on the side
// where the ratio would lie at equal speed of the machine, so that speed can take a finding away but never make one.
func (e estimate) interval(risk float64) stat.Interval {
	variance := e.variance + 2*square(e.luck)
	estimated := variance - 2*square(e.assumedLuck)
	reach := stat.StudentQuantile(1-risk/2, freedom(variance, square(estimated)/e.freedom))*math.Sqrt(variance) + e.slack
	down, up := math.Hypot(reach, max(0, e.machine.Most)), math.Hypot(reach, min(0, e.machine.Least))
	return stat.Interval{Low: math.Exp(e.centre - down), High: math.Exp(e.centre + up), Coverage: 1 - risk}
}

func square(x float64) float64 { return x * x }
