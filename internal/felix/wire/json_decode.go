package wire

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"math"
	"strconv"
)

// decoder extracts typed fields from one JSON message. Call scan first, then one accessor (text, uint64,
// bytes, ...) per field. Accessors for optional fields start with "opt" and return the zero value if the field is
// missing or null.
//
// The first error is kept in err, so callers can decode all fields and check err once. If err is set, all
// decoded values must be discarded.
type decoder struct {
	fields [fieldCount]value // kind is jsonMissing for absent fields
	err    error
}

// scan checks the syntax of the object in src and records where its known fields are. A duplicate field
// becomes an error only when an accessor reads that field.
func (d *decoder) scan(src []byte) error {
	s := scanner{src: src}
	if s.peek() != '{' {
		return s.errorf("want an object")
	}
	err := s.object(0, func(name []byte, v value) {
		if f, ok := fieldByName[string(name)]; ok {
			v.duplicate = d.fields[f].kind != jsonMissing
			d.fields[f] = v
		}
	})
	if err != nil {
		return err
	}
	s.skipSpace()
	if s.pos < len(src) {
		return fmt.Errorf("%w: %d after the object", ErrTrailing, len(src)-s.pos)
	}
	return nil
}

// errDuplicateField is the error for a field that a message has more than once.
var errDuplicateField = fmt.Errorf("%w: field occurs twice", ErrValue)

// fail records an error about field f, unless an earlier error is already recorded.
func (d *decoder) fail(f field, err error) {
	if d.err == nil {
		d.err = fmt.Errorf("%s: %w", fieldNames[f], err)
	}
}

// has reports whether the optional field f is present and not null. A duplicate field sets d.err.
func (d *decoder) has(f field) bool {
	v := &d.fields[f]
	if v.duplicate {
		d.fail(f, errDuplicateField)
	}
	return v.kind != jsonMissing && v.kind != jsonNull
}

// get returns the required field f, or sets d.err if f is missing, duplicated or not of the given kind.
// want names the kind in error messages.
func (d *decoder) get(f field, kind jsonKind, want string) (*value, bool) {
	if d.err != nil {
		return nil, false
	}
	v := &d.fields[f]
	switch {
	case v.kind == jsonMissing:
		// Not d.fail, which would repeat the name: "request_id: missing field request_id".
		d.err = fmt.Errorf("%w %s", ErrMissingField, fieldNames[f])
	case v.duplicate:
		d.fail(f, errDuplicateField)
	case v.kind != kind:
		d.fail(f, fmt.Errorf("%w: want %s", ErrValue, want))
	default:
		return v, true
	}
	return nil, false
}

// textBytes decodes a required string. The result may alias the source.
func (d *decoder) textBytes(f field) []byte {
	v, ok := d.get(f, jsonString, "a string")
	if !ok {
		return nil
	}
	b, err := v.unescaped()
	if err != nil {
		d.fail(f, err)
	}
	return b
}

func (d *decoder) text(f field) string { return string(d.textBytes(f)) }

func (d *decoder) optText(f field) string {
	if !d.has(f) {
		return ""
	}
	return d.text(f)
}

func (d *decoder) optBool(f field) bool {
	if !d.has(f) {
		return false
	}
	v, ok := d.get(f, jsonBool, "true or false")
	return ok && string(v.raw) == "true"
}

// scope decodes the tenant, namespace and stream. streamField is fieldStream or, in cache messages,
// fieldCache.
func (d *decoder) scope(streamField field) Scope {
	return makeScope(d.textBytes(fieldTenantID), d.textBytes(fieldNamespace), d.textBytes(streamField))
}

// uintUpTo decodes a required integer in the range 0 to limit.
func (d *decoder) uintUpTo(f field, limit uint64) uint64 {
	v, ok := d.get(f, jsonNumber, "a number")
	if !ok {
		return 0
	}
	n, err := strconv.ParseUint(string(v.raw), 10, 64)
	if err != nil || n > limit {
		d.fail(f, fmt.Errorf("%w %.64s: want an integer from 0 to %d", ErrValue, v.raw, limit))
		return 0
	}
	return n
}

func (d *decoder) uint64(f field) uint64 { return d.uintUpTo(f, math.MaxUint64) }

func (d *decoder) optUint64(f field) *uint64 {
	if !d.has(f) {
		return nil
	}
	n := d.uint64(f)
	return &n
}

// optCount decodes a number that is left out when it is 0.
func (d *decoder) optCount(f field) uint64 {
	if !d.has(f) {
		return 0
	}
	return d.uint64(f)
}

func (d *decoder) flags(f field) Flags { return Flags(d.uintUpTo(f, math.MaxUint16)) }

func (d *decoder) optAckMode(f field) *AckMode {
	if !d.has(f) {
		return nil
	}
	text := d.textBytes(f)
	if d.err != nil {
		return nil
	}
	for i, name := range ackModeNames {
		if string(text) == name {
			m := AckMode(i)
			return &m
		}
	}
	d.fail(f, fmt.Errorf("%w: ack mode %.64q: want none, per_message or per_batch", ErrValue, string(text)))
	return nil
}

