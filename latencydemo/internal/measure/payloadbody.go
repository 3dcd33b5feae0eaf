package measure

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
)

// Filler generates and verifies the body of a benchmark message. A payload is a Stamp of StampLen
// bytes, which differs for each message, followed by the body. Every message of a run has the same
// body, so Fill is one copy and Check is one comparison.
//
// The bytes are pseudo-random so that a transport that compresses data or skips zero pages does not
// look faster than it is. A Filler is immutable and safe for concurrent use.
type Filler struct {
	template []byte // a whole payload; the first StampLen bytes are not used
}

// NewFiller returns a Filler for payloads of payloadLen bytes, or of StampLen bytes if payloadLen
// is smaller. The same seed and length yield the same bytes in every process.
func NewFiller(seed uint64, payloadLen int) *Filler {
	n := max(payloadLen, StampLen)
	return &Filler{template: pseudoRandomBytes(seed, n)}
}

// pseudoRandomBytes returns n bytes that depend only on seed and n.
func pseudoRandomBytes(seed uint64, n int) []byte {
	const wordLen = 8
	rng := rand.NewPCG(seed, uint64(n))
	buf := make([]byte, 0, n+wordLen) // the last word may extend past n
	for len(buf) < n {
		buf = binary.LittleEndian.AppendUint64(buf, rng.Uint64())
	}
	return buf[:n]
}

// Len returns the length of a whole payload.
func (f *Filler) Len() int { return len(f.template) }

// Fill writes the body into the payload dst, leaving the first StampLen bytes unchanged. If len(dst)
// differs from f.Len(), Fill copies as much as fits.
func (f *Filler) Fill(dst []byte) {
	if len(dst) > StampLen {
		copy(dst[StampLen:], f.template[StampLen:])
	}
}

// Check reports whether payload has the expected length and body.
func (f *Filler) Check(payload []byte) bool {
	return len(payload) == len(f.template) && bytes.Equal(payload[StampLen:], f.template[StampLen:])
}

// PayloadLen converts a configured payload size to the actual message length in bytes. A size of 0
// stands for a message that consists of the stamp alone.
func PayloadLen(payload int) int {
	if payload == 0 {
		return StampLen
	}
	return payload
}
