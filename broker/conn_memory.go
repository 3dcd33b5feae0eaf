package broker

import (
	"cmp"
	"io"
	"maps"
	"slices"
	"sync"
	"time"

	"felix/broker/internal/frames"
	"felix/internal/felix/transport"
)

// Config.UnfinishedMaxBytes stops clients from exhausting memory with
// half-sent frames or unread replies. A frame counts from its first bytes until its request is
// done, including any time that a publish waits for room. A large reply counts until it is written.
//
// When the limit is exceeded, the broker closes the largest connection of the tenant that uses the
// most memory. A client that uses little is therefore never affected.
//
// The stream that exceeded the limit then waits in awaitClosing, for 5 s at most, until the closed
// connections of its own tenant have freed their memory.
//
// Streams never wait for memory that open connections use. The broker would have to stop reading
// the waiting streams, and their unread data would use up the flow-control credit that all streams
// of a connection share. Then the client could not finish the very frames that use the memory.

const (
	// smallBody is the largest body size that is exempt from the limit. Such a body is part of the
	// fixed memory cost of a stream; see service.MemoryUse.
	smallBody = frames.LargeReadBuffer
	// maxClosingWait limits the wait in awaitClosing. Closing usually takes milliseconds.
	maxClosingWait = 5 * time.Second
)

// takeBytes charges n bytes that the stream is about to allocate against the limit, until
// returnBytes is called or the request ends. If the limit is exceeded, takeBytes closes a
// connection, possibly the stream's own.
//
// Closing a connection takes time, during which its streams keep running. For those streams
// takeBytes returns errGone, and the caller must not allocate.
func (s *clientStream) takeBytes(n int) error {
	b := s.conn.broker
	s.held += int64(n)
	s.conn.unfinished.Add(int64(n))
	total := b.unfinished.Add(int64(n))
	if total > b.cfg.UnfinishedMaxBytes {
		b.closeGreediest()
		s.conn.awaitClosing()
	}
	if s.conn.overLimit.Load() {
		return errGone
	}
	return nil
}

// returnBytes subtracts n bytes that the stream no longer uses.
func (s *clientStream) returnBytes(n int) {
	s.held -= int64(n)
	s.conn.unfinished.Add(int64(-n))
	s.conn.broker.unfinished.Add(int64(-n))
}

// returnAllBytes subtracts everything that takeBytes has counted for the request.
func (s *clientStream) returnAllBytes() {
	if s.held > 0 {
		s.returnBytes(int(s.held))
	}
}

// closeGreediest finds the tenant that holds the most bytes and closes that tenant's largest
// connection. Connections that are already being closed are ignored. If the remaining connections
// are within the limit, closeGreediest does nothing.
func (b *Broker) closeGreediest() {
	use := b.measureUnfinished()
	if use.total <= b.cfg.UnfinishedMaxBytes {
		return
	}
	greediest := slices.MaxFunc(use.conns, use.compare)
	greediest.closeOverLimit(transport.CodeLimit, "max bytes of unfinished frames exceeded")
}

// unfinishedUse is a snapshot of who holds unfinished bytes, without the connections that are
// already being closed.
type unfinishedUse struct {
	conns    []*conn
	byTenant map[string]int64
	total    int64
}

func (b *Broker) measureUnfinished() unfinishedUse {
	use := unfinishedUse{byTenant: make(map[string]int64)}
	b.mu.Lock()
	defer b.mu.Unlock()
	for c := range b.open {
		if n := c.unfinished.Load(); n > 0 && !c.overLimit.Load() {
			use.conns = append(use.conns, c)
			use.byTenant[c.tenantName()] += n
			use.total += n
		}
	}
	return use
}

// compare orders connections by the bytes of their tenants, and then by their own.
func (u unfinishedUse) compare(x, y *conn) int {
	if order := cmp.Compare(u.byTenant[x.tenantName()], u.byTenant[y.tenantName()]); order != 0 {
		return order
	}
	return cmp.Compare(x.unfinished.Load(), y.unfinished.Load())
}

// awaitClosing waits until the tenant's connections that are being closed have freed their memory.
// Otherwise a tenant could exceed the limit again with every new connection.
func (c *conn) awaitClosing() {
	closing := c.closingConnsOfTenant()
	expired := time.After(maxClosingWait)
	for _, other := range closing {
		select {
		case <-other.readersEnded:
		case <-c.gone:
			return
		case <-expired:
			return
		}
	}
}

