package broker

import (
	"errors"
	"io"
	"os"
	"time"

	"github.com/quic-go/quic-go"

	"felix/internal/transport"
	"felix/internal/wire"
)

// These errors end one stream but leave the connection open.
type (
	// A refusal ends the stream after an error message, or after a publish_error if request is set.
	// A publish-only stream has no replies, so its client sees only the code.
	refusal struct {
		code    transport.ApplicationErrorCode
		message string
		request *uint64
	}
	// A violation resets both directions without a message, because the broker cannot tell what the
	// client meant.
	violation struct {
		code transport.ApplicationErrorCode
		err  error
	}
)

func (r *refusal) Error() string   { return r.message }
func (v *violation) Error() string { return v.err.Error() }

var (
	// errFinished ends a stream whose last request has been answered, as the protocol demands.
	errFinished = errors.New("finished")
	// errGone means that the connection has ended or is being closed.
	errGone = errors.New("connection ended")
	// errReply means that a reply could not be written.
	errReply = errors.New("client stopped reading replies")
)

func protocolError(err error) error { return &violation{transport.CodeProtocol, err} }

// end writes the outstanding replies and closes both directions of the stream. cause decides
// whether the stream is finished normally, refused with a message, or reset.
func (s *clientStream) end(cause error) {
	if slow := s.tooSlow.Load(); slow != nil && errors.Is(cause, os.ErrDeadlineExceeded) {
		s.conn.broker.warn("stream ended", "remote", s.conn.remote, "tenant", s.conn.tenantName(), "cause", slow.message)
		cause = slow
	}
	var refused *refusal
	var invalid *violation
	switch {
	case errors.Is(cause, io.EOF):
		// The client has ended the stream. Ending our side tells the client that we read
		// everything.
		s.finish()
	case errors.Is(cause, errFinished):
		s.finish()
		s.awaitEnd()
	case errors.As(cause, &refused):
		s.refuse(refused)
	case errors.As(cause, &invalid):
		s.logReset(cause)
		s.reset(invalid.code)
	case errors.Is(cause, io.ErrUnexpectedEOF):
		s.logReset(cause)
		s.reset(transport.CodeProtocol)
	case errors.Is(cause, os.ErrDeadlineExceeded):
		// The broker is shutting down. The sending side stays open until the connection closes,
		// because ending it would tell the client that we read everything.
		_, _ = s.replies.drain() // there is nobody to report an error to
		s.recv.CancelRead(quic.StreamErrorCode(transport.CodeShutdown))
	default: // the client stopped reading replies, or the connection has ended
		s.reset(transport.CodeDone)
	}
}

func (s *clientStream) logReset(cause error) {
	s.conn.broker.cfg.Logger.Debug("stream reset", "remote", s.conn.remote, "cause", cause)
}

// finish writes the outstanding replies and ends the sending side.
func (s *clientStream) finish() {
	if s.send == nil {
		return
	}
	if _, err := s.replies.drain(); err != nil {
		s.send.CancelWrite(quic.StreamErrorCode(transport.CodeDone))
		return
	}
	s.send.Close()
}

// refuse tells the client why the stream ends, and ends both directions.
func (s *clientStream) refuse(r *refusal) {
	if r.request != nil {
		s.replies.add(wire.PublishError{RequestID: *r.request, Message: r.message})
	} else {
		s.replies.add(wire.Error{Message: r.message})
	}
	s.recv.CancelRead(quic.StreamErrorCode(r.code))
	s.finish()
}

// resetLinger is how long reset waits between writing the last replies and resetting the stream.
const resetLinger = 200 * time.Millisecond

// reset writes the outstanding replies and resets both directions.
func (s *clientStream) reset(code transport.ApplicationErrorCode) {
	s.recv.CancelRead(quic.StreamErrorCode(code))
	if s.send == nil {
		return
	}
	if hadReplies, err := s.replies.drain(); hadReplies && err == nil {
		// A reset makes the client discard received data that it has not read. The requests before
		// the invalid one were good, so give the client time to read their replies.
		select {
		case <-time.After(resetLinger):
		case <-s.conn.gone:
		}
	}
	s.send.CancelWrite(quic.StreamErrorCode(code))
	s.wasReset = true
}

// finishTimeout limits the wait for the client to end its side, after the broker has ended its own.
const finishTimeout = 5 * time.Second

// awaitEnd waits until the client ends its side. If the client sends more data or takes longer than
// finishTimeout, awaitEnd tells it to stop.
func (s *clientStream) awaitEnd() {
	s.conn.setReadDeadline(s, time.Now().Add(finishTimeout))
	if err := s.in.Fill(1); !errors.Is(err, io.EOF) {
		s.recv.CancelRead(quic.StreamErrorCode(transport.CodeDone))
	}
}
