package claim

import (
	"cmp"
	"math"

	"felix/internal/stat"
)

// Answer is the outcome of trying to reproduce a claim, which is a published ratio between two benchmarked sides, head and
// base. The evidence is a series of new pairs, each consisting of one run of head and one run of base.
type Answer int

const (
	Undecided Answer = iota // more pairs are needed
	Reproduced
	NotReproduced
)

// Looks lists the sample sizes, in pairs, at which to call Judge. Measuring stops at the first answer other than Undecided.
var Looks = []int{8, 12, 20, 30}

// Judge tests whether the ratio of a new measurement lies within c.Range. Both claims must have a base.
//
// The probability of a wrong answer, summed over all Looks, is at most 5 %. The bound applies both to NotReproduced when the
// true ratio is inside the range and to Reproduced when the true ratio is outside.
func (c *Claim) Judge(remeasured *Claim) Answer {
	low, high := c.Range()
	againstLow := stat.SignedRank(remeasured.logRatios(), math.Log(low))
	againstHigh := stat.SignedRank(remeasured.logRatios(), math.Log(high))
	const maxErrorRate = 0.05
	alpha := maxErrorRate / float64(len(Looks)) // Bonferroni correction: every call of Judge is a chance to be wrong

	// Being inside the range requires both tests to be significant, so each test may use the full alpha.
	inside := againstLow.Greater <= alpha && againstHigh.Less <= alpha
	// Being outside requires only one of the tests, so each test gets half of alpha.
	outside := againstLow.Less <= alpha/2 || againstHigh.Greater <= alpha/2
	switch {
	case inside:
		return Reproduced
	case outside:
		return NotReproduced
	}
	return Undecided
}

// margin is the maximum relative difference at which two ratios count as equivalent.
const margin = 0.10

// Range returns the range of ratios that count as reproducing the claim: 10 % on either side of the claimed ratio, widened if
// necessary to include the claim's confidence interval.
func (c *Claim) Range() (low, high float64) {
	low, high = *c.Ratio/(1+margin), *c.Ratio*(1+margin)
	if len(c.Interval) == 2 {
		low, high = min(low, c.Interval[0]), max(high, c.Interval[1])
	}
	return low, high
}

// Vague reports whether the claim's interval is so wide that a difference of 10 % could go unnoticed.
func (c *Claim) Vague() bool {
	if c.Ratio == nil {
		return false
	}
	low, high := c.Range()
	return low < *c.Ratio/(1+margin) || high > *c.Ratio*(1+margin)
}

// MissingOffload returns a message if c was measured with a UDP offload (GSO or GRO) that the new measurement lacked, and ""
// otherwise. Both claims must have a base.
func (c *Claim) MissingOffload(remeasured *Claim) string {
	name := cmp.Or(c.Head.missingOffload(&remeasured.Head), c.Base.missingOffload(remeasured.Base))
	if name == "" {
		return ""
	}
	return "this machine has no UDP offload " + name + ", which the claim was measured with"
}

func (s *Side) missingOffload(remeasured *Side) string {
	// A nil pointer means unknown, which never counts as missing.
	isMissing := func(before, now *bool) bool { return before != nil && *before && now != nil && !*now }
	switch {
	case isMissing(s.GSO, remeasured.GSO):
		return "GSO"
	case isMissing(s.GRO, remeasured.GRO):
		return "GRO"
	}
	return ""
}
