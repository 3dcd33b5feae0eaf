package wire

import "fmt"

// Message is a JSON message, the body of a frame whose flags are 0. For example:
//
//	{"type":"publish_ok","request_id":7}
//
// Each message of the protocol has its own Go type; decoder.message lists them all.
//
// Pointer fields are optional. A nil pointer is omitted from the JSON text, and a missing or null field
// decodes as nil. Byte slices are encoded as standard base64 with padding.
type Message interface {
	// Type returns the type tag of the message, such as "publish".
	Type() string
	// appendFields appends ,"name":value for each field, in the order of the protocol.
	appendFields(dst []byte) []byte
}

// AppendMessage appends the whole frame of m, header and body, to dst. Invalid UTF-8 in string fields is
// replaced by U+FFFD.
func AppendMessage(dst []byte, m Message) []byte {
	start := len(dst)
	dst = Header{}.Append(dst) // replaced below, when the length of the body is known
	dst = append(dst, `{"type":`...)
	dst = appendString(dst, m.Type())
	dst = m.appendFields(dst)
	dst = append(dst, '}')
	Header{Length: len(dst) - start - HeaderLen}.Put(dst[start:])
	return dst
}

// ParseMessage parses the body of a JSON frame. The message is returned by value, not as a pointer, and
// does not alias body.
//
// Field names are case-sensitive. Fields that do not belong to the message's type are ignored; all others
// must occur at most once. Every error matches ErrMalformed and one of ErrSyntax, ErrMissingField,
// ErrUnknownType, ErrValue and ErrTrailing.
func ParseMessage(body []byte) (Message, error) {
	var d decoder
	if err := d.scan(body); err != nil {
		return nil, fmt.Errorf("malformed message: %w", err)
	}
	typ := d.textBytes(fieldType)
	if d.err != nil {
		return nil, fmt.Errorf("malformed message: %w", d.err)
	}
	m := d.message(typ)
	if d.err != nil {
		return nil, fmt.Errorf("malformed message: %.64q: %w", typ, d.err)
	}
	return m, nil
}

// message decodes the fields of a message of type typ. If it fails, it sets d.err, and the result
// must not be used.
func (d *decoder) message(typ []byte) Message {
	switch string(typ) {
	case typeAuth:
		return parseAuth(d)
	case typeAuthOK:
		return parseAuthOK(d)
	case typePublish:
		return parsePublish(d)
	case typePublishMany:
		return parsePublishMany(d)
	case typePublishOK:
		return PublishOK{RequestID: d.uint64(fieldRequestID)}
	case typePublishError:
		return PublishError{RequestID: d.uint64(fieldRequestID), Message: d.text(fieldMessage)}
	case typePublishReceipt:
		return parsePublishReceipt(d)
	case typeRefusalReceipt:
		return RefusalReceipt{Refusals: d.uint64(fieldRefusals)}
	case typeEventReceipt:
		return EventReceipt{SubscriptionID: d.uint64(fieldSubscriptionID), Bytes: d.uint64(fieldBytes)}
	case typeUnsubscribe:
		return Unsubscribe{Series: d.text(fieldSeries)}
	case typePublishJoined:
		return PublishJoined{On: d.optBool(fieldOn)}
	case typeSubscribe:
		return parseSubscribe(d)
	case typeSubscribed:
		return parseSubscribed(d)
	case typeSubscribeCursorError:
		return parseSubscribeCursorError(d)
	case typeEventStreamHello:
		return EventStreamHello{SubscriptionID: d.uint64(fieldSubscriptionID)}
	case typeEvent:
		return parseEvent(d)
	case typeEventMany:
		return parseEventMany(d)
	case typeEventNotice:
		return parseEventNotice(d)
	case typeReplayProgress:
		return parseReplayProgress(d)
	case typeCachePut:
		return parseCachePut(d)
	case typeCacheGet:
		return parseCacheGet(d)
	case typeCacheValue:
		return parseCacheValue(d)
	case typeCacheOK:
		return CacheOK{RequestID: d.uint64(fieldRequestID)}
	case typeOK:
		return OK{}
	case typeError:
		return Error{Message: d.text(fieldMessage)}
	}
	d.err = ErrUnknownType
	return nil
}

const (
	typeOK    = "ok"
	typeError = "error"
)

// OK is the generic success reply, for requests that have no reply type of their own.
type OK struct{}

// Error reports why a request failed or why the stream is ending. It is a protocol message, not a Go error.
type Error struct {
	Message string
}

// Type returns "ok".
func (OK) Type() string { return typeOK }

// Type returns "error".
func (Error) Type() string { return typeError }

func (OK) appendFields(dst []byte) []byte { return dst }

func (m Error) appendFields(dst []byte) []byte { return appendTextField(dst, fieldMessage, m.Message) }
