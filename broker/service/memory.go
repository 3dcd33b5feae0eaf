package service

import (
	"fmt"
	"runtime/debug"
	"sync"
	"time"

	"felix/internal/transport"
)

// MemoryUse has the limits for the memory that the broker may use with its present clients, in
// bytes. It does not tell how much is in use now.
type MemoryUse struct {
	RingBytes        int64 `json:"ring_bytes"`         // messages that the streams keep for replay
	IngressBytes     int64 `json:"ingress_bytes"`      // publishes that are not passed on yet, of all connections
	ConnIngressBytes int64 `json:"conn_ingress_bytes"` // the same, of each connection

	Subscriptions       int   `json:"subscriptions"`
	SubscriberQueueSize int64 `json:"subscriber_queue_bytes"`  // in the queue of each subscription
	Subscribers         int   `json:"subscribers"`             // connections that have subscriptions
	SubscriberEgress    int64 `json:"subscriber_egress_bytes"` // from there to QUIC, of each such connection
	SubscriberTotal     int64 `json:"subscriber_total_bytes"`  // both of these, of all subscriptions together

	Connections     int   `json:"connections"`
	ReceiveWindow   int64 `json:"receive_window_bytes"` // unread data, of each connection with a client stream
	UnfinishedBytes int64 `json:"unfinished_bytes"`     // frames that are being read, of all connections
	CacheBytes      int64 `json:"cache_bytes"`

	// The memory for each connection, stream, handshake and subscription besides these limits.
	ConnBytes         int64 `json:"conn_bytes"`
	Streams           int   `json:"client_streams"` // streams that clients have opened
	StreamBytes       int64 `json:"client_stream_bytes"`
	Handshakes        int   `json:"handshakes"` // handshakes in progress
	HandshakeBytes    int64 `json:"handshake_bytes"`
	SubscriptionBytes int64 `json:"subscription_bytes"`
}

const (
	// memoryBase is what a broker without clients and messages needs.
	memoryBase = 96 << 20

	// These were measured and rounded up.
	connBytes         = 256 << 10 // goroutines, keys, packets that are being sent or received
	streamBytes       = 128 << 10 // read buffers, a small frame, replies
	handshakeBytes    = 128 << 10
	subscriptionBytes = 84 << 10 // a goroutine, a QUIC stream, counters, a write buffer
)

// Sum returns the memory limit for the process.
func (m MemoryUse) Sum() int64 {
	messages := m.RingBytes + m.CacheBytes + m.ingress() + m.Egress()
	// A connection without client streams cannot fill its receive window.
	windows := int64(min(m.Connections, m.Streams)) * m.ReceiveWindow
	clients := int64(m.Connections)*m.ConnBytes + int64(m.Streams)*m.StreamBytes +
		int64(m.Handshakes)*m.HandshakeBytes + int64(m.Subscriptions)*m.SubscriptionBytes
	return memoryBase + messages + windows + clients
}

// ingress returns the most bytes that publishes can hold before they are passed on.
func (m MemoryUse) ingress() int64 {
	if m.Connections == 0 {
		return 0 // nobody can use UnfinishedBytes, a limit that does not depend on the connections
	}
	return m.UnfinishedBytes + min(m.IngressBytes, int64(m.Connections)*m.ConnIngressBytes)
}

// Egress returns the most bytes that all subscriptions together can hold: the sum of their own
// limits, or the common limit if that is less.
func (m MemoryUse) Egress() int64 {
	own := int64(m.Subscriptions)*m.SubscriberQueueSize + int64(m.Subscribers)*m.SubscriberEgress
	return min(own, m.SubscriberTotal)
}

// String tells the memory limit of a broker without clients, and by how much clients raise it.
func (m MemoryUse) String() string {
	const mib = 1 << 20
	return fmt.Sprintf("memory limit %d MiB"+
		", plus %d MiB per subscription and %d MiB per connection with subscriptions (at most %d MiB)"+
		", plus %d MiB of publishes per connection (at most %d MiB)"+
		", plus %d MiB per connection"+
		", plus %d MiB of unfinished frames while there is a connection",
		(m.RingBytes+m.CacheBytes+memoryBase)/mib,
		m.SubscriberQueueSize/mib, m.SubscriberEgress/mib, m.SubscriberTotal/mib,
		m.ConnIngressBytes/mib, m.IngressBytes/mib,
		m.ReceiveWindow/mib,
		m.UnfinishedBytes/mib)
}

// Memory returns the memory use of a broker without clients.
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

// memoryInUse returns the memory use with the present clients. l is nil before Start.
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

// memoryEvery is how often the memory limit is adapted. Until then it may be too low. That costs
// some garbage collection, but never makes an allocation fail.
const memoryEvery = time.Second

// startMemoryLimit sets the memory limit of the Go process to the result of limit, and again every
// memoryEvery. restore ends this and sets the former limit.
func startMemoryLimit(limit func() int64) (restore func()) {
	former := debug.SetMemoryLimit(limit())
	quit := make(chan struct{})
	var adapting sync.WaitGroup
	adapting.Go(func() {
		tick := time.Tick(memoryEvery)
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
		adapting.Wait()
		debug.SetMemoryLimit(former)
	}
}
