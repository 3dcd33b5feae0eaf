package broker

import (
	"bytes"
	"context"
	"errors"
	"io"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"

	"felix/broker/internal/frames"
	"felix/internal/transport"
	"felix/internal/wire"
)

// A clientStream serves the requests on one QUIC stream that a client opened: authentication first,
// then publishes, subscribes and cache requests. A unidirectional stream is publish-only, because
// the broker cannot reply on it.
//
// One goroutine reads the requests, executes them and writes the replies, so an idle broker handles
// a publish and its ack without switching goroutines. While more requests are buffered, replies are
// collected into a single write.
//
// The methods that execute requests return an error only to end the stream, and the kind of error
// decides how it is closed. A failure that the stream survives is reported in a reply instead.
type clientStream struct {
	conn *conn
	recv *unreadMeter
	send *quic.Stream  // nil on a publish-only stream
	in   frames.Reader // reads recv

	replies replies // collects the replies and writes them to send
	scratch []byte  // buffer for small JSON bodies
	held    int64   // bytes that count against Config.UnfinishedMaxBytes; see takeBytes

	wasReset bool // the broker has reset both directions

	watched frames.Watch            // detects stalled frames; used only by Broker.watch
	tooSlow atomic.Pointer[refusal] // set when Broker.watch ends the stream of a slow client

	grant   *Grant // what the client's token allows; nil before authentication
	offsets bool   // the client wants event frames with base offsets

	routes    map[wire.Scope]*stream // cache of the streams that the client may publish to
	admission admissionWait          // state of a publish that is waiting for room
}

// receiver is the receiving side of a QUIC stream, bidirectional or unidirectional.
type receiver interface {
	io.Reader
	CancelRead(quic.StreamErrorCode)
	SetReadDeadline(time.Time) error
	SetReceiveFinalSizeCallback(func(int64))
}

func newClientStream(c *conn, recv *unreadMeter, send *quic.Stream) *clientStream {
	s := &clientStream{conn: c, recv: recv, send: send}
	cfg := &c.broker.cfg
	s.admission.admitted = make(chan struct{}, 1)
	s.replies.ackWait = cfg.AckWait
	s.replies.changed.L = &s.replies.mu
	if send != nil {
		s.replies.send = send // an interface holding a nil *quic.Stream would not be nil
	}
	s.in = frames.Reader{
		Src:        recv,
		MaxBytes:   min(authFrameBytes, cfg.MaxFrameBytes), // raised after authentication
		Wakeups:    &c.reads,
		BeforeRead: s.replies.flush,
	}
	if cfg.AckOnCommit && send != nil {
		// The fan-out completes acks from other goroutines. This stream's goroutine still writes
		// the replies, except while it is blocked.
		s.replies.ackOnCommit = true
		s.replies.readerWrites = true
		s.in.AfterRead = s.replies.takeOver
	}
	return s
}

// serve runs the stream until it ends. The caller has already added the stream to conn.readers and
// counted it as authenticating; serve undoes both.
func (s *clientStream) serve() {
	defer s.conn.readers.done()
	defer s.conn.removeStream(s)
	defer s.in.Close()
	defer s.returnAllBytes()
	if s.replies.ackOnCommit {
		// Replies may have to wait for a fan-out. The end of the connection ends these waits too.
		unhook := context.AfterFunc(s.conn.quic.Context(), s.replies.close)
		defer unhook()
		defer s.replies.close()
	}
	s.conn.addStream(s)
	cause := s.authenticateAndServe()
	s.end(cause)
	// QUIC keeps a stream until its last reply has arrived, which the client can put off for ever.
	// So the unread bytes of a stream that ended with a reply stay charged to the connection.
	if s.send == nil || s.wasReset {
		s.recv.release()
	}
}

// authenticateAndServe reads the stream for as long as possible, and returns why it must end.
func (s *clientStream) authenticateAndServe() error {
	s.conn.setReadDeadline(s, time.Now().Add(authTimeout))
	err := s.authenticate()
	s.conn.endAuthentication()
	if err != nil {
		return err
	}
	// Lift the limits on time and frame size that apply to unauthenticated clients.
	s.conn.setReadDeadline(s, time.Time{})
	s.in.MaxBytes = s.conn.broker.cfg.MaxFrameBytes
	return s.serveRequests()
}

