package capacity

import (
	"fmt"

	"felix/internal/experiment/ratesearch"
	"felix/internal/judge/absolute"
	"felix/internal/judge/causes"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
	"felix/internal/small/quantity"
	"felix/latencydemo/internal/summary"
)

// promise is the service level objective that `latencydemo capacity` tests at each message rate.
// For example, --limit p99=5ms promises a 99th-percentile latency of at most 5 ms. Every promise also
// requires that no message is lost or refused.
//
// A *promise implements pflag.Value.
type promise struct{ ratesearch.Objective }

func (p *promise) String() string { return fmt.Sprintf("%s=%v", p.Metric.Label(), p.Limit) }

func (p *promise) Type() string { return "PERCENTILE=TIME" }

// Set parses a promise such as "p99=5ms" or "p99 < 5ms".
func (p *promise) Set(s string) error {
	l, err := absolute.ParseLimit(s)
	if quantity.IsAmbiguous(err) {
		return err
	}
	objective, ok := ratesearch.ObjectiveOf(l)
	if err != nil || !ok {
		return fmt.Errorf("%q: want a percentile and a time, as p99=5ms", s)
	}
	p.Objective = objective
	return nil
}

// causeOf explains why a trial broke the promise. The bounded queues between publisher and
// subscriber are called checkpoints and are numbered from 1. If one of them is the cause, causeOf
// also returns its number, and otherwise 0.
func (p *promise) causeOf(r *runrecord.Record) (text string, checkpoint int) {
	switch {
	case r.Has(finding.CodeOutOfMemory):
		return "the server is killed for lack of memory", 0
	case r.Has(finding.CodeServerThrottled):
		return "the server is throttled by its CPU quota", 0
	case p.ObscuredMiss(r) != nil:
		return "unknown: the bench's own delays could explain the " + p.Metric.Label(), 0
	}
	if ratesearch.LackedRoom(r) {
		return "unknown: the server has too little headroom for such a load", 0
	}
	if queue := causes.FullQueue(r, causes.NotableWait); queue != nil {
		return fmt.Sprintf("the %s (%d) %s", queue.Name, queue.Number, phrase.Either(queue.Shed() > 0, "drops messages", "fills")), queue.Number
	}
	return p.causeOutsideQueues(r), 0
}

// causeOutsideQueues explains why a trial broke the promise although none of its queues was full.
func (p *promise) causeOutsideQueues(r *runrecord.Record) string {
	complete := r.Valid && r.Counts.Lost == 0 && summary.RefusedOrFailed(&r.Counts) == 0
	switch {
	case complete && r.Has(finding.CodeGeneratorBound):
		return "the generator of the bench is too slow"
	case p.Metric.Value(r) > float64(p.Limit):
		return fmt.Sprintf("the %s exceeds %v, though no queue is full", p.Metric.Label(), p.Limit)
	case complete && !r.Has(finding.CodeRateNotAchieved) && ratesearch.FallsBehind(r) != "":
		return "the deliveries fall behind, though no queue is full"
	}
	return p.Violation(r)
}
