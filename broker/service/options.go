package service

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"time"

	"felix/broker"
	"felix/client/endpoint"
	"felix/internal/felix/settings"
	"felix/internal/felix/transport"
	"felix/internal/felix/wire"
)

// Options configures a Service. The zero value uses the default settings and a newly generated
// development certificate, but has no public keys, so the broker refuses every client.
type Options struct {
	// Broker and Transport are settings as loaded by Request.Options. If nil, the defaults apply.
	Broker    *BrokerSettings
	Transport *TransportSettings
	// Config is shown under "config" in /stats. Request.Options fills it in, without
	// secrets. If nil, /stats shows null.
	Config map[string]Settings

	// CertPEM and KeyPEM are an alternative to the files named by the settings tls_cert and tls_key. If
	// no certificate is given either way, a development certificate is generated.
	CertPEM, KeyPEM []byte
	// JWKS maps tenants to their public keys, as JSON Web Key Sets. It adds to the files named by the
	// setting auth_jwks. It is an error for a tenant to appear in both.
	JWKS map[string][]byte

	// Metrics creates the handler for /metrics. If nil, the admin server does not serve /metrics.
	Metrics func(*Service) http.Handler

	// LimitMemory keeps the whole Go process within MemoryUse.Sum, which changes as clients come and
	// go. Near that limit, the broker closes connections with much unread data. If GOMEMLIMIT is set, the
	// runtime keeps that limit, and the broker acts near the lower of the two.
	// Unless GOGC is set, a heap that is mostly payloads is also collected sooner than Go would.
	// Use it only in processes that run one broker and nothing else.
	LimitMemory bool

	// ListenPacket replaces the UDP socket; see endpoint.Config.
	ListenPacket func(network, addr string) (net.PacketConn, error)
	// ListenAdmin replaces the TCP socket of the admin server, as a simulated network must.
	ListenAdmin func(ctx context.Context, network, addr string) (net.Listener, error)
	// Trace receives timestamps for individual batches; see broker.Config.
	Trace broker.Trace
	// TraceWrites chooses subscriptions whose every write is reported; see broker.Config.
	TraceWrites broker.TraceWrites
	// Logger receives the messages of the broker and of its listener. If nil, nothing is logged.
	Logger *slog.Logger
}

