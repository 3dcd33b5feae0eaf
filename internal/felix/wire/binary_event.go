package wire

import (
	"encoding/binary"
	"fmt"
)

// EventBatch is the binary frame in which the broker delivers payloads to subscribers. The frame body is,
// in big-endian order:
//
//	subscription id (8 bytes, optional) | base offset (8, optional) | tail
//
// The tail is the payload count followed by the length-prefixed payloads; see AppendTail.
type EventBatch struct {
	// HasSubscriptionID reports whether the frame contains SubscriptionID. A frame without an id is
	// "shared": the broker can send identical bytes to several subscribers. Each subscriber learns its
	// id from event_stream_hello, the first message on its QUIC stream.
	HasSubscriptionID bool
	SubscriptionID    uint64

	// HasOffset reports whether the frame contains BaseOffset, the offset of the first payload. The
	// broker numbers the payloads of each logical stream (a Scope) from 0.
	HasOffset  bool
	BaseOffset uint64

	Payloads [][]byte
}

// Sizes of the optional fields of an event batch, in bytes.
const (
	subscriptionIDLen = 8
	baseOffsetLen     = 8
)

// Flags returns the flags of the frame that Append writes.
func (b *EventBatch) Flags() Flags {
	f := FlagEventShared
	if b.HasSubscriptionID {
		f = FlagEventPerSubscriber
	}
	if b.HasOffset {
		f |= FlagEventOffsets
	}
	return f
}

// FrameLen returns the length of the whole frame in bytes.
func (b *EventBatch) FrameLen() int {
	n := HeaderLen + TailLen(b.Payloads)
	if b.HasSubscriptionID {
		n += subscriptionIDLen
	}
	if b.HasOffset {
		n += baseOffsetLen
	}
	return n
}

// Append appends the whole frame, header and body, to dst.
func (b *EventBatch) Append(dst []byte) []byte {
	dst = Header{Flags: b.Flags(), Length: b.FrameLen() - HeaderLen}.Append(dst)
	if b.HasSubscriptionID {
		dst = binary.BigEndian.AppendUint64(dst, b.SubscriptionID)
	}
	if b.HasOffset {
		dst = binary.BigEndian.AppendUint64(dst, b.BaseOffset)
	}
	return AppendTail(dst, b.Payloads)
}

// AppendEventHeader appends the start of a shared frame: the header and, if hasOffset is set, the base
// offset. The caller must add a tail of tailLen bytes, for example the tail of a received publish batch.
func AppendEventHeader(dst []byte, tailLen int, hasOffset bool, baseOffset uint64) []byte {
	if !hasOffset {
		return Header{Flags: FlagEventShared, Length: tailLen}.Append(dst)
	}
	dst = Header{Flags: FlagEventShared | FlagEventOffsets, Length: baseOffsetLen + tailLen}.Append(dst)
	return binary.BigEndian.AppendUint64(dst, baseOffset)
}

// EventHeaderLen returns the number of bytes that AppendEventHeader appends.
func EventHeaderLen(hasOffset bool) int {
	if hasOffset {
		return HeaderLen + baseOffsetLen
	}
	return HeaderLen
}

// ParseEventBatch parses the body of an event batch whose header carried the given flags. The payloads
// alias body. To save an allocation, Payloads is stored in scratch if scratch has enough capacity; scratch
// may be nil. Errors match ErrMalformed or ErrUnsupportedFlags.
func ParseEventBatch(flags Flags, body []byte, scratch [][]byte) (EventBatch, error) {
	b, rest, err := parseEventHead(flags, body)
	if err != nil {
		return b, err
	}
	if b.Payloads, err = ParseTail(rest, scratch); err != nil {
		return b, fmt.Errorf("malformed event batch: %w", err)
	}
	return b, nil
}

// parseEventHead parses what comes before the tail of an event batch, and returns the rest of body.
func parseEventHead(flags Flags, body []byte) (EventBatch, []byte, error) {
	var b EventBatch
	kind := flags &^ FlagEventOffsets
	if kind != FlagEventShared && kind != FlagEventPerSubscriber {
		return b, nil, fmt.Errorf("%w: %s is no event batch", ErrUnsupportedFlags, flags)
	}
	rest := body
	if kind == FlagEventPerSubscriber {
		if len(rest) < subscriptionIDLen {
			return b, nil, fmt.Errorf("malformed event batch: subscription_id: %w", ErrShort)
		}
		b.HasSubscriptionID = true
		b.SubscriptionID = binary.BigEndian.Uint64(rest)
		rest = rest[subscriptionIDLen:]
	}
	if flags.Has(FlagEventOffsets) {
		if len(rest) < baseOffsetLen {
			return b, nil, fmt.Errorf("malformed event batch: base_offset: %w", ErrShort)
		}
		b.HasOffset = true
		b.BaseOffset = binary.BigEndian.Uint64(rest)
		rest = rest[baseOffsetLen:]
	}
	return b, rest, nil
}

// EventStartLen is the number of bytes of a body that ParseEventStart needs at most.
const EventStartLen = subscriptionIDLen + baseOffsetLen + uint32Len

// ParseEventStart parses what precedes the first payload of an event batch that is too large to be read at once. start is the
// beginning of its body. It returns the batch without payloads, and their number. Errors are as for ParseEventBatch.
func ParseEventStart(flags Flags, start []byte) (b EventBatch, count uint32, err error) {
	b, tail, err := parseEventHead(flags, start)
	if err != nil {
		return b, 0, err
	}
	if len(tail) < uint32Len {
		return b, 0, fmt.Errorf("malformed event batch: count: %w", ErrShort)
	}
	return b, binary.BigEndian.Uint32(tail), nil
}
