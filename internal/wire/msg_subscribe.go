package wire

import "fmt"

const (
	typeSubscribe            = "subscribe"
	typeSubscribed           = "subscribed"
	typeSubscribeCursorError = "subscribe_cursor_error"
	typeEventStreamHello     = "event_stream_hello"
)

// Subscribe asks the broker to deliver the payloads of a stream. The broker replies with Subscribed, or
// with SubscribeCursorError if the requested start is out of range.
type Subscribe struct {
	Scope          Scope   // tenant_id, namespace, stream
	SubscriptionID *uint64 // if nil, the broker chooses the id
	Start          *Start  // nil means StartLatest
}

// Subscribed confirms a Subscribe. The broker then starts delivering payloads.
type Subscribed struct {
	SubscriptionID uint64
}

// SubscribeCursorError rejects a Subscribe whose start offset (the "cursor") is not available.
type SubscribeCursorError struct {
	Reason string // CursorTooOld or CursorInFuture
	// Requested is the offset that the client asked for. Available is the nearest valid offset.
	Requested, Available uint64
}

// Values of SubscribeCursorError.Reason.
const (
	CursorTooOld   = "too_old"   // the broker no longer has the payload at that offset
	CursorInFuture = "in_future" // the stream has not reached that offset yet
)

// EventStreamHello is the first frame of the QUIC stream on which the broker sends the payloads of
// a subscription.
type EventStreamHello struct {
	SubscriptionID uint64
}

// Start selects the first payload of a subscription. The zero value selects the next payload to be
// published.
type Start struct {
	Kind StartKind
	// Offset is the position of the payload in the stream, counted from 0. It is used only with StartOffset.
	Offset uint64
}

// String returns "latest", "earliest" or, for example, "offset 41".
func (s Start) String() string {
	if s.Kind == StartOffset {
		return fmt.Sprintf("offset %d", s.Offset)
	}
	return s.Kind.String()
}

// StartKind is the kind of a Start.
type StartKind uint8

const (
	StartLatest   StartKind = iota // the next payload that is published
	StartEarliest                  // the oldest payload that the broker still has
	StartOffset                    // the payload at Start.Offset
)

var startKindNames = [...]string{"latest", "earliest", "offset"}

// String returns "latest", "earliest" or "offset".
func (k StartKind) String() string {
	if int(k) < len(startKindNames) {
		return startKindNames[k]
	}
	return fmt.Sprintf("startkind(%d)", uint8(k))
}

// Type returns "subscribe".
func (Subscribe) Type() string { return typeSubscribe }

// Type returns "subscribed".
func (Subscribed) Type() string { return typeSubscribed }

// Type returns "subscribe_cursor_error".
func (SubscribeCursorError) Type() string { return typeSubscribeCursorError }

// Type returns "event_stream_hello".
func (EventStreamHello) Type() string { return typeEventStreamHello }

func (m Subscribe) appendFields(dst []byte) []byte {
	dst = appendScopeFields(dst, m.Scope, fieldStream)
	dst = appendOptUintField(dst, fieldSubscriptionID, m.SubscriptionID)
	if m.Start == nil {
		return dst
	}
	if m.Start.Kind != StartOffset {
		return appendTextField(dst, fieldStart, m.Start.Kind.String())
	}
	dst = appendFieldName(dst, fieldStart)
	dst = append(dst, `{"offset":`...)
	dst = appendUint(dst, m.Start.Offset)
	return append(dst, '}')
}

func (m Subscribed) appendFields(dst []byte) []byte {
	return appendUintField(dst, fieldSubscriptionID, m.SubscriptionID)
}

func (m SubscribeCursorError) appendFields(dst []byte) []byte {
	dst = appendTextField(dst, fieldReason, m.Reason)
	dst = appendUintField(dst, fieldRequested, m.Requested)
	return appendUintField(dst, fieldAvailable, m.Available)
}

func (m EventStreamHello) appendFields(dst []byte) []byte {
	return appendUintField(dst, fieldSubscriptionID, m.SubscriptionID)
}

func parseSubscribe(d *decoder) Subscribe {
	return Subscribe{
		Scope:          d.scope(fieldStream),
		SubscriptionID: d.optUint64(fieldSubscriptionID),
		Start:          parseStart(d),
	}
}

// parseStart decodes the optional start field: "latest", "earliest" or {"offset": n}. It returns nil if
// the field is missing or null.
func parseStart(d *decoder) *Start {
	if !d.has(fieldStart) {
		return nil
	}
	if v := &d.fields[fieldStart]; v.kind == jsonObject {
		var object decoder
		if err := object.scan(v.raw); err != nil {
			d.fail(fieldStart, err)
			return nil
		}
		start := &Start{Kind: StartOffset, Offset: object.uint64(fieldOffset)}
		if object.err != nil {
			d.fail(fieldStart, object.err)
		}
		return start
	}
	switch text := d.text(fieldStart); text {
	case "latest":
		return &Start{Kind: StartLatest}
	case "earliest":
		return &Start{Kind: StartEarliest}
	default:
		d.fail(fieldStart, fmt.Errorf(`%w %.64q: want "latest", "earliest" or {"offset": n}`, ErrValue, text))
		return nil
	}
}

func parseSubscribeCursorError(d *decoder) SubscribeCursorError {
	return SubscribeCursorError{
		Reason:    d.text(fieldReason),
		Requested: d.uint64(fieldRequested),
		Available: d.uint64(fieldAvailable),
	}
}
