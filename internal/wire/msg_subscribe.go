package wire

// This file defines the JSON messages that set up a subscription. The client sends Subscribe, and
// the broker replies with Subscribed or SubscribeCursorError:
//
//	client: {"type":"subscribe","tenant_id":"t1","namespace":"default","stream":"demo"}
//	broker: {"type":"subscribed","subscription_id":3}
//
// The payloads arrive on a separate QUIC stream, which begins with EventStreamHello.

const (
	typeSubscribe            = "subscribe"
	typeSubscribed           = "subscribed"
	typeSubscribeCursorError = "subscribe_cursor_error"
	typeEventStreamHello     = "event_stream_hello"
)

// Subscribe asks the broker to deliver the payloads of a stream.
type Subscribe struct {
	Scope          Scope
	SubscriptionID *uint64 // if nil, the broker chooses the id
	Start          *Start  // nil means StartLatest
}

// Type returns "subscribe".
func (Subscribe) Type() string { return typeSubscribe }

func (m Subscribe) appendFields(dst []byte) []byte {
	dst = appendScopeFields(dst, m.Scope, fieldStream)
	dst = appendOptUintField(dst, fieldSubscriptionID, m.SubscriptionID)
	return appendStartField(dst, m.Start)
}

func parseSubscribe(d *decoder) Subscribe {
	return Subscribe{
		Scope:          d.scope(fieldStream),
		SubscriptionID: d.optUint64(fieldSubscriptionID),
		Start:          parseStart(d),
	}
}

// Subscribed confirms a Subscribe. The broker then starts delivering payloads.
type Subscribed struct {
	SubscriptionID uint64
}

// Type returns "subscribed".
func (Subscribed) Type() string { return typeSubscribed }

func (m Subscribed) appendFields(dst []byte) []byte {
	return appendUintField(dst, fieldSubscriptionID, m.SubscriptionID)
}

// SubscribeCursorError rejects a Subscribe whose start offset, the cursor, is not available.
type SubscribeCursorError struct {
	Reason    string // CursorTooOld or CursorInFuture
	Requested uint64 // the offset that the client asked for
	Available uint64 // the nearest valid offset
}

// Values of SubscribeCursorError.Reason.
const (
	CursorTooOld   = "too_old"   // the broker no longer has the payload at that offset
	CursorInFuture = "in_future" // the stream has not reached that offset yet
)

// Type returns "subscribe_cursor_error".
func (SubscribeCursorError) Type() string { return typeSubscribeCursorError }

func (m SubscribeCursorError) appendFields(dst []byte) []byte {
	dst = appendTextField(dst, fieldReason, m.Reason)
	dst = appendUintField(dst, fieldRequested, m.Requested)
	return appendUintField(dst, fieldAvailable, m.Available)
}

func parseSubscribeCursorError(d *decoder) SubscribeCursorError {
	return SubscribeCursorError{
		Reason:    d.text(fieldReason),
		Requested: d.uint64(fieldRequested),
		Available: d.uint64(fieldAvailable),
	}
}

// EventStreamHello is the first frame of the QUIC stream on which the broker sends the payloads of
// a subscription.
type EventStreamHello struct {
	SubscriptionID uint64
}

// Type returns "event_stream_hello".
func (EventStreamHello) Type() string { return typeEventStreamHello }

func (m EventStreamHello) appendFields(dst []byte) []byte {
	return appendUintField(dst, fieldSubscriptionID, m.SubscriptionID)
}
