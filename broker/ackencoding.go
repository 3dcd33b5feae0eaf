package broker

import "felix/internal/wire"

// An ackRequest says that the client wants a reply to a publish, and in which form. The zero value
// means that it wants none.
type ackRequest struct {
	form ackForm
	id   uint64 // the client's number for the publish
}

// An ackForm is the encoding of the reply to a publish. It matches the encoding of the publish.
type ackForm uint8

const (
	noAck ackForm = iota
	binaryAck
	jsonAck
)

// append appends the encoded reply to dst: an ack if failure is "", and otherwise an error with
// that text. If the client wants no reply, it appends nothing.
func (a ackRequest) append(dst []byte, failure string) []byte {
	ok := failure == ""
	switch a.form {
	case binaryAck:
		return wire.PublishAck{RequestID: a.id, Err: failure, OK: ok}.Append(dst)
	case jsonAck:
		if ok {
			return wire.AppendMessage(dst, wire.PublishOK{RequestID: a.id})
		}
		return wire.AppendMessage(dst, wire.PublishError{RequestID: a.id, Message: failure})
	default:
		return dst
	}
}
