package wire

// field enumerates the field names of all JSON messages. Numbering them lets the decoder store a
// message's fields in an array, which is faster than a map. The numbers never appear on the wire.
//
// To add a field, add a constant here and its name to fieldNames.
type field uint8

const (
	fieldType field = iota
	fieldTenantID
	fieldToken
	fieldClientFlags
	fieldServerFlags
	fieldNamespace
	fieldStream
	fieldPayload
	fieldPayloads
	fieldRequestID
	fieldAck
	fieldMessage
	fieldSubscriptionID
	fieldStart
	fieldReason
	fieldRequested
	fieldAvailable
	fieldOffset
	fieldBaseOffset
	fieldCache
	fieldKey
	fieldValue
	fieldTTLMs

	fieldCount // the number of fields above
)

// fieldNames maps each field to its name on the wire.
var fieldNames = [fieldCount]string{
	fieldType:           "type",
	fieldTenantID:       "tenant_id",
	fieldToken:          "token",
	fieldClientFlags:    "client_flags",
	fieldServerFlags:    "server_flags",
	fieldNamespace:      "namespace",
	fieldStream:         "stream",
	fieldPayload:        "payload",
	fieldPayloads:       "payloads",
	fieldRequestID:      "request_id",
	fieldAck:            "ack",
	fieldMessage:        "message",
	fieldSubscriptionID: "subscription_id",
	fieldStart:          "start",
	fieldReason:         "reason",
	fieldRequested:      "requested",
	fieldAvailable:      "available",
	fieldOffset:         "offset",
	fieldBaseOffset:     "base_offset",
	fieldCache:          "cache",
	fieldKey:            "key",
	fieldValue:          "value",
	fieldTTLMs:          "ttl_ms",
}

// fieldByName is the inverse of fieldNames.
var fieldByName = func() map[string]field {
	m := make(map[string]field, fieldCount)
	for f, name := range fieldNames {
		m[name] = field(f)
	}
	return m
}()