// closingConnsOfTenant returns the connections of c's tenant that are being closed but still hold
// unfinished bytes. c itself may be among them.
func (c *conn) closingConnsOfTenant() []*conn {
	c.broker.mu.Lock()
	defer c.broker.mu.Unlock()
	var closing []*conn
	for other := range c.broker.open {
		stillFreeing := other.overLimit.Load() && other.unfinished.Load() > 0
		if stillFreeing && other.tenantName() == c.tenantName() {
			closing = append(closing, other)
		}
	}
	return closing
}

// An unreadMeter is the receiving side of a client's QUIC stream. Once the client has ended the
// stream, the meter charges the bytes that are still unread to the connection.
//
// Flow control alone does not limit that memory. When a stream is reset, QUIC lets the client send
// as much again, but keeps the unread data for as long as the stream exists. A client could fill
// and reset one stream after the other while the broker is not reading them.
//
// So the broker closes a connection whose ended streams hold more than its receive window. A client
// that ends its streams in order never gets there, because their data counts in that window.
type unreadMeter struct {
	receiver
	counted io.Reader // reads from receiver
	conn    *conn

	mu        sync.Mutex
	read      int64 // bytes read, plus the size of the buffer of a Read in progress
	finalSize int64 // length of the stream; 0 until the client has ended it
	released  bool  // QUIC no longer keeps the data
	charged   int64 // this stream's part of conn.unread
}

func newUnreadMeter(c *conn, recv receiver) *unreadMeter {
	m := &unreadMeter{receiver: recv, counted: c.quic.CountedReader(recv), conn: c}
	recv.SetReceiveFinalSizeCallback(m.setFinalSize)
	return m
}

// Read reads from the stream. It counts all of p as read beforehand, because QUIC gives the client
// new credit before Read returns. The charge must never include bytes that have left the window.
func (m *unreadMeter) Read(p []byte) (int, error) {
	m.addRead(len(p))
	n, err := m.counted.Read(p)
	m.addRead(n - len(p))
	return n, err
}

func (m *unreadMeter) addRead(n int) {
	m.mu.Lock()
	m.read += int64(n)
	m.updateCharge()
	m.mu.Unlock()
}

// setFinalSize is called by QUIC's event loop, and must not block.
func (m *unreadMeter) setFinalSize(size int64) {
	m.mu.Lock()
	m.finalSize = size
	m.updateCharge()
	m.mu.Unlock()

	c := m.conn
	if c.unread.Load() > c.quic.ReceiveWindow() && !c.overLimit.Load() {
		go c.closeOverLimit(transport.CodeLimit, "max unread bytes of ended streams exceeded")
	}
}

// release ends the charge. The caller has ended the stream in a way that makes QUIC forget it.
func (m *unreadMeter) release() {
	m.mu.Lock()
	m.released = true
	m.updateCharge()
	m.mu.Unlock()
}

// updateCharge brings conn.unread up to date. The caller must hold m.mu.
func (m *unreadMeter) updateCharge() {
	unread := max(0, m.finalSize-m.read)
	if m.released {
		unread = 0
	}
	if unread != m.charged {
		m.conn.unread.Add(unread - m.charged)
		m.charged = unread
	}
}

// UnreadAllowance returns how much memory the unread data of a connection may take. It is what a receive
// window takes when it is filled with full packets.
func UnreadAllowance(receiveWindow int64) int64 { return receiveWindow * 3 / 2 }

// CloseMostUnread frees the memory that QUIC holds for unread data. Call it when memory is short. Data
// that came in small pieces takes more than the limits in Config explain; see endpoint.Conn.UnreadMemory.
//
// It finds the connections that are over their UnreadAllowance. If together they are over by more than
// tolerated bytes, it closes those of the tenant that is furthest over. Connections that have not
// authenticated count as one tenant.
//
// A closed connection still counts until it has ended, so that a second call does not blame another
// tenant for its memory.
func (b *Broker) CloseMostUnread(tolerated int64) {
	over := make(map[string][]*conn) // by tenant
	excess := make(map[string]int64) // by tenant, in bytes
	var total int64
	for _, c := range b.openConns() {
		if n := c.quic.UnreadMemory() - UnreadAllowance(c.quic.ReceiveWindow()); n > 0 {
			tenant := c.tenantName()
			over[tenant] = append(over[tenant], c)
			excess[tenant] += n
			total += n
		}
	}
	if len(over) == 0 || total <= tolerated {
		return
	}
	worst := slices.MaxFunc(slices.Collect(maps.Keys(over)), func(x, y string) int {
		return cmp.Compare(excess[x], excess[y])
	})
	for _, c := range over[worst] {
		c.closeOverLimit(transport.CodeLimit, "max memory for unread data exceeded")
	}
}
