package runrecord

import (
	"math"
)

// Rates are averages from the first measured publish to the last measured delivery. They are null if nothing was
// delivered. Bytes count only payload. Without subscribers the published rates run to the last ack, or the last write, and the
// delivered rates are null. All other rates, the intervals and Latency.EndToEnd then take that moment for the delivery.
type Rates struct {
	WindowNs             int64    `json:"window_ns"`               // the time that the rates cover
	PublishedMsgsPerSec  *float64 `json:"published_msgs_per_sec"`  // rate of the publishes
	PublishedBytesPerSec *float64 `json:"published_bytes_per_sec"` // rate of the published payload
	DeliveredMsgsPerSec  *float64 `json:"delivered_msgs_per_sec"`  // rate of the deliveries to all subscribers
	DeliveredBytesPerSec *float64 `json:"delivered_bytes_per_sec"` // rate of the payload delivered to all subscribers

	SteadyBytesPerSec   *float64 `json:"steady_bytes_per_sec"`            // delivered while the backlog no longer grew
	LastHalfBytesPerSec *float64 `json:"last_half_bytes_per_sec"`         // delivered in the second half of the window
	OfferedMsgsPerSec   *float64 `json:"offered_msgs_per_sec"`            // target rate of an open loop without a ramp; of steps, the mean
	CapacityMsgsPerSec  *float64 `json:"capacity_msgs_per_sec,omitempty"` // highest rate sustained during a ramp

	// LateEndNs is by how much a stall, or the last burst of a profile, delayed the end of an open loop that kept up. That is latency,
	// so the published and the delivered rates leave this part of the window out.
	LateEndNs int64 `json:"late_end_ns,omitempty"`

	DrainShare            *float64 `json:"drain_share"`              // share of the window after the last publish
	PeakBacklogBytes      int64    `json:"peak_backlog_bytes"`       // largest backlog of the slowest subscriber
	RunBytes              int64    `json:"run_bytes"`                // payload published during the measurement
	SendWindowBytes       int64    `json:"send_window_bytes"`        // what the QUIC streams in use may have in flight together
	PubConnsUsed          int      `json:"pub_conns_used,omitempty"` // QUIC connections of the publishers that carried messages
	AbsorptionBytes       *int64   `json:"absorption_bytes"`         // total capacity of the buffers on the path
	DelayBoundNs          *int64   `json:"delay_bound_ns,omitempty"` // longest time from the fanout to a --slow subscriber
	DeliveredGoodputShare *float64 `json:"delivered_share"`          // delivered / expected

	// MessagesPerFrame is the mean number of messages in a frame of Felix's publishers. It exceeds the batch if they have joined
	// messages that were waiting.
	MessagesPerFrame float64 `json:"messages_per_frame,omitempty"`

	Lead *Lead `json:"lead,omitempty"` // how far the publishers were ahead; only for a saturating load

	// WireBytesSent is the UDP payload sent by both ends of all connections after the warm-up. A message that takes two hops
	// counts twice.
	WireBytesSent   *int64   `json:"wire_bytes_sent"`
	WireBytesPerSec *float64 `json:"wire_bytes_per_sec"` // WireBytesSent as a rate
}

// Lead tells how far the publishers of a saturating load were ahead of the slowest subscribers, as far as they knew.
type Lead struct {
	MeanBytes   int64   `json:"mean_bytes"`    // the lead that was allowed, averaged over the batches
	PeakBytes   int64   `json:"peak_bytes"`    // the most that they were ahead
	RoundTripNs int64   `json:"round_trip_ns"` // the shortest time from a publish to the subscribers' report of it
	WaitShare   float64 `json:"wait_share"`    // share of the time in which a publisher waited for the subscribers
	Limited     bool    `json:"limited"`       // the lead set the rate: the queues were nearly empty, or a larger one gave more

	MostBytes   int64  `json:"most_bytes,omitempty"`   // the most that the server's limit for slow subscribers allows; missing if it has none
	MostAssumed bool   `json:"most_assumed,omitempty"` // the server has not told that limit, so it is that of its defaults
	ClimbNs     *int64 `json:"climb_ns,omitempty"`     // for which the rate climbed in an automatic warm-up, if by 30 %; missing if the session knew that
}

// Interval is one time slice of the measurement.
type Interval struct {
	AtNs           int64  `json:"at_ns"`                     // its end, since the end of the warm-up
	Published      int64  `json:"published"`                 // messages that were published in it
	Delivered      int64  `json:"delivered"`                 // deliveries that arrived in it
	DeliveredBytes int64  `json:"delivered_bytes"`           // payload of those deliveries
	PublishedBytes int64  `json:"published_bytes,omitempty"` // payload of the published messages
	P50Ns          *int64 `json:"p50_ns"`                    // its median latency
	P99Ns          *int64 `json:"p99_ns"`                    // the 99th percentile of its latency
	MaxNs          *int64 `json:"max_ns,omitempty"`          // its highest latency; missing in older records
}

// Completed returns the number of deliveries or, without subscribers, of messages that were published with success.
func (r *Record) Completed() int64 {
	return r.Case.RunKind().End.count(&r.Counts)
}

// CompletedRates returns the values of Case.RateMetrics, each nil if it is unknown.
func (r *Record) CompletedRates() (msgsPerSec, bytesPerSec *float64) {
	return r.Case.RunKind().End.rates(&r.Rates)
}

// DeliveredBytes returns the payload bytes of the Completed messages, or NaN if there were none.
func (r *Record) DeliveredBytes() float64 {
	bytes := float64(r.Completed()) * float64(r.Case.Payload)
	// With messages of several sizes, Payload is only their mean, so prefer the measured rate.
	hasMixedSizes := len(r.Case.PayloadMix) > 0
	if _, rate := r.CompletedRates(); hasMixedSizes && rate != nil {
		const nsPerSecond = 1e9
		bytes = *rate * float64(r.Rates.WindowNs-r.Rates.LateEndNs) / nsPerSecond
	}
	if bytes > 0 {
		return bytes
	}
	return math.NaN()
}
