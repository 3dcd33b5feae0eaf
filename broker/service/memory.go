package service

import (
	"fmt"
	"runtime/debug"
	"sync"
	"time"

	"felix/internal/transport"
)

// MemoryUse is the broker's memory budget: the configured limits and the current client counts from
// which Sum derives a memory limit for the process. It describes how much memory the broker may use,
// not how much is in use. All sizes are in bytes.
type MemoryUse struct {
	RingBytes        int64 `json:"ring_bytes"`         // messages kept for replay, over all streams
	IngressBytes     int64 `json:"ingress_bytes"`      // publishes not yet fanned out, over all connections
	ConnIngressBytes int64 `json:"conn_ingress_bytes"` // publishes not yet fanned out, per connection

	Subscriptions       int   `json:"subscriptions"`
	SubscriberQueueSize int64 `json:"subscriber_queue_bytes"`  // queued messages, per subscription
	Subscribers         int   `json:"subscribers"`             // connections that have subscriptions
	SubscriberEgress    int64 `json:"subscriber_egress_bytes"` // between the queues and QUIC, per subscriber connection
	SubscriberTotal     int64 `json:"subscriber_total_bytes"`  // queue and egress bytes, over all subscriptions

	Connections     int   `json:"connections"`
	ReceiveWindow   int64 `json:"receive_window_bytes"` // unread data, per connection with a client stream
	UnfinishedBytes int64 `json:"unfinished_bytes"`     // partly read frames, over all connections
	CacheBytes      int64 `json:"cache_bytes"`

	// Fixed overheads, and the counts that they are multiplied by.
	ConnBytes         int64 `json:"conn_bytes"`          // per connection
	Streams           int   `json:"client_streams"`      // QUIC streams opened by clients
	StreamBytes       int64 `json:"client_stream_bytes"` // per client stream
	Handshakes        int   `json:"handshakes"`          // handshakes in progress
	HandshakeBytes    int64 `json:"handshake_bytes"`     // per handshake
	SubscriptionBytes int64 `json:"subscription_bytes"`  // per subscription
}

const (
	// memoryBase is the memory needed by a broker with no clients and no messages.
	memoryBase = 96 << 20

	// Overhead per connection, client stream, handshake and subscription, measured and rounded up.
	connBytes         = 256 << 10 // goroutines, keys, packets that are being sent or received
	streamBytes       = 128 << 10 // read buffers, a small frame, replies
	handshakeBytes    = 128 << 10
	subscriptionBytes = 84 << 10 // a goroutine, a QUIC stream, counters, a write buffer
)

// Sum returns the memory limit for the process.
func (m MemoryUse) Sum() int64 {
	messages := m.RingBytes + m.CacheBytes + m.ingress() + m.Egress()
	// A connection without client streams cannot fill its receive window.
	windows := int64(min(m.Connections, m.Streams)) * m.unreadPerConn()
	clients := int64(m.Connections)*m.ConnBytes + int64(m.Streams)*m.StreamBytes +
		int64(m.Handshakes)*m.HandshakeBytes + int64(m.Subscriptions)*m.SubscriptionBytes
	return memoryBase + messages + windows + clients
}

// unreadPerConn returns the maximum number of bytes that QUIC keeps for one connection: a receive window
// for its open streams, and another for those that the client has reset.
func (m MemoryUse) unreadPerConn() int64 { return 2 * m.ReceiveWindow }

// ingress returns the maximum number of bytes held by publishes that are not yet fanned out.
func (m MemoryUse) ingress() int64 {
	if m.Connections == 0 {
		return 0 // UnfinishedBytes is a fixed limit, but only connections can use it
	}
	return m.UnfinishedBytes + min(m.IngressBytes, int64(m.Connections)*m.ConnIngressBytes)
}

// Egress returns the maximum number of bytes that all subscriptions together can hold: the sum of the
// individual limits, capped at SubscriberTotal.
func (m MemoryUse) Egress() int64 {
	individual := int64(m.Subscriptions)*m.SubscriberQueueSize + int64(m.Subscribers)*m.SubscriberEgress
	return min(individual, m.SubscriberTotal)
}

// String describes the memory limit of a broker without clients, and how much each client adds.
func (m MemoryUse) String() string {
	const kib, mib = 1 << 10, 1 << 20
	return fmt.Sprintf("memory limit %d MiB"+
		", plus %d MiB per subscription and %d MiB per connection with subscriptions (at most %d MiB)"+
		", plus %d MiB of publishes per connection (at most %d MiB)"+
		", plus %d MiB of unread data per connection"+
		", plus %d MiB of unfinished frames while there is a connection"+
		", plus %d KiB per connection, %d KiB per client stream, %d KiB per subscription and %d KiB per handshake",
		(m.RingBytes+m.CacheBytes+memoryBase)/mib,
		m.SubscriberQueueSize/mib, m.SubscriberEgress/mib, m.SubscriberTotal/mib,
		m.ConnIngressBytes/mib, m.IngressBytes/mib,
		m.unreadPerConn()/mib,
		m.UnfinishedBytes/mib,
		m.ConnBytes/kib, m.StreamBytes/kib, m.SubscriptionBytes/kib, m.HandshakeBytes/kib)
}

// Memory returns the memory budget of a broker without clients.
func (s *Service) Memory() MemoryUse {
	c := s.broker.Config()
	return MemoryUse{
		RingBytes:           min(c.RingMaxBytesTotal, int64(len(c.Streams))*c.RingMaxBytes),
		IngressBytes:        c.IngressBytesCeiling(),
		ConnIngressBytes:    c.PubConnInflightBytes,
		SubscriberQueueSize: c.SubscriberQueueMaxBytes,
		SubscriberEgress:    c.SubscriberEgressMaxBytes,
		SubscriberTotal:     c.SubscriberBytesCeiling(),
		ReceiveWindow:       s.tconf.ConnRecvWindow,
		UnfinishedBytes:     c.UnfinishedMaxBytes,
		CacheBytes:          c.CacheBytesCeiling(),
		ConnBytes:           connBytes,
		StreamBytes:         streamBytes,
		HandshakeBytes:      handshakeBytes,
		SubscriptionBytes:   subscriptionBytes,
	}
}

// memoryInUse returns the memory budget for the current clients. The listener is nil before Start.
func (s *Service) memoryInUse(l *transport.Listener) MemoryUse {
	m, st := s.Memory(), s.broker.Stats()
	m.Connections, m.Subscribers, m.Streams = st.Connections, st.Subscribers, st.ClientStreams
	if l != nil {
		m.Handshakes = l.Handshakes()
	}
	for _, stream := range st.Streams {
		m.Subscriptions += stream.Subscriptions
	}
	return m
}

// memoryLimitInterval is how often the memory limit is recomputed. Between updates the limit may be too
// low, which costs extra garbage collection but never makes an allocation fail.
const memoryLimitInterval = time.Second

// startMemoryLimit sets the Go runtime's memory limit to limit(), immediately and then every
// memoryLimitInterval. Calling restore stops the updates and restores the previous limit.
func startMemoryLimit(limit func() int64) (restore func()) {
	previous := debug.SetMemoryLimit(limit())
	quit := make(chan struct{})
	var updater sync.WaitGroup
	updater.Go(func() {
		tick := time.Tick(memoryLimitInterval)
		for {
			select {
			case <-tick:
				debug.SetMemoryLimit(limit())
			case <-quit:
				return
			}
		}
	})
	return func() {
		close(quit)
		updater.Wait()
		debug.SetMemoryLimit(previous)
	}
}
