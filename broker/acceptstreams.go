package broker

import (
	"sync"

	"github.com/quic-go/quic-go"

	"felix/internal/fifo"
	"felix/internal/transport"
)

// maxAuthenticating limits how many streams of a connection may authenticate at the same time.
const maxAuthenticating = 16

// An authQueue holds the new streams of a connection until it is their turn to authenticate. A
// waiting stream has neither a goroutine nor buffers, so that opening many costs the broker little.
// It is accepted from QUIC at once all the same, so that its unreadMeter sees a reset.
type authQueue struct {
	mu             sync.Mutex
	waiting        fifo.Queue[waitingStream]
	authenticating int // maxAuthenticating at most
}

// A waitingStream holds the two directions of a stream that has not been served yet.
type waitingStream struct {
	recv *unreadMeter
	send *quic.Stream // nil if the client only publishes
}

// acceptBidi accepts the streams on which the broker can reply, until the connection ends.
func (c *conn) acceptBidi() {
	for {
		s, err := c.quic.AcceptStream(c.quic.Context())
		if err != nil {
			return
		}
		c.enqueueStream(waitingStream{recv: newUnreadMeter(c, s), send: s})
	}
}

// acceptUni accepts the streams that only publish, until the connection ends.
func (c *conn) acceptUni() {
	for {
		s, err := c.quic.AcceptUniStream(c.quic.Context())
		if err != nil {
			return
		}
		c.enqueueStream(waitingStream{recv: newUnreadMeter(c, s)})
	}
}

func (c *conn) enqueueStream(s waitingStream) {
	c.auth.mu.Lock()
	defer c.auth.mu.Unlock()
	c.auth.waiting.Push(s)
	c.startWaitingStreams()
}

// endAuthentication lets the next stream authenticate. Each stream calls it once, whether it has
// succeeded or not.
func (c *conn) endAuthentication() {
	c.auth.mu.Lock()
	defer c.auth.mu.Unlock()
	c.auth.authenticating--
	c.startWaitingStreams()
}

// startWaitingStreams starts a goroutine for each stream whose turn has come. The caller must hold
// c.auth.mu.
func (c *conn) startWaitingStreams() {
	for c.auth.waiting.Len() > 0 && c.auth.authenticating < maxAuthenticating {
		s := c.auth.waiting.Pop()
		if !c.readers.add() { // the broker is shutting down, or the connection has ended
			s.cancel(transport.CodeShutdown)
			continue
		}
		c.auth.authenticating++
		go newClientStream(c, s.recv, s.send).serve()
	}
}

func (s waitingStream) cancel(code transport.ApplicationErrorCode) {
	s.recv.CancelRead(quic.StreamErrorCode(code))
	if s.send != nil {
		s.send.CancelWrite(quic.StreamErrorCode(code))
	}
	s.recv.release()
}
