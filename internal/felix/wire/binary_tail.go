package wire

import (
	"encoding/binary"
	"fmt"
	"iter"
	"slices"
)

// A tail is the list of payloads at the end of a publish batch (client to broker) or an event batch
// (broker to subscriber). Both kinds of batch use one encoding, so that the broker can forward a tail
// without changing a byte. Integers are big-endian:
//
//	count (4 bytes) | length (4) | payload | length (4) | payload | ...
//
// There are two ways to write a tail. AppendTail copies existing payloads. ReserveTail only makes
// room, and the caller then fills the slices that TailPayloads yields, which saves the copy.
//
// To read a tail, call ParseTail, or else CheckTail and then TailPayloads.

// uint32Len is the encoded size of the count and of each length prefix.
const uint32Len = 4

// AppendTail appends a tail with these payloads to dst.
func AppendTail(dst []byte, payloads [][]byte) []byte {
	dst = binary.BigEndian.AppendUint32(dst, uint32(len(payloads)))
	for _, p := range payloads {
		dst = binary.BigEndian.AppendUint32(dst, uint32(len(p)))
		dst = append(dst, p...)
	}
	return dst
}

// TailLen returns the length in bytes of a tail with these payloads.
func TailLen(payloads [][]byte) int {
	n := uint32Len
	for _, p := range payloads {
		n += uint32Len + len(p)
	}
	return n
}

// ReserveTail appends a tail with space for payloads of the given sizes, which must not be negative. The
// space is not cleared, so the caller must overwrite every payload.
func ReserveTail(dst []byte, sizes []int) []byte {
	dst = slices.Grow(dst, TailLenOfSizes(sizes))
	dst = binary.BigEndian.AppendUint32(dst, uint32(len(sizes)))
	for _, n := range sizes {
		dst = binary.BigEndian.AppendUint32(dst, uint32(n))
		dst = dst[:len(dst)+n] // Grow has made room
	}
	return dst
}

// TailLenOfSizes returns the length in bytes of a tail with payloads of these sizes.
func TailLenOfSizes(sizes []int) int {
	n := uint32Len
	for _, size := range sizes {
		n += uint32Len + size
	}
	return n
}

// TailLenOfSum returns the length in bytes of a tail with count payloads, which have payloadBytes together.
func TailLenOfSum(count, payloadBytes int) int { return uint32Len + count*uint32Len + payloadBytes }

// CheckPayloadSizes returns an error if a size is negative, or ErrTooLong if the sizes add up to more
// than limit. If the check passes, summing the sizes cannot overflow.
func CheckPayloadSizes(sizes []int, limit int) error {
	remaining := limit // counts down, because a sum could overflow
	for i, n := range sizes {
		if n < 0 {
			return fmt.Errorf("payload %d of %d bytes: want at least 0", i, n)
		}
		if n > remaining {
			return fmt.Errorf("payloads of more than %d bytes: %w", limit, ErrTooLong)
		}
		remaining -= n
	}
	return nil
}

// ParseTail validates a tail like CheckTail and returns its payloads, which alias tail. To save an
// allocation, the result is stored in scratch if scratch has enough capacity; scratch may be nil.
func ParseTail(tail []byte, scratch [][]byte) ([][]byte, error) {
	count, _, err := CheckTail(tail)
	if err != nil {
		return nil, err
	}
	payloads := scratch[:0]
	if cap(payloads) < count {
		payloads = make([][]byte, 0, count)
	}
	for p := range TailPayloads(tail) {
		payloads = append(payloads, p)
	}
	return payloads, nil
}

// CheckTail validates a tail and returns the number of payloads and their total length. It does not
// allocate on success. Errors match ErrShort, ErrCount or ErrTrailing.
func CheckTail(tail []byte) (count, payloadBytes int, err error) {
	if len(tail) < uint32Len {
		return 0, 0, fmt.Errorf("count: %w", ErrShort)
	}
	// Counts and lengths are compared as uint64, because they may not fit into a 32-bit int.
	n := binary.BigEndian.Uint32(tail)
	rest := tail[uint32Len:]
	maxCount := len(rest) / uint32Len // even an empty payload has a length prefix
	if uint64(n) > uint64(maxCount) {
		return 0, 0, fmt.Errorf("count %d, %d bytes: %w", n, len(rest), ErrCount)
	}
	for i := range n {
		if len(rest) < uint32Len {
			return 0, 0, fmt.Errorf("payload %d of %d: %w", i, n, ErrShort)
		}
		size := binary.BigEndian.Uint32(rest)
		available := len(rest) - uint32Len
		if uint64(size) > uint64(available) {
			return 0, 0, fmt.Errorf("payload %d of %d: %w: %d bytes of %d", i, n, ErrShort, available, size)
		}
		payloadBytes += int(size)
		rest = rest[uint32Len+int(size):]
	}
	if len(rest) > 0 {
		return 0, 0, fmt.Errorf("%w: %d", ErrTrailing, len(rest))
	}
	return int(n), payloadBytes, nil
}

// TailPayloads iterates over the payloads of a tail, which they alias. On malformed input the iteration
// stops silently, so validate untrusted input with CheckTail first.
func TailPayloads(tail []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		if len(tail) < uint32Len {
			return
		}
		count := binary.BigEndian.Uint32(tail)
		rest := tail[uint32Len:]
		for range count {
			if len(rest) < uint32Len {
				return
			}
			size := binary.BigEndian.Uint32(rest)
			if uint64(size) > uint64(len(rest)-uint32Len) {
				return
			}
			end := uint32Len + int(size)
			// The capacity is capped, so that an append cannot overwrite the next payload.
			if !yield(rest[uint32Len:end:end]) {
				return
			}
			rest = rest[end:]
		}
	}
}
