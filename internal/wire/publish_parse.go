package wire

import (
	"encoding/binary"
	"fmt"
	"unicode/utf8"
)

// PublishHead is a parsed [PublishBatch] whose payloads remain encoded. The broker uses this form
// because it is faster than building a slice per payload. All slices alias the frame body.
type PublishHead struct {
	Acked     bool
	RequestID uint64
	AckMode   AckMode

	Tenant    []byte
	Namespace []byte
	Stream    []byte

	// Tail is the encoded payload count and payloads. The broker can forward it unchanged to every
	// subscriber of the stream.
	Tail         []byte
	Count        int // number of payloads in Tail
	PayloadBytes int // sum of their lengths
}

// Scope returns a copy of the tenant, namespace and stream names.
func (h *PublishHead) Scope() Scope { return makeScope(h.Tenant, h.Namespace, h.Stream) }

// ParsePublishBatch is like ParsePublishHead, including the partial result on error, but also splits the
// tail into payloads. The payloads alias body.
func ParsePublishBatch(flags Flags, body []byte) (PublishBatch, error) {
	h, err := ParsePublishHead(flags, body)
	b := PublishBatch{Acked: h.Acked, RequestID: h.RequestID, AckMode: h.AckMode, Scope: h.Scope()}
	if err != nil {
		return b, err
	}
	b.Payloads, err = ParseTail(h.Tail, nil)
	return b, err
}

// ParsePublishHead parses and validates the body of a publish batch, without allocating on success.
// flags comes from the frame header and must be FlagPublish, with or without FlagAcked. Errors match
// ErrMalformed or ErrUnsupportedFlags.
//
// If the body is malformed, the result holds the fields parsed before the error. Acked is then true
// only if RequestID is valid, so that the broker can address its error reply.
func ParsePublishHead(flags Flags, body []byte) (PublishHead, error) {
	var h PublishHead
	if flags&^FlagAcked != FlagPublish {
		return h, fmt.Errorf("%w: %s is no publish batch", ErrUnsupportedFlags, flags)
	}
	if err := h.parse(flags, body); err != nil {
		return h, fmt.Errorf("malformed publish batch: %w", err)
	}
	return h, nil
}

// parse fills in h from body, field by field.
func (h *PublishHead) parse(flags Flags, body []byte) error {
	var err error
	rest := body
	if flags.Has(FlagAcked) {
		if len(rest) < publishIDLen {
			return fmt.Errorf("request_id: %w", ErrShort)
		}
		h.Acked = true
		h.RequestID = binary.BigEndian.Uint64(rest)
		rest = rest[publishIDLen:]
		if len(rest) < ackModeLen {
			return fmt.Errorf("ack_mode: %w", ErrShort)
		}
		h.AckMode = AckMode(rest[0])
		rest = rest[ackModeLen:]
		if h.AckMode != AckPerMessage && h.AckMode != AckPerBatch {
			return fmt.Errorf("ack_mode: %w %d: want 1 (per_message) or 2 (per_batch)",
				ErrValue, uint8(h.AckMode))
		}
	}
	if h.Tenant, rest, err = cutName(rest, "tenant_id"); err != nil {
		return err
	}
	if h.Namespace, rest, err = cutName(rest, "namespace"); err != nil {
		return err
	}
	if h.Stream, rest, err = cutName(rest, "stream"); err != nil {
		return err
	}
	if h.Count, h.PayloadBytes, err = CheckTail(rest); err != nil {
		return err
	}
	h.Tail = rest
	return nil
}

// cutName splits a name with a 16-bit length prefix off the start of body. The name must be UTF-8,
// so that JSON messages can address every scope. fieldName is used in errors.
func cutName(body []byte, fieldName string) (name, rest []byte, err error) {
	if len(body) < namePrefixLen {
		return nil, body, fmt.Errorf("%s: %w", fieldName, ErrShort)
	}
	size := int(binary.BigEndian.Uint16(body))
	rest = body[namePrefixLen:]
	if len(rest) < size {
		return nil, body, fmt.Errorf("%s: %w: %d bytes of %d", fieldName, ErrShort, len(rest), size)
	}
	name = rest[:size:size]
	if !utf8.Valid(name) {
		return nil, body, fmt.Errorf("%s: %w: not UTF-8", fieldName, ErrValue)
	}
	return name, rest[size:], nil
}
