package broker

import (
	"cmp"
	"fmt"
	"log/slog"
	"math"
	"strings"
	"time"

	"felix/internal/felix/wire"
	"felix/internal/small/enum"
)

// Scope names a logical stream or a cache. It is the same type as client.Scope, with three strings:
//
//	Scope{Tenant: "acme", Namespace: "shop", Stream: "orders"}
type Scope = wire.Scope

// Config holds the settings of a broker. The zero value is valid, but has no streams, and without a
// Verifier the broker refuses every client.
//
// Many fields bound a checkpoint, which is a numbered place where messages can wait or be dropped.
// Checkpoints 1, 2 and 7 are in the client. The broker has the others:
//
//	3  bytes in flight   before the fan-out
//	4  publish queue     before the fan-out
//	5  subscriber queue  one per subscription
//	6  writer queue      one per subscription
//
// The fan-out offers a publish to every subscription of its stream.
type Config struct {
	// MaxFrameBytes limits the body of every frame, sent or received. If zero, 16 MiB.
	MaxFrameBytes int

	// Event frames, which carry messages to subscribers.

	// EventBatchMaxEvents limits the events that are joined into one frame. A published batch is
	// never split, so it may exceed the limit. If zero, 64.
	EventBatchMaxEvents int
	// EventBatchMaxBytes is the same limit in bytes. If zero, 64 KiB.
	EventBatchMaxBytes int
	// SingleEvent sends every event in a frame of its own, for lower latency.
	// SubscriberLaneQueueDepth then counts published batches.
	SingleEvent bool
	// EventBatchMaxDelay limits how long an event frame may wait for more events, counted from its
	// first batch. Frames wait only while the subscription's writer is busy. If zero, 250 us. If
	// negative, frames never wait and contain only the events that are already queued.
	EventBatchMaxDelay time.Duration

	// Publishes: checkpoints 3 and 4, and the fan-out.

	// PubConnInflightBytes limits the bytes of one connection's publishes that have been read but
	// not yet fanned out (checkpoint 3). A larger publish is admitted when no other publish is in
	// flight. If zero, 16 MiB.
	PubConnInflightBytes int64
	// PubInflightBytes is the same limit for all connections together. If zero, 64 MiB.
	PubInflightBytes int64
	// PubQueueDepth is the number of publish queue slots reserved for each tenant (checkpoint 4).
	// The total number of slots is PubQueueDepth x max(PubWorkers, number of tenants). If zero, 64.
	PubQueueDepth int
	// PubWorkers is the maximum number of concurrent fan-outs, each for a different stream. If zero, 4.
	PubWorkers int
	// PubIngressWait makes a publish wait when it finds no room at checkpoint 3 or 4. The broker
	// stops reading the publisher's QUIC stream during the wait. If false, unacked publishes are
	// dropped. Acked ones get an error after PublishQueueWait, or at once while a subscriber blocks one
	// of their tenant's streams; see also AckOnCommit.
	PubIngressWait bool
	// AckOnCommit sends the ack after the fan-out. Otherwise the ack is sent when the publish has
	// passed checkpoints 3 and 4. With AckOnCommit an acked publish that finds no room waits for up
	// to PublishQueueWait, whatever holds the room.
	AckOnCommit bool
	// PublishQueueWait limits the total wait at checkpoints 3 and 4. If zero, 2 s.
	PublishQueueWait time.Duration
	// AckWait limits the time from the admission of a publish to its ack, with AckOnCommit. After
	// it the client gets an error, although the publish will still be fanned out. If zero, 2 s.
	AckWait time.Duration
	// CoreShards is the number of shards. A shard is a goroutine with a thread of its own, on Linux
	// pinned to a CPU, that fans out all publishes of its streams, one at a time. The PubQueueDepth
	// x PubWorkers queue slots are divided equally among the shards. If zero, there are no shards,
	// and PubWorkers goroutines do the fan-out.
	CoreShards int

	// Subscriptions: checkpoints 5 and 6.

	// SubscriberQueueCapacity limits the queue of each subscription, in batches, of which joined
	// publishes are one unless the broker is lossless (checkpoint 5). If zero, 512.
	SubscriberQueueCapacity int
	// SubscriberQueueMaxBytes limits the subscriber queue in bytes of event frames. A larger batch
	// is admitted when the queue is empty. If zero, 64 MiB.
	SubscriberQueueMaxBytes int64
	// SubscriberQueuePolicy says what happens when the subscriber queue is full. The zero value
	// drops the new batch.
	SubscriberQueuePolicy Policy
	// SubscriberQueueMaxBytesTotal limits the memory that all subscriptions together hold, for
	// messages from checkpoint 5 until the write. A batch counts once, however many of them hold it.
	// When it is reached under a policy that drops, those that hold most shed first. If zero, 512 MiB.
	SubscriberQueueMaxBytesTotal int64
	// SubscriberLaneQueueDepth limits the writer queue of each subscription, in frames
	// (checkpoint 6). If zero, 64.
	SubscriberLaneQueueDepth int
	// SubscriberLaneQueuePolicy says what happens when the writer queue is full. The zero value
	// drops the new batch. Nothing is dropped here until a new subscription has caught up with its
	// replay. While the client's flow-control windows have room, batches wait at checkpoint 5 instead.
	SubscriberLaneQueuePolicy Policy
	// SubscriberEgressMaxBytes limits the bytes of a connection that have left its subscriptions'
	// queues and are not written yet. Each live subscription may hold an equal share. While the
	// share is full, new messages stay in the subscription's queue. A frame that is larger than the
	// share is sent when the subscription holds nothing else. If zero, 256 MiB.
	SubscriberEgressMaxBytes int64
	// MaxSubscriptionsPerConn limits the live subscriptions of a connection. If zero, 4,096.
	MaxSubscriptionsPerConn int

	// Protection against abusive clients.

	// MaxConns limits the authenticated connections. Half of them are reserved in equal parts for
	// the tenants that own a stream or a cache. As many again may be waiting to authenticate;
	// beyond that, the oldest of those is closed. If zero, 16,384.
	MaxConns int
	// MaxConnsPerAddr limits the authenticated connections of one tenant from one address (IPv6:
	// from one /64). As many again from the address may be waiting to authenticate; beyond that,
	// the oldest of those is closed. If zero, 4,096.
	MaxConnsPerAddr int
	// AuthTimeout is how long a new connection may take to authenticate one of its streams. If
	// zero, 10 s.
	AuthTimeout time.Duration
	// AuthFailuresPerAddr is the number of failed authentications tolerated per address per minute.
	// The answer to each further failure is delayed by 1 s, and its connection is closed unless it
	// has already authenticated on some stream. If zero, 100.
	AuthFailuresPerAddr int
	// LogRepeats is how many warnings with the same text are logged within 10 s. Further ones are
	// only counted. If zero, 10.
	LogRepeats int
	// FrameTimeout is how long a client may pause in the middle of a frame. A frame must also
	// arrive at an average of at least 16 KiB/s. Time during which the broker is not reading the
	// client's streams does not count. If zero, 20 s.
	//
	// FrameTimeout should exceed endpoint.Config.ProgressTimeout, the least time needed to detect a path
	// that no longer carries full-size packets. Otherwise a client on such a path is wrongly told
	// that it sent too slowly.
	FrameTimeout time.Duration
	// UnfinishedMaxBytes limits the bytes of all frames that are being read or wait for checkpoint
	// 3, and of large replies that are not written yet. When the limit is exceeded, the broker
	// closes the largest connection of the tenant that holds the most bytes. If zero, 512 MiB. The
	// minimum is two frames of MaxFrameBytes.
	UnfinishedMaxBytes int64

	// Replay.

	// LogCapacity limits the messages that each stream keeps for replay. If zero, 1,024.
	LogCapacity int
	// RingMaxBytes limits the memory that each stream uses for replay. A batch's whole buffer
	// counts, even if only one of its messages can still be replayed. If zero, 64 MiB.
	RingMaxBytes int64
	// RingMaxBytesTotal is the same limit for all streams together. If zero, 256 MiB.
	RingMaxBytesTotal int64

	// What the broker serves, and the hooks that it calls.

	// Streams are the streams that exist. Duplicates are ignored.
	Streams []Scope
	// Caches are the caches that exist. Scope.Stream is the name of the cache.
	Caches []Scope
	// CacheMaxBytes limits the memory of all caches together. Beyond it, the tenant that uses most
	// loses its least recently used values. If zero, 64 MiB.
	CacheMaxBytes int64
	// Verifier checks the tokens of clients. If nil, every client is refused.
	Verifier Verifier
	// Trace receives timestamps of sampled batches as they pass through the broker. If nil, tracing is off.
	Trace Trace
	// TraceWrites chooses subscriptions whose every write is reported. If nil, there are none.
	TraceWrites TraceWrites
	// Logger receives warnings about dropped messages and refused clients, and debug messages. If
	// nil, nothing is logged.
	Logger *slog.Logger
}

