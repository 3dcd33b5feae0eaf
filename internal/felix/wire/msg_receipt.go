package wire

const (
	typePublishReceipt = "publish_receipt"
	typeRefusalReceipt = "refusal_receipt"
	typeEventReceipt   = "event_receipt"
	typeUnsubscribe    = "unsubscribe"
)

// PublishReceipt counts all publishes without acks that the broker has read from one QUIC stream. It is the last
// reply of a broker that stops, and precedes MessageExpired. It extends version 1 of the protocol, so a broker sends it only on a stream
// with Auth.Notices, and only if there were such publishes.
//
// If the broker has granted Auth.Resumes to a stream with a Series, it sends a receipt whenever it has read such publishes, even
// ahead of earlier acks. The counts then run on through all streams with Auth.Refusals that follow. The client writes nothing
// to such a stream before the broker has said one of two things:
//
//   - An Error with MessageForgotten, which ends the stream.
//   - A PublishError for each refusal that the client has not read, and then a receipt with Resumed. All other publishes within
//     its Bytes have succeeded, and the client writes again what follows them. If the next frame has ended the earlier stream,
//     the broker ends this one in the same way.
type PublishReceipt struct {
	Batches  uint64
	Messages uint64 // in those batches
	// Bytes is the length of the frames after the Auth that the broker has executed. It is sent only with Auth.Resumes.
	Bytes   uint64
	Resumed bool
}

// MessageForgotten answers Auth.Refusals if the broker cannot tell the outcome of the earlier publishes.
const MessageForgotten = "the broker has restarted, or has forgotten the publishes of the lost connection"

// Type returns "publish_receipt".
func (PublishReceipt) Type() string { return typePublishReceipt }

func (m PublishReceipt) appendFields(dst []byte) []byte {
	dst = appendUintField(dst, fieldBatches, m.Batches)
	dst = appendUintField(dst, fieldMessages, m.Messages)
	return appendOptBoolField(appendOptCountField(dst, fieldBytes, m.Bytes), fieldResumed, m.Resumed)
}

func parsePublishReceipt(d *decoder) PublishReceipt {
	return PublishReceipt{
		Batches:  d.uint64(fieldBatches),
		Messages: d.uint64(fieldMessages),
		Bytes:    d.optCount(fieldBytes),
		Resumed:  d.optBool(fieldResumed),
	}
}

// RefusalReceipt counts the refused publishes of a Series whose replies the client has read, so that the broker can forget them.
// A client sends it between its publishes if the broker has granted Auth.Resumes. It has no reply.
type RefusalReceipt struct{ Refusals uint64 }

// Type returns "refusal_receipt".
func (RefusalReceipt) Type() string { return typeRefusalReceipt }

func (m RefusalReceipt) appendFields(dst []byte) []byte {
	return appendUintField(dst, fieldRefusals, m.Refusals)
}

// EventReceipt says how many bytes the client has read from the event streams of a subscription, without their hellos. The broker
// keeps the rest, and a Subscribe with a Handover gets it on a new event stream, which may begin in the middle of a frame.
//
// It extends version 1 of the protocol, so a client sends it only after Subscribed.Resumes. It goes on any control stream of the
// subscription's connection, may be repeated, and has no reply. It is due after EventReceiptBytes at the latest.
type EventReceipt struct {
	SubscriptionID uint64
	Bytes          uint64
}

// EventReceiptBytes is how much a client may read before it sends an EventReceipt.
const EventReceiptBytes = 64 << 10

// Type returns "event_receipt".
func (EventReceipt) Type() string { return typeEventReceipt }

func (m EventReceipt) appendFields(dst []byte) []byte {
	return appendUintField(appendUintField(dst, fieldSubscriptionID, m.SubscriptionID), fieldBytes, m.Bytes)
}

// Unsubscribe ends the subscription of a Series, if there is one, and is answered with OK. It is for a client that has lost the
// connection on which it could stop the event stream, and needs the grant of Auth.Resumes.
type Unsubscribe struct{ Series string }

// Type returns "unsubscribe".
func (Unsubscribe) Type() string { return typeUnsubscribe }

func (m Unsubscribe) appendFields(dst []byte) []byte {
	return appendTextField(dst, fieldSeries, m.Series)
}
