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

// promise is the value of the flag --slo, such as p99=5ms: a percentile of the latency, and its highest value. It also
// promises that no message is lost or refused.
type promise struct {
	metric runrecord.Metric // the percentile
	most   time.Duration
}

// slowerShares has the percentiles that can be promised, and the share of the messages that are slower.
var slowerShares = map[runrecord.Metric]float64{
	runrecord.P50: 0.5, runrecord.P90: 0.1, runrecord.P99: 0.01, runrecord.P999: 0.001,
}

func (p *promise) String() string { return fmt.Sprintf("%s=%v", p.metric.Label(), p.most) }

func (p *promise) Type() string { return "p50|p90|p99|p99.9=TIME" }

func (p *promise) Set(s string) error {
	name, limit, _ := strings.Cut(s, "=")
	for m := range slowerShares {
		if m.Label() != name {
			continue
		}
		most, err := time.ParseDuration(limit)
		if err == nil && most > 0 {
			*p = promise{m, most}
			return nil
		}
	}
	return fmt.Errorf("%q: want a percentile and a time, as p99=5ms; there are p50, p90, p99 and p99.9", s)
}

// messagesNeeded returns how many messages a trial needs. If too few are slower than the percentile, it is unknown.
func (p *promise) messagesNeeded() float64 {
	const spare = 1.1 // 10 % more, to be sure
	return math.Round(spare * runrecord.MinSamplesBeyond / slowerShares[p.metric])
}

// measuredText returns the percentile that a trial measured, such as "p99 480 us".
func (p *promise) measuredText(r *runrecord.Record) string {
	value := p.metric.Value(r)
	if math.IsNaN(value) {
		return p.metric.Label() + " unknown"
	}
	return p.metric.Label() + " " + duration(int64(value))
}

// broken returns how a trial broke the promise, or "" if it kept the promise.
func (p *promise) broken(r *runrecord.Record) string {
	c := &r.Counts
	refused := runrecord.OfAllCauses(c.Refused) + runrecord.OfAllCauses(c.Failed)
	missed := missedRate(r)
	switch {
	case !r.Valid:
		return strings.Join(r.Reasons, "; ")
	case c.Lost > 0:
		return fmt.Sprintf("%d of %d deliveries lost", c.Lost, c.Expected)
	case refused > 0:
		return fmt.Sprintf("%d messages refused", refused)
	case missed != "":
		return missed
	case !(p.metric.Value(r) <= float64(p.most)): // not written with >, which is false for an unknown value (NaN)
		return p.measuredText(r)
	case lag(r) > time.Duration(r.Rates.WindowNs/100): // 1 % of the time
		return fmt.Sprintf("%s: by %s at the end", fallsBehind, duration(int64(lag(r))))
	}
	return ""
}

// fallsBehind begins the answer of broken if a queue grows. When it grows slowly, messages are late only after the trial.
const fallsBehind = "falls behind"

// missedRate returns the warning that a trial did not publish at its rate, or "" if it did.
func missedRate(r *runrecord.Record) string {
	for _, text := range r.Warnings {
		kind, _, _ := strings.Cut(text, ":")
		if kind == "rate-not-achieved" || kind == "generator-bound" {
			return text
		}
	}
	return ""
}

// lag returns how late the deliveries end: the time from the last publish to the last delivery, less the median latency. It is
// about 0 if no queue grows.
func lag(r *runrecord.Record) time.Duration {
	if r.Rates.DrainShare == nil {
		return 0
	}
	return time.Duration(*r.Rates.DrainShare*float64(r.Rates.WindowNs) - runrecord.P50.Value(r))
}

// causeOf returns why a trial broke the promise. If a checkpoint is to blame, it also returns its number. A checkpoint is a
// queue with a limit, on the way from publisher to subscriber.
func (p *promise) causeOf(r *runrecord.Record) (text string, checkpoint int) {
	// A full queue makes messages wait in the queues before it. So the last full one is the cause.
	for _, k := range slices.Backward(r.Checkpoints) {
		switch {
		case optional.OrZero(k.Dropped)+optional.OrZero(k.Rejected) > 0:
			return fmt.Sprintf("the %s (%d) drops messages", k.Name, k.Number), k.Number
		case optional.OrZero(k.BlockedNs) > r.Rates.WindowNs/100: // full for more than 1 % of the time
			return fmt.Sprintf("the %s (%d) fills", k.Name, k.Number), k.Number
		}
	}
	broken := p.broken(r)
	switch {
	case strings.HasPrefix(broken, "generator-bound"):
		return "the generator of the bench is too slow", 0
	case p.metric.Value(r) > float64(p.most):
		return fmt.Sprintf("the %s exceeds %v, though no queue is full", p.metric.Label(), p.most), 0
	case strings.HasPrefix(broken, fallsBehind):
		return "the deliveries fall behind, though no queue is full", 0
	}
	return broken, 0
}
