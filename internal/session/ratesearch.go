package session

import (
	"math"
	"slices"
	"strconv"

	"felix/internal/host"
	"felix/internal/optional"
	"felix/internal/runrecord"
)

// Capacity is a Design that searches for the limit of a system: the highest publish rate at which a workload keeps a
// promise, such as a p99 latency of at most 5 ms. Each trial (benchmark run) tests one rate.
//
// A plain binary search would be misled by a single noisy trial, so Capacity uses probabilistic bisection. Every candidate
// limit has a probability, each trial updates the probabilities by Bayes' rule, and the next trial runs at the median.
type Capacity struct {
	Arm     *Arm                         // the binary that runs the trials; Arm.AtRate must be set
	First   float64                      // rate of the first trial, in messages/s
	Lowest  float64                      // lowest rate to try
	Kept    func(*runrecord.Record) bool // reports whether a trial kept the promise
	HasTime func() bool                  // called before each trial; if it returns false, the search ends

	limits []float64 // candidate limits in ascending order; limits[0] represents every rate below Lowest
}

// CapacityFound is the current estimate of the limit. Rates are in messages/s.
type CapacityFound struct {
	Rate      float64 // highest rate that kept the promise, ignoring lucky trials above High; 0 = none
	Low, High float64 // 95 % interval of the limit; 0 if the bound lies outside the rates tried
	Exact     bool    // the interval is at most 5 % wide, so the search ends
	Trials    int     // number of trials, not counting interrupted trials
	Disturbed int     // trials that broke the promise while the machine was busy or paused

	nextRate float64 // rate of the next trial
}

// Next returns the next trial, given all trials so far, or false if the search is over.
func (c *Capacity) Next(done []Done) (t Trial, more bool) {
	found := c.Found(done)
	if found.Exact || !c.HasTime() {
		return Trial{}, false
	}
	s := Slot{Cell: c.Arm.findOrAddCell(found.nextRate), Trial: 1}
	for _, d := range done {
		if d.Cell == s.Cell { // an earlier trial at the same rate
			s.Trial = max(s.Trial, d.Slot.Trial+1)
		}
	}
	return Trial{Arm: c.Arm, Slot: s, Attempt: 1, Attempts: 1}, true
}

const (
	lowQuantile, highQuantile = 0.025, 0.975 // bounds of the 95 % interval
	maxExactRatio             = 1.05         // the search ends when the upper bound is within 5 % of the lower bound
)

// Found estimates the limit from the finished trials.
func (c *Capacity) Found(done []Done) CapacityFound {
	if c.limits == nil {
		c.limits = possibleLimits(c.Lowest)
	}
	// weights[i] is the unnormalised probability that the limit lies between limits[i] and limits[i+1].
	weights := make([]float64, len(c.limits)-1)
	for i := range weights {
		weights[i] = min(1, c.First/c.limits[i]) // this prior roughly doubles the rate until a trial breaks the promise
	}
	var found CapacityFound
	var keptRates []float64
	minTried, maxTried := math.Inf(1), 0.0
	for _, d := range done {
		r := d.Record
		if r.Interrupted {
			continue
		}
		found.Trials++
		minTried, maxTried = min(minTried, r.Case.Rate), max(maxTried, r.Case.Rate)
		kept := c.Kept(r)
		if kept {
			keptRates = append(keptRates, r.Case.Rate)
		} else if disturbed(r) {
			found.Disturbed++
		}
		c.updateWeights(weights, r, kept)
	}
	low, high := c.limits[quantile(weights, lowQuantile)], c.limits[quantile(weights, highQuantile)+1]
	found.Exact = found.Trials > 0 && high <= low*maxExactRatio
	for _, rate := range keptRates {
		if rate <= high {
			found.Rate = max(found.Rate, rate)
		}
	}
	// A bound outside the range of rates tried is only a guess, so it stays 0.
	if low >= minTried {
		found.Low = low
	}
	if high <= maxTried {
		found.High = high
	}
	found.nextRate = c.First
	if found.Trials > 0 {
		found.nextRate = max(c.Lowest, c.limits[quantile(weights, 0.5)])
	}
	return found
}

// possibleLimits returns rates from just below lowest to 16 million times lowest, in steps of 1.4 %.
func possibleLimits(lowest float64) []float64 {
	const stepsPerDoubling, doublings = 50, 24
	var limits []float64
	for i := range stepsPerDoubling*doublings + 1 {
		limits = append(limits, roundToThreeDigits(lowest*math.Exp2(float64(i-1)/stepsPerDoubling)))
	}
	return limits
}

// Probabilities of misleading results. Above the limit, queues grow, so a trial seldom keeps the promise by luck. Below the
// limit, interference from other programs can break the promise.
const (
	pKeptAbove      = 0.05 // promise kept although the rate is above the limit
	pBrokenBelow    = 0.1  // promise broken although the rate is below the limit, on a quiet machine
	maxPBrokenBelow = 0.85 // cap on pBrokenBelow plus the allowance for a noisy machine
	pCaughtUpAbove  = 0.3  // promise broken above the limit, but the deliveries caught up afterwards
)