// resolve returns a copy of o with defaults filled in. It generates a development certificate if no
// certificate is configured.
func (o Options) resolve() (Options, error) {
	if o.Broker == nil {
		o.Broker = new(settings.Broker)
		if _, err := settings.Defaults(o.Broker); err != nil {
			return o, err
		}
	}
	if o.Transport == nil {
		o.Transport = new(settings.Transport)
		if _, err := settings.Defaults(o.Transport); err != nil {
			return o, err
		}
	}
	if err := o.ensureCertificate(); err != nil {
		return o, err
	}
	if o.ListenAdmin == nil {
		o.ListenAdmin = new(net.ListenConfig).Listen
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	return o, nil
}

// ensureCertificate generates a development certificate unless o has a certificate or names files
// for one.
func (o *Options) ensureCertificate() error {
	hasCert := len(o.CertPEM) > 0
	hasKey := len(o.KeyPEM) > 0
	if hasCert != hasKey {
		return errors.New("a certificate and its key belong together: one is missing")
	}
	namesFiles := o.Broker.TLSCert != "" || o.Broker.TLSKey != ""
	if hasCert || namesFiles {
		return nil
	}
	var err error
	o.CertPEM, o.KeyPEM, err = transport.DevelopmentCertificate(time.Now())
	return err
}

// brokerConfig converts settings to a broker.Config. The caller adds Verifier, Logger and the traces.
func brokerConfig(s *settings.Broker) (broker.Config, error) {
	// Two settings limit the events of a frame. With fanout_batch_size 0 or 1, each event is sent in
	// a frame of its own.
	fanoutBatchSize := max(1, s.FanoutBatchSize)
	maxEventDelay := time.Duration(s.EventBatchMaxDelay) * time.Microsecond
	c := broker.Config{
		// Frames.
		MaxFrameBytes:       s.MaxFrameBytes,
		EventBatchMaxEvents: min(s.EventBatchMaxEvents, fanoutBatchSize),
		SingleEvent:         fanoutBatchSize == 1,
		EventBatchMaxBytes:  s.EventBatchMaxBytes,
		EventBatchMaxDelay:  zeroIsNone(maxEventDelay),

		// Publishes.
		AckOnCommit:          s.AckOnCommit,
		AckWait:              milliseconds(s.AckWaitTimeout),
		PubIngressWait:       s.PubIngressWait,
		PublishQueueWait:     milliseconds(s.PublishQueueWait),
		PubConnInflightBytes: s.PubConnInflight,
		PubInflightBytes:     s.PubInflightBytes,
		PubQueueDepth:        s.PubQueueDepth,
		PubWorkers:           s.PubWorkersPerConn,
		CoreShards:           s.CoreShards,

		// Subscriptions.
		SubscriberQueueCapacity:      s.SubscriberQueueCapacity,
		SubscriberQueueMaxBytes:      s.SubscriberQueueMaxBytes,
		SubscriberQueueMaxBytesTotal: s.SubscriberQueueMaxTotal,
		SubscriberLaneQueueDepth:     s.SubscriberLaneDepth,
		SubscriberEgressMaxBytes:     s.SubscriberEgressMax,
		MaxSubscriptionsPerConn:      s.MaxSubscriptionsPerConn,

		// Protection against misbehaving clients.
		MaxConns:            s.MaxConns,
		MaxConnsPerAddr:     s.MaxConnsPerAddr,
		AuthTimeout:         milliseconds(s.AuthTimeout),
		LogRepeats:          s.LogRepeats,
		AuthFailuresPerAddr: s.AuthFailuresPerAddr,
		FrameTimeout:        milliseconds(s.FrameTimeout),
		UnfinishedMaxBytes:  s.UnfinishedMaxBytes,

		// Messages kept for replay.
		LogCapacity:       s.LogCapacity,
		RingMaxBytes:      s.RingMaxBytes,
		RingMaxBytesTotal: s.RingMaxBytesTotal,
		CacheMaxBytes:     s.CacheMaxBytes,
	}
	var err error
	if c.SubscriberQueuePolicy, err = broker.ParsePolicy(s.SubscriberQueuePolicy); err != nil {
		return c, fmt.Errorf("subscriber_queue_policy: %w", err)
	}
	if c.SubscriberLaneQueuePolicy, err = broker.ParsePolicy(s.SubscriberLanePolicy); err != nil {
		return c, fmt.Errorf("subscriber_lane_queue_policy: %w", err)
	}
	if c.Streams, err = parseScopes(s.Streams); err != nil {
		return c, fmt.Errorf("streams: %w", err)
	}
	if c.Caches, err = parseScopes(s.Caches); err != nil {
		return c, fmt.Errorf("caches: %w", err)
	}
	return c, nil
}

// parseScopes parses names of the form tenant/namespace/stream.
func parseScopes(texts []string) ([]wire.Scope, error) {
	var scopes []wire.Scope
	for _, t := range texts {
		s, err := wire.ParseScope(t)
		if err != nil {
			return nil, err
		}
		scopes = append(scopes, s)
	}
	return scopes, nil
}

// TransportConfig converts settings to an endpoint.Config, for a broker or a client. The caller
// adds Monitor, Role and Logger. With the setting "sockets: shared", all connections that are
// dialled with the result, or with copies of it, share one socket.
func TransportConfig(s *TransportSettings) endpoint.Config {
	// These values were validated when the settings were loaded, so ParseOffload cannot fail.
	gso, _ := transport.ParseOffload(s.GSO)
	gro, _ := transport.ParseOffload(s.GRO)
	merge, _ := transport.ParseOffload(s.GSOMerge)
	raw, _ := transport.ParseOffload(s.RawSyscalls)
	c := transport.Config{
		ConnRecvWindow:      s.ConnRecvWindow,
		StreamRecvWindow:    s.StreamRecvWindow,
		UDPSendBuffer:       s.UDPSendBuffer,
		UDPRecvBuffer:       s.UDPRecvBuffer,
		UDPBufferForce:      s.UDPBufferForce,
		PacketSize:          s.PacketSize,
		PacketSizeAnywhere:  s.PacketSizeAnywhere,
		DisableMTUDiscovery: !s.MTUDiscovery,
		IdleTimeout:         zeroIsNone(milliseconds(s.IdleTimeout)),
		KeepAlive:           zeroIsNone(milliseconds(s.KeepAlive)),
		GSO:                 gso,
		GRO:                 gro,
		GSOMerge:            merge,
		RawSyscalls:         raw,
		RecvGateBytes:       s.RecvGateBytes,
		Diagnose:            s.Diagnose,
	}
	if s.Sockets == "shared" {
		c.Shared = new(transport.SharedSocket)
	}
	return c
}

func milliseconds(n int) time.Duration { return time.Duration(n) * time.Millisecond }

// zeroIsNone translates between two conventions for "none" (no delay, no timeout). The settings use 0.
// broker.Config and transport.Config use -1, because there 0 selects the default.
func zeroIsNone[T int | time.Duration](v T) T {
	if v == 0 {
		return -1
	}
	return v
}

// NotLossless is the warning to show when AlmostLossless reports true.
const NotLossless = "not lossless: unacked publishes can be dropped at checkpoint 4; set pub_ingress_wait"

// AlmostLossless reports whether the settings look lossless but are not: both subscriber queues block
// when full, yet publishes sent without acks are still dropped when the broker's ingress is full
// (checkpoints 3 and 4 in docs/reference/broker.md). Such messages are lost before they reach a subscriber
// queue, so the blocking policy cannot save them.
func AlmostLossless(b *BrokerSettings) bool {
	subscriberQueuesBlock := b.SubscriberQueuePolicy == "block" && b.SubscriberLanePolicy == "block"
	return subscriberQueuesBlock && !b.PubIngressWait
}
