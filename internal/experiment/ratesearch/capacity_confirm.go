package ratesearch

import (
	"math"
	"slices"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/session"
	"felix/internal/small/optional"
)

// Just above the limit a queue grows too slowly for a short trial to notice, and a server may allow a burst that it does not
// sustain. So short trials only bound the limit from above, and the answer is a rate at which a long trial has kept the promise.

// lengthOf returns for how long a trial publishes, or 0 if its sizes do not say.
func lengthOf(z workload.Sizes, rate float64) time.Duration {
	byTotal := time.Duration(float64(z.Total) / rate * float64(time.Second))
	if z.Total == 0 || z.Duration == 0 {
		return max(byTotal, z.Duration)
	}
	return min(byTotal, z.Duration)
}

func (c *Capacity) shortLength(rate float64) time.Duration {
	return lengthOf(c.Arm.AtRate(rate).Sizes, rate)
}
func (c *Capacity) longLength(rate float64) time.Duration { return lengthOf(c.longSizes(rate), rate) }

// longSizes returns the sizes of a long trial. Where a short one is fairly long itself, they are a smaller multiple of it.
func (c *Capacity) longSizes(rate float64) workload.Sizes {
	const leastTimes, mostTimes = 2, 5
	times := min(mostTimes, max(leastTimes, int64(maxTrialDuration/c.shortLength(rate))))
	z := c.Arm.AtRate(rate).Sizes
	z.Total, z.Duration = z.Total*times, time.Duration(int64(z.Duration)*times)
	return z
}

// isLong reports whether r is of a trial that was to confirm the answer.
func (c *Capacity) isLong(r *runrecord.Record) bool {
	asked := workload.Sizes{Total: optional.OrZero(r.Case.Total), Duration: time.Duration(optional.OrZero(r.Case.DurationNs))}
	return lengthOf(asked, r.Case.Rate) > c.shortLength(r.Case.Rate)
}

// TrialTime estimates how long t takes, given the trials of its search. What a server does at a rate is not known beforehand, so t is
// taken to keep up.
func TrialTime(t session.Trial, done []session.Done) time.Duration {
	return lengthOfTrial(t) + overhead(done)
}

func lengthOfTrial(t session.Trial) time.Duration {
	return lengthOf(t.GridCase().Sizes, t.GridCase().Case.Rate)
}

// overhead returns what the latest short trial has taken beside its length, or 0 if that is unknown.
func overhead(done []session.Done) time.Duration {
	for _, d := range slices.Backward(done) {
		if d.Sizes == nil {
			return max(0, d.Took-lengthOfTrial(d.Trial))
		}
	}
	return 0
}

// longTrialIsDue reports whether the next trial is a long one. That is so when the short ones have done their part, or when they
// have a rough answer and would use up the time for confirming it.
func (c *Capacity) longTrialIsDue(found CapacityFound, overhead, spare time.Duration) bool {
	const reserve = 2 // long trials, because the first may fail
	if found.longRate == 0 {
		return false
	}
	long, short := c.longLength(found.longRate), c.shortLength(found.longRate)
	endsSoon := found.spread <= c.Enough || found.rough && reserve*(long+overhead) > spare
	return (found.spread <= maxExactRatio || found.Unconfirmed && endsSoon) && long-short <= spare
}

// confirm corrects what the short trials have found by the long ones. belief and keptShort are those of the short trials.
func (c *Capacity) confirm(found *CapacityFound, belief limitBelief, keptShort []float64, long []*runrecord.Record) {
	if found.Rate == 0 {
		return
	}
	if len(long) == 0 {
		if length := c.shortLength(found.Rate); 0 < length && length < maxTrialDuration {
			found.Exact, found.Unconfirmed, found.longRate = false, true, min(found.Rate, found.nextRate)
		}
		return
	}
	belief.allowForShortness()
	kept, notKept := c.weigh(belief, long)
	found.Low, found.High = belief.interval95()
	narrow := found.High <= found.Low*maxExactRatio
	if found.Rate = highestUpTo(c.upheld(kept, long), found.High); found.Rate > 0 {
		found.ConfirmedBy, found.longRate = c.longLength(found.Rate), max(c.Lowest, belief.median())
		found.Exact = narrow && found.Rate >= found.Low
		found.Low = min(found.Low, math.Floor(found.Rate/(1+maxLagShare)))
		return
	}
	// Few long trials fit into a budget, so the next aims at a rate that is likely to hold.
	const riskOfBreaking = 0.25
	found.longRate = max(c.Lowest, belief.limits[belief.quantileIndex(riskOfBreaking)])
	belowBroken := math.Nextafter(min(c.lowestRefuted(long), found.High), 0)
	found.Rate = highestUpTo(keptShort, slices.Min(append(notKept, belowBroken))) // an unjudged trial casts doubt on higher rates
	found.Unconfirmed = found.Rate > 0
	if found.Exact = narrow && found.Low < c.Lowest; found.Unconfirmed {
		found.Exact, found.Low = false, min(found.Low, found.Rate)
	}
}

// upheld returns those of the kept rates for which more of the long trials speak than against. A trial that has kept the promise
// speaks for its rate and all below. One that has broken it on a quiet machine speaks against its rate and all above.
func (c *Capacity) upheld(kept []float64, long []*runrecord.Record) []float64 {
	return slices.DeleteFunc(slices.Clone(kept), func(rate float64) bool {
		balance := 0
		for _, r := range long {
			if c.Kept(r) && r.Case.Rate >= rate {
				balance++
			} else if c.refutes(r) && r.Case.Rate <= rate && !disturbed(r) {
				balance--
			}
		}
		return balance <= 0
	})
}

// allowForShortness turns a belief about the limit for short trials into one about the limit for long trials. That is mostly the
// same, sometimes a few per cent lower, and seldom far lower.
func (b limitBelief) allowForShortness() {
	const pSame = 0.8
	short := slices.Clone(b.weights)
	for i := range b.weights {
		b.weights[i] *= pSame
	}
	for _, lower := range []struct{ p, meanSteps float64 }{{0.16, 4}, {0.04, 30}} { // steps of possibleLimits
		falling := 0.0
		for i, weight := range slices.Backward(short) {
			landing := falling / lower.meanSteps
			b.weights[i] += landing
			falling += lower.p*weight - landing
		}
		b.weights[0] += falling
	}
}
