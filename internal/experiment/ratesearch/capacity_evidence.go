package ratesearch

import (
	"felix/internal/machine/noise"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
)

// rateEvidence is what one trial says about the limit that Capacity searches for: the highest publish rate at
// which a system keeps a promise, such as a p99 latency of 5 ms.
//
// A trial can mislead, so the evidence is a pair of likelihoods. For example, a trial that keeps the
// promise at 1000 messages/s has a likelihood of 0.9 if the limit is at least 1000, and of 0.05 if
// the limit is lower.
type rateEvidence struct {
	rate          float64 // the rate that the evidence is about, in messages/s
	ifWithinLimit float64 // likelihood of the trial's result if rate is at most the limit
	ifAboveLimit  float64 // likelihood of the trial's result if rate is above the limit
}

// Probabilities of misleading results. Above the limit, queues grow, so a trial seldom keeps the
// promise by luck. Below the limit, interference from other programs can break the promise.
const (
	pKeptAbove      = 0.05 // promise kept although the rate is above the limit
	pBrokenBelow    = 0.1  // promise broken although the rate is below the limit, on a quiet machine
	maxPBrokenBelow = 0.85 // cap on pBrokenBelow plus the allowance for a noisy machine
	pCaughtUpAbove  = 0.3  // promise broken above the limit, but the deliveries caught up afterwards
)

// Steal is the share of time in which the host of a virtual machine ran other machines. Steal comes
// in pauses, and near the limit one pause breaks the promise. A pause of 100 ms on one of two
// processors is a steal of only 3 % in a trial of 1.5 s.
const (
	brokenPerSteal     = 20   // each percent of steal breaks 20 % of the trials near the limit
	minDisturbingSteal = 0.02 // a trial with at least this much steal is reported as disturbed
)

// Factors on the rate at which the messages of a trial arrived.
const (
	catchUpFactor  = 1.05 // an arrival rate this far above the publish rate means that a backlog was cleared
	headroomFactor = 1.03 // the limit is assumed to be at most this far above the arrival rate, plus noise
)

// keptEvidence returns the evidence of a trial that kept the promise.
func keptEvidence(r *runrecord.Record) rateEvidence {
	return rateEvidence{rate: r.Case.Rate, ifWithinLimit: 1 - pBrokenBelow, ifAboveLimit: pKeptAbove}
}

// brokenEvidence returns the evidence of a trial that broke the promise. The noisier the machine
// was, the less such a trial says against its rate.
func brokenEvidence(r *runrecord.Record) rateEvidence {
	othersCPU, steal := noiseOf(r)
	e := rateEvidence{
		rate:          r.Case.Rate,
		ifWithinLimit: min(pBrokenBelow+othersCPU+steal, maxPBrokenBelow),
		ifAboveLimit:  1 - pKeptAbove,
	}

	// quietRate estimates the rate that the system could have carried without interference. Steal
	// counts twice, because a pause of either the broker's CPU or the clients' CPU stops the messages.
	arrival := arrivalRate(r)
	quietRate := arrival * (headroomFactor + othersCPU + 2*steal)
	caughtUp := arrival > r.Case.Rate*catchUpFactor
	tooSlowEvenIfQuiet := arrival > 0 && quietRate < r.Case.Rate
	switch {
	case caughtUp:
		// The messages arrived faster than they were published, after a pause. The system can carry
		// the rate, and something else has broken the promise, probably another program.
		e.ifAboveLimit = pCaughtUpAbove
	case tooSlowEvenIfQuiet:
		e.rate = quietRate // the trial speaks against this lower rate too
	default:
		// A pause alone may have broken the promise.
		e.ifWithinLimit = min(pBrokenBelow+othersCPU+brokenPerSteal*steal, maxPBrokenBelow)
	}
	return e
}

// noiseOf returns the shares of the machine that other programs and other virtual machines used in
// a trial; 0 if unknown.
func noiseOf(r *runrecord.Record) (othersCPU, steal float64) {
	n := optional.OrZero(r.Host.Noise)
	return optional.OrZero(n.OthersCPU), optional.OrZero(n.Steal)
}

// disturbed reports whether the machine paused during a trial, or other programs used much of the
// machine.
func disturbed(r *runrecord.Record) bool {
	_, steal := noiseOf(r)
	contaminated := r.Host.Noise != nil && r.Host.Noise.Grade == string(noise.Contaminated)
	return steal >= minDisturbingSteal || contaminated
}

// arrivalRate returns the highest sustained rate at which a trial's messages arrived, or 0 if the
// rate is unknown. The unit is published messages/s, so the result is comparable with the publish
// rate.
func arrivalRate(r *runrecord.Record) float64 {
	rates := &r.Rates
	paused := r.Backlog != nil // on purpose, so the rates say nothing about noise
	msgsPerSec, bytesPerSec := r.CompletedRates()
	if bytesPerSec == nil || msgsPerSec == nil || paused {
		return 0
	}
	maxBytesPerSec := *bytesPerSec
	for _, rate := range []*float64{rates.SteadyBytesPerSec, rates.LastHalfBytesPerSec} {
		if rate != nil {
			maxBytesPerSec = max(maxBytesPerSec, *rate)
		}
	}
	// Scale the mean rate of deliveries by how far the highest byte rate lies above its own mean.
	ratioToMean := maxBytesPerSec / *bytesPerSec
	deliveriesPerSec := ratioToMean * *msgsPerSec
	return deliveriesPerSec / float64(max(1, r.Case.Fanout)) // each message is delivered to Fanout subscribers
}
