package explain

import (
	"math"
	"slices"

	"felix/internal/stat"
)

const (
	// confidence is the confidence level of the intervals and of the equivalence test.
	confidence = 0.95
	// sameWithin is the relative difference below which two sides count as the same.
	sameWithin = 0.05
)

// sample holds the values of one quantity, such as a latency, on both sides of a benchmark
// comparison: base and head. All values are finite.
//
// Its methods estimate and test the shift, head - base, with rank-based methods. Each method picks
// the paired or the unpaired form, so callers need not know how the values were measured. To work
// with the ratio head / base instead, call the same methods on s.logs().
type sample struct {
	base, head []float64
	paired     bool // if set, base[i] and head[i] form a pair, and the slices have equal length
}

// n returns the number of pairs, or the number of values on the smaller side.
func (s *sample) n() int { return min(len(s.base), len(s.head)) }

// positive reports whether both sides have values and all values are positive, so that the sides
// can be compared by ratio.
func (s *sample) positive() bool {
	return s.n() > 0 && slices.Min(s.base) > 0 && slices.Min(s.head) > 0
}

// logs returns a copy of s with the logarithm of every value. s must be positive.
func (s *sample) logs() *sample {
	return &sample{base: logarithms(s.base), head: logarithms(s.head), paired: s.paired}
}

func logarithms(values []float64) []float64 {
	out := make([]float64, len(values))
	for i, v := range values {
		out[i] = math.Log(v)
	}
	return out
}

// differences returns head - base for each pair.
func (s *sample) differences() []float64 {
	ds := make([]float64, s.n())
	for i := range ds {
		ds[i] = s.head[i] - s.base[i]
	}
	return ds
}

// shift returns the Hodges-Lehmann estimate of head - base, with a confidence interval.
func (s *sample) shift() (estimate float64, interval stat.Interval) {
	if s.paired {
		estimate, interval, _ = stat.HodgesLehmann(s.differences(), confidence)
	} else {
		estimate, interval, _ = stat.Shift(s.base, s.head, confidence)
	}
	return estimate, interval
}

// test returns the p-values of "head - base is less than shift" and "is greater than shift".
// test(0) therefore tests for any difference.
func (s *sample) test(shift float64) stat.Test {
	if s.paired {
		return stat.SignedRank(s.differences(), shift)
	}
	shifted := make([]float64, len(s.head))
	for i, v := range s.head {
		shifted[i] = v - shift
	}
	return stat.MannWhitney(shifted, s.base)
}

// equivalent reports whether head - base is significantly within (-limit, limit), using two
// one-sided tests.
func (s *sample) equivalent(limit float64) bool {
	const alpha = 1 - confidence
	belowUpperLimit := s.test(limit).Less <= alpha
	aboveLowerLimit := s.test(-limit).Greater <= alpha
	return belowUpperLimit && aboveLowerLimit
}

// detectable returns the minimum shift that a two-sided test at level alpha would detect with 80 %
// probability.
func (s *sample) detectable(alpha float64) float64 {
	const power = 0.8
	oneSidedAlpha := alpha / 2
	return stat.DetectableShift(s.n(), s.differenceSD(), oneSidedAlpha, power)
}

// differenceSD returns the standard deviation of the difference between one value of head and one
// of base.
func (s *sample) differenceSD() float64 {
	if s.paired {
		return stat.StandardDeviation(s.differences())
	}
	// Unpaired values are independent, so their variances add up.
	return math.Hypot(stat.StandardDeviation(s.base), stat.StandardDeviation(s.head))
}
