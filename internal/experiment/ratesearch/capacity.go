package ratesearch

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"time"

	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/session"
)

// Capacity searches for the limit of a system: the highest publish rate at which a workload
// keeps a promise, such as a p99 latency of at most 5 ms. Each trial tests one rate.
//
// A plain binary search would be misled by a single noisy trial, so Capacity uses probabilistic
// bisection. Every candidate limit has a probability, each trial updates the probabilities by
// Bayes' rule, and the next trial runs at the median. Longer trials then confirm the answer.
type Capacity struct {
	Arm    *session.Arm                 // the binary that runs the trials; Arm.AtRate must be set
	First  float64                      // rate of the first trial, in messages/s
	Lowest float64                      // lowest rate to try
	Kept   func(*runrecord.Record) bool // reports whether a trial kept the promise
	// Unjudged reports whether the bench may be why a trial has not kept it. Such a trial steers the search to lower rates, but
	// refutes no rate that another has kept. It may be nil.
	Unjudged func(*runrecord.Record) bool
	// Enough is the ratio of the ends of an interval at which the caller may end the search, so that the answer must be
	// confirmed by then. It may be 0.
	Enough float64

	limits []float64 // candidate limits in ascending order; limits[0] represents every rate below Lowest
}

// CapacityFound is the current estimate of the limit. Rates are in messages/s.
type CapacityFound struct {
	Rate      float64 // highest rate that kept the promise, ignoring lucky trials above High; 0 = none
	Low, High float64 // 95 % interval of the limit; 0 if the bound lies outside the rates tried
	Exact     bool    // the interval is at most 5 % wide and Rate needs no more confirming, so the search ends
	OutOfRoom bool    // a server in use has had no room for several trials, so the search ends
	Trials    int     // number of trials, not counting interrupted trials
	Disturbed int     // trials that broke the promise while the machine was busy or paused

	ConfirmedBy time.Duration // the length of the long trial that kept the promise at Rate; 0 = none
	Unconfirmed bool          // Rate rests on short trials only

	nextRate float64 // rate of the next short trial
	longRate float64 // rate of the next long trial; 0 if none is needed
	spread   float64 // the ratio of the ends of the interval that the short trials give
	rough    bool    // a short trial has broken the promise not far above their answer
}

// Next returns the next trial, given all trials so far, or false if the search is over. spare is the time that is left after one more
// short trial.
func (c *Capacity) Next(done []session.Done, spare time.Duration) (t session.Trial, more bool) {
	found := c.Found(done)
	switch {
	case found.Exact || found.OutOfRoom:
		return session.Trial{}, false
	case c.longTrialIsDue(found, overhead(done), spare):
		t = c.trialAt(found.longRate, done)
		t.Sizes = new(c.longSizes(found.longRate))
		return t, true
	case found.spread <= maxExactRatio:
		return session.Trial{}, false
	}
	return c.trialAt(found.nextRate, done), true
}

func (c *Capacity) trialAt(rate float64, done []session.Done) session.Trial {
	slot := session.Slot{Case: c.Arm.FindOrAddCase(rate), Trial: 1}
	for _, d := range done {
		if d.Case == slot.Case { // an earlier trial at the same rate
			slot.Trial = max(slot.Trial, d.Slot.Trial+1)
		}
	}
	return session.Trial{Arm: c.Arm, Slot: slot, Attempt: 1, Attempts: 1}
}

// maxExactRatio ends the search when the interval's upper bound is within 5 % of its lower bound.
const maxExactRatio = 1.05

// roughRatio is how far apart a kept and a broken rate may lie for an answer that is worth confirming.
const roughRatio = 1.5

// maxWithoutRoom allows for trials whose rate was so high that their messages piled up. More would only measure the room.
const maxWithoutRoom = 3

// LackedRoom reports whether the bench has refused or stopped a trial, because a server in use was too full for it.
func LackedRoom(r *runrecord.Record) bool { return r.AllFindings().Reasons().Has(finding.CodeNoRoom) }

// Found estimates the limit from the finished trials. No state is carried from one trial to the next, so a resumed search
// continues like one that was never stopped.
func (c *Capacity) Found(done []session.Done) CapacityFound {
	if c.limits == nil {
		c.limits = possibleLimits(c.Lowest)
	}
	history := c.historyOf(done)
	belief := newLimitBelief(c.limits, c.First)
	kept, broken := c.weigh(belief, history.short)
	low, high := belief.interval95()
	found := CapacityFound{
		Rate:      highestUpTo(kept, high),
		Low:       low,
		High:      high,
		Exact:     high <= low*maxExactRatio,
		Trials:    len(history.rates),
		Disturbed: history.disturbed,
		OutOfRoom: history.withoutRoom >= maxWithoutRoom,
		nextRate:  max(c.Lowest, belief.median()),
		spread:    high / low,
	}
	if found.Trials == 0 {
		return CapacityFound{nextRate: c.First, spread: found.spread}
	}
	found.rough = highestUpTo(broken, roughRatio*found.Rate) > found.Rate
	unrefuted := c.lowestUnrefuted(kept, slices.Concat(history.short, history.long))
	found.Rate = cmp.Or(found.Rate, unrefuted)
	c.confirm(&found, belief, kept, history.long)
	if found.Rate == 0 && unrefuted > 0 {
		found.Rate, found.Unconfirmed, found.Exact = unrefuted, true, false
	}
	// A bound outside the range of rates tried is only a guess, and so is one that unjudged trials have pushed below the rate.
	if found.Low < slices.Min(history.rates) {
		found.Low = 0
	}
	if found.High > slices.Max(history.rates) || found.High < found.Rate {
		found.High = 0
	}
	return found
}

