// Package optional converts values that may be unknown. In a record such a value is a pointer, which is nil if the value is
// unknown. In arithmetic it is NaN, because then every result that depends on it is NaN too.
package optional

import (
	"cmp"
	"math"
)

// Or returns the value, or otherwise if it is unknown.
func Or[T any](p *T, otherwise T) T {
	if p == nil {
		return otherwise
	}
	return *p
}

// OrZero returns the value, or 0, "" or false if it is unknown.
func OrZero[T any](p *T) T {
	var zero T
	return Or(p, zero)
}

// NonZero returns v for a record, or nil if v is 0 or "".
func NonZero[T comparable](v T) *T {
	var zero T
	if v == zero {
		return nil
	}
	return &v
}

// Text returns the text for people, or "unknown" if it is unknown or empty.
func Text(p *string) string { return cmp.Or(OrZero(p), "unknown") }

// OrNaN returns the value for arithmetic.
func OrNaN[T int | int64 | float64](p *T) float64 {
	if p == nil {
		return math.NaN()
	}
	return float64(*p)
}

// Finite reports whether v is neither NaN nor infinite.
func Finite(v float64) bool { return !math.IsNaN(v) && !math.IsInf(v, 0) }

// Number returns a result of arithmetic for a record. It is nil unless v is finite, because JSON has no other numbers.
func Number(v float64) *float64 {
	if !Finite(v) {
		return nil
	}
	return &v
}
