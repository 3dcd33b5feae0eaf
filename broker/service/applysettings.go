package service

import (
	"fmt"
	"time"

	"felix/broker"
	"felix/internal/settings"
	"felix/internal/transport"
	"felix/internal/wire"
)

// brokerConfig converts settings to a broker.Config. The caller adds Verifier, Logger and Trace.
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

// TransportConfig converts settings to a transport.Config, for a broker or a client. The caller
// adds Monitor, Role and Logger. With the setting "sockets: shared", all connections that are
// dialled with the result, or with copies of it, share one socket.
func TransportConfig(s *settings.Transport) transport.Config {
	// These values were validated when the settings were loaded, so ParseOffload cannot fail.
	gso, _ := transport.ParseOffload(s.GSO)
	gro, _ := transport.ParseOffload(s.GRO)
	merge, _ := transport.ParseOffload(s.GSOMerge)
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