// Steal is the share of time in which the host of a virtual machine ran other machines. Steal comes in pauses, and near the
// limit one pause breaks the promise. A pause of 100 ms on one of two processors is a steal of only 3 % in a trial of 1.5 s.
const (
	brokenPerSteal     = 20   // each percent of steal breaks 20 % of the trials near the limit
	minDisturbingSteal = 0.02 // a trial with at least this much steal is reported as disturbed
)

// updateWeights multiplies the weight of each candidate limit by the likelihood of the trial's result under that limit.
func (c *Capacity) updateWeights(weights []float64, r *runrecord.Record, kept bool) {
	othersCPU, steal := noiseOf(r)
	// The likelihood of this result if the trial ran below the limit, and if it ran above the limit.
	likelihoodBelow, likelihoodAbove := 1-pBrokenBelow, pKeptAbove
	neededLimit := r.Case.Rate // the trial counts as below every candidate limit of at least neededLimit
	if !kept {
		const (
			catchUpFactor  = 1.05 // an arrival rate this far above the publish rate means that a backlog was cleared
			headroomFactor = 1.03 // the limit is assumed to be at most this far above the arrival rate, plus noise
		)
		likelihoodBelow, likelihoodAbove = min(pBrokenBelow+othersCPU+steal, maxPBrokenBelow), 1-pKeptAbove
		arrival := arrivalRate(r)
		// quietRate estimates the rate that the system could have carried without interference. Steal counts twice, because
		// a pause of either the broker's CPU or the clients' CPU stops the messages.
		quietRate := arrival * (headroomFactor + othersCPU + 2*steal)
		switch {
		case arrival > r.Case.Rate*catchUpFactor:
			// The messages arrived faster than they were published, so they caught up after a pause. The system can carry
			// the rate, and something else has broken the promise, probably another program.
			likelihoodAbove = pCaughtUpAbove
		case arrival > 0 && quietRate < r.Case.Rate:
			neededLimit = quietRate // even on a quiet machine, the system would have fallen behind
		default: // a pause alone may have broken the promise
			likelihoodBelow = min(pBrokenBelow+othersCPU+brokenPerSteal*steal, maxPBrokenBelow)
		}
	}
	for i := range weights {
		if c.limits[i] >= neededLimit {
			weights[i] *= likelihoodBelow
		} else {
			weights[i] *= likelihoodAbove
		}
	}
	maxWeight := slices.Max(weights)
	for i := range weights {
		weights[i] /= maxWeight // rescale, or the weights would underflow to 0 after a few hundred trials
	}
}

// noiseOf returns the shares of the machine that other programs and other virtual machines used in a trial; 0 if unknown.
func noiseOf(r *runrecord.Record) (othersCPU, steal float64) {
	if n := r.Host.Noise; n != nil {
		return optional.OrZero(n.OthersCPU), optional.OrZero(n.Steal)
	}
	return 0, 0
}

// disturbed reports whether the machine paused during a trial, or other programs used much of the machine.
func disturbed(r *runrecord.Record) bool {
	_, steal := noiseOf(r)
	contaminated := r.Host.Noise != nil && r.Host.Noise.Grade == string(host.Contaminated)
	return steal >= minDisturbingSteal || contaminated
}

// arrivalRate returns the highest sustained rate at which a trial's messages arrived, or 0 if the rate is unknown. The unit
// is published messages/s, so the result is comparable with the publish rate.
func arrivalRate(r *runrecord.Record) float64 {
	rates := &r.Rates
	if rates.DeliveredBytesPerSec == nil || rates.DeliveredMsgsPerSec == nil {
		return 0
	}
	maxBytesPerSec := *rates.DeliveredBytesPerSec
	for _, rate := range []*float64{rates.SteadyBytesPerSec, rates.LastHalfBytesPerSec} {
		if rate != nil {
			maxBytesPerSec = max(maxBytesPerSec, *rate)
		}
	}
	ratioToMean := maxBytesPerSec / *rates.DeliveredBytesPerSec
	deliveriesPerSec := ratioToMean * *rates.DeliveredMsgsPerSec
	return deliveriesPerSec / float64(max(1, r.Case.Fanout)) // each message is delivered to Fanout subscribers
}

// roundToThreeDigits rounds a rate to three significant digits, for readability.
func roundToThreeDigits(rate float64) float64 {
	rounded, _ := strconv.ParseFloat(strconv.FormatFloat(rate, 'g', 3, 64), 64) // cannot fail
	return rounded
}

// quantile returns the first index at which the cumulative weight reaches the given share of the total. Only half of
// weights[i] counts towards the cumulative weight at i.
func quantile(weights []float64, share float64) int {
	sum := 0.0
	for _, w := range weights {
		sum += w
	}
	remaining := sum * share
	for i, w := range weights {
		if remaining <= w/2 {
			return i
		}
		remaining -= w
	}
	return len(weights) - 1
}
