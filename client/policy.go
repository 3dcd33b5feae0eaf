package client

import (
	"fmt"
	"slices"
	"strings"

	"felix/internal/wire"
)

// Sharding decides how a Publisher distributes batches among its workers. Each worker sends over its
// own QUIC stream.
type Sharding uint8

const (
	// ShardHashStream sends all batches of a logical stream (a wire.Scope) through the same worker,
	// which preserves their order.
	ShardHashStream Sharding = iota
	// ShardRoundRobin sends each batch through the next live worker. Batches may be reordered.
	ShardRoundRobin
)

// Policy decides what a subscription does when the application reads more slowly than messages arrive.
type Policy uint8

const (
	// PolicyDropNew drops the newly arrived frame when the queue is full.
	PolicyDropNew Policy = iota
	// PolicyDropOld drops the oldest queued frame when the queue is full.
	PolicyDropOld
	// PolicyBlock has no queue: Next reads the QUIC stream directly. If the application is slow,
	// flow control makes the broker wait.
	PolicyBlock
)

// Encoding is the format of publishes.
type Encoding uint8

const (
	// EncodingBinary sends binary batches, or JSON where the broker cannot decode the binary form.
	EncodingBinary Encoding = iota
	// EncodingJSON sends JSON messages: publish for one payload, publish_batch for several.
	EncodingJSON
)

// The names of the values, as returned by String and accepted by the Parse functions.
var (
	shardingNames = [...]string{ShardHashStream: "hash_stream", ShardRoundRobin: "rr"}
	policyNames   = [...]string{PolicyDropNew: "drop_new", PolicyDropOld: "drop_old", PolicyBlock: "block"}
	encodingNames = [...]string{EncodingBinary: "binary", EncodingJSON: "json"}
)

// ParseSharding returns the Sharding with this name. Its error lists the valid names.
func ParseSharding(name string) (Sharding, error) {
	return parseName[Sharding]("sharding", shardingNames[:], name)
}

// ParsePolicy returns the Policy with this name. Its error lists the valid names.
func ParsePolicy(name string) (Policy, error) {
	return parseName[Policy]("policy", policyNames[:], name)
}

// ParseEncoding returns the Encoding with this name. Its error lists the valid names.
func ParseEncoding(name string) (Encoding, error) {
	return parseName[Encoding]("encoding", encodingNames[:], name)
}

func (s Sharding) String() string { return nameOf("sharding", shardingNames[:], int(s)) }
func (p Policy) String() string   { return nameOf("policy", policyNames[:], int(p)) }
func (e Encoding) String() string { return nameOf("encoding", encodingNames[:], int(e)) }

// MarshalText implements encoding.TextMarshaler.
func (s Sharding) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// MarshalText implements encoding.TextMarshaler.
func (p Policy) MarshalText() ([]byte, error) { return []byte(p.String()), nil }

// MarshalText implements encoding.TextMarshaler.
func (e Encoding) MarshalText() ([]byte, error) { return []byte(e.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (s *Sharding) UnmarshalText(text []byte) (err error) {
	*s, err = ParseSharding(string(text))
	return err
}

// UnmarshalText implements encoding.TextUnmarshaler.
func (p *Policy) UnmarshalText(text []byte) (err error) {
	*p, err = ParsePolicy(string(text))
	return err
}

// UnmarshalText implements encoding.TextUnmarshaler.
func (e *Encoding) UnmarshalText(text []byte) (err error) {
	*e, err = ParseEncoding(string(text))
	return err
}

// parseName returns the value whose entry in names is name. kind names the type in the error.
func parseName[T ~uint8](kind string, names []string, name string) (T, error) {
	i := slices.Index(names, name)
	if i < 0 {
		return 0, fmt.Errorf("%s %q: want one of %s", kind, name, choices(names))
	}
	return T(i), nil
}

// nameOf returns the name of value, or a form such as "policy(7)" if value is out of range.
func nameOf(kind string, names []string, value int) string {
	if value < len(names) {
		return names[value]
	}
	return fmt.Sprintf("%s(%d)", kind, value)
}

func choices(names []string) string { return strings.Join(names, ", ") }

// WorkerFor returns the index of the worker to which ShardHashStream assigns scope, given the number of
// workers. The index is the 64-bit FNV-1a hash of "tenant/namespace/stream" modulo that number.
func WorkerFor(scope wire.Scope, workers int) int {
	const offsetBasis, prime = 14695981039346656037, 1099511628211 // from the definition of FNV-1a
	hash := uint64(offsetBasis)
	for _, part := range [...]string{scope.Tenant, "/", scope.Namespace, "/", scope.Stream} {
		for i := range len(part) {
			hash = (hash ^ uint64(part[i])) * prime
		}
	}
	return int(hash % uint64(workers))
}
