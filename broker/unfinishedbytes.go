package broker

import (
	"cmp"
	"slices"
	"time"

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
	smallBody = largeReadBuffer
	// maxInitialBuffer limits the memory that is allocated for a frame when only its header has
	// arrived. A batch of 64 payloads of 4 KiB fits, so it is never copied to a larger buffer.
	maxInitialBuffer = 512 << 10
	// bufferGrowth is the factor by which the buffer grows each time the client has filled it. So at
	// most an eighth of a large frame is copied, and the client has sent at least an eighth of the
	// memory that the broker uses for the frame.
	bufferGrowth = 8
)

// readBatch reads a body of n bytes into a new batch. It allocates memory step by step as the data
// arrives.
func (s *clientStream) readBatch(n int) (*batch, error) {
	pool := &s.conn.broker.pool
	size := min(n, maxInitialBuffer)
	if n > smallBody {
		if err := s.takeBytes(size); err != nil {
			return nil, err
		}
	}
	b := pool.get(size)
	have := 0
	for {
		if err := s.in.body(b.body(size)[have:]); err != nil {
			b.release()
			return nil, err
		}
		if size == n {
			return b, nil
		}
		have = size
		size = min(n, bufferGrowth*size)
		if err := s.takeBytes(size); err != nil {
			b.release()
			return nil, err
		}
		larger := pool.get(size)
		copy(larger.body(size), b.body(have))
		b.release()
		s.returnBytes(have)
		b = larger
	}
}

// takeBytes charges n bytes that the stream is about to allocate against the limit, until
// returnBytes is called or the request ends. If the limit is exceeded, takeBytes closes a
// connection, possibly the stream's own.
//
// Closing a connection takes time, during which its streams keep running. For those streams
// takeBytes returns errGone, and the caller must not allocate.
func (s *clientStream) takeBytes(n int) error {
	s.held += int64(n)
	s.conn.unfinished.Add(int64(n))
	if b := s.conn.broker; b.unfinished.Add(int64(n)) > b.cfg.UnfinishedMaxBytes {
		b.closeGreediest()
		s.conn.awaitClosing()
	}
	if s.conn.overLimit.Load() {
		return errGone
	}
	return nil
}

// maxClosingWait limits the wait in awaitClosing. Closing usually takes milliseconds.
const maxClosingWait = 5 * time.Second

// awaitClosing waits until the tenant's connections that are being closed have freed their memory.
// Otherwise a tenant could exceed the limit again with every new connection.
func (c *conn) awaitClosing() {
	var closing []*conn
	c.broker.mu.Lock()
	for other := range c.broker.open {
		if other.overLimit.Load() && other.unfinished.Load() > 0 && other.tenantName() == c.tenantName() {
			closing = append(closing, other)
		}
	}
	c.broker.mu.Unlock()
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
	var total int64
	byTenant := make(map[string]int64)
	var conns []*conn
	b.mu.Lock()
	for c := range b.open {
		if n := c.unfinished.Load(); n > 0 && !c.overLimit.Load() {
			total += n
			byTenant[c.tenantName()] += n
			conns = append(conns, c)
		}
	}
	b.mu.Unlock()
	if total <= b.cfg.UnfinishedMaxBytes {
		return
	}
	greediest := slices.MaxFunc(conns, func(x, y *conn) int {
		return cmp.Or(
			cmp.Compare(byTenant[x.tenantName()], byTenant[y.tenantName()]),
			cmp.Compare(x.unfinished.Load(), y.unfinished.Load()),
		)
	})
	greediest.closeOverLimit(transport.CodeLimit, "max bytes of unfinished frames exceeded")
}
