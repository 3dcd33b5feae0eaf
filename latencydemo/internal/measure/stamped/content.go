package stamped

import (
	"bytes"
	"math"
)

// Content describes bodies other than those of NewFiller, which have one length, never repeat and do not compress.
type Content struct {
	// MinLen and MaxLen bound the length of a payload. Each is at least StampLen.
	MinLen, MaxLen int
	// Random is the share of a body that is random, from 0 to 1. Zeros follow it.
	Random float64
	// Pool is the number of different bodies of each length. If 0, every message has its own.
	Pool uint64
	// Fixed, if not nil, is every payload from the end of its stamp on, and the other fields do not apply.
	Fixed []byte
	// Form, if not nil, is every payload, and no other field applies. Fill then turns the stamp into text.
	Form *Form
}

// NewContentFiller returns a Filler for all payloads of c. The same seed and c yield the same bytes in every process.
func NewContentFiller(seed uint64, c Content) *Filler {
	if c.Form != nil {
		c.Fixed = c.Form.Append(nil, Head{})
	}
	if c.Fixed != nil {
		c.MinLen, c.MaxLen = len(c.Fixed), len(c.Fixed)
		return &Filler{template: c.Fixed, content: &c}
	}
	return &Filler{template: pseudoRandomBytes(seed, c.MaxLen), content: &c}
}

// randomEnd returns the offset at which the zeros begin in a payload of n bytes.
func (c *Content) randomEnd(n int) int {
	random := int(math.Round(c.Random * float64(n-StampLen)))
	if c.MinLen < c.MaxLen { // zeros alone would not show that a message was cut
		random = max(random, wordLen)
	}
	return min(n, StampLen+random)
}

// key returns the key of the first block. It depends on the length, so that a cut message is not a valid shorter one.
func (c *Content) key(payload []byte) uint64 {
	key := firstKey(payload)
	if c.Pool > 0 {
		key %= c.Pool
	}
	return nextKey(nextKey(nextKey(key ^ uint64(len(payload))<<32)))
}

func (c *Content) fill(payload, template []byte) {
	switch n := min(len(payload), len(template)); {
	case n <= StampLen:
	case c.Form != nil:
		c.Form.Append(payload[:0:n], Head(payload))
	case c.Fixed != nil:
		copy(payload[StampLen:], template[StampLen:])
	default:
		end := c.randomEnd(n)
		fillBody(payload[StampLen:end], template[StampLen:], c.key(payload))
		clear(payload[end:n])
	}
}

func (c *Content) check(payload, template []byte) bool {
	switch n := len(payload); {
	case n < c.MinLen || n > c.MaxLen:
		return false
	case c.Form != nil:
		return c.Form.frames(payload)
	case c.Fixed != nil:
		return bytes.Equal(payload[StampLen:], template[StampLen:])
	default:
		end := c.randomEnd(n)
		return checkBody(payload[StampLen:end], template[StampLen:], c.key(payload)) &&
			bytes.Count(payload[end:], []byte{0}) == n-end
	}
}
