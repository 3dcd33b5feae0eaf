package service

import (
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"strings"
	"sync"
	"time"

	"felix/broker"
	"felix/internal/felix/transport"
)

// MemoryUse is the broker's memory budget: the configured limits and the current client counts from
// which Sum derives a memory limit for the process. It describes how much memory the broker may use,
// not how much is in use. All sizes are in bytes.
type MemoryUse struct {
	// RingBytes limits the messages that are kept for replay, over all streams.
	RingBytes int64 `json:"ring_bytes"`

	// Limits on publishes that have been read but not yet passed to the subscriptions.
	IngressBytes     int64 `json:"ingress_bytes"`      // over all connections
	ConnIngressBytes int64 `json:"conn_ingress_bytes"` // per connection

	// Messages on their way to subscribers. Each subscription has a queue. Egress is what has left
	// the queues of a connection but has not yet been handed to QUIC.
	Subscriptions       int   `json:"subscriptions"`
	SubscriberQueueSize int64 `json:"subscriber_queue_bytes"`  // queue limit, per subscription
	Subscribers         int   `json:"subscribers"`             // connections that have subscriptions
	SubscriberEgress    int64 `json:"subscriber_egress_bytes"` // egress limit, per such connection
	SubscriberTotal     int64 `json:"subscriber_total_bytes"`  // limit on all queues and egress together

	// Data that is still arriving from clients.
	Connections     int   `json:"connections"`
	ReceiveWindow   int64 `json:"receive_window_bytes"` // unread data, per connection with a client stream
	UnfinishedBytes int64 `json:"unfinished_bytes"`     // partly read frames, over all connections

	// CacheBytes limits the content of all caches.
	CacheBytes int64 `json:"cache_bytes"`

	// ResumeBytes is what the broker keeps now for clients that can go on with another connection.
	ResumeBytes int64 `json:"resume_bytes"`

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
	return m.withoutClients() + m.unread() + m.ingress() + m.Egress() + m.ResumeBytes + m.overhead()
}

// ordinary returns the memory limit for the Go runtime. For unread data, it counts only the allowance of
// each connection. The runtime can pass its limit for a moment, and must still stay below Sum.
func (m MemoryUse) ordinary() int64 {
	return m.Sum() - m.unread() + m.sendingConns()*broker.UnreadAllowance(m.ReceiveWindow)
}

// withoutClients returns the part of the limit that does not depend on the clients.
func (m MemoryUse) withoutClients() int64 {
	return memoryBase + m.RingBytes + m.CacheBytes
}

// unread returns the maximum number of bytes that QUIC has received but the broker has not read.
func (m MemoryUse) unread() int64 { return m.sendingConns() * m.unreadPerConn() }

// sendingConns returns how many connections can fill their receive window. That takes a client stream.
func (m MemoryUse) sendingConns() int64 { return int64(min(m.Connections, m.Streams)) }

// unreadPerConn returns the maximum number of bytes that QUIC keeps for one connection: a receive
// window for its open streams, and another for those that the client has reset.
func (m MemoryUse) unreadPerConn() int64 { return 2 * m.ReceiveWindow }

// ingress returns the maximum number of bytes that the broker has read but not yet passed to the
// subscriptions.
func (m MemoryUse) ingress() int64 {
	if m.Connections == 0 {
		return 0 // UnfinishedBytes is a fixed limit, but only connections can use it
	}
	sumOfConnLimits := int64(m.Connections) * m.ConnIngressBytes
	publishes := min(sumOfConnLimits, m.IngressBytes)
	return m.UnfinishedBytes + publishes
}

// Egress returns the maximum number of bytes that all subscriptions together can hold: the sum of the
// individual limits, capped at SubscriberTotal.
func (m MemoryUse) Egress() int64 {
	inQueues := int64(m.Subscriptions) * m.SubscriberQueueSize
	pastQueues := int64(m.Subscribers) * m.SubscriberEgress
	return min(inQueues+pastQueues, m.SubscriberTotal)
}

// overhead returns the memory that the clients cost even if they send and receive nothing.
func (m MemoryUse) overhead() int64 {
	conns := int64(m.Connections) * m.ConnBytes
	streams := int64(m.Streams) * m.StreamBytes
	handshakes := int64(m.Handshakes) * m.HandshakeBytes
	subscriptions := int64(m.Subscriptions) * m.SubscriptionBytes
	return conns + streams + handshakes + subscriptions
}

// String describes the memory limit of a broker without clients, and how much each client adds.
func (m MemoryUse) String() string {
	const (
		kib = 1 << 10
		mib = 1 << 20
	)
	terms := []string{
		fmt.Sprintf("memory limit %d MiB", m.withoutClients()/mib),
		fmt.Sprintf("%d MiB per subscription and %d MiB per connection with subscriptions (at most %d MiB)",
			m.SubscriberQueueSize/mib, m.SubscriberEgress/mib, m.SubscriberTotal/mib),
		fmt.Sprintf("%d MiB of publishes per connection (at most %d MiB)",
			m.ConnIngressBytes/mib, m.IngressBytes/mib),
		fmt.Sprintf("at most %d MiB for clients that reconnect", (m.SubscriberTotal+m.IngressBytes)/mib),
		fmt.Sprintf("%d MiB of unread data per connection", m.unreadPerConn()/mib),
		fmt.Sprintf("%d MiB of unfinished frames while there is a connection", m.UnfinishedBytes/mib),
		fmt.Sprintf("%d KiB per connection, %d KiB per client stream, "+
			"%d KiB per subscription and %d KiB per handshake",
			m.ConnBytes/kib, m.StreamBytes/kib, m.SubscriptionBytes/kib, m.HandshakeBytes/kib),
	}
	return strings.Join(terms, ", plus ")
}

