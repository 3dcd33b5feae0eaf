package stamped

import (
	"encoding/binary"
	"math/bits"
	"math/rand/v2"
)

// Filler generates and verifies the body of a benchmark message. A payload is a Stamp of StampLen
// bytes followed by the body.
//
// The body is a pseudo-random template, XORed with a key. The key derives from the message's identity in the stamp,
// and changes every blockLen bytes. So no two messages share a run of bytes, and a system that compresses batches,
// connections or files does not look faster than it is. A receiver computes the key again and compares every byte.
// A Filler is immutable and safe for concurrent use.
type Filler struct {
	template []byte   // a whole payload; the first StampLen bytes are not used
	content  *Content // nil unless NewContentFiller made the Filler
}

// NewFiller returns a Filler for payloads of payloadLen bytes, or of StampLen bytes if payloadLen
// is smaller. The same seed and length yield the same bytes in every process.
func NewFiller(seed uint64, payloadLen int) *Filler {
	n := max(payloadLen, StampLen)
	return &Filler{template: pseudoRandomBytes(seed, n)}
}

// pseudoRandomBytes returns n bytes that depend only on seed and n.
func pseudoRandomBytes(seed uint64, n int) []byte {
	rng := rand.NewPCG(seed, uint64(n))
	buf := make([]byte, 0, n+wordLen) // the last word may extend past n
	for len(buf) < n {
		buf = binary.LittleEndian.AppendUint64(buf, rng.Uint64())
	}
	return buf[:n]
}

// Len returns the length of a whole payload, or the largest if lengths vary.
func (f *Filler) Len() int { return len(f.template) }

// HasContent reports whether NewContentFiller made f.
func (f *Filler) HasContent() bool { return f.content != nil }

// blockLen is the number of bytes that share a key. Fill and Check spell out the eight words of a block, because the
// compiler does not unroll loops.
const blockLen = 64

// Fill writes the body into payload, which must already have its stamp. If len(payload) differs from f.Len(), Fill
// writes as much as fits.
func (f *Filler) Fill(payload []byte) {
	if f.content != nil {
		f.content.fill(payload, f.template)
		return
	}
	n := min(len(payload), len(f.template))
	if n <= StampLen {
		return
	}
	fillBody(payload[StampLen:n], f.template[StampLen:n], firstKey(payload))
}

// fillBody sets body to the start of template, XORed with key and its successors.
func fillBody(body, template []byte, key uint64) {
	template = template[:len(body)]
	i := 0
	for ; i <= len(body)-blockLen; i += blockLen {
		b, t := body[i:i+blockLen:i+blockLen], template[i:i+blockLen:i+blockLen]
		putWord(b[0:], word(t[0:])^key)
		putWord(b[8:], word(t[8:])^key)
		putWord(b[16:], word(t[16:])^key)
		putWord(b[24:], word(t[24:])^key)
		putWord(b[32:], word(t[32:])^key)
		putWord(b[40:], word(t[40:])^key)
		putWord(b[48:], word(t[48:])^key)
		putWord(b[56:], word(t[56:])^key)
		key = nextKey(key)
	}
	for ; i+wordLen <= len(body); i += wordLen {
		putWord(body[i:i+wordLen], word(template[i:i+wordLen])^key)
	}
	for ; i < len(body); i++ {
		body[i] = template[i] ^ byte(key)
		key >>= 8
	}
}

// Check reports whether payload has the expected length, and the body that belongs to its stamp.
func (f *Filler) Check(payload []byte) bool {
	if f.content != nil {
		return f.content.check(payload, f.template)
	}
	if len(payload) != len(f.template) {
		return false
	}
	if len(payload) == StampLen {
		return true
	}
	return checkBody(payload[StampLen:], f.template[StampLen:], firstKey(payload))
}

// Proves is Check for a body that fits no other stamp. It reports false for one that is too short for that, or may be repeated.
func (f *Filler) Proves(payload []byte) bool {
	keyedEnd := len(payload)
	if c := f.content; c != nil {
		if c.Fixed != nil || c.Pool > 0 {
			return false
		}
		keyedEnd = c.randomEnd(len(payload))
	}
	return keyedEnd >= StampLen+wordLen && f.Check(payload)
}

// checkBody reports whether body is what fillBody writes.
func checkBody(body, template []byte, key uint64) bool {
	template = template[:len(body)]
	i := 0
	for ; i <= len(body)-blockLen; i += blockLen {
		b, t := body[i:i+blockLen:i+blockLen], template[i:i+blockLen:i+blockLen]
		if word(b[0:])^word(t[0:]) != key || word(b[8:])^word(t[8:]) != key ||
			word(b[16:])^word(t[16:]) != key || word(b[24:])^word(t[24:]) != key ||
			word(b[32:])^word(t[32:]) != key || word(b[40:])^word(t[40:]) != key ||
			word(b[48:])^word(t[48:]) != key || word(b[56:])^word(t[56:]) != key {
			return false
		}
		key = nextKey(key)
	}
	var wrongBits uint64
	for ; i+wordLen <= len(body); i += wordLen {
		wrongBits |= word(body[i:i+wordLen]) ^ word(template[i:i+wordLen]) ^ key
	}
	for ; i < len(body); i++ {
		wrongBits |= uint64(body[i] ^ template[i] ^ byte(key))
		key >>= 8
	}
	return wrongBits == 0
}

// firstKey returns the key of the first block. It hashes the stamp without its times.
func firstKey(payload []byte) uint64 {
	sender, seq := word(payload[tagOffset:]), binary.BigEndian.Uint64(payload[PhaseSeqOffset:])
	return nextKey(nextKey(nextKey(nextKey(sender)) ^ seq))
}

// nextKey scrambles key. Different keys give different results.
func nextKey(key uint64) uint64 {
	const goldenRatio = 0x9e3779b97f4a7c15 // odd, so the multiplication loses no bit
	return bits.RotateLeft64(key*goldenRatio, 32)
}

const wordLen = 8

func word(b []byte) uint64       { return binary.LittleEndian.Uint64(b) }
func putWord(b []byte, w uint64) { binary.LittleEndian.PutUint64(b, w) }

// PayloadLen converts a configured payload size to the actual message length in bytes. A size of 0
// stands for a message that consists of the stamp alone.
func PayloadLen(payload int) int {
	if payload == 0 {
		return StampLen
	}
	return payload
}
