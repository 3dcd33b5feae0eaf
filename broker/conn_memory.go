package broker

import (
	"cmp"
	"slices"
	"time"

	"felix/broker/internal/frames"
	"felix/internal/transport"
)

// This file enforces Config.UnfinishedMaxBytes, which stops clients from exhausting memory with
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
