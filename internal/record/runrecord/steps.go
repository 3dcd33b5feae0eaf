package runrecord

import (
	"math"
	"time"

	"felix/internal/small/optional"
)

// Steps holds the results of a case whose rate follows a profile. Its t=0 is the start of the first cycle, even if that begins
// with a rate of 0.
type Steps struct {
	LoadNs   int64    `json:"load_ns"`  // for how long the load has followed the profile
	Each     []Step   `json:"each"`     // in the order of the profile
	Recovery Recovery `json:"recovery"` // after the highest step
}

// Step sums up one step of a profile over all cycles. Its rates are null if the run has not reached it.
type Step struct {
	LengthNs            int64    `json:"length_ns"`              // in one cycle
	OfferedMsgsPerSec   float64  `json:"offered_msgs_per_sec"`   // as the profile has it
	PublishedMsgsPerSec *float64 `json:"published_msgs_per_sec"` // what the clients took during the step; without subscribers, what succeeded
	DeliveredMsgsPerSec *float64 `json:"delivered_msgs_per_sec"` // what arrived during the step, all subscribers together; null without any
	// Latency is that of the messages that were due in the step, whenever they arrived. It has no histogram.
	Latency *Distribution `json:"latency"`
	// FirstLeftOut says that Latency lacks the first cycle, in which this step followed no highest step.
	FirstLeftOut bool `json:"first_left_out,omitempty"`
}

// OfferedDeliveries returns the mean deliveries/s that a fixed rate asks for over the duration, which may end within a cycle.
// Without subscribers, it counts the messages.
func (c *Case) OfferedDeliveries() float64 {
	rate := c.Rate
	if d := time.Duration(optional.OrZero(c.DurationNs)); d > 0 && c.Uneven() {
		rate = c.OfferedBetween(0, d) / d.Seconds()
	}
	return rate * float64(max(1, c.Fanout))
}

// RecoveryMargin is by how much a late message has taken longer than twice the fastest one of its subscriber.
const RecoveryMargin = 10 * time.Millisecond

// Recovery is the time from the end of a highest step, a burst, until no late message is under way any more. It is 0 if none was.
type Recovery struct {
	Bursts    int    `json:"bursts"`                // after which the run could tell; not one that ends with the load
	MedianNs  *int64 `json:"median_ns"`             // over those bursts; null if there is none
	WorstNs   *int64 `json:"worst_ns"`              // the longest
	WorstAtNs int64  `json:"worst_at_ns,omitempty"` // when the burst before that one ended
	LateNs    int64  `json:"late_ns"`               // the latency from which a message was late: twice the fastest, plus 10 ms
	// Unrecovered counts the bursts that the next one has followed before the recovery. Their times run on through it.
	Unrecovered int `json:"unrecovered"`
	// Unfinished counts the bursts whose recovery has outlasted the load. Their times are too short.
	Unfinished int             `json:"unfinished"`
	Unknown    RecoveryUnknown `json:"unknown,omitempty"` // why there are no times: level | no-calm | missing | untimed
}

// RecoveryUnknown says why a run cannot tell the recovery.
type RecoveryUnknown string

const (
	RecoveryLevel   RecoveryUnknown = "level"   // all steps have the same rate
	RecoveryNoCalm  RecoveryUnknown = "no-calm" // the load did not go on after any highest step
	RecoveryMissing RecoveryUnknown = "missing" // a message that never arrives is never seen to be late
	RecoveryUntimed RecoveryUnknown = "untimed" // the run has no latencies
)

// The metrics of a case with a profile.
const (
	RecoveryTime  Metric = "recovery_ns"
	WorstRecovery Metric = "worst_recovery_ns"
)

var stepMetrics = []MetricInfo{
	{
		Metric: RecoveryTime, Kind: LatencyMetric, Label: "recovery", PlainName: "time to recover", Unit: "ns", Floor: singleTimeFloor,
		Value:      func(r *Record) float64 { return recoveryValue(r.Recovery().MedianNs) },
		Meaningful: resultOfKind(RecoveryTime),
		Export: MetricExport{
			Column: "recovery_ns", Doc: "with a rate in steps: from the end of the highest until no message is late; at least 10 ms",
			BenchUnit: "recovery-ns", QueueingBenchUnit: "recovery-ns", Name: "time to recover", Unit: "ms", Divisor: 1e6,
		},
	},
	{
		Metric: WorstRecovery, Kind: LatencyMetric, Label: "worst-recovery", PlainName: "longest time to recover", Unit: "ns", Floor: singleTimeFloor,
		Value:      func(r *Record) float64 { return recoveryValue(r.Recovery().WorstNs) },
		Meaningful: resultOfKind(RecoveryTime),
		OnlyShown:  true, // one stall of the machine decides it
		Export: MetricExport{
			BenchUnit: "worst-recovery-ns", QueueingBenchUnit: "worst-recovery-ns", Name: "longest time to recover", Unit: "ms", Divisor: 1e6,
		},
	},
}

// Recovery returns that of a trial with a profile, or the zero value.
func (r *Record) Recovery() Recovery { return optional.OrZero(r.Steps).Recovery }

// recoveryValue counts a shorter time as RecoveryMargin, which is all that a run can resolve. So any two have a ratio.
func recoveryValue(ns *int64) float64 { return math.Max(optional.OrNaN(ns), float64(RecoveryMargin)) }

// NeverRecovered reports whether m is a time to recover that has outlasted the load, and so may be of any length.
func (m Metric) NeverRecovered(r *Record) bool {
	rec := r.Recovery()
	return rec.Unfinished > 0 && (m == WorstRecovery || m == RecoveryTime && 2*rec.Unfinished >= rec.Bursts)
}

// addRecovery adds the time to recover to the results of a case with a profile, if it has a highest step and times its messages.
func addRecovery(c *Case, k *RunKind) {
	k.Place += 5
	if _, hasPeak := c.RateProfile.PeakEndAfter(0); hasPeak && !k.End.Untimed {
		k.Metrics = append(k.Metrics, RecoveryTime)
	}
}
