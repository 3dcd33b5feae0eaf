package broker

import (
	"sync"

	"felix/internal/transport"
)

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
	conn *conn

	mu        sync.Mutex
	read      int64 // bytes read, plus the size of the buffer of a Read in progress
	finalSize int64 // length of the stream; 0 until the client has ended it
	released  bool  // QUIC no longer keeps the data
	charged   int64 // this stream's part of conn.unread
}

func newUnreadMeter(c *conn, recv receiver) *unreadMeter {
	m := &unreadMeter{receiver: recv, conn: c}
	recv.SetReceiveFinalSizeCallback(m.setFinalSize)
	return m
}

// Read reads from the stream. It counts all of p as read beforehand, because QUIC gives the client
// new credit before Read returns. The charge must never include bytes that have left the window.
func (m *unreadMeter) Read(p []byte) (int, error) {
	m.addRead(len(p))
	n, err := m.receiver.Read(p)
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
