// Package workload describes benchmark cases and computes everything that follows from a description. It contains
//   - the factors (parameters) of a case, such as payload size and number of publishers, with defaults and limits;
//   - grids, which combine levels (values) of factors into many cases, and an estimate of how long a grid takes;
//   - the division of messages between publishers, and their send schedules;
//   - the size rule: how much a run must transfer before its throughput is reliable.
//
// The package uses no sockets, clocks or goroutines.
package workload

import (
	"fmt"
	"time"

	"felix/internal/optional"
)

// Case is one benchmark case, for example "4 KiB messages in batches of 64, to ten subscribers". Each field is a factor: a
// parameter that users set with a flag of latencydemo, the benchmark command. The tables Factors and Sections define the
// flags.
//
// Call Resolve to fill in the defaults and validate the case. The field comments say what a zero value means before
// Resolve.
type Case struct {
	Probe             Probe      `json:"probe,omitempty"`       // minimal stand-in for the broker; zero = the broker
	Transport         Transport  `json:"transport,omitempty"`   // network protocol of a probe; zero = QUIC
	System            System     `json:"system,omitempty"`      // messaging system under test; zero = Felix
	Payload           int        `json:"payload"`               // bytes per message; 0 = StampBytes
	Batch             int        `json:"batch"`                 // messages per publish frame; 0 = 1
	Fanout            int        `json:"fanout"`                // subscribers per stream; 0 = 1
	Load              Load       `json:"load"`                  // when publishers send; zero = auto
	Rate              float64    `json:"rate,omitempty"`        // messages/s over all publishers; 0 = no fixed rate
	Ramp              Ramp       `json:"ramp,omitempty"`        // doubling time of Rate; 0 = the rate is constant
	Arrival           Arrival    `json:"arrival,omitempty"`     // spacing of batches at a fixed rate; zero = constant
	Acks              Acks       `json:"acks"`                  // zero = auto
	Inflight          int        `json:"inflight"`              // maximum unacked batches per publisher; 0 = 1
	Publishers        int        `json:"publishers"`            // 0 = 1
	Streams           int        `json:"streams"`               // logical streams; 0 = 1
	PubConns          int        `json:"pub_conns"`             // publish connections; 0 = 1
	PubStreamsPerConn int        `json:"pub_streams_per_conn"`  // QUIC streams; 0 = 1
	Sharding          Sharding   `json:"sharding"`              // zero = hash_stream
	SubConns          int        `json:"sub_conns"`             // subscriber connections; 0 = fanout x streams
	Encoding          Encoding   `json:"encoding"`              // format of publishes and acks; zero = binary
	Policy            LossPolicy `json:"policy"`                // whether full queues block or drop; zero = lossless
	Topology          Topology   `json:"topology"`              // process layout; zero = processes
	Link              Link       `json:"link,omitzero"`         // simulated network to the broker; zero = none
	Procs             Procs      `json:"procs,omitempty"`       // GOMAXPROCS of every process; 0 = auto
	CPUs              CPUs       `json:"cpus,omitempty"`        // CPU affinity of broker and clients; "" = any
	TimerSlack        TimerSlack `json:"timer_slack,omitempty"` // timer slack of every process; 0 = auto
	Awake             Awake      `json:"awake,omitempty"`       // whether processors are kept from halting; zero = off
	Profile           string     `json:"profile"`               // named set of settings; "" = balanced
	Burst             int        `json:"burst,omitempty"`       // messages that are published at once; 0 = no burst
	PayloadMix        PayloadMix `json:"payload_mix,omitempty"` // several message sizes; Payload is then their mean
	Tenants           Tenants    `json:"tenants,omitempty"`     // the counts above are per tenant; Rate is the sum
	Stall             Stalls     `json:"stall,omitempty"`       // subscribers that stop reading for some time
	Slow              Slows      `json:"slow,omitempty"`        // subscribers that read at a limited rate
	Overload          bool       `json:"overload,omitempty"`    // falling short of Rate is only a warning

	// Individual settings, by key. They override the profile.
	BrokerSet    map[string]string `json:"broker_set,omitempty"`
	ClientSet    map[string]string `json:"client_set,omitempty"`
	TransportSet map[string]string `json:"transport_set,omitempty"`
	SystemSet    map[string]string `json:"system_set,omitempty"` // settings of a System other than Felix
}

