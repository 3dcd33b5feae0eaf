package wire

// This file defines the JSON messages for publishing. The client sends Publish or PublishMany. If
// it requests an ack, the broker replies with PublishOK or PublishError:
//
//	client: {"type":"publish","tenant_id":"t1","namespace":"default","stream":"demo",
//	         "payload":"aGVsbG8=","request_id":7,"ack":"per_message"}
//	broker: {"type":"publish_ok","request_id":7}

const (
	typePublish      = "publish"
	typePublishMany  = "publish_batch"
	typePublishOK    = "publish_ok"
	typePublishError = "publish_error"
)

// Publish asks the broker to publish one payload.
type Publish struct {
	Scope     Scope
	Payload   []byte
	RequestID *uint64 // echoed in the reply; required if an ack is requested
	// Ack is optional. If it is nil, the broker sends an ack; only an explicit AckNone turns acks off.
	Ack *AckMode
}

// Type returns "publish".
func (Publish) Type() string { return typePublish }

func (m Publish) appendFields(dst []byte) []byte {
	dst = appendScopeFields(dst, m.Scope, fieldStream)
	dst = appendBytesField(dst, fieldPayload, m.Payload)
	return appendAckFields(dst, m.RequestID, m.Ack)
}

func parsePublish(d *decoder) Publish {
	return Publish{
		Scope:     d.scope(fieldStream),
		Payload:   d.bytes(fieldPayload),
		RequestID: d.optUint64(fieldRequestID),
		Ack:       d.optAckMode(fieldAck),
	}
}

// PublishMany is like Publish but carries several payloads. Its type tag is "publish_batch"; the Go name
// PublishBatch belongs to the equivalent binary frame.
type PublishMany struct {
	Scope     Scope
	Payloads  [][]byte
	RequestID *uint64  // as in Publish
	Ack       *AckMode // as in Publish
}

// Type returns "publish_batch".
func (PublishMany) Type() string { return typePublishMany }

func (m PublishMany) appendFields(dst []byte) []byte {
	dst = appendScopeFields(dst, m.Scope, fieldStream)
	dst = appendBytesListField(dst, fieldPayloads, m.Payloads)
	return appendAckFields(dst, m.RequestID, m.Ack)
}

func parsePublishMany(d *decoder) PublishMany {
	return PublishMany{
		Scope:     d.scope(fieldStream),
		Payloads:  d.bytesList(fieldPayloads),
		RequestID: d.optUint64(fieldRequestID),
		Ack:       d.optAckMode(fieldAck),
	}
}

// appendAckFields appends the two optional fields that end both kinds of request.
func appendAckFields(dst []byte, requestID *uint64, ack *AckMode) []byte {
	dst = appendOptUintField(dst, fieldRequestID, requestID)
	if ack != nil {
		dst = appendTextField(dst, fieldAck, ack.String())
	}
	return dst
}

// PublishOK reports that a Publish or PublishMany succeeded.
type PublishOK struct {
	RequestID uint64
}

// Type returns "publish_ok".
func (PublishOK) Type() string { return typePublishOK }

func (m PublishOK) appendFields(dst []byte) []byte {
	return appendUintField(dst, fieldRequestID, m.RequestID)
}

// PublishError reports that a Publish or PublishMany failed.
type PublishError struct {
	RequestID uint64
	Message   string
}

// Values of PublishError.Message when the client may not publish to the scope. After either error,
// the broker reads no more requests from the QUIC stream.
const (
	MessageTenantMismatch = "tenant mismatch"
	MessageForbidden      = "forbidden"
)

// The protocol has no error codes, so a client tells these answers by how their message begins.
const (
	PrefixOverloaded    = "overloaded"
	PrefixUnknownStream = "stream not found"
	PrefixTooLarge      = "frame too large"
	// PrefixUncommitted is no refusal: the broker has accepted the publish, and will still fan it out.
	PrefixUncommitted = "ack timeout: accepted"
)

// Type returns "publish_error".
func (PublishError) Type() string { return typePublishError }

func (m PublishError) appendFields(dst []byte) []byte {
	dst = appendUintField(dst, fieldRequestID, m.RequestID)
	return appendTextField(dst, fieldMessage, m.Message)
}
