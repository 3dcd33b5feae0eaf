package wire

const (
	typeEvent     = "event"
	typeEventMany = "event_batch"
)

// Event delivers one payload to a subscriber as JSON. This project's broker sends the binary EventBatch
// instead, but other brokers may send Event.
type Event struct {
	Scope   Scope // tenant_id, namespace, stream
	Payload []byte
	Offset  *uint64 // optional position of the payload in its stream, counted from 0
}

// EventMany is like Event but carries several payloads. Its type tag is "event_batch".
type EventMany struct {
	Scope      Scope // tenant_id, namespace, stream
	Payloads   [][]byte
	BaseOffset *uint64 // optional offset of the first payload
}

// Type returns "event".
func (Event) Type() string { return typeEvent }

// Type returns "event_batch".
func (EventMany) Type() string { return typeEventMany }

func (m Event) appendFields(dst []byte) []byte {
	dst = appendScopeFields(dst, m.Scope, fieldStream)
	dst = appendBytesField(dst, fieldPayload, m.Payload)
	return appendOptUintField(dst, fieldOffset, m.Offset)
}

func (m EventMany) appendFields(dst []byte) []byte {
	dst = appendScopeFields(dst, m.Scope, fieldStream)
	dst = appendBytesListField(dst, fieldPayloads, m.Payloads)
	return appendOptUintField(dst, fieldBaseOffset, m.BaseOffset)
}

func parseEvent(d *decoder) Event {
	return Event{Scope: d.scope(fieldStream), Payload: d.bytes(fieldPayload), Offset: d.optUint64(fieldOffset)}
}

func parseEventMany(d *decoder) EventMany {
	return EventMany{Scope: d.scope(fieldStream), Payloads: d.bytesList(fieldPayloads), BaseOffset: d.optUint64(fieldBaseOffset)}
}
