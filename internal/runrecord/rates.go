package runrecord

import "math"

// Rates are averages from the first measured publish to the last measured delivery. They are null if nothing was
// delivered. Bytes count only payload.
type Rates struct {
	WindowNs             int64    `json:"window_ns"`
	PublishedMsgsPerSec  *float64 `json:"published_msgs_per_sec"`
	PublishedBytesPerSec *float64 `json:"published_bytes_per_sec"`
	DeliveredMsgsPerSec  *float64 `json:"delivered_msgs_per_sec"`
	DeliveredBytesPerSec *float64 `json:"delivered_bytes_per_sec"`

	SteadyBytesPerSec   *float64 `json:"steady_bytes_per_sec"`            // delivered while the backlog no longer grew
	LastHalfBytesPerSec *float64 `json:"last_half_bytes_per_sec"`         // delivered in the second half of the window
	OfferedMsgsPerSec   *float64 `json:"offered_msgs_per_sec"`            // target rate of an open loop without a ramp
	CapacityMsgsPerSec  *float64 `json:"capacity_msgs_per_sec,omitempty"` // highest rate sustained during a ramp

	DrainShare            *float64 `json:"drain_share"`              // share of the window after the last publish
	PeakBacklogBytes      int64    `json:"peak_backlog_bytes"`       // largest backlog of the slowest subscriber
	RunBytes              int64    `json:"run_bytes"`                // published during the measurement
	SendWindowBytes       int64    `json:"send_window_bytes"`        // receive window of a broker connection
	AbsorptionBytes       *int64   `json:"absorption_bytes"`         // total capacity of the buffers on the path
	DelayBoundNs          *int64   `json:"delay_bound_ns,omitempty"` // time to read AbsorptionBytes at the --slow rate
	DeliveredGoodputShare *float64 `json:"delivered_share"`          // delivered / expected

	// WireBytesSent is the UDP payload sent by both ends of all connections after the warm-up. A message that takes two hops
	// counts twice.
	WireBytesSent   *int64   `json:"wire_bytes_sent"`
	WireBytesPerSec *float64 `json:"wire_bytes_per_sec"`
}

// Interval is one time slice of the measurement.
type Interval struct {
	AtNs           int64  `json:"at_ns"` // since the end of the warm-up
	Published      int64  `json:"published"`
	Delivered      int64  `json:"delivered"`
	DeliveredBytes int64  `json:"delivered_bytes"`
	PublishedBytes int64  `json:"published_bytes,omitempty"`
	P50Ns          *int64 `json:"p50_ns"`
	P99Ns          *int64 `json:"p99_ns"`
}

// DeliveredBytes returns how many payload bytes were delivered, or NaN if there were none.
func (r *Record) DeliveredBytes() float64 {
	bytes := float64(r.Counts.Delivered) * float64(r.Case.Payload)
	// With messages of several sizes, Payload is only their mean, so prefer the measured rate.
	hasMixedSizes := len(r.Case.PayloadMix) > 0
	if rate := r.Rates.DeliveredBytesPerSec; hasMixedSizes && rate != nil {
		const nsPerSecond = 1e9
		bytes = *rate * float64(r.Rates.WindowNs) / nsPerSecond
	}
	if bytes > 0 {
		return bytes
	}
	return math.NaN()
}