// bytes decodes a required base64 string. The result is nil only after an error.
func (d *decoder) bytes(f field) []byte {
	text := d.textBytes(f)
	if d.err != nil {
		return nil
	}
	b, err := appendBase64(make([]byte, 0, base64.StdEncoding.DecodedLen(len(text))), text)
	if err != nil {
		d.fail(f, err)
		return nil
	}
	return b
}

// bytesList decodes a required array of base64 strings. All payloads share one buffer, so a batch
// costs two allocations instead of one per payload.
func (d *decoder) bytesList(f field) [][]byte {
	v, ok := d.get(f, jsonArray, "an array of strings")
	if !ok {
		return nil
	}
	list := make([][]byte, 0, v.items)
	// Four base64 characters encode at most three bytes, so the buffer is large enough for all payloads.
	buf := make([]byte, 0, len(v.raw)/4*3)
	s := scanner{src: v.raw, pos: 1} // after the opening bracket
	for i := range v.items {
		start := len(buf)
		var err error
		if buf, err = appendBase64Item(buf, &s); err != nil {
			d.fail(f, fmt.Errorf("item %d: %w", i, err))
			return nil
		}
		// The capacity is capped, so that appending to one payload cannot overwrite the next.
		end := len(buf)
		list = append(list, buf[start:end:end])
		s.skipSpace()
		s.pos++ // skip the comma or bracket, which scan has checked
	}
	return list
}

// appendBase64Item reads the next array element, a base64 string, and appends its bytes to dst.
func appendBase64Item(dst []byte, s *scanner) ([]byte, error) {
	if s.peek() != '"' {
		return dst, fmt.Errorf("%w: want a string", ErrValue)
	}
	item, err := s.text()
	if err != nil {
		return dst, err
	}
	text, err := item.unescaped()
	if err != nil {
		return dst, err
	}
	return appendBase64(dst, text)
}

// strictBase64 rejects input whose unused trailing bits are not zero. Every value then has exactly one
// encoding, as in other implementations of the protocol.
var strictBase64 = base64.StdEncoding.Strict()

// appendBase64 decodes text and appends the result to dst. A line break is an error, although the
// base64 package would skip it.
func appendBase64(dst, text []byte) ([]byte, error) {
	if bytes.IndexByte(text, '\n') >= 0 || bytes.IndexByte(text, '\r') >= 0 {
		return dst, fmt.Errorf("%w: line break in base64", ErrValue)
	}
	out, err := strictBase64.AppendDecode(dst, text)
	if err != nil {
		return dst, fmt.Errorf("%w: %w", ErrValue, err)
	}
	return out, nil
}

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
	fieldNotices
	fieldLife
	fieldSeries
	fieldGeneration
	fieldBatches
	fieldMessages
	fieldDroppedIngress
	fieldDroppedQueue
	fieldDroppedWriter
	fieldEnd
	fieldReplayed
	fieldReplayWindow
	fieldSheds
	fieldPaced
	fieldTaken
	fieldWaitedAt
	fieldAccepted
	fieldCaughtUp
	fieldOvertakenAt
	fieldJoins
	fieldJoinMessages
	fieldJoinBytes
	fieldOn
	fieldChecksStreams
	fieldHeartbeats
	fieldResumes
	fieldStopping
	fieldRefusals
	fieldBytes
	fieldResumed
	fieldHandover
	fieldExpiresMs
	fieldClient
	fieldRenews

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
	fieldNotices:        "notices",
	fieldReplayed:       "replayed",
	fieldReplayWindow:   "replay_window",
	fieldSheds:          "sheds",
	fieldPaced:          "paced",
	fieldTaken:          "taken",
	fieldWaitedAt:       "waited_at",
	fieldAccepted:       "accepted",
	fieldOvertakenAt:    "overtaken_at",
	fieldCaughtUp:       "caught_up",
	fieldLife:           "life",
	fieldSeries:         "series",
	fieldGeneration:     "generation",
	fieldBatches:        "batches",
	fieldMessages:       "messages",
	fieldDroppedIngress: "dropped_ingress",
	fieldDroppedQueue:   "dropped_queue",
	fieldDroppedWriter:  "dropped_writer",
	fieldEnd:            "end",
	fieldJoins:          "joins",
	fieldJoinMessages:   "join_messages",
	fieldJoinBytes:      "join_bytes",
	fieldOn:             "on",
	fieldChecksStreams:  "checks_streams",
	fieldHeartbeats:     "heartbeats",
	fieldResumes:        "resumes",
	fieldStopping:       "stopping",
	fieldRefusals:       "refusals",
	fieldBytes:          "bytes",
	fieldResumed:        "resumed",
	fieldHandover:       "handover",
	fieldExpiresMs:      "expires_ms",
	fieldClient:         "client",
	fieldRenews:         "renews",
}

// fieldByName is the inverse of fieldNames.
var fieldByName = func() map[string]field {
	m := make(map[string]field, fieldCount)
	for f, name := range fieldNames {
		m[name] = field(f)
	}
	return m
}()