// searchHistory sums up the trials of a search that were not interrupted.
type searchHistory struct {
	short, long []*runrecord.Record
	rates       []float64 // the rate of each trial
	withoutRoom int       // see LackedRoom
	disturbed   int       // trials that broke the promise while the machine was busy or paused
}

func (c *Capacity) historyOf(done []session.Done) (history searchHistory) {
	for _, d := range done {
		r := d.Record
		if r.Interrupted {
			continue
		}
		history.rates = append(history.rates, r.Case.Rate)
		if LackedRoom(r) {
			history.withoutRoom++
		} else if !c.Kept(r) && disturbed(r) && !r.HasFault() {
			history.disturbed++
		}
		if !c.isLong(r) {
			history.short = append(history.short, r)
		} else if !LackedRoom(r) { // or its length was too much, and not its rate
			history.long = append(history.long, r)
		}
	}
	return history
}

// weigh updates the belief with the trials. It returns the rates of those that kept the promise, and of the others.
func (c *Capacity) weigh(belief limitBelief, trials []*runrecord.Record) (kept, broken []float64) {
	for _, r := range trials {
		if c.Kept(r) {
			kept = append(kept, r.Case.Rate)
			belief.update(keptEvidence(r))
		} else {
			broken = append(broken, r.Case.Rate)
			belief.update(brokenEvidence(r))
		}
	}
	return kept, broken
}

// refutes reports whether a trial speaks against its rate.
func (c *Capacity) refutes(r *runrecord.Record) bool {
	return !c.Kept(r) && (c.Unjudged == nil || !c.Unjudged(r))
}

// lowestRefuted returns the lowest rate against which one of the trials speaks, or +Inf.
func (c *Capacity) lowestRefuted(trials []*runrecord.Record) float64 {
	lowest := math.Inf(1)
	for _, r := range trials {
		if c.refutes(r) {
			lowest = min(lowest, r.Case.Rate)
		}
	}
	return lowest
}

// lowestUnrefuted returns the lowest of the kept rates, or 0 if a trial speaks against that rate or a lower one.
func (c *Capacity) lowestUnrefuted(kept []float64, trials []*runrecord.Record) float64 {
	if len(kept) == 0 || slices.Min(kept) >= c.lowestRefuted(trials) {
		return 0
	}
	return slices.Min(kept)
}

// highestUpTo returns the highest of the rates that do not exceed ceiling, or 0 if there is none.
func highestUpTo(rates []float64, ceiling float64) float64 {
	highest := 0.0
	for _, rate := range rates {
		if rate <= ceiling {
			highest = max(highest, rate)
		}
	}
	return highest
}

// possibleLimits returns rates from just below lowest to 16 million times lowest, in steps of 1.4 %.
func possibleLimits(lowest float64) []float64 {
	const stepsPerDoubling, doublings = 50, 24
	var limits []float64
	for step := -1; step < stepsPerDoubling*doublings; step++ {
		factor := math.Exp2(float64(step) / stepsPerDoubling)
		limits = append(limits, roundToThreeDigits(lowest*factor))
	}
	return limits
}

// roundToThreeDigits rounds a rate to three significant digits, for readability.
func roundToThreeDigits(rate float64) float64 {
	rounded, _ := strconv.ParseFloat(strconv.FormatFloat(rate, 'g', 3, 64), 64) // cannot fail
	return rounded
}

// limitBelief is a probability distribution over the candidate limits.
type limitBelief struct {
	limits []float64 // in ascending order
	// weights[i] is the unnormalised probability that the limit lies between limits[i] and limits[i+1].
	weights []float64
}

// newLimitBelief returns the belief before any trial. Above firstRate the weights fall as 1/rate,
// so the search roughly doubles the rate until a trial breaks the promise.
func newLimitBelief(limits []float64, firstRate float64) limitBelief {
	weights := make([]float64, len(limits)-1)
	for i := range weights {
		weights[i] = min(1, firstRate/limits[i])
	}
	return limitBelief{limits: limits, weights: weights}
}

// update applies Bayes' rule: it multiplies the weight of each candidate limit by the likelihood of
// a trial's result under that limit.
func (b limitBelief) update(e rateEvidence) {
	for i := range b.weights {
		if b.limits[i] >= e.rate {
			b.weights[i] *= e.ifWithinLimit
		} else {
			b.weights[i] *= e.ifAboveLimit
		}
	}
	// Rescale, or the weights would underflow to 0 after a few hundred trials.
	maxWeight := slices.Max(b.weights)
	for i := range b.weights {
		b.weights[i] /= maxWeight
	}
}

// interval95 returns the rates between which the limit lies with a probability of 95 %.
func (b limitBelief) interval95() (low, high float64) {
	low = b.limits[b.quantileIndex(0.025)]
	high = b.limits[b.quantileIndex(0.975)+1] // the upper end of that weight's range
	return low, high
}

func (b limitBelief) median() float64 { return b.limits[b.quantileIndex(0.5)] }

// quantileIndex returns the first index at which the cumulative weight reaches the given share of
// the total. Only half of weights[i] counts towards the cumulative weight at i.
func (b limitBelief) quantileIndex(share float64) int {
	total := 0.0
	for _, w := range b.weights {
		total += w
	}
	remaining := total * share
	for i, w := range b.weights {
		if remaining <= w/2 {
			return i
		}
		remaining -= w
	}
	return len(b.weights) - 1
}
