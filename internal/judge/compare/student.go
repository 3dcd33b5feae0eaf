package compare

import (
	"math"

	"felix/internal/judge/speed"
	"felix/internal/judge/stat"
)

// Allowance is what can set two sessions apart although their trials do not show it, in logarithms. Pairs need none.
type Allowance struct {
	SessionSD float64     // the root of the between-session variance
	AssumedSD float64     // the part of SessionSD that does not rest on the trials
	Machine   speed.Share // of the change
	Bias      float64     // what the machine is expected to have added. Unlike Machine, which is a bound, it widens the interval in full
	Slack     float64     // by how much a change of machine may have moved the ratio, either way
}

// logRatio is an estimate of log(head/base), with the variance that the trials give it. Without degrees of freedom it has no interval.
type logRatio struct{ centre, variance, degreesOfFreedom float64 }

// sum adds independent estimates.
func sum(parts []logRatio) (total logRatio) {
	var weighted float64
	for _, p := range parts {
		total.centre, total.variance = total.centre+p.centre, total.variance+p.variance
		weighted += square(p.variance) / p.degreesOfFreedom
	}
	total.degreesOfFreedom = satterthwaite(total.variance, weighted)
	return total
}

// satterthwaite returns the degrees of freedom of a sum of variances. weighted is the sum of their squares, each divided by its own
// degrees of freedom.
func satterthwaite(variance, weighted float64) float64 {
	const asIfKnown = 1000
	if weighted == 0 {
		return asIfKnown
	}
	return min(square(variance)/weighted, asIfKnown)
}

// interval returns Student's interval of the ratio. It reaches further on the side where the ratio would lie on an unchanged
// machine, so that the machine can take a finding away but never make one.
func (l logRatio) interval(a Allowance, risk float64) (low, high float64) {
	standardError, degreesOfFreedom := l.standardError(a)
	reach := stat.StudentQuantile(1-risk/2, degreesOfFreedom)*standardError + a.Slack
	down, up := math.Hypot(reach, max(0, a.Machine.Most)), math.Hypot(reach, min(0, a.Machine.Least))
	return math.Exp(l.centre - down - max(0, a.Bias)), math.Exp(l.centre + up - min(0, a.Bias))
}

// p returns the least risk at which interval excludes 1.
func (l logRatio) p(a Allowance) float64 {
	size, ofMachine := l.centre-max(0, a.Bias), max(0, a.Machine.Most)
	if l.centre < 0 {
		size, ofMachine = min(0, a.Bias)-l.centre, min(0, a.Machine.Least)
	}
	unexplained := math.Sqrt(max(0, square(max(0, size))-square(ofMachine))) - a.Slack
	if unexplained <= 0 {
		return 1
	}
	standardError, degreesOfFreedom := l.standardError(a)
	return stat.StudentP(unexplained/standardError, degreesOfFreedom)
}

// standardError includes the between-session variance of both sides.
func (l logRatio) standardError(a Allowance) (standardError, degreesOfFreedom float64) {
	variance := l.variance + 2*square(a.SessionSD)
	measured := variance - 2*square(a.AssumedSD)
	return math.Sqrt(variance), satterthwaite(variance, square(measured)/l.degreesOfFreedom)
}

func square(x float64) float64 { return x * x }
