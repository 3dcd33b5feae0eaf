package capacity

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"felix/internal/display"
	"felix/internal/optional"
	"felix/internal/quantity"
	"felix/internal/runrecord"
	"felix/internal/verdict"
	"felix/latencydemo/internal/summary"
)

// promise is the service level objective that `latencydemo capacity` tests at each message rate.
// For example, --slo p99=5ms promises a 99th-percentile latency of at most 5 ms. Every promise also
// requires that no message is lost or refused.
//
// A *promise implements pflag.Value.
type promise struct {
	metric runrecord.Metric // the percentile
	limit  time.Duration    // maximum latency at that percentile
}

// tailFraction returns the fraction of messages that are slower than a percentile of the end-to-end latency, and 0 for any
// other metric.
func tailFraction(m runrecord.Metric) float64 {
	if info := m.Info(); info.Percentile > 0 && !info.OfAcks {
		return 1 - info.Percentile/100
	}
	return 0
}

func (p *promise) String() string { return fmt.Sprintf("%s=%v", p.metric.Label(), p.limit) }

func (p *promise) Type() string { return "PERCENTILE=TIME" }

// Set parses a promise such as "p99=5ms" or "p99 < 5ms".
func (p *promise) Set(s string) error {
	l, err := verdict.ParseLimit(s)
	if quantity.IsAmbiguous(err) {
		return err
	}
	if err != nil || tailFraction(l.Metric) == 0 || len(l.Where) > 0 {
		return fmt.Errorf("%q: want a percentile and a time, as p99=5ms", s)
	}
	*p = promise{metric: l.Metric, limit: time.Duration(l.Bound)}
	return nil
}

// messagesNeeded returns how many messages a trial (one benchmark run) must send to have enough
// samples beyond the percentile. For p99, one message in 100 lies beyond, so 10 samples take 1,000
// messages, or 1,100 with the safety factor.
func (p *promise) messagesNeeded() float64 {
	const safetyFactor = 1.1
	return math.Round(safetyFactor * runrecord.MinSamplesBeyond / tailFraction(p.metric))
}

// measuredText returns the percentile that a trial measured, such as "p99 480 us".
func (p *promise) measuredText(r *runrecord.Record) string {
	value := p.metric.Value(r)
	if math.IsNaN(value) {
		return p.metric.Label() + " unknown"
	}
	return p.metric.Label() + " " + display.Duration(int64(value))
}

// keptBy reports whether a trial kept the promise.
func (p *promise) keptBy(r *runrecord.Record) bool { return r.Valid && p.violation(r) == "" }

// violation describes the first way in which a trial broke the promise. It returns "" if the trial
// kept the promise.
func (p *promise) violation(r *runrecord.Record) string {
	if !r.Valid {
		return strings.Join(r.Reasons, "; ")
	}
	if r.Counts.Lost > 0 {
		return fmt.Sprintf("%d of %d deliveries lost", r.Counts.Lost, r.Counts.Expected)
	}
	if n := summary.RefusedOrFailed(&r.Counts); n > 0 {
		return fmt.Sprintf("%d messages refused", n)
	}
	if missed := r.AllFindings().First(runrecord.CodeRateNotAchieved, runrecord.CodeGeneratorBound); missed.Found() {
		return missed.Text
	}
	if share := p.obscuredMiss(r); share != nil {
		return share.String()
	}
	latencyNs := p.metric.Value(r)
	if math.IsNaN(latencyNs) || latencyNs > float64(p.limit) { // NaN if the percentile is unknown
		return p.measuredText(r)
	}
	if r.Backlog != nil && r.Backlog.CatchUpNs == nil {
		return "the subscribers do not catch up with the backlog"
	}
	return fallsBehind(r)
}

// obscuredMiss returns nil unless the bench's own delays may be why the trial broke the promise.
func (p *promise) obscuredMiss(r *runrecord.Record) *runrecord.OwnShare {
	return verdict.ObscuredMiss(&verdict.Limit{Metric: p.metric, Bound: float64(p.limit)}, r)
}

// fallsBehind describes a backlog that grew during the trial, or returns "". A slow growth needs this check, because the latency
// would exceed the limit only after the short trial has ended.
func fallsBehind(r *runrecord.Record) string {
	if growth := r.AllFindings().First(runrecord.CodeRateNotSustained); growth.Found() {
		return growth.Text
	}
	maxLag := time.Duration(r.Rates.WindowNs / 100) // 1 % of the measured time
	if lag := lagAtEnd(r); lag > maxLag {
		return fmt.Sprintf("falls behind: by %s at the end", display.Duration(int64(lag)))
	}
	return ""
}

// lagAtEnd estimates the backlog at the end of a trial: the time from the last publish to the last
// delivery, minus the median latency. The result is about 0 if no queue was growing.
func lagAtEnd(r *runrecord.Record) time.Duration {
	if r.Rates.DrainShare == nil {
		return 0
	}
	drainNs := *r.Rates.DrainShare * float64(r.Rates.WindowNs)
	return time.Duration(drainNs - runrecord.P50.Value(r))
}

// causeOf explains why a trial broke the promise. The bounded queues between publisher and
// subscriber are called checkpoints and are numbered from 1. If one of them is the cause, causeOf
// also returns its number, and otherwise 0.
func (p *promise) causeOf(r *runrecord.Record) (text string, checkpoint int) {
	if p.obscuredMiss(r) != nil {
		return "unknown: the bench's own delays could explain the " + p.metric.Label(), 0
	}
	// A full queue backs up all queues upstream, so search from the subscriber's end.
	for _, queue := range slices.Backward(r.Checkpoints) {
		shed := optional.OrZero(queue.Dropped) + optional.OrZero(queue.Rejected)
		if shed > 0 {
			return fmt.Sprintf("the %s (%d) drops messages", queue.Name, queue.Number), queue.Number
		}
		if summary.BlockedNotably(&queue, r.Rates.WindowNs) {
			return fmt.Sprintf("the %s (%d) fills", queue.Name, queue.Number), queue.Number
		}
	}
	return p.causeOutsideQueues(r), 0
}

// causeOutsideQueues explains why a trial broke the promise although none of its queues was full.
func (p *promise) causeOutsideQueues(r *runrecord.Record) string {
	complete := r.Valid && r.Counts.Lost == 0 && summary.RefusedOrFailed(&r.Counts) == 0
	switch {
	case complete && r.Has(runrecord.CodeGeneratorBound):
		return "the generator of the bench is too slow"
	case p.metric.Value(r) > float64(p.limit):
		return fmt.Sprintf("the %s exceeds %v, though no queue is full", p.metric.Label(), p.limit)
	case complete && !r.Has(runrecord.CodeRateNotAchieved) && fallsBehind(r) != "":
		return "the deliveries fall behind, though no queue is full"
	}
	return p.violation(r)
}
