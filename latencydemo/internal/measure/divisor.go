package measure

import (
	"math"
	"math/bits"
)

// divisor tests for divisibility by a fixed number with a single multiplication (Granlund and
// Montgomery 1994, section 9). The Tracer tests every received message, and a division would cost ten
// times as much.
//
// For an odd value, multiplying by its inverse modulo 2^64 maps 0, value, 2*value, ... to 0, 1, 2, ...
// up to maxQuotient. The mapping is one-to-one, so every other number lands above maxQuotient. For an
// even value, a rotation also divides by the power of two, and moves any remainder into the top bits.
type divisor struct {
	value         uint64
	inverse       uint64 // multiplicative inverse of the odd part of value, modulo 2^64
	trailingZeros int    // trailing zero bits of value
	maxQuotient   uint64 // math.MaxUint64 / value
}

// newDivisor returns a divisor for value, which must not be 0.
func newDivisor(value uint64) divisor {
	trailingZeros := bits.TrailingZeros64(value)
	return divisor{
		value:         value,
		inverse:       inverseOfOdd(value >> trailingZeros),
		trailingZeros: trailingZeros,
		maxQuotient:   math.MaxUint64 / value,
	}
}

// inverseOfOdd returns the multiplicative inverse of odd modulo 2^64, by Newton's method. The first
// guess is correct in its lowest 3 bits, and each step doubles that count, so 5 steps are enough.
func inverseOfOdd(odd uint64) uint64 {
	inverse := odd
	for range 5 {
		inverse *= 2 - odd*inverse
	}
	return inverse
}

// divides reports whether n is a multiple of d.value.
func (d divisor) divides(n uint64) bool {
	return bits.RotateLeft64(n*d.inverse, -d.trailingZeros) <= d.maxQuotient
}
