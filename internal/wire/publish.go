package wire

import (
	"encoding/binary"
	"fmt"
	"math"
)

// PublishBatch is the binary frame in which a client publishes payloads. To encode one, call Check
// and then Append. ParsePublishBatch decodes it.
//
// The frame body is, in big-endian order:
//
//	request id (8 bytes) | ack mode (1)   only if Acked
//	tenant | namespace | stream           each prefixed with its length (2)
//	tail                                  the payload count, then the length-prefixed payloads
type PublishBatch struct {
	// Acked requests an ack from the broker. The frame then contains RequestID and AckMode.
	Acked     bool
	RequestID uint64
	// AckMode is AckPerMessage or AckPerBatch if Acked is true, otherwise AckNone.
	AckMode AckMode

	Scope    Scope
	Payloads [][]byte
	// PayloadSizes, if not nil, replaces Payloads and lets the caller write payloads directly into the
	// frame: Append only reserves space of these sizes. To get the slices to fill, call TailPayloads on
	// the last TailLenOfSizes(PayloadSizes) bytes of the frame.
	PayloadSizes []int
}

// Sizes of the fixed-length fields of a publish batch, in bytes.
const (
	publishIDLen  = 8 // request id
	ackModeLen    = 1
	namePrefixLen = 2 // the length that precedes each name
)

// Flags returns the flags of the frame that Append writes.
func (b *PublishBatch) Flags() Flags {
	if b.Acked {
		return FlagPublish | FlagAcked
	}
	return FlagPublish
}

// FrameLen returns the length of the whole frame in bytes.
func (b *PublishBatch) FrameLen() int {
	n := HeaderLen
	if b.Acked {
		n += publishIDLen + ackModeLen
	}
	n += namePrefixLen + len(b.Scope.Tenant)
	n += namePrefixLen + len(b.Scope.Namespace)
	n += namePrefixLen + len(b.Scope.Stream)
	if b.PayloadSizes != nil {
		return n + TailLenOfSizes(b.PayloadSizes)
	}
	return n + TailLen(b.Payloads)
}

// Check returns an error if b cannot be encoded, or if a peer whose frame limit is maxFrameBytes
// would refuse it. If maxFrameBytes is 0 or less, the limit is DefaultMaxFrameBytes. The error
// matches ErrTooLong if the body or a name is too long.
func (b *PublishBatch) Check(maxFrameBytes int) error {
	if maxFrameBytes <= 0 {
		maxFrameBytes = DefaultMaxFrameBytes
	}
	if err := b.Scope.check(); err != nil {
		return fmt.Errorf("publish batch: %w", err)
	}
	if b.Acked && b.AckMode != AckPerMessage && b.AckMode != AckPerBatch {
		return fmt.Errorf("acked publish batch: ack mode %s: want per_message or per_batch", b.AckMode)
	}
	if !b.Acked && b.AckMode != AckNone {
		return fmt.Errorf("unacked publish batch: ack mode %s: want none", b.AckMode)
	}
	if err := CheckPayloadSizes(b.PayloadSizes, maxFrameBytes); err != nil {
		return fmt.Errorf("publish batch: %w", err)
	}
	bodyLen := b.FrameLen() - HeaderLen
	overflowsHeader := uint64(bodyLen) > math.MaxUint32 // the header has 32 bits for the length
	if bodyLen > maxFrameBytes || overflowsHeader {
		count := max(len(b.Payloads), len(b.PayloadSizes)) // only one of the two lists is encoded
		return fmt.Errorf("publish batch of %d payloads, %d bytes: %w: at most %d",
			count, bodyLen, ErrTooLong, maxFrameBytes)
	}
	return nil
}

// Append appends the whole frame, header and body, to dst. It does not check b: call Check first,
// or the peer may refuse the frame.
func (b *PublishBatch) Append(dst []byte) []byte {
	start := len(dst)
	dst = append(dst, make([]byte, HeaderLen)...) // filled below, when the length of the body is known
	if b.Acked {
		dst = binary.BigEndian.AppendUint64(dst, b.RequestID)
		dst = append(dst, byte(b.AckMode))
	}
	dst = appendName(dst, b.Scope.Tenant)
	dst = appendName(dst, b.Scope.Namespace)
	dst = appendName(dst, b.Scope.Stream)
	if b.PayloadSizes != nil {
		dst = ReserveTail(dst, b.PayloadSizes)
	} else {
		dst = AppendTail(dst, b.Payloads)
	}
	header := Header{Flags: b.Flags(), Length: len(dst) - start - HeaderLen}
	header.Put(dst[start:])
	return dst
}

// appendName appends name with a 16-bit length prefix. It truncates a name that is too long, which
// cannot happen after Check has passed.
func appendName(dst []byte, name string) []byte {
	name = name[:min(len(name), math.MaxUint16)]
	dst = binary.BigEndian.AppendUint16(dst, uint16(len(name)))
	return append(dst, name...)
}
