package chart

import (
	"math"

	"felix/internal/optional"
)

// scale maps data values to positions on an axis, where 0 is the start of the axis and 1 its end. A
// scale may cover only part of the axis, to leave room for other marks, such as those for missing values.
//
// For example, a logarithmic scale of the values 1 to 100 on the positions 0.2 to 1 puts 10 at 0.6.
type scale struct {
	low, high float64 // smallest and largest data value
	from, to  float64 // positions of low and high on the axis
	log       bool
}

// at returns the position of v. Values outside the range lie beyond from and to.
func (s scale) at(v float64) float64 {
	share := s.shareOfRange(v)
	return s.from + share*(s.to-s.from)
}

// shareOfRange returns how far v lies between s.low (0) and s.high (1).
func (s scale) shareOfRange(v float64) float64 {
	if s.log {
		return (log10(v) - log10(s.low)) / (log10(s.high) - log10(s.low))
	}
	return (v - s.low) / (s.high - s.low)
}

// log10 is like math.Log10, but returns a finite result for 0.
func log10(v float64) float64 { return math.Log10(max(v, math.SmallestNonzeroFloat64)) }

// linearHeadroom is the factor by which a linear axis extends beyond its largest value.
const linearHeadroom = 1.08

// linearScale returns a linear scale from 0 to slightly above the largest value.
func linearScale(values []float64, from, to float64) scale {
	high := 0.0
	for _, v := range values {
		if optional.Finite(v) {
			high = max(high, v)
		}
	}
	if high == 0 {
		high = 1
	}
	return scale{low: 0, high: high * linearHeadroom, from: from, to: to}
}

// almostLinear is the ratio high/low below which a logarithmic axis looks almost linear.
const almostLinear = 4

// maxDecades is the maximum number of powers of ten that a logarithmic axis spans. Smaller values are clipped.
const maxDecades = 9

// logScale returns a logarithmic scale that covers the positive values, with some space at both ends.
// For example, the values 3 and 400 give a scale from 2 to 1000.
func logScale(values []float64, from, to float64) scale {
	const (
		paddingShare = 0.06 // space at each end, as a share of the distance from low to high
		minPadding   = 1.08 // least space at each end, as a factor
	)
	low, high := positiveRange(values)
	low = max(low, high/math.Pow(10, maxDecades))

	// On a logarithmic axis a distance is a factor, and a share of that distance is a power of it.
	padding := max(math.Pow(high/low, paddingShare), minPadding)
	low /= padding
	high *= padding

	if high/low > almostLinear { // rounding the ends would widen a narrower range too much
		low = niceBelow(low)
		high = niceAbove(high)
	}
	return scale{low: low, high: high, from: from, to: to, log: true}
}

// positiveRange returns the extremes of the positive, finite values, or 1 and 10 if there are none.
func positiveRange(values []float64) (low, high float64) {
	low, high = math.Inf(1), math.Inf(-1)
	for _, v := range values {
		if v > 0 && optional.Finite(v) {
			low = min(low, v)
			high = max(high, v)
		}
	}
	if low > high {
		return 1, 10
	}
	return low, high
}

// Tolerances that make comparisons ignore floating-point rounding errors.
const (
	epsilon      = 1e-9
	slightlyMore = 1 + epsilon
	slightlyLess = 1 - epsilon
)

// niceBelow rounds v down to 1, 2 or 5 times a power of ten.
func niceBelow(v float64) float64 {
	power := math.Pow(10, math.Floor(math.Log10(v)))
	for _, digit := range []float64{5, 2} {
		if digit*power <= v*slightlyMore {
			return digit * power
		}
	}
	return power
}

// niceAbove rounds v up to 1, 2 or 5 times a power of ten.
func niceAbove(v float64) float64 {
	power := math.Pow(10, math.Floor(math.Log10(v)))
	for _, digit := range []float64{1, 2, 5} {
		if digit*power >= v*slightlyLess {
			return digit * power
		}
	}
	return 10 * power
}
