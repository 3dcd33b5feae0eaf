package session

import (
	"math"
	"slices"
	"strconv"

	"felix/internal/host"
	"felix/internal/optional"
	"felix/internal/runrecord"
)

// Capacity searches the limit: the highest rate at which a workload keeps a promise, such as a p99 latency of at most 5 ms.
// It is a Design, so it decides which trial comes next.
//
// One noisy trial must not decide. So every possible limit has a probability, and each trial makes some limits more
// likely and others less. The next trial runs at the median. This is known as probabilistic bisection.
type Capacity struct {
	Arm     *Arm                         // runs the trials; its AtRate must make the workload for a rate
	First   float64                      // rate of the first trial, in messages/s
	Lowest  float64                      // lowest rate that is tried
	Kept    func(*runrecord.Record) bool // whether a trial kept the promise
	HasTime func() bool                  // called before each trial; if it returns false, the search ends

	limits []float64 // possible limits in ascending order; the first one stands for all below Lowest
}

// CapacityFound is what the trials tell about the limit. Rates are in messages/s.
type CapacityFound struct {
	Rate      float64 // highest at which a trial kept the promise, without lucky ones above High; 0 = none
	Low, High float64 // the 95 % interval of the limit; 0 = lower or higher than all rates that were tried
	Exact     bool    // the interval is at most 5 % wide, so the search ends
	Trials    int     // without interrupted ones
	Disturbed int     // trials that broke the promise while others used much of the machine, or made it pause

	next float64 // rate of the next trial
}

// Next returns the next trial, or false if there is none. done holds all trials so far.
func (c *Capacity) Next(done []Done) (t Trial, more bool) {
	found := c.Found(done)
	if found.Exact || !c.HasTime() {
		return Trial{}, false
	}
	s := Slot{Cell: c.Arm.findOrAddCell(found.next), Trial: 1}
	for _, d := range done {
		if d.Cell == s.Cell { // the same rate
			s.Trial = max(s.Trial, d.Slot.Trial+1)
		}
	}
	return Trial{Arm: c.Arm, Slot: s, Attempt: 1, Attempts: 1}, true
}

// Found returns what the trials tell about the limit.
func (c *Capacity) Found(done []Done) CapacityFound {
	if c.limits == nil {
		c.limits = possibleLimits(c.Lowest)
	}
	// p[i] is how likely the limit lies between limits[i] and limits[i+1]. The sum need not be 1.
	p := make([]float64, len(c.limits)-1)
	for i := range p {
		p[i] = min(1, c.First/c.limits[i]) // so the rate about doubles until a trial breaks the promise
	}
	var f CapacityFound
	var keptRates []float64
	slowest, fastest := math.Inf(1), 0.0
	for _, d := range done {
		r := d.Record
		if r.Interrupted {
			continue
		}
		f.Trials++
		slowest, fastest = min(slowest, r.Case.Rate), max(fastest, r.Case.Rate)
		kept := c.Kept(r)
		if kept {
			keptRates = append(keptRates, r.Case.Rate)
		} else if disturbed(r) {
			f.Disturbed++
		}
		c.learn(p, r, kept)
	}
	low, high := c.limits[quantile(p, 0.025)], c.limits[quantile(p, 0.975)+1]
	f.Exact = f.Trials > 0 && high <= low*1.05
	for _, rate := range keptRates {
		if rate <= high {
			f.Rate = max(f.Rate, rate)
		}
	}
	// An end of the interval beyond all rates that were tried is only a guess, so it stays 0.
	if low >= slowest {
		f.Low = low
	}
	if high <= fastest {
		f.High = high
	}
	f.next = c.First
	if f.Trials > 0 {
		f.next = max(c.Lowest, c.limits[quantile(p, 0.5)])
	}
	return f
}

// possibleLimits returns rates from just below the lowest to 16 million times as much, in steps of 1.4 %.
func possibleLimits(lowest float64) []float64 {
	const perDouble, doubles = 50, 24
	var limits []float64
	for i := range perDouble*doubles + 1 {
		limits = append(limits, threeDigits(lowest*math.Exp2(float64(i-1)/perDouble)))
	}
	return limits
}

