package wire

import "fmt"

// Start selects the first payload of a subscription. The zero value selects the next payload to be
// published.
//
// In a Subscribe message, the optional start field has one of three forms:
//
//	"start":"latest"
//	"start":"earliest"
//	"start":{"offset":41}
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

// appendStartField appends the start field, or nothing if start is nil.
func appendStartField(dst []byte, start *Start) []byte {
	if start == nil {
		return dst
	}
	if start.Kind != StartOffset {
		return appendTextField(dst, fieldStart, start.Kind.String())
	}
	dst = appendFieldName(dst, fieldStart)
	dst = append(dst, `{"offset":`...)
	dst = appendUint(dst, start.Offset)
	return append(dst, '}')
}

// parseStart decodes the start field. It returns nil if the field is missing or null. Errors are
// recorded in d.
func parseStart(d *decoder) *Start {
	if !d.has(fieldStart) {
		return nil
	}
	if d.fields[fieldStart].kind == jsonObject {
		return parseStartOffset(d)
	}
	switch text := d.text(fieldStart); text {
	case "latest":
		return &Start{Kind: StartLatest}
	case "earliest":
		return &Start{Kind: StartEarliest}
	default:
		err := fmt.Errorf(`%w %.64q: want "latest", "earliest" or {"offset": n}`, ErrValue, text)
		d.fail(fieldStart, err)
		return nil
	}
}

// parseStartOffset decodes a start field of the form {"offset":41}.
func parseStartOffset(d *decoder) *Start {
	var nested decoder // a decoder reads only the top level of an object
	if err := nested.scan(d.fields[fieldStart].raw); err != nil {
		d.fail(fieldStart, err)
		return nil
	}
	offset := nested.uint64(fieldOffset)
	if nested.err != nil {
		d.fail(fieldStart, nested.err)
	}
	return &Start{Kind: StartOffset, Offset: offset}
}
