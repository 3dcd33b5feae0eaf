package main

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"felix/internal/optional"
	"felix/internal/runrecord"
)

// promise is the service level objective that `latencydemo capacity` tests at each message rate. For example, --slo p99=5ms
// promises a 99th-percentile latency of at most 5 ms. Every promise also requires that no message is lost or refused.
// A *promise implements pflag.Value.
type promise struct {
	metric runrecord.Metric // the percentile
	limit  time.Duration    // maximum latency at that percentile
}

// tailFractions maps each supported percentile to the fraction of messages that are slower than the percentile.
var tailFractions = map[runrecord.Metric]float64{
	runrecord.P50: 0.5, runrecord.P90: 0.1, runrecord.P99: 0.01, runrecord.P999: 0.001,
}

func (p *promise) String() string { return fmt.Sprintf("%s=%v", p.metric.Label(), p.limit) }

func (p *promise) Type() string { return "p50|p90|p99|p99.9=TIME" }

func (p *promise) Set(s string) error {
	name, limitText, _ := strings.Cut(s, "=")
	for m := range tailFractions {
		if m.Label() != name {
			continue
		}
		limit, err := time.ParseDuration(limitText)
		if err == nil && limit > 0 {
			*p = promise{m, limit}
			return nil
		}
	}
	return fmt.Errorf("%q: want a percentile and a time, as p99=5ms; there are p50, p90, p99 and p99.9", s)
}

// messagesNeeded returns how many messages a trial (one benchmark run) must send to have enough samples beyond the percentile.
func (p *promise) messagesNeeded() float64 {
	const safetyFactor = 1.1
	return math.Round(safetyFactor * runrecord.MinSamplesBeyond / tailFractions[p.metric])
}

// measuredText returns the percentile that a trial measured, such as "p99 480 us".
func (p *promise) measuredText(r *runrecord.Record) string {
	value := p.metric.Value(r)
	if math.IsNaN(value) {
		return p.metric.Label() + " unknown"
	}
	return p.metric.Label() + " " + duration(int64(value))
}

// violation describes how a trial broke the promise, or "" if it kept the promise.
func (p *promise) violation(r *runrecord.Record) string {
	c := &r.Counts
	refused := runrecord.OfAllCauses(c.Refused) + runrecord.OfAllCauses(c.Failed)
	rateWarning := missedRate(r)
	withinLimit := p.metric.Value(r) <= float64(p.limit) // false if the percentile is unknown (NaN)
	maxLag := time.Duration(r.Rates.WindowNs / 100)      // 1 % of the measured time
	switch {
	case !r.Valid:
		return strings.Join(r.Reasons, "; ")
	case c.Lost > 0:
		return fmt.Sprintf("%d of %d deliveries lost", c.Lost, c.Expected)
	case refused > 0:
		return fmt.Sprintf("%d messages refused", refused)
	case rateWarning != "":
		return rateWarning
	case !withinLimit:
		return p.measuredText(r)
	case lag(r) > maxLag:
		return fmt.Sprintf("%s: by %s at the end", fallsBehind, duration(int64(lag(r))))
	}
	return ""
}

// fallsBehind is the prefix of the violation for a growing backlog. A slowly growing backlog needs its own check, because
// latency would exceed the limit only after the short trial has ended.
const fallsBehind = "falls behind"

// missedRate returns the trial's warning about not reaching the target publish rate, or "" if there is no such warning.
func missedRate(r *runrecord.Record) string {
	for _, text := range r.Warnings {
		kind, _, _ := strings.Cut(text, ":")
		if kind == "rate-not-achieved" || kind == "generator-bound" {
			return text
		}
	}
	return ""
}

// lag estimates the backlog at the end of a trial: the time from the last publish to the last delivery, minus the median
// latency. The result is about 0 if no queue was growing.
func lag(r *runrecord.Record) time.Duration {
	if r.Rates.DrainShare == nil {
		return 0
	}
	drainNs := *r.Rates.DrainShare * float64(r.Rates.WindowNs)
	return time.Duration(drainNs - runrecord.P50.Value(r))
}

// causeOf explains why a trial broke the promise. If the cause is a checkpoint (one of the numbered, bounded queues between
// publisher and subscriber), causeOf also returns the checkpoint's number, and otherwise 0.
func (p *promise) causeOf(r *runrecord.Record) (text string, checkpoint int) {
	// A full queue backs up all queues upstream, so search from the subscriber's end.
	for _, queue := range slices.Backward(r.Checkpoints) {
		switch {
		case optional.OrZero(queue.Dropped)+optional.OrZero(queue.Rejected) > 0:
			return fmt.Sprintf("the %s (%d) drops messages", queue.Name, queue.Number), queue.Number
		case optional.OrZero(queue.BlockedNs) > r.Rates.WindowNs/100: // full for more than 1 % of the time
			return fmt.Sprintf("the %s (%d) fills", queue.Name, queue.Number), queue.Number
		}
	}
	violation := p.violation(r)
	switch {
	case strings.HasPrefix(violation, "generator-bound"):
		return "the generator of the bench is too slow", 0
	case p.metric.Value(r) > float64(p.limit):
		return fmt.Sprintf("the %s exceeds %v, though no queue is full", p.metric.Label(), p.limit), 0
	case strings.HasPrefix(violation, fallsBehind):
		return "the deliveries fall behind, though no queue is full", 0
	}
	return violation, 0
}
