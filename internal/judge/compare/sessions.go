package compare

import (
	"math"
	"slices"

	"felix/internal/judge/contrast"
	"felix/internal/judge/stat"
)

// All trials of a session share its deviation from other sessions, so more trials or cases do not average that out. Two sessions
// cannot show how large the between-session variance is, so it is assumed. Its standard deviation, in logarithms, is taken to be
// shareOfTrialSD of that between trials, because a restless machine also moves from minute to minute, and at least one of the
// constants below. At equal speed, the sessions in the testdata of analysis compare have shares of 0.3 and 0.45.
const (
	shareOfTrialSD      = 0.5
	SessionSDOfTime     = 0.02
	SessionSDOfCount    = 0.01 // for a cost that is not timed
	SessionSDOfUnsteady = 0.12 // for a figure that is not steady. A finding then takes about a doubling
)

// SlowWakeups is the factor by which a machine can change a time that includes waking another process, for a whole session and at
// equal speed. In sessions of one build on a virtual machine, "network out" has taken 42 us and 81 us.
const SlowWakeups = 2

// OfSessions takes trials that ran at different times, given the least standard deviation between equal sessions. The ratio is
// that of the medians, and the interval lies around the Hodges-Lehmann shift of the logarithms.
//
// There is no ratio if a side has no value or a negative one, or if base is at 0. An interval needs two values on each side.
func OfSessions(base, head []float64, leastSessionSD float64) Sample {
	c, trials := Sample{Change: contrast.By(math.NaN()), Design: Sessions}, min(len(base), len(head))
	c.Base, c.Head = stat.Median(base), stat.Median(head)
	if trials == 0 || c.Base == 0 || min(slices.Min(base), slices.Min(head)) < 0 {
		return c
	}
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
	var sides []logRatio
	var betweenTrials float64
	for _, logs := range [][]float64{stat.TamedTrials(base, head), stat.TamedTrials(head, base)} {
		sides = append(sides, logRatio{variance: stat.HodgesLehmannVariance(logs), degreesOfFreedom: float64(len(logs) - 1)})
		betweenTrials += square(stat.StandardDeviation(logs)) / 2
	}
	c.log = sum(sides)
	c.log.centre, _, _ = stat.Shift(base, head, stat.Confidence)
	c.Allowance = Allowance{AssumedSD: leastSessionSD, SessionSD: max(leastSessionSD, shareOfTrialSD*math.Sqrt(betweenTrials))}
	if c.Ratio = c.Head / c.Base; c.Head == 0 {
		c.Ratio = math.Exp(c.log.centre)
	}
	if c.Enough = trials >= stat.FewestTrials; trials == 1 {
		c.log.degreesOfFreedom = 0
	}
	return c
}

// Chain returns the product of ratios that different sessions have measured in pairs.
func Chain(links []Sample, a Allowance) Sample {
	logs, enough := make([]logRatio, len(links)), true
	for i, l := range links {
		logs[i], enough = l.log, enough && l.Enough
	}
	return ofLogRatio(sum(logs), a, enough)
}

// average pools cases. That shrinks their variance, but neither that between the sessions nor the machine's share.
func average(cases []Sample) Sample {
	n, logs := float64(len(cases)), make([]logRatio, len(cases))
	var a Allowance
	for i, c := range cases {
		logs[i] = logRatio{c.log.centre / n, c.log.variance / square(n), c.log.degreesOfFreedom}
		a.SessionSD += c.Allowance.SessionSD / n
		a.AssumedSD += c.Allowance.AssumedSD / n
		a.Machine.Least += c.Allowance.Machine.Least / n
		a.Machine.Most += c.Allowance.Machine.Most / n
		a.Bias += c.Allowance.Bias / n
		a.Slack += c.Allowance.Slack / n
	}
	return ofLogRatio(sum(logs), a, !slices.ContainsFunc(cases, func(c Sample) bool { return !c.Enough }))
}

func ofLogRatio(log logRatio, a Allowance, enough bool) Sample {
	if !enough {
		log.degreesOfFreedom = 0
	}
	return Sample{Change: contrast.By(math.Exp(log.centre)), Design: Sessions, Enough: enough, Allowance: a, log: log}
}
