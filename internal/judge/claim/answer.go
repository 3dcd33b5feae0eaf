package claim

import (
	"math"

	"felix/internal/judge/compare"
	"felix/internal/judge/contrast"
	"felix/internal/judge/verdict"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
)

// MaxPairs is the number of pairs after which an attempt to reproduce a claim gives up. Judge may be called after each pair, and
// measuring stops at the first answer other than Unclear.
const MaxPairs = verdict.DefaultMaxPairs

const (
	// margin is the maximum relative difference at which two ratios count as equivalent.
	margin = 0.10
	// maxErrorRate limits the probability of a wrong answer, however often Judge is called. It applies both
	// to a difference when the true ratio is inside the range and to Same when it is outside.
	maxErrorRate = compare.Alpha
)

// Judge says how the ratio of a new measurement stands against c.Range: it is the Same inside, and Better or Worse outside. It gives
// remeasured the interval of that test. Both claims must have a base.
func (c *Claim) Judge(remeasured *Claim) contrast.Finding {
	// Being inside the range takes both ends, so each may use the full error rate. Being outside takes one, which gets half of it.
	remeasured.Sequential = &Levels{Within: maxErrorRate, Differs: maxErrorRate / 2}
	claimed := c.Change().Ratio
	e := remeasured.comparison(claimed)
	here := e
	here.Base, here.Ratio, here.Low, here.High = e.Base/claimed, e.Ratio*claimed, e.Low*claimed, e.High*claimed
	remeasured.store(here)

	low, high := c.Range()
	if here.Low >= low && here.High <= high {
		return contrast.Same
	}
	e.Significant = here.High < low || here.Low > high
	return e.Finding()
}

// Range returns the ratios that count as reproducing a claim with a base: those within the margin of its ratio, or within its interval.
func (c *Claim) Range() (low, high float64) {
	change := c.Change()
	low, high = change.Ratio/(1+margin), change.Ratio*(1+margin)
	if math.IsNaN(change.Low) {
		return low, high
	}
	return min(low, change.Low), max(high, change.High)
}

// Vague reports whether the claim's interval is so wide that a difference as large as the margin could go unnoticed.
func (c *Claim) Vague() bool {
	if c.Base == nil {
		return false
	}
	change := c.Change()
	return max(change.High/change.Ratio, change.Ratio/change.Low) > 1+margin
}

// Obstacle says why the new measurement cannot judge c, or returns "" if it can. It may have been made in another way, or without
// a UDP offload (GSO or GRO) that c had. Both claims must have a base.
func (c *Claim) Obstacle(remeasured *Claim) string {
	if !c.measuring().Comparable(remeasured.measuring(), c.Metric) {
		return runrecord.MeasuringChanged
	}
	name := c.Head.missingOffload(&remeasured.Head)
	if name == "" {
		name = c.Base.missingOffload(remeasured.Base)
	}
	if name == "" {
		return ""
	}
	return "this machine has no UDP offload " + name + ", which the claim was measured with"
}

// measuring returns how the claim was measured. Host is that of head, so if only base was kept awake, loops may have done it.
func (c *Claim) measuring() runrecord.Measuring {
	onlyBaseAwake := c.Base.Case.Awake == workload.AwakeOn && c.Head.Case.Awake != workload.AwakeOn
	return runrecord.Measuring{Method: c.Method, Loops: c.Host.RanLoops() || onlyBaseAwake, Paced: c.Head.Case.Rate > 0}
}

// missingOffload returns the name of an offload that was on for s and off for remeasured, or "".
func (s *Side) missingOffload(remeasured *Side) string {
	switch {
	case turnedOff(s.GSO, remeasured.GSO):
		return "GSO"
	case turnedOff(s.GRO, remeasured.GRO):
		return "GRO"
	}
	return ""
}

// turnedOff reports whether a feature is known to have gone from on to off. Nil means unknown.
func turnedOff(before, now *bool) bool {
	return optional.OrZero(before) && !optional.Or(now, true)
}
