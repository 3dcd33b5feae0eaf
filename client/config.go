package client

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"felix/client/endpoint"
	"felix/internal/felix/transport"
	"felix/internal/felix/wire"
	"felix/internal/small/enum"
)

// Config specifies how to reach a broker and sets the limits of a Client. Addr, Tenant and either Token
// or TokenFunc are required. For every other field, the zero value selects a default.
//
// Messages are published in batches. A Publisher sends them through workers, one per QUIC stream.
// Each worker has a queue, a goroutine that writes batches, and a goroutine that reads the broker's
// acknowledgements (acks).
type Config struct {
	// Addr is the broker's UDP address, host:port.
	Addr string
	// TLS is the client's TLS configuration; endpoint.ClientTLS creates one. If nil, the client
	// trusts the system's root certificates and verifies the host of Addr. NextProtos must
	// be empty, because Felix uses no ALPN.
	TLS *tls.Config
	// Tenant and Token authenticate every stream that the client opens.
	Tenant, Token string
	// TokenFunc, if not nil, takes the place of Token, for tokens that expire, because the broker then ends their streams. It is
	// called for every stream that the client opens, also concurrently, and for each connection when half the time of its token has
	// passed. So it should keep a token that is costly to get. It must return when ctx is done.
	TokenFunc func(ctx context.Context) (string, error)
	// Reconnect, if not nil, makes subscriptions and publishers connect again when they lose their connection.
	Reconnect *Reconnect

	// PublishConnPool is the number of connections per Publisher. If zero, 4.
	PublishConnPool int
	// PublishStreamsPerConn is the number of QUIC streams per publish connection. If zero, 2.
	PublishStreamsPerConn int
	// PublishQueueDepth is the capacity of each worker's queue, in batches. If zero, 64. When the
	// queue is full, Publish blocks.
	PublishQueueDepth int
	// PublishInflightBytes is the maximum number of encoded bytes that a Publisher holds across all its
	// workers. If zero, 4 MiB. When the limit is reached, Publish blocks. A batch counts towards the
	// limit until its ack arrives or, without acks, until it is written. A batch larger than the limit
	// is sent once no other batch is held.
	PublishInflightBytes int64
	// PublishSharding decides which worker sends a batch. Zero is ShardHashStream.
	PublishSharding Sharding

	// EventConnPool is the number of connections for subscriptions, which are assigned to them
	// round-robin. If zero, 8. Each connection is opened on first use.
	EventConnPool int
	// SubQueueCapacity is the capacity of a subscription's queue, in frames. If zero, 256.
	// PolicyBlock has a queue only with Reconnect.
	SubQueueCapacity int
	// SubQueuePolicy says what a subscription does when the application reads too slowly. Zero is
	// PolicyDropNew.
	SubQueuePolicy Policy

	// AckTimeout is the maximum time between writing a batch and receiving its ack. If it is exceeded,
	// the batch's worker ends with CauseTimeout. If zero, 30 s.
	AckTimeout time.Duration
	// Encoding is the format of publishes. Zero is EncodingBinary.
	Encoding Encoding
	// MaxFrameBytes is the maximum size of a frame body, sent or received. A subscription reads a larger
	// one in parts. It skips a message that does not fit into a frame by itself, and counts it in
	// Events.Missed. If zero, 16 MiB.
	MaxFrameBytes int

	// Transport configures every connection. Transport.Role labels the connections in statistics. If
	// Role is empty, the label is "publisher" or "subscriber", except that the connection opened by
	// Dial is always labelled "client". Set Role for a uniform label if a Client only publishes or only
	// subscribes.
	Transport endpoint.Config
	// Trace follows individual batches through the client. If nil, tracing is off.
	Trace Trace
	// Logger receives warnings about dropped messages, refusals that nobody waits for, and other failures that
	// no call can return. Repeats are summed up every 10 s. It also stands in for a nil Transport.Logger.
	// If nil, slog.Default().
	Logger *slog.Logger
}

// The defaults of the Config fields.
const (
	defaultPublishConnPool       = 4
	defaultPublishStreamsPerConn = 2
	defaultPublishQueueDepth     = 64
	defaultPublishInflightBytes  = 4 << 20
	defaultEventConnPool         = 8
	defaultSubQueueCapacity      = 256
	defaultAckTimeout            = 30 * time.Second
)

// resolve returns a copy of c with the defaults filled in. The error lists every invalid field.
func (c Config) resolve() (Config, error) {
	c.setDefaults()
	errs := c.validate()
	if c.TLS == nil {
		var err error
		c.TLS, err = transport.ClientTLS(transport.ClientTLSOptions{})
		if err != nil {
			errs = append(errs, fmt.Errorf("tls: %w", err))
		}
	}
	return c, errors.Join(errs...)
}

// setDefaults fills in the defaults, except that of TLS, which can fail.
func (c *Config) setDefaults() {
	c.PublishConnPool = cmp.Or(c.PublishConnPool, defaultPublishConnPool)
	c.PublishStreamsPerConn = cmp.Or(c.PublishStreamsPerConn, defaultPublishStreamsPerConn)
	c.PublishQueueDepth = cmp.Or(c.PublishQueueDepth, defaultPublishQueueDepth)
	c.PublishInflightBytes = cmp.Or(c.PublishInflightBytes, defaultPublishInflightBytes)
	c.EventConnPool = cmp.Or(c.EventConnPool, defaultEventConnPool)
	c.SubQueueCapacity = cmp.Or(c.SubQueueCapacity, defaultSubQueueCapacity)
	c.AckTimeout = cmp.Or(c.AckTimeout, defaultAckTimeout)
	c.MaxFrameBytes = cmp.Or(c.MaxFrameBytes, wire.DefaultMaxFrameBytes)
	if c.Logger == nil {
		c.Logger = slog.Default()
	}
	c.Transport.Logger = cmp.Or(c.Transport.Logger, c.Logger)
	if c.Reconnect != nil {
		c.Reconnect = c.Reconnect.withDefaults()
	}
}

