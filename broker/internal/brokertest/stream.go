package brokertest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"reflect"
	"testing"
	"time"

	"github.com/quic-go/quic-go"

	"felix/broker"
	"felix/client/endpoint"
	"felix/internal/felix/wire"
)

// waitTimeout is how long Net.Events and Stream.WantStopped wait for the broker.
const waitTimeout = time.Minute

// Stream is the client's side of a QUIC stream to the broker under test. It lets a test send raw
// protocol frames and assert on the replies.
//
// Only the methods Frame and Batch return errors. All others fail the test on an unexpected result,
// so they must be called on the test's goroutine. A typical exchange on the Net n is:
//
//	s := n.Control(n.Dial())
//	s.PublishAcked(1, Demo, "hello")
//	s.Want(wire.PublishAck{RequestID: 1, OK: true})
type Stream struct {
	TB testing.TB
	// Exactly one of Bidi, Send and Uni is set.
	Bidi *quic.Stream        // a bidirectional stream
	Send *quic.SendStream    // a publish-only stream
	Uni  *quic.ReceiveStream // an event stream, on which the broker sends messages

	Recv io.Reader // Bidi or Uni; nil on a publish-only stream
}

// Raw writes the bytes as they are, without adding a frame header.
func (s *Stream) Raw(b []byte) {
	s.TB.Helper()
	if _, err := s.sender().Write(b); err != nil {
		s.TB.Fatalf("write: %v", err)
	}
}

// Message writes a JSON message.
func (s *Stream) Message(m wire.Message) {
	s.TB.Helper()
	s.Raw(wire.AppendMessage(nil, m))
}

// Publish writes the payloads as one binary batch that the broker does not acknowledge.
func (s *Stream) Publish(scope broker.Scope, payloads ...string) {
	s.TB.Helper()
	s.Raw(Batch(scope, payloads...))
}

// PublishAcked is like Publish, but asks for an acknowledgement with the request id given.
func (s *Stream) PublishAcked(id uint64, scope broker.Scope, payloads ...string) {
	s.TB.Helper()
	b := wire.PublishBatch{
		Acked:     true,
		RequestID: id,
		AckMode:   wire.AckPerBatch,
		Scope:     scope,
		Payloads:  Bytes(payloads),
	}
	s.Raw(b.Append(nil))
}

// CloseSend closes the write side of the stream.
func (s *Stream) CloseSend() {
	s.TB.Helper()
	if err := s.sender().Close(); err != nil {
		s.TB.Fatalf("close: %v", err)
	}
}

// sender returns the write side of the stream.
func (s *Stream) sender() sender {
	if s.Bidi != nil {
		return s.Bidi
	}
	return s.Send
}

// sender is the write side of a bidirectional or unidirectional QUIC stream.
type sender interface {
	io.WriteCloser
	Context() context.Context // done when the client closes the write side or the broker stops reading
}

// Batch returns the frame that Stream.Publish writes.
func Batch(scope broker.Scope, payloads ...string) []byte {
	b := wire.PublishBatch{Scope: scope, Payloads: Bytes(payloads)}
	return b.Append(nil)
}

// Bytes converts payloads to byte slices.
func Bytes(payloads []string) [][]byte {
	out := make([][]byte, len(payloads))
	for i, p := range payloads {
		out[i] = []byte(p)
	}
	return out
}

// Frame reads one frame of any kind. It blocks until the frame has arrived.
func (s *Stream) Frame() (wire.Header, []byte, error) {
	return wire.ReadFrame(s.Recv, wire.DefaultMaxFrameBytes)
}

// Next reads one reply and returns it as a Message or a PublishAck.
func (s *Stream) Next() any {
	s.TB.Helper()
	h, body, err := s.Frame()
	if err != nil {
		s.TB.Fatalf("read reply: %v", err)
	}
	if h.Flags == wire.FlagPublishAck {
		ack, err := wire.ParsePublishAck(body)
		if err != nil {
			s.TB.Fatalf("publish ack: %v", err)
		}
		return ack
	}
	if h.Flags != 0 {
		s.TB.Fatalf("reply with flags %s", h.Flags)
	}
	m, err := wire.ParseMessage(body)
	if err != nil {
		s.TB.Fatalf("reply: %v", err)
	}
	return m
}

// Batch reads one frame from an event stream, and returns the published messages in it.
func (s *Stream) Batch() (wire.EventBatch, error) {
	h, body, err := s.Frame()
	if err != nil {
		return wire.EventBatch{}, err
	}
	return wire.ParseEventBatch(h.Flags, body, nil)
}

// Want fails the test unless the next reply equals want.
func (s *Stream) Want(want any) {
	s.TB.Helper()
	if got := s.Next(); !reflect.DeepEqual(got, want) {
		s.TB.Fatalf("got reply %#v, want %#v", got, want)
	}
}

// WantEvents reads event frames and fails the test unless they carry exactly the wanted payloads,
// in order. If offset is not nil, it also checks that the events are numbered consecutively from
// *offset, and advances *offset past them.
func (s *Stream) WantEvents(offset *uint64, want ...string) {
	s.TB.Helper()
	seen := 0
	for seen < len(want) {
		b, err := s.Batch()
		if err != nil {
			s.TB.Fatalf("after %d of %d events: %v", seen, len(want), err)
		}
		if offset != nil {
			if !b.HasOffset || b.BaseOffset != *offset {
				s.TB.Fatalf("event %d: base offset %d (present: %v), want %d",
					seen, b.BaseOffset, b.HasOffset, *offset)
			}
			*offset += uint64(len(b.Payloads))
		}
		for _, got := range b.Payloads {
			if seen == len(want) {
				s.TB.Fatalf("event %d of %d: got %.40q, want no more events", seen, len(want), got)
			}
			if string(got) != want[seen] {
				s.TB.Fatalf("event %d of %d: got %.40q, want %.40q", seen, len(want), got, want[seen])
			}
			seen++
		}
	}
}

// WantEnd fails the test unless the broker ends the stream without further frames.
func (s *Stream) WantEnd() {
	s.TB.Helper()
	if _, _, err := s.Frame(); !errors.Is(err, io.EOF) {
		s.TB.Fatalf("got %v, want the end of the stream", err)
	}
}

// WantReset fails the test unless the broker resets the stream with this code.
func (s *Stream) WantReset(code endpoint.Code) {
	s.TB.Helper()
	h, _, err := s.Frame()
	WantStreamError(s.TB, err, code, fmt.Sprintf("read of a stream (flags %s)", h.Flags))
}

// WantStopped fails the test unless the broker stops reading the stream with this code within a
// minute.
func (s *Stream) WantStopped(code endpoint.Code) {
	s.TB.Helper()
	ctx := s.sender().Context()
	select {
	case <-ctx.Done():
		WantStreamError(s.TB, context.Cause(ctx), code, "stop")
	case <-time.After(waitTimeout):
		s.TB.Fatalf("the stream was not stopped, want code %d", code)
	}
}

// WantStreamError fails the test unless err is a stream error that the broker sent with this code. op
// names the operation in the failure message.
func WantStreamError(tb testing.TB, err error, code endpoint.Code, op string) {
	tb.Helper()
	var streamErr *quic.StreamError
	fromBroker := errors.As(err, &streamErr) && streamErr.Remote
	if !fromBroker || streamErr.ErrorCode != quic.StreamErrorCode(code) {
		tb.Fatalf("%s: got %v, want the broker's error code %d", op, err, code)
	}
}