// StampBytes is the minimum message size. Every payload starts with a stamp of this size, which holds the sender, the
// sequence number and the send time.
const StampBytes = 32

// MaxPayload is the maximum message size. A frame is limited to 16 MiB and must also hold the names of the stream.
const MaxPayload = 16<<20 - 1024

// DefaultProfile is used if a case names no profile. It leaves every setting at its default.
const DefaultProfile = "balanced"

// Resolve returns the case with all defaults and "auto" values filled in. If a factor is invalid, the error names its flag.
// The order of the steps matters: each step relies on the fields that the earlier steps resolved.
func (c Case) Resolve() (Case, error) {
	if err := c.resolveCounts(); err != nil {
		return c, err
	}
	if err := c.resolveOverload(); err != nil { // bursts, mixed payloads, tenants, slow subscribers
		return c, err
	}
	if c.SubConns == 0 {
		c.SubConns = c.Fanout * c.Streams
	}
	if c.SubConns < 1 || c.SubConns > c.Fanout*c.Streams {
		return c, fmt.Errorf("--sub-conns %d: want 1 to fanout x streams = %d", c.SubConns, c.Fanout*c.Streams)
	}
	if err := c.checkPayload(); err != nil {
		return c, err
	}
	if !optional.Finite(c.Rate) || c.Rate < 0 {
		return c, fmt.Errorf("--rate %v: want messages per second, more than 0", c.Rate)
	}
	// The system and the probe may dictate the load and the acks, so they go before resolveLoad applies the defaults.
	if err := c.resolveSystem(); err != nil {
		return c, err
	}
	if err := c.resolveProbe(); err != nil {
		return c, err
	}
	if err := c.resolveLoad(); err != nil {
		return c, err
	}
	if err := c.Link.check(); err != nil {
		return c, fmt.Errorf("--link %w", err)
	}
	if c.Link != (Link{}) && c.Topology == TopologyCluster {
		return c, fmt.Errorf("--link %s with --topology cluster: a real network lies between the machines", c.Link)
	}
	if err := c.resolvePlacement(); err != nil {
		return c, err
	}
	c.resolveAwake()
	if c.Profile == "" {
		c.Profile = DefaultProfile
	}
	return c, nil
}

// resolveCounts defaults each count to 1 and checks its range.
func (c *Case) resolveCounts() error {
	for _, f := range []struct {
		flag  string
		count *int
		max   int
	}{
		{"batch", &c.Batch, 1 << 20},
		{"fanout", &c.Fanout, 4096},
		{"inflight", &c.Inflight, 1 << 16},
		{"publishers", &c.Publishers, 4096},
		{"streams", &c.Streams, 4096},
		{"pub-conns", &c.PubConns, 1024},
		{"pub-streams-per-conn", &c.PubStreamsPerConn, 1024},
	} {
		if *f.count == 0 {
			*f.count = 1
		}
		if *f.count < 1 || *f.count > f.max {
			return fmt.Errorf("--%s %d: want 1 to %d", f.flag, *f.count, f.max)
		}
	}
	return nil
}

// checkPayload returns an error if a message is too small or too large, or if a batch does not fit into a frame.
func (c *Case) checkPayload() error {
	switch {
	case c.Payload < 0 || c.Payload > MaxPayload:
		return fmt.Errorf("--payload %d: want 0 or %d to %d bytes", c.Payload, StampBytes, MaxPayload)
	case c.Payload > 0 && c.Payload < StampBytes:
		return fmt.Errorf("--payload %d: every message carries a stamp of %d bytes: "+
			"want 0, for the stamp alone, or at least %d", c.Payload, StampBytes, StampBytes)
	}
	const lengthBytes = 4 // length prefix of each message in a publish frame
	const maxPublishBytes = MaxPayload + lengthBytes
	largest := c.LargestMessage()
	if publishBytes := c.Batch * (largest + lengthBytes); publishBytes > maxPublishBytes {
		return fmt.Errorf("--batch %d with --payload %d: a publish would have %d bytes, "+
			"want at most %d (16 MiB minus names)", c.Batch, largest, publishBytes, maxPublishBytes)
	}
	return nil
}

