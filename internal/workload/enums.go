package workload

import (
	"fmt"
	"strings"
)

// This file defines the enumerated parameters of a benchmark case. In each type, the zero value is the default. The types
// implement pflag.Value (String, Set, Type) and encoding.TextMarshaler, so that flags, YAML files and JSON results all
// spell a value the same way.

// Load decides when publishers send.
type Load int

// LoadAuto is LoadBurst if Case.Burst is set, and LoadOpen if Case.Rate is set. Otherwise it is LoadClosed with acks
// and LoadFlood without.
const (
	LoadAuto   Load = iota
	LoadClosed      // a publisher waits for acks before it sends more
	LoadOpen        // at a fixed rate, whether or not the system keeps up
	LoadFlood       // as fast as possible
	LoadBurst       // all messages at once, then none
)

// Acks says which publishes are acknowledged.
type Acks int

// AcksAuto is AcksPerMessage if a batch has one message, otherwise AcksNone. The default can differ when the system under
// test is not the Felix broker: see resolveSystem and resolveProbe.
const (
	AcksAuto Acks = iota
	AcksNone
	AcksPerMessage
	AcksPerBatch
)

// Sharding decides which QUIC stream a publish uses.
type Sharding int

const (
	ShardingHashStream Sharding = iota // one QUIC stream per logical stream, which keeps its messages in order
	ShardingRR                         // round robin over all QUIC streams, so messages can be reordered
)

// Encoding is the format of publishes and their acks. Messages are always delivered in binary frames.
type Encoding int

const (
	EncodingBinary Encoding = iota
	EncodingJSON
)

// LossPolicy selects what the broker does when a slow subscriber's queue is full.
type LossPolicy int

// PolicyLossless makes publishers wait, so no message is lost. Queues are small, so that they cannot hold a whole
// run. PolicyProduction keeps the broker's defaults, which drop messages and count them.
const (
	PolicyLossless LossPolicy = iota
	PolicyProduction
)

// Topology decides which of broker, publishers and subscribers share a process. Any that have no process of their own run
// inside latencydemo, the benchmark command.
type Topology int

const (
	TopologyProcesses Topology = iota // the broker has its own process
	TopologySplit                     // broker, publishers and subscribers have a process each
	TopologyInprocess                 // everything runs in one process
	TopologyExternal                  // the broker is already running
	TopologyCluster                   // like TopologySplit, but on several machines
)

// HasClientProcesses reports whether publishers and subscribers have a process each.
func (v Topology) HasClientProcesses() bool { return v == TopologySplit || v == TopologyCluster }

// Arrival is the distribution of the intervals between batches under LoadOpen.
type Arrival int

const (
	ArrivalConstant Arrival = iota // equal intervals
	ArrivalPoisson                 // exponentially distributed intervals with the same mean
)

// The names of the values, indexed by the constants above.
var (
	loadTexts     = []string{"auto", "closed", "open", "flood", "burst"}
	acksTexts     = []string{"auto", "none", "per_message", "per_batch"}
	shardingTexts = []string{"hash_stream", "rr"}
	encodingTexts = []string{"binary", "json"}
	policyTexts   = []string{"lossless", "production"}
	topologyTexts = []string{"processes", "split", "inprocess", "external", "cluster"}
	arrivalTexts  = []string{"constant", "poisson"}
)

// enumText returns the name of v. An out-of-range value such as 9 is printed as "9?".
func enumText[T ~int](v T, texts []string) string {
	if v < 0 || int(v) >= len(texts) {
		return fmt.Sprintf("%d?", int(v))
	}
	return texts[v]
}

// parseEnum sets v to the value named s. If s is unknown, the error lists the valid names.
func parseEnum[T ~int](v *T, s string, texts []string) error {
	for i, text := range texts {
		if s == text {
			*v = T(i)
			return nil
		}
	}
	return fmt.Errorf("%q: want one of %s", s, strings.Join(texts, ", "))
}

func (v Load) String() string       { return enumText(v, loadTexts) }
func (v Acks) String() string       { return enumText(v, acksTexts) }
func (v Sharding) String() string   { return enumText(v, shardingTexts) }
func (v Encoding) String() string   { return enumText(v, encodingTexts) }
func (v LossPolicy) String() string { return enumText(v, policyTexts) }
func (v Topology) String() string   { return enumText(v, topologyTexts) }
func (v Arrival) String() string    { return enumText(v, arrivalTexts) }

// Set parses the name of a value.
func (v *Load) Set(s string) error       { return parseEnum(v, s, loadTexts) }
func (v *Acks) Set(s string) error       { return parseEnum(v, s, acksTexts) }
func (v *Sharding) Set(s string) error   { return parseEnum(v, s, shardingTexts) }
func (v *Encoding) Set(s string) error   { return parseEnum(v, s, encodingTexts) }
func (v *LossPolicy) Set(s string) error { return parseEnum(v, s, policyTexts) }
func (v *Topology) Set(s string) error   { return parseEnum(v, s, topologyTexts) }
func (v *Arrival) Set(s string) error    { return parseEnum(v, s, arrivalTexts) }

// Type returns the valid names, for the flag's help.
func (v Load) Type() string       { return strings.Join(loadTexts, "|") }
func (v Acks) Type() string       { return strings.Join(acksTexts, "|") }
func (v Sharding) Type() string   { return strings.Join(shardingTexts, "|") }
func (v Encoding) Type() string   { return strings.Join(encodingTexts, "|") }
func (v LossPolicy) Type() string { return strings.Join(policyTexts, "|") }
func (v Topology) Type() string   { return strings.Join(topologyTexts, "|") }
func (v Arrival) Type() string    { return strings.Join(arrivalTexts, "|") }

func (v Load) MarshalText() ([]byte, error)       { return []byte(v.String()), nil }
func (v Acks) MarshalText() ([]byte, error)       { return []byte(v.String()), nil }
func (v Sharding) MarshalText() ([]byte, error)   { return []byte(v.String()), nil }
func (v Encoding) MarshalText() ([]byte, error)   { return []byte(v.String()), nil }
func (v LossPolicy) MarshalText() ([]byte, error) { return []byte(v.String()), nil }
func (v Topology) MarshalText() ([]byte, error)   { return []byte(v.String()), nil }
func (v Arrival) MarshalText() ([]byte, error)    { return []byte(v.String()), nil }

func (v *Load) UnmarshalText(b []byte) error       { return v.Set(string(b)) }
func (v *Acks) UnmarshalText(b []byte) error       { return v.Set(string(b)) }
func (v *Sharding) UnmarshalText(b []byte) error   { return v.Set(string(b)) }
func (v *Encoding) UnmarshalText(b []byte) error   { return v.Set(string(b)) }
func (v *LossPolicy) UnmarshalText(b []byte) error { return v.Set(string(b)) }
func (v *Topology) UnmarshalText(b []byte) error   { return v.Set(string(b)) }
func (v *Arrival) UnmarshalText(b []byte) error    { return v.Set(string(b)) }