// serveRequests executes frames until the stream ends. It always returns an error.
func (s *clientStream) serveRequests() error {
	for {
		h, err := s.in.Header()
		if err != nil {
			return headerError(err)
		}
		if err := s.execute(h); err != nil {
			return err
		}
		// Replies normally accumulate until s.in flushes them before its next Read. Flush early if
		// too many have accumulated.
		if s.replies.full() {
			err := s.replies.flush()
			s.replies.takeOver() // flush assumes that the reader blocks next, but it keeps running
			if err != nil {
				return err
			}
		}
		s.returnAllBytes()
	}
}

// headerError turns an invalid header into a violation: after such a header the broker cannot find
// the next frame. Other errors are returned unchanged.
func headerError(err error) error {
	switch {
	case errors.Is(err, wire.ErrFrameTooLarge):
		return &violation{code: transport.CodeLimit, err: err}
	case errors.Is(err, wire.ErrMagic), errors.Is(err, wire.ErrVersion):
		return protocolError(err)
	}
	return err
}

// jsonFrameFlags marks a frame whose body is a JSON message: none of the flags is set.
const jsonFrameFlags = 0

// execute reads the body of a frame and executes the request in it.
func (s *clientStream) execute(h wire.Header) error {
	switch h.Flags {
	case wire.FlagPublish, wire.FlagPublish | wire.FlagAcked:
		return s.publishBinary(h)
	case jsonFrameFlags:
		return s.executeMessage(h)
	}
	// The flags are unknown, or only a broker sends such frames.
	if err := s.in.Discard(h.Length); err != nil {
		return err
	}
	if s.send == nil {
		return protocolError(wire.ErrUnsupportedFlags)
	}
	s.replies.add(wire.Error{Message: "unsupported frame flags"})
	return nil
}

// executeMessage reads and executes a JSON message.
func (s *clientStream) executeMessage(h wire.Header) error {
	m, err := s.readMessage(h)
	if err != nil && !errors.Is(err, wire.ErrUnknownType) { // unknown types are refused below
		return err
	}
	switch m := m.(type) {
	case wire.Publish:
		return s.publishJSON(m.Scope, [][]byte{m.Payload}, m.RequestID, m.Ack)
	case wire.PublishMany:
		return s.publishJSON(m.Scope, m.Payloads, m.RequestID, m.Ack)
	}
	if s.send != nil { // all other requests need a reply
		switch m := m.(type) {
		case wire.Subscribe:
			return s.subscribe(m)
		case wire.CachePut:
			return s.cachePut(m)
		case wire.CacheGet:
			return s.cacheGet(m)
		case wire.Auth:
			return &refusal{code: transport.CodeProtocol, message: "auth already established"}
		}
	}
	return &refusal{code: transport.CodeProtocol, message: "unexpected message type"}
}

// readMessage reads and parses a JSON body. It returns wire.ErrUnknownType unchanged, and a
// violation for a body that does not parse.
func (s *clientStream) readMessage(h wire.Header) (wire.Message, error) {
	if h.Length <= smallBody {
		return s.readSmallMessage(h.Length)
	}
	return s.readLargeMessage(h.Length)
}

// readSmallMessage reads a body of n bytes into the stream's own buffer, and parses it.
func (s *clientStream) readSmallMessage(n int) (wire.Message, error) {
	if cap(s.scratch) < n {
		s.scratch = make([]byte, n)
	}
	body := s.scratch[:n]
	if err := s.in.Body(body); err != nil {
		return nil, err
	}
	return parseRequest(body)
}

// readLargeMessage reads a body of n bytes into a pooled buffer, and parses it. Both the body and
// the decoded message count against Config.UnfinishedMaxBytes.
func (s *clientStream) readLargeMessage(n int) (wire.Message, error) {
	b, err := s.readBatch(n)
	if err != nil {
		return nil, err
	}
	defer b.release()
	body := b.body(n)
	if err := s.takeBytes(estimateDecodedBytes(body)); err != nil {
		return nil, err
	}
	return parseRequest(body)
}

// estimateDecodedBytes estimates the memory that a JSON body needs once it is decoded. Text keeps
// about its length. Payloads in base64 become a quarter shorter, but each needs a slice header.
func estimateDecodedBytes(body []byte) int {
	const sliceHeaderBytes = 24
	commas := bytes.Count(body, []byte{','}) // one between any two payloads
	asText := len(body)
	asPayloads := len(body)/4*3 + sliceHeaderBytes*commas
	return max(asText, asPayloads)
}

// parseRequest parses a JSON body, with the errors that readMessage describes.
func parseRequest(body []byte) (wire.Message, error) {
	m, err := wire.ParseMessage(body)
	if err != nil && !errors.Is(err, wire.ErrUnknownType) {
		err = protocolError(err)
	}
	return m, err
}
