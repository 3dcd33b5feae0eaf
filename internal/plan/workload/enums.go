package workload

import (
	"strings"

	"felix/internal/small/enum"
)

// The enumerated parameters of a case all follow one pattern:
//
//   - The zero value is the default.
//   - A slice such as loadTexts holds the names of the values, in the order of the constants. To add
//     a value, append a constant and its name.
//   - String, Set and Type implement pflag.Value, and MarshalText and UnmarshalText use the same
//     names. Flags, YAML files and JSON results therefore spell a value the same way.

// Load decides when publishers send.
type Load int

// LoadAuto is LoadBurst if Case.Burst is set, and LoadOpen if Case.Rate is set. Otherwise it is
// LoadClosed with acks and LoadFlood without, or LoadSaturate if the server would not slow a flood down.
const (
	LoadAuto     Load = iota
	LoadClosed        // a publisher waits for acks before it sends more
	LoadOpen          // at a fixed rate, whether or not the system keeps up
	LoadFlood         // as fast as possible
	LoadBurst         // all messages at once, then none
	LoadSaturate      // as fast as possible, but at most Case.Lead ahead of the slowest subscriber
)

var loadTexts = enum.Names[Load]{"auto", "closed", "open", "flood", "burst", "saturate"}

func (v Load) String() string                { return loadTexts.Name(v) }
func (v *Load) Set(s string) error           { return loadTexts.Set(v, s) }
func (v Load) Type() string                  { return strings.Join(loadTexts, "|") }
func (v Load) MarshalText() ([]byte, error)  { return []byte(v.String()), nil }
func (v *Load) UnmarshalText(b []byte) error { return v.Set(string(b)) }

// Acks says which publishes are acknowledged.
type Acks int

// AcksAuto is AcksPerMessage if a batch has one message, otherwise AcksNone. Probes and third-party
// systems can have other defaults.
const (
	AcksAuto Acks = iota
	AcksNone
	AcksPerMessage
	AcksPerBatch
)

var acksTexts = enum.Names[Acks]{"auto", "none", "per_message", "per_batch"}

func (v Acks) String() string                { return acksTexts.Name(v) }
func (v *Acks) Set(s string) error           { return acksTexts.Set(v, s) }
func (v Acks) Type() string                  { return strings.Join(acksTexts, "|") }
func (v Acks) MarshalText() ([]byte, error)  { return []byte(v.String()), nil }
func (v *Acks) UnmarshalText(b []byte) error { return v.Set(string(b)) }

// Sharding decides which QUIC stream a publish uses.
type Sharding int

const (
	ShardingHashStream Sharding = iota // one QUIC stream per logical stream, which keeps its messages in order
	ShardingRR                         // round robin over all QUIC streams, so messages can be reordered
)

var shardingTexts = enum.Names[Sharding]{"hash_stream", "rr"}

func (v Sharding) String() string                { return shardingTexts.Name(v) }
func (v *Sharding) Set(s string) error           { return shardingTexts.Set(v, s) }
func (v Sharding) Type() string                  { return strings.Join(shardingTexts, "|") }
func (v Sharding) MarshalText() ([]byte, error)  { return []byte(v.String()), nil }
func (v *Sharding) UnmarshalText(b []byte) error { return v.Set(string(b)) }

// Encoding is the format of publishes and their acks. Messages are always delivered in binary frames.
type Encoding int

const (
	EncodingBinary Encoding = iota
	EncodingJSON
)

var encodingTexts = enum.Names[Encoding]{"binary", "json"}

func (v Encoding) String() string                { return encodingTexts.Name(v) }
func (v *Encoding) Set(s string) error           { return encodingTexts.Set(v, s) }
func (v Encoding) Type() string                  { return strings.Join(encodingTexts, "|") }
func (v Encoding) MarshalText() ([]byte, error)  { return []byte(v.String()), nil }
func (v *Encoding) UnmarshalText(b []byte) error { return v.Set(string(b)) }

// LossPolicy selects what the broker does when a slow subscriber's queue is full.
type LossPolicy int

const (
	// PolicyLossless makes publishers wait, so no message is lost. Queues are small, so that they
	// cannot hold a whole run.
	PolicyLossless LossPolicy = iota
	// PolicyProduction keeps the broker's defaults, which drop messages and count them.
	PolicyProduction
)

var policyTexts = enum.Names[LossPolicy]{"lossless", "production"}

func (v LossPolicy) String() string                { return policyTexts.Name(v) }
func (v *LossPolicy) Set(s string) error           { return policyTexts.Set(v, s) }
func (v LossPolicy) Type() string                  { return strings.Join(policyTexts, "|") }
func (v LossPolicy) MarshalText() ([]byte, error)  { return []byte(v.String()), nil }
func (v *LossPolicy) UnmarshalText(b []byte) error { return v.Set(string(b)) }

// Topology decides which of broker, publishers and subscribers have a process of their own. The
// others run inside the benchmark command.
type Topology int

const (
	TopologyProcesses Topology = iota // the broker has its own process
	TopologySplit                     // broker, publishers and subscribers have a process each
	TopologyInprocess                 // everything runs in one process
	TopologyExternal                  // the broker is already running
	TopologyCluster                   // like TopologySplit, but on several machines
)

var topologyTexts = enum.Names[Topology]{"processes", "split", "inprocess", "external", "cluster"}

func (v Topology) String() string                { return topologyTexts.Name(v) }
func (v *Topology) Set(s string) error           { return topologyTexts.Set(v, s) }
func (v Topology) Type() string                  { return strings.Join(topologyTexts, "|") }
func (v Topology) MarshalText() ([]byte, error)  { return []byte(v.String()), nil }
func (v *Topology) UnmarshalText(b []byte) error { return v.Set(string(b)) }

// HasClientProcesses reports whether publishers and subscribers have a process each.
func (v Topology) HasClientProcesses() bool { return v == TopologySplit || v == TopologyCluster }

// Arrival is the distribution of the intervals between batches under LoadOpen.
type Arrival int

const (
	ArrivalConstant Arrival = iota // equal intervals
	ArrivalPoisson                 // exponentially distributed intervals with the same mean
)

var arrivalTexts = enum.Names[Arrival]{"constant", "poisson"}

func (v Arrival) String() string                { return arrivalTexts.Name(v) }
func (v *Arrival) Set(s string) error           { return arrivalTexts.Set(v, s) }
func (v Arrival) Type() string                  { return strings.Join(arrivalTexts, "|") }
func (v Arrival) MarshalText() ([]byte, error)  { return []byte(v.String()), nil }
func (v *Arrival) UnmarshalText(b []byte) error { return v.Set(string(b)) }