const (
	// minFrameBytes leaves room for an auth frame with a token.
	minFrameBytes = 4 << 10
	maxFrameBytes = 1 << 30
	maxCoreShards = 1024
	// minTimeout is the shortest allowed timeout for clients. With a shorter one, a busy machine
	// could end healthy connections.
	minTimeout = 100 * time.Millisecond
)

// Resolve returns the configuration with its defaults filled in, or an error that names the first
// invalid field. Resolving the result again changes nothing.
func (c Config) Resolve() (Config, error) {
	c.MaxFrameBytes = cmp.Or(c.MaxFrameBytes, wire.DefaultMaxFrameBytes)
	c.EventBatchMaxDelay = cmp.Or(c.EventBatchMaxDelay, 250*time.Microsecond)
	c.AuthTimeout = cmp.Or(c.AuthTimeout, 10*time.Second)
	c.FrameTimeout = cmp.Or(c.FrameTimeout, 20*time.Second)
	if c.Verifier == nil {
		c.Verifier = refuseAll{}
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	if err := c.resolveLimits(); err != nil {
		return c, err
	}
	if err := c.check(); err != nil {
		return c, err
	}
	// One client can need twice MaxFrameBytes: for a JSON frame and the message decoded from it.
	c.UnfinishedMaxBytes = max(c.UnfinishedMaxBytes, 2*int64(c.MaxFrameBytes))
	return c, nil
}

// resolveLimits resolves every field that must simply be positive, and returns the first error.
func (c *Config) resolveLimits() error {
	return cmp.Or(
		resolveLimit(&c.EventBatchMaxEvents, 64, "event batch max events"),
		resolveLimit(&c.EventBatchMaxBytes, 64<<10, "event batch max bytes"),
		resolveLimit(&c.SubscriberQueueCapacity, 512, "subscriber queue capacity"),
		resolveLimit(&c.SubscriberQueueMaxBytes, 64<<20, "subscriber queue max bytes"),
		resolveLimit(&c.PubConnInflightBytes, 16<<20, "publish inflight bytes per connection"),
		resolveLimit(&c.PubInflightBytes, 64<<20, "publish inflight bytes"),
		resolveLimit(&c.PubQueueDepth, 64, "publish queue depth"),
		resolveLimit(&c.PubWorkers, 4, "publish workers"),
		resolveLimit(&c.PublishQueueWait, 2*time.Second, "publish queue wait"),
		resolveLimit(&c.AckWait, 2*time.Second, "ack wait"),
		resolveLimit(&c.SubscriberQueueMaxBytesTotal, 512<<20, "subscriber queue max bytes total"),
		resolveLimit(&c.SubscriberLaneQueueDepth, 64, "subscriber lane queue depth"),
		resolveLimit(&c.SubscriberEgressMaxBytes, 256<<20, "subscriber egress max bytes"),
		resolveLimit(&c.MaxSubscriptionsPerConn, 4096, "max subscriptions per connection"),
		resolveLimit(&c.MaxConns, 16384, "max connections"),
		resolveLimit(&c.MaxConnsPerAddr, 4096, "max connections per address"),
		resolveLimit(&c.AuthFailuresPerAddr, 100, "auth failures per address"),
		resolveLimit(&c.LogRepeats, 10, "log repeats"),
		resolveLimit(&c.UnfinishedMaxBytes, 512<<20, "unfinished max bytes"),
		resolveLimit(&c.LogCapacity, 1024, "log capacity"),
		resolveLimit(&c.RingMaxBytes, 64<<20, "ring max bytes"),
		resolveLimit(&c.RingMaxBytesTotal, 256<<20, "ring max bytes total"),
		resolveLimit(&c.CacheMaxBytes, defaultCacheMaxBytes, "cache max bytes"),
	)
}

// resolveLimit sets a limit that is zero to its default. It returns an error if the limit is negative.
func resolveLimit[T ~int | ~int64](limit *T, defaultValue T, name string) error {
	*limit = cmp.Or(*limit, defaultValue)
	if *limit < 1 {
		return fmt.Errorf("%s %d: want at least 1", name, *limit)
	}
	return nil
}

// check validates the fields that need more than resolveLimit. Defaults must already be filled in.
func (c *Config) check() error {
	if c.MaxFrameBytes < minFrameBytes || c.MaxFrameBytes > maxFrameBytes {
		return fmt.Errorf("max frame of %d bytes: want %d to %d", c.MaxFrameBytes, minFrameBytes, maxFrameBytes)
	}
	if c.AuthTimeout < minTimeout {
		return fmt.Errorf("auth timeout %v: want at least %v", c.AuthTimeout, minTimeout)
	}
	if c.FrameTimeout < minTimeout {
		return fmt.Errorf("frame timeout %v: want at least %v", c.FrameTimeout, minTimeout)
	}
	if c.CoreShards < 0 || c.CoreShards > maxCoreShards {
		return fmt.Errorf("core shards %d: want 0 to %d", c.CoreShards, maxCoreShards)
	}
	// MarshalText fails for a policy that does not exist.
	if _, err := c.SubscriberQueuePolicy.MarshalText(); err != nil {
		return fmt.Errorf("subscriber queue policy: %w", err)
	}
	if _, err := c.SubscriberLaneQueuePolicy.MarshalText(); err != nil {
		return fmt.Errorf("subscriber lane queue policy: %w", err)
	}
	for _, s := range c.Streams {
		if err := checkScope(s); err != nil {
			return fmt.Errorf("stream %q: %w", s.String(), err)
		}
	}
	for _, s := range c.Caches {
		if err := checkScope(s); err != nil {
			return fmt.Errorf("cache %q: %w", s.String(), err)
		}
	}
	return nil
}

// checkScope checks that a permission can name the scope as tenant/namespace/stream, and that each
// part fits the 16-bit length fields of a publish frame.
func checkScope(s wire.Scope) error {
	for _, part := range []string{s.Tenant, s.Namespace, s.Stream} {
		if part == "" || strings.Contains(part, "/") {
			return fmt.Errorf("want three parts without a slash, as in t1/default/demo")
		}
		if len(part) > math.MaxUint16 {
			return fmt.Errorf("a part of %d bytes: want at most %d", len(part), math.MaxUint16)
		}
	}
	return nil
}

// tenants returns the tenants that have a stream, without duplicates, in the order of Streams.
func (c *Config) tenants() []string {
	var out []string
	seen := make(map[string]bool)
	for _, s := range c.Streams {
		if !seen[s.Tenant] {
			seen[s.Tenant] = true
			out = append(out, s.Tenant)
		}
	}
	return out
}

// joinBytes returns the maximum size of the payloads joined into one event frame, including their
// length prefixes. It is EventBatchMaxBytes, or less if the frame would exceed MaxFrameBytes.
func (c *Config) joinBytes() int {
	return min(c.EventBatchMaxBytes, c.MaxFrameBytes-eventHeadBytes)
}

// A Policy says what happens to a new batch when a subscriber is too slow and one of its two queues
// is full: the subscriber queue, or the writer's queue that follows it.
type Policy uint8

const (
	// PolicyDropNew drops the new batch for this subscriber.
	PolicyDropNew Policy = iota
	// PolicyDropOld drops the oldest batches until the new one fits.
	PolicyDropOld
	// PolicyBlock makes the new batch wait for room. A full subscriber queue then also blocks the
	// stream's publishers.
	PolicyBlock
)

var policyNames = enum.Names[Policy]{
	PolicyDropNew: "drop_new",
	PolicyDropOld: "drop_old",
	PolicyBlock:   "block",
}

// String returns the policy's name as used in settings and records, such as "drop_new".
func (p Policy) String() string { return policyNames.NameOfKind("Policy", p) }

// MarshalText returns the policy's name. It fails for an unknown policy.
func (p Policy) MarshalText() ([]byte, error) {
	if !policyNames.Has(p) {
		return nil, fmt.Errorf("policy %d: want %s", uint8(p), enum.OneOf(policyNames))
	}
	return []byte(policyNames[p]), nil
}

// UnmarshalText parses a policy name; see ParsePolicy.
func (p *Policy) UnmarshalText(text []byte) error {
	return policyNames.SetField("policy", p, string(text))
}

// ParsePolicy returns the policy with this name. Its error lists the valid names.
func ParsePolicy(text string) (Policy, error) {
	var p Policy
	err := p.UnmarshalText([]byte(text))
	return p, err
}

// The ceilings are the most memory that each part of a broker can hold under a given Config.

// IngressBytesCeiling returns the maximum number of bytes that all publishes together can hold at
// checkpoint 3. This is normally PubInflightBytes. It is higher if a tenant's share is smaller than
// MaxFrameBytes, because a tenant that holds nothing may exceed its share by one frame.
func (c *Config) IngressBytesCeiling() int64 { return c.ceiling(c.PubInflightBytes) }

// SubscriberBytesCeiling returns the maximum number of bytes that all subscriptions together can
// hold, from checkpoint 5 until they are written. This is SubscriberQueueMaxBytesTotal, or more for
// the reason given at IngressBytesCeiling.
func (c *Config) SubscriberBytesCeiling() int64 { return c.ceiling(c.SubscriberQueueMaxBytesTotal) }

const defaultCacheMaxBytes = 64 << 20

// CacheBytesCeiling returns the maximum number of bytes that all caches together can hold.
func (c *Config) CacheBytesCeiling() int64 {
	if len(c.Caches) == 0 {
		return 0
	}
	return cmp.Or(c.CacheMaxBytes, defaultCacheMaxBytes)
}

// ceiling returns the most that all tenants can hold of a budget of total bytes. A tenant that holds
// nothing may always take one frame, so each tenant adds the part of a frame that exceeds its share.
// For example, 64 MiB for four tenants gives shares of 8 MiB. With frames of up to 16 MiB, the
// ceiling is 64 + 4 x 8 = 96 MiB.
func (c *Config) ceiling(total int64) int64 {
	tenants := len(c.tenants())
	division := divideAmongTenants(total, tenants)
	excessPerTenant := division.Borrowed(int64(c.MaxFrameBytes))
	return total + int64(max(1, tenants))*excessPerTenant
}
