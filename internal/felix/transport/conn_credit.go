package transport

import (
	"fmt"
	"reflect"
	"sync"

	"github.com/quic-go/quic-go"
)

// A peer grants credit as its application reads, so credit is the only sign of reading that QUIC gives.
// quic-go has no API for it. The functions here read private fields, as UnreadMemory does. With a
// version of quic-go that lacks them, they report no credit, Listen warns, and TestCreditFields fails.

// UniStreamCredit returns how many more unidirectional streams the peer allows. A stream's credit
// comes back when the peer has read it to its end or has stopped it, and with some peers later.
func (c *Conn) UniStreamCredit() int64 {
	if creditFieldsError() != nil {
		return 0
	}
	const idStep = 4 // between two streams of one kind (RFC 9000, section 2.1)
	table := private(private(reflect.ValueOf(c.Conn), "streamsMap"), "outgoingUniStreams")
	defer lock(table).Unlock()
	return (private(table, "maxStream").Int() + idStep - private(table, "nextStream").Int()) / idStep
}

// A SendStream is a quic.SendStream that can tell whether the peer has room for more.
type SendStream struct {
	*quic.SendStream
	mutex sync.Locker // quic-go's; guards flow
	flow  flowController
}

type flowController interface {
	IsBlocked() bool
	IsConnectionBlocked() bool
}

// NewSendStream wraps s.
func NewSendStream(s *quic.SendStream) *SendStream {
	wrapped := &SendStream{SendStream: s}
	if creditFieldsError() == nil {
		wrapped.mutex = lock(reflect.ValueOf(s))
		defer wrapped.mutex.Unlock()
		wrapped.flow = private(reflect.ValueOf(s), "flowController").Interface().(flowController)
	}
	return wrapped
}

// HasCredit reports whether the peer's windows for the stream and for the connection both have room.
// It may be called during a Write.
func (s *SendStream) HasCredit() bool {
	if s.flow == nil {
		return false
	}
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return !s.flow.IsBlocked() && !s.flow.IsConnectionBlocked()
}

// Acked reports whether the peer has acked all that was written. It may be called during a Write.
func (s *SendStream) Acked() bool {
	if s.flow == nil {
		return false
	}
	s.mutex.Lock()
	defer s.mutex.Unlock()
	stream := reflect.ValueOf(s.SendStream)
	unsent := private(stream, "dataForWriting").Len() > 0 || !private(stream, "nextFrame").IsNil()
	dropped := !private(stream, "resetErr").IsNil() || !private(stream, "shutdownErr").IsNil()
	return !unsent && !dropped && private(stream, "numOutstandingFrames").Int() == 0 && private(stream, "retransmissionQueue").Len() == 0
}

// creditFieldsError says why credit cannot be read in this version of quic-go, or is nil.
var creditFieldsError = sync.OnceValue(func() error {
	var c fieldCheck
	table := c.private(c.private(reflect.TypeFor[*quic.Conn](), "streamsMap"), "outgoingUniStreams")
	c.mutex(table)
	c.is(c.private(table, "maxStream"), reflect.Int64)
	c.is(c.private(table, "nextStream"), reflect.Int64)
	stream := reflect.TypeFor[*quic.SendStream]()
	c.mutex(stream)
	c.is(c.private(stream, "dataForWriting"), reflect.Slice)
	c.is(c.private(stream, "resetErr"), reflect.Pointer)
	c.is(c.private(stream, "shutdownErr"), reflect.Interface)
	c.is(c.private(stream, "nextFrame"), reflect.Pointer)
	c.is(c.private(stream, "numOutstandingFrames"), reflect.Int64)
	c.is(c.private(stream, "retransmissionQueue"), reflect.Slice)
	if flow := c.private(stream, "flowController"); c.err == nil && !flow.Implements(reflect.TypeFor[flowController]()) {
		return fmt.Errorf("%v does not say whether it is blocked", flow)
	}
	return c.err
})