// resolveLoad replaces "auto" in Acks and Load, and rejects factors that do not apply to the resulting load.
func (c *Case) resolveLoad() error {
	if c.Acks == AcksAuto {
		c.Acks = AcksNone
		if c.Batch == 1 {
			c.Acks = AcksPerMessage
		}
	}
	if c.Load == LoadAuto {
		switch {
		case c.Rate > 0:
			c.Load = LoadOpen
		case c.Acks != AcksNone:
			c.Load = LoadClosed
		default:
			c.Load = LoadFlood
		}
	}
	switch {
	case c.Load == LoadOpen && c.Rate == 0:
		return fmt.Errorf("--load open needs --rate, in messages per second")
	case c.Load != LoadOpen && c.Rate > 0:
		return fmt.Errorf("--rate %v cannot be used with --load %s, only with --load open", c.Rate, c.Load)
	case c.Ramp > 0 && (c.Load != LoadOpen || len(c.Tenants) > 0):
		return fmt.Errorf("--ramp %s needs --rate, the messages per second at its start, "+
			"and cannot be used with --tenants", c.Ramp)
	case c.Ramp != 0 && (time.Duration(c.Ramp) < minRamp || time.Duration(c.Ramp) > maxRamp):
		return fmt.Errorf("--ramp %s: want %v to %v", c.Ramp, minRamp, maxRamp)
	case c.Load != LoadOpen && c.Arrival != ArrivalConstant:
		return fmt.Errorf("--arrival %s cannot be used with --load %s, only with --rate", c.Arrival, c.Load)
	case c.Load != LoadClosed && c.Inflight != 1:
		return fmt.Errorf("--inflight %d cannot be used with --load %s, only with --load closed", c.Inflight, c.Load)
	}
	return nil
}

// MessageBytes returns the size of a message: Payload, but at least StampBytes. With a PayloadMix it is the mean size.
func (c Case) MessageBytes() int { return max(c.Payload, StampBytes) }

// Subscribers returns the total number of subscriptions, over all tenants.
func (c Case) Subscribers() int { return c.Fanout * c.AllStreams() }

// OrderPromised reports whether the system must deliver a stream's messages in order. There is no such guarantee if
// publishers spread the messages over several QUIC streams.
func (c Case) OrderPromised() bool {
	return c.Sharding == ShardingHashStream || c.PubConns*c.PubStreamsPerConn == 1
}

// LatencyKind says how to interpret the measured delivery times. If publishers keep the queues full, the times mostly
// reflect queueing, not how fast the system delivers.
type LatencyKind string

const (
	KindLatency       LatencyKind = "latency"
	KindQueueingDelay LatencyKind = "queueing_delay"
)

// LatencyKind returns the kind of delay that a resolved case measures.
func (c Case) LatencyKind() LatencyKind {
	fixedRate := c.Load == LoadOpen && c.Ramp == 0
	waitsForEachAck := c.Load == LoadClosed && c.Acks != AcksNone && c.Batch == 1
	if fixedRate || waitsForEachAck {
		return KindLatency
	}
	return KindQueueingDelay
}

// CanTakeTurns reports whether several runs of the case can share the machine by publishing alternately. This requires that
// a run leaves the machine idle as soon as it stops publishing.
func (c Case) CanTakeTurns() bool { return c.Load == LoadClosed && c.LatencyKind() == KindLatency }

// MeasuresThroughput reports whether the main result of the case is its throughput. This is true if publishers send as fast
// as possible (a flood), or send batches in a closed loop.
func (c Case) MeasuresThroughput() bool {
	return c.Load == LoadFlood || (c.Load == LoadClosed && c.Batch > 1)
}

// MeasuresRate reports whether the main result of the case is a rate rather than a latency: either the throughput or, with
// a Ramp, the highest rate that the system can sustain.
func (c Case) MeasuresRate() bool { return c.MeasuresThroughput() || c.Ramp > 0 }