// How likely a trial misleads. Above the limit, queues grow, so a trial seldom keeps the promise by luck. Below the limit,
// other programs can break it.
const (
	keptAbove       = 0.05
	brokenBelow     = 0.1 // on a quiet machine
	mostBrokenBelow = 0.85
	caughtUpAbove   = 0.3 // broken, but the messages caught up afterwards
)

// Steal is the share of time in which the host of a virtual machine ran other machines. It comes in pauses, and near the
// limit one pause breaks the promise. A pause of 100 ms on one of two processors is a steal of only 3 % in a trial of 1.5 s.
const (
	brokenPerSteal = 20   // each percent of steal breaks 20 % of the trials near the limit
	stealOfPause   = 0.02 // from this steal on, a trial is reported as disturbed
)

// learn updates p, the probabilities of the limits, with the result of a trial.
func (c *Capacity) learn(p []float64, r *runrecord.Record, kept bool) {
	others, steal := noiseOf(r)
	// How likely this result is for a trial below the limit, and for one above it.
	below, above := 1-brokenBelow, keptAbove
	enough := r.Case.Rate // if the limit is at least this, the trial counts as below it
	if !kept {
		const caughtUp, hardlyHigher = 1.05, 1.03 // factors between two rates
		below, above = min(brokenBelow+others+steal, mostBrokenBelow), 1-keptAbove
		arrived := arrivalRate(r)
		// A pause of either the broker's processor or the clients' stops the messages, so steal counts twice.
		couldCarry := arrived * (hardlyHigher + others + 2*steal)
		switch {
		case arrived > r.Case.Rate*caughtUp:
			// The messages arrived faster than they were published, so they caught up after a pause. The system can carry
			// the rate, and something else has broken the promise, probably another program.
			above = caughtUpAbove
		case arrived > 0 && couldCarry < r.Case.Rate:
			enough = couldCarry // even on a quiet machine, the system would have fallen behind
		default: // a pause alone may have broken the promise
			below = min(brokenBelow+others+brokenPerSteal*steal, mostBrokenBelow)
		}
	}
	for i := range p {
		if c.limits[i] >= enough {
			p[i] *= below
		} else {
			p[i] *= above
		}
	}
	most := slices.Max(p)
	for i := range p {
		p[i] /= most // otherwise all would become 0 after some hundred trials
	}
}

// noiseOf returns the shares of the machine that other programs and other virtual machines used in a trial; 0 if unknown.
func noiseOf(r *runrecord.Record) (others, steal float64) {
	if n := r.Host.Noise; n != nil {
		return optional.OrZero(n.OthersCPU), optional.OrZero(n.Steal)
	}
	return 0, 0
}

// disturbed reports whether others used much of the machine during a trial, or made it pause.
func disturbed(r *runrecord.Record) bool {
	_, steal := noiseOf(r)
	return steal >= stealOfPause || r.Host.Noise != nil && r.Host.Noise.Grade == string(host.Contaminated)
}

// arrivalRate returns the highest rate at which the messages of a trial arrived for a longer time, in messages/s of all
// publishers. It returns 0 if that is unknown.
func arrivalRate(r *runrecord.Record) float64 {
	x := &r.Rates
	if x.DeliveredBytesPerSec == nil || x.DeliveredMsgsPerSec == nil {
		return 0
	}
	most := *x.DeliveredBytesPerSec
	for _, rate := range []*float64{x.SteadyBytesPerSec, x.LastHalfBytesPerSec} {
		if rate != nil {
			most = max(most, *rate)
		}
	}
	// Convert bytes to all subscribers into messages of the publishers.
	return most / *x.DeliveredBytesPerSec * *x.DeliveredMsgsPerSec / float64(max(1, r.Case.Fanout))
}

// threeDigits rounds a rate, so that it is easy to read.
func threeDigits(rate float64) float64 {
	rounded, _ := strconv.ParseFloat(strconv.FormatFloat(rate, 'g', 3, 64), 64) // cannot fail
	return rounded
}

// quantile returns the index at which a share of the sum of p is reached. Half of p[i] counts as being below i.
func quantile(p []float64, share float64) int {
	sum := 0.0
	for _, x := range p {
		sum += x
	}
	left := sum * share
	for i, x := range p {
		if left <= x/2 {
			return i
		}
		left -= x
	}
	return len(p) - 1
}
