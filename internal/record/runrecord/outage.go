package runrecord

import (
	"slices"
	"time"

	"felix/internal/small/optional"
)

// Outages tells of the times in which a long run was without its server, although nobody had planned that.
type Outages struct {
	Count    int   `json:"count"`    // how many there were
	Ns       int64 `json:"ns"`       // their length in all
	Restarts int   `json:"restarts"` // in how many the server is known to have restarted
	Lost     int64 `json:"lost"`     // the part of Counts.Lost that they explain
	InDoubt  int64 `json:"in_doubt"` // the part of Counts.Failed that they explain
	Refused  int64 `json:"refused"`  // the part of Counts.Refused that fell into them

	First []Outage    `json:"first"` // up to 20; outages.jsonl has all
	Rest  Undisturbed `json:"rest"`  // the run without them
}

// OutagesFile has an Outage on each line.
const OutagesFile = "outages.jsonl"

// Outage is a gap in the deliveries. It lasts from the last message before it to the first after it.
type Outage struct {
	AtNs  int64     `json:"at_ns"` // its start, since Record.TimeZero
	Time  time.Time `json:"time"`  // the same as a clock time
	Ns    int64     `json:"ns"`    // its length
	Ended bool      `json:"ended"` // false if it lasted until the end of the run
	// CatchUpNs is how long it then took until the messages that had waited were worked off.
	CatchUpNs int64 `json:"catch_up_ns"`

	Publishers  bool   `json:"publishers"`      // a publisher has lost its connection
	Subscribers bool   `json:"subscribers"`     // a subscriber has
	Error       string `json:"error,omitempty"` // of the first such client
	// ClientTimeout names a timeout of the bench that may have decided its length or its losses.
	ClientTimeout string `json:"client_timeout,omitempty"`

	Lost    *int64 `json:"lost"`     // deliveries; null if nobody has looked
	InDoubt int64  `json:"in_doubt"` // messages whose publisher never learnt their fate
	// Restarted says whether the server had another process afterwards. It is null if neither the kernel nor the server has told.
	Restarted *bool `json:"restarted"`
}

// Undisturbed holds the figures of a run without its outages, and without the catching up after each.
type Undisturbed struct {
	Ns       int64         `json:"ns"`       // the time that is left
	Messages int64         `json:"messages"` // deliveries in that time or, without subscribers, publishes
	Bytes    int64         `json:"bytes"`    // of those
	Latency  *Distribution `json:"latency"`  // accurate to 1.6 %; null if the run has none
}

// WithoutOutages returns a copy of r whose main latency, rate and losses are those of Outages.Rest. r must have Outages.
func (r *Record) WithoutOutages() *Record {
	rest, o := *r, r.Outages
	if rest.Latency.EndToEnd, rest.Latency.OneWay = o.Rest.Latency, nil; r.Latency.OneWay != nil {
		rest.Latency.EndToEnd, rest.Latency.OneWay = nil, o.Rest.Latency
	}
	perSec := func(n int64) *float64 {
		if o.Rest.Ns == 0 {
			return nil
		}
		return new(float64(n) / time.Duration(o.Rest.Ns).Seconds())
	}
	if rates := &rest.Rates; !r.Case.RunKind().End.AtOtherClient {
		rates.PublishedMsgsPerSec, rates.PublishedBytesPerSec = perSec(o.Rest.Messages), perSec(o.Rest.Bytes)
		rest.Counts = Counts{Published: o.Rest.Messages}
	} else {
		rates.DeliveredMsgsPerSec, rates.DeliveredBytesPerSec = perSec(o.Rest.Messages), perSec(o.Rest.Bytes)
		rest.Counts.Delivered, rest.Counts.Lost = o.Rest.Messages, r.Counts.Lost-o.Lost
	}
	measured := optional.OrZero(r.AllAnomalies().Measurement)
	measured.Lost, measured.InDoubt = new(r.Counts.Lost-o.Lost), optional.Minus(measured.InDoubt, &o.InDoubt)
	measured.Refused = optional.Minus(measured.Refused, &o.Refused)
	rest.Anomalies, rest.OwnDelays = &Anomalies{Measurement: &measured}, nil
	return &rest
}

// LeavesOutOutages reports whether the value of m in the result of Record.WithoutOutages is that of the rest of the run.
// Any other metric must be taken from the whole record.
func (m Metric) LeavesOutOutages() bool {
	return slices.Contains([]Metric{
		P50, P90, P99, P999, MaxLatency, RecoveryTime, WorstRecovery,
		DeliveredMsgsPerSec, DeliveredBytesPerSec, PublishedMsgsPerSec, PublishedBytesPerSec,
	}, m)
}
