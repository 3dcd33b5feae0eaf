package explain

import (
	"math"
	"slices"

	"felix/internal/stat"
)

const (
	// confidence is that of the intervals, and of the finding that two sides are the same.
	confidence = 0.95
	// sameWithin is the relative difference below which two sides count as the same.
	sameWithin = 0.05
)

// sample holds the values of one quantity on both sides of a comparison, base and head. All values are known.
type sample struct {
	base, head []float64
	paired     bool // both sides have as many values, and those with the same index belong together
}

// n returns the number of pairs, or the number of values on the smaller side.
func (s *sample) n() int { return min(len(s.base), len(s.head)) }

// positive reports whether every value has a logarithm, so that the sides can be compared by their ratio.
func (s *sample) positive() bool {
	notPositive := func(v float64) bool { return v <= 0 }
	return s.n() > 0 && !slices.ContainsFunc(s.base, notPositive) && !slices.ContainsFunc(s.head, notPositive)
}

// logs returns the sample of the logarithms. A difference between logarithms is the logarithm of a ratio.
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

// shift estimates by how much head lies above base.
func (s *sample) shift() (estimate float64, iv stat.Interval) {
	if s.paired {
		estimate, iv, _ = stat.HodgesLehmann(s.differences(), confidence)
	} else {
		estimate, iv, _ = stat.Shift(s.base, s.head, confidence)
	}
	return estimate, iv
}

// test tests whether head - base is less or greater than shift.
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

// same reports whether the difference is certainly smaller than limit, in both directions.
func (s *sample) same(limit float64) bool {
	const alpha = 1 - confidence
	return s.test(limit).Less <= alpha && s.test(-limit).Greater <= alpha
}

// detectable returns the smallest shift that a test at level alpha would find in 4 of 5 such samples.
func (s *sample) detectable(alpha float64) float64 {
	var spread float64
	if s.paired {
		spread = stat.StandardDeviation(s.differences())
	} else {
		spread = math.Hypot(stat.StandardDeviation(s.base), stat.StandardDeviation(s.head))
	}
	oneSided := alpha / 2 // the test looks in both directions
	return stat.DetectableShift(s.n(), spread, oneSided, 0.8)
}