// validate returns one error for each invalid field.
func (c *Config) validate() []error {
	var errs []error
	require := func(ok bool, format string, args ...any) {
		if !ok {
			errs = append(errs, fmt.Errorf(format, args...))
		}
	}
	require(c.Addr != "", "no broker address")
	require(c.Tenant != "", "no tenant")
	require(c.Token != "" || c.TokenFunc != nil, "no token")
	if r := c.Reconnect; r != nil {
		require(0 < r.MinDelay && r.MinDelay <= r.MaxDelay,
			"reconnect delays from %v to %v: want 0 < MinDelay <= MaxDelay", r.MinDelay, r.MaxDelay)
	}

	require(c.PublishConnPool > 0,
		"publish pool of %d connections: want at least 1", c.PublishConnPool)
	require(c.PublishStreamsPerConn > 0,
		"%d publish streams per connection: want at least 1", c.PublishStreamsPerConn)
	require(c.PublishQueueDepth > 0,
		"publish queue of %d batches: want at least 1", c.PublishQueueDepth)
	require(c.PublishInflightBytes > 0,
		"publish budget of %d bytes: want at least 1", c.PublishInflightBytes)
	require(shardingNames.Has(c.PublishSharding),
		"sharding %d: want one of %s", c.PublishSharding, shardingNames.List())

	require(c.EventConnPool > 0,
		"event pool of %d connections: want at least 1", c.EventConnPool)
	require(c.SubQueueCapacity > 0,
		"subscription queue of %d frames: want at least 1", c.SubQueueCapacity)
	require(policyNames.Has(c.SubQueuePolicy),
		"subscription policy %d: want one of %s", c.SubQueuePolicy, policyNames.List())

	require(c.AckTimeout > 0, "ack timeout of %v: want more than 0", c.AckTimeout)
	require(encodingNames.Has(c.Encoding),
		"encoding %d: want one of %s", c.Encoding, encodingNames.List())
	require(c.MaxFrameBytes > 0, "frames of at most %d bytes: want at least 1", c.MaxFrameBytes)
	return errs
}

// Policy decides what a subscription does when the application reads more slowly than messages arrive.
//
// Messages arrive in frames, each of which holds a batch. With the two dropping policies, frames wait
// for Subscription.Next in a queue of Config.SubQueueCapacity frames. Events.Missed counts what
// is dropped.
type Policy uint8

const (
	// PolicyDropNew drops the newly arrived frame when the queue is full.
	PolicyDropNew Policy = iota
	// PolicyDropOld drops the oldest queued frame when the queue is full.
	PolicyDropOld
	// PolicyBlock drops nothing. If the application is slow, flow control makes the broker wait.
	// Without Config.Reconnect it has no queue: Next reads the QUIC stream directly.
	PolicyBlock
)

var policyNames = enum.Names[Policy]{
	PolicyDropNew: "drop_new",
	PolicyDropOld: "drop_old",
	PolicyBlock:   "block",
}

// ParsePolicy returns the Policy with this name. Its error lists the valid names.
func ParsePolicy(name string) (Policy, error) { return parseName("policy", policyNames, name) }

// String returns the name that ParsePolicy accepts.
func (p Policy) String() string { return policyNames.NameOfKind("policy", p) }

// MarshalText implements encoding.TextMarshaler.
func (p Policy) MarshalText() ([]byte, error) { return []byte(p.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (p *Policy) UnmarshalText(text []byte) (err error) {
	*p, err = ParsePolicy(string(text))
	return err
}

// Encoding is the format in which a Publisher sends batches of messages to the broker.
type Encoding uint8

const (
	// EncodingBinary sends binary batches, or JSON where the broker cannot decode the binary form.
	EncodingBinary Encoding = iota
	// EncodingJSON sends JSON messages: publish for one payload, publish_batch for several.
	EncodingJSON
)

var encodingNames = enum.Names[Encoding]{
	EncodingBinary: "binary",
	EncodingJSON:   "json",
}

// ParseEncoding returns the Encoding with this name. Its error lists the valid names.
func ParseEncoding(name string) (Encoding, error) { return parseName("encoding", encodingNames, name) }

// String returns the name that ParseEncoding accepts.
func (e Encoding) String() string { return encodingNames.NameOfKind("encoding", e) }

// MarshalText implements encoding.TextMarshaler.
func (e Encoding) MarshalText() ([]byte, error) { return []byte(e.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (e *Encoding) UnmarshalText(text []byte) (err error) {
	*e, err = ParseEncoding(string(text))
	return err
}

// parseName returns the value with the given name. Its error begins with the kind of the value, such as "policy".
func parseName[T ~uint8](kind string, names enum.Names[T], name string) (T, error) {
	value, err := names.Parse(name)
	if err != nil {
		return 0, fmt.Errorf("%s %w", kind, err)
	}
	return value, nil
}
