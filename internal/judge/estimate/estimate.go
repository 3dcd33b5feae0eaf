// Package estimate holds a ratio head/base together with its error, so that it has an interval at any risk however few the trials
// are, and can be averaged over cases. Unlike the ranks of package stat, it allows for what differs between whole sessions.
package estimate

import (
	"math"
	"slices"

	"felix/internal/judge/pairing"
	"felix/internal/judge/speed"
	"felix/internal/judge/stat"
)

// A session has luck that all its trials share, so more trials or cases do not average it out. Two sessions cannot show how large
// it is. Its deviation is taken to be luckPerScatter of that between trials, because a restless machine also moves from minute
// to minute, and at least LeastLuck. At equal speed, the sessions in the testdata of package compare have 0.3 and 0.45 of it.
const (
	luckPerScatter   = 0.5
	LeastLuck        = 0.02
	LeastLuckOfCount = 0.01 // replaces LeastLuck for a cost that is not timed
	LuckOfUnsteady   = 0.12 // replaces it for a figure that is not steady. A finding then takes about a doubling
)

// SlowWakeups is the factor by which a machine can change a time that includes waking another process, for a whole session and at
// equal speed. In sessions of one build on a virtual machine, "network out" has taken 42 us and 81 us.
const SlowWakeups = 2

// Log is the Hodges-Lehmann estimate of the logarithm of a ratio head/base, with what the trials tell of its error.
type Log struct {
	Centre, Variance float64
	Freedom          float64     // degrees of freedom of the variance
	Luck             float64     // deviation of the luck of one session; 0 for pairs, which share theirs
	AssumedLuck      float64     // the part of Luck that does not rest on the trials
	Machine          speed.Share // of Centre; none in pairs
	Slack            float64     // by how much a change of machine may have moved Centre, either way
}

// OfSessions takes two samples, and the least luck of a session. Its error is NaN unless both have two values.
func OfSessions(base, head []float64, assumedLuck float64) (e Log) {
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
	e.Centre, _, _ = stat.Shift(base, head, stat.Confidence)
	var unsure, scatter float64
	for _, logs := range [][]float64{stat.TamedTrials(base, head), stat.TamedTrials(head, base)} {
		part := stat.HodgesLehmannVariance(logs)
		e.Variance += part
		unsure += square(part) / float64(len(logs)-1)
		scatter += square(stat.StandardDeviation(logs)) / 2
	}
	e.Freedom = Freedom(e.Variance, unsure)
	e.AssumedLuck, e.Luck = assumedLuck, max(assumedLuck, luckPerScatter*math.Sqrt(scatter))
	return e
}

// OfPairs takes the estimate of trials that ran in pairs.
func OfPairs(e pairing.Estimate) Log {
	return Log{Centre: math.Log(e.Ratio), Variance: e.Variance, Freedom: float64(e.Pairs - 1)}
}

// Average pools the estimates of cases. That shrinks their variance, but neither the luck nor the machine's share.
func Average(cases []Log) (e Log) {
	if len(cases) == 1 {
		return cases[0]
	}
	n, unsure := float64(len(cases)), 0.0
	for _, c := range cases {
		part := c.Variance / square(n)
		e.Centre, e.Variance, e.Luck = e.Centre+c.Centre/n, e.Variance+part, e.Luck+c.Luck/n
		e.AssumedLuck += c.AssumedLuck / n
		e.Machine.Least += c.Machine.Least / n
		e.Machine.Most += c.Machine.Most / n
		e.Slack += c.Slack / n
		unsure += square(part) / c.Freedom
	}
	e.Freedom = Freedom(e.Variance, unsure)
	return e
}

// Freedom returns Satterthwaite's degrees of freedom for a sum of variances. unsure is the sum of their squares, each divided by
// its own degrees of freedom.
func Freedom(variance, unsure float64) float64 {
	const asIfKnown = 1000
	if unsure == 0 {
		return asIfKnown
	}
	return min(square(variance)/unsure, asIfKnown)
}

// Ratio returns head/base.
func (e Log) Ratio() float64 { return math.Exp(e.Centre) }

// Interval returns Student's interval of the ratio, which misses the truth with the given risk. It reaches further on the side
// where the ratio would lie at equal speed of the machine, so that speed can take a finding away but never make one.
func (e Log) Interval(risk float64) stat.Interval {
	deviation, freedom := e.standardError()
	reach := stat.StudentQuantile(1-risk/2, freedom)*deviation + e.Slack
	down, up := math.Hypot(reach, max(0, e.Machine.Most)), math.Hypot(reach, min(0, e.Machine.Least))
	return stat.Interval{Low: math.Exp(e.Centre - down), High: math.Exp(e.Centre + up), Coverage: 1 - risk}
}

// P returns the least risk at which Interval excludes 1.
func (e Log) P() float64 {
	ofMachine := max(0, e.Machine.Most)
	if e.Centre < 0 {
		ofMachine = min(0, e.Machine.Least)
	}
	unexplained := math.Sqrt(max(0, square(e.Centre)-square(ofMachine))) - e.Slack
	if unexplained <= 0 {
		return 1
	}
	deviation, freedom := e.standardError()
	return stat.StudentP(unexplained/deviation, freedom)
}

// standardError includes the luck of both sessions.
func (e Log) standardError() (deviation, freedom float64) {
	variance := e.Variance + 2*square(e.Luck)
	estimated := variance - 2*square(e.AssumedLuck)
	return math.Sqrt(variance), Freedom(variance, square(estimated)/e.Freedom)
}

func square(x float64) float64 { return x * x }
