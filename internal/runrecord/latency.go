package runrecord

import "felix/internal/workload"

// Latency holds the latency distributions over all messages. Kind tells how to interpret them. Each message has three times:
// intended (when the schedule says to publish), sent (when the benchmark hands the message to the client) and received.
type Latency struct {
	Kind         workload.LatencyKind `json:"kind"`
	Inflight     int                  `json:"inflight"`
	EndToEnd     *Distribution        `json:"end_to_end"`    // received - intended
	Network      *Distribution        `json:"network"`       // received - sent
	PublishDelay *Distribution        `json:"publish_delay"` // sent - intended
	AckRTT       *Distribution        `json:"ack_rtt"`       // publish to ack
	// OneWay is received - intended across two machines. It includes the offset between two clocks, so it is reported in
	// place of EndToEnd and Network. It is omitted if the offset is not known precisely enough.
	OneWay *Distribution `json:"one_way,omitempty"`
}

// Stage is one section of a message's path from intended to received, over the traced deliveries. Each stage begins
// where the previous one ends, so the means of all stages add up to the mean EndToEnd.
type Stage struct {
	Name   string `json:"name"`
	N      int64  `json:"n"` // deliveries
	MeanNs *int64 `json:"mean_ns"`
	P50Ns  *int64 `json:"p50_ns"`
	P99Ns  *int64 `json:"p99_ns"`
}

// Traces tells how well the traced deliveries represent all deliveries.
type Traces struct {
	Every          int64  `json:"every"`      // one message in Every was traced, per publisher and stream
	Messages       int64  `json:"messages"`   // traced messages
	Deliveries     int64  `json:"deliveries"` // deliveries of the traced messages
	Whole          int64  `json:"whole"`      // deliveries traced through every stage
	MeanEndToEndNs *int64 `json:"mean_end_to_end_ns"`
	MeanSumNs      *int64 `json:"mean_sum_ns"` // mean of the summed stages
	P50EndToEndNs  *int64 `json:"p50_end_to_end_ns"`
	Reconciled     bool   `json:"reconciled"` // whether the sums and the median agree with EndToEnd
}