// Memory returns the memory budget of a broker without clients.
func (s *Service) Memory() MemoryUse {
	c := s.broker.Config()
	sumOfRingLimits := int64(len(c.Streams)) * c.RingMaxBytes
	return MemoryUse{
		RingBytes:           min(sumOfRingLimits, c.RingMaxBytesTotal),
		IngressBytes:        c.IngressBytesCeiling(),
		ConnIngressBytes:    c.PubConnInflightBytes,
		SubscriberQueueSize: c.SubscriberQueueMaxBytes,
		SubscriberEgress:    c.SubscriberEgressMaxBytes,
		SubscriberTotal:     c.SubscriberBytesCeiling(),
		ReceiveWindow:       s.listenerConfig.ConnRecvWindow,
		UnfinishedBytes:     c.UnfinishedMaxBytes,
		CacheBytes:          c.CacheBytesCeiling(),
		ConnBytes:           connBytes,
		StreamBytes:         streamBytes,
		HandshakeBytes:      handshakeBytes,
		SubscriptionBytes:   subscriptionBytes,
	}
}

// currentBudget returns the memory budget for the current clients. The listener is nil before Start.
func (s *Service) currentBudget(l *transport.Listener) MemoryUse {
	m := s.Memory()
	clients := s.broker.Clients()
	m.Connections = clients.Connections
	m.Subscribers = clients.Subscribers
	m.Streams = clients.ClientStreams
	m.Subscriptions = clients.Subscriptions
	m.ResumeBytes = clients.ResumeBytes
	if l != nil {
		m.Handshakes = l.Handshakes()
	}
	return m
}

const (
	// limitInterval is how often the memory limit is recomputed. Between updates the limit may be too
	// low, which costs extra garbage collection but never makes an allocation fail.
	limitInterval = time.Second
	// heapInterval is how often the size of the heap is checked. Clients can make it grow by
	// hundreds of megabytes per second.
	heapInterval = 100 * time.Millisecond
)

// A memoryWatch keeps the process within the memory budget for its current clients.
type memoryWatch struct {
	service  *Service
	listener *transport.Listener
	limit    int64 // the bytes near which checkHeap acts
	userSet  bool  // the runtime's limit is from GOMEMLIMIT, and stays as it is
}

// startMemoryWatch starts a memoryWatch, which may change the Go runtime's memory limit and GOGC. Calling restore ends
// the watch and restores both.
func (s *Service) startMemoryWatch(l *transport.Listener) (restore func()) {
	previous := debug.SetMemoryLimit(-1) // -1 only reads the limit
	w := &memoryWatch{service: s, listener: l, userSet: os.Getenv("GOMEMLIMIT") != ""}
	w.updateLimit()

	quit := make(chan struct{})
	var watcher sync.WaitGroup
	watcher.Go(func() { w.run(quit) })
	return func() {
		close(quit)
		watcher.Wait()
		debug.SetMemoryLimit(previous)
	}
}

func (w *memoryWatch) run(quit <-chan struct{}) {
	limitTick := time.Tick(limitInterval)
	heapTick := time.Tick(heapInterval)
	pace := newCollectorPace()
	defer pace.restore()
	for {
		select {
		case <-limitTick:
			w.updateLimit()
		case <-heapTick:
			w.checkHeap()
			pace.update()
		case <-quit:
			return
		}
	}
}

// updateLimit sets the memory limit for the current clients.
func (w *memoryWatch) updateLimit() {
	w.limit = w.service.currentBudget(w.listener).ordinary()
	if w.userSet {
		w.limit = min(w.limit, debug.SetMemoryLimit(-1))
		return
	}
	debug.SetMemoryLimit(w.limit)
}

// checkHeap closes connections if the heap is nearly full and unread data is a large part of the cause.
//
// It must act well below the limit. The memory of a closed connection comes back only with a garbage
// collection. During that time an attack on 8 connections added up to 576 MiB, to a limit of 2,611.
func (w *memoryWatch) checkHeap() {
	if !w.nearlyFull() {
		return
	}
	w.updateLimit() // clients may have come since the last update
	if w.nearlyFull() && (transport.QUICIsTested() || w.unexplained()) {
		w.service.broker.CloseMostUnread(w.limit / 8)
	}
}

// unexplained reports whether the live heap is larger than all that the broker knows of, with the allowance for unread data.
// With an untested quic-go, only that shows that unread data takes too much, because the connections know just an upper bound.
func (w *memoryWatch) unexplained() bool {
	m, held := w.service.currentBudget(w.listener), w.service.broker.Stats()
	m.RingBytes, m.CacheBytes, m.UnfinishedBytes = held.RingBytes, held.CacheBytes, held.UnfinishedBytes
	m.SubscriberTotal = held.SubscriberHeld
	if int64(heapBytes()) <= m.ordinary() {
		return false
	}
	runtime.GC()
	return int64(heapBytes()) > m.ordinary()
}

// nearlyFull reports whether the heap, with its garbage, is above three quarters of the limit.
func (w *memoryWatch) nearlyFull() bool { return int64(heapBytes()) > w.limit/4*3 }

// heapBytes returns the size of the heap's objects, including those that are not collected yet.
func heapBytes() uint64 {
	heap := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	metrics.Read(heap)
	return heap[0].Value.Uint64()
}
