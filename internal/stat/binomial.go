package stat

import (
	"math"

	"gonum.org/v1/gonum/mathext"
)

// Share is the result of counting: K of N had some property.
type Share struct {
	K, N      int
	Share     float64 // K / N
	Low, High float64 // confidence interval of the true share
}

// ClopperPearson returns the share k of n with its exact two-sided confidence interval at level (0 to 1). The interval
// covers the true share at least as often as level says.
//
// With n = 0 the share is NaN and the interval is 0 to 1. All three are NaN if k is outside 0 to n, or level outside 0
// to 1.
//
// Source: Clopper and Pearson, The Use of Confidence or Fiducial Limits Illustrated in the Case of the Binomial,
// Biometrika 26 (1934).
func ClopperPearson(k, n int, level float64) Share {
	nan := math.NaN()
	if n < 0 || k < 0 || k > n || !(level >= 0 && level <= 1) { // true for a level of NaN too
		return Share{K: k, N: n, Share: nan, Low: nan, High: nan}
	}
	s := Share{K: k, N: n, Share: nan, Low: 0, High: 1}
	if n == 0 {
		return s
	}
	s.Share = float64(k) / float64(n)
	// If the true share were Low, a count of k or more would have only the probability tail. If it were High, the same
	// would hold for a count of k or less. Both are incomplete beta functions, so the inverse finds them.
	tail := (1 - level) / 2
	if k > 0 {
		s.Low = mathext.InvRegIncBeta(float64(k), float64(n-k+1), tail)
	}
	if k < n {
		s.High = mathext.InvRegIncBeta(float64(k+1), float64(n-k), 1-tail)
	}
	return s
}

// BinomialCDF returns the probability of at most k successes in n trials that each succeed with probability p. It is
// NaN if n is negative or p is outside 0 to 1.
func BinomialCDF(k, n int, p float64) float64 {
	if n < 0 || !(p >= 0 && p <= 1) { // true for a p of NaN too
		return math.NaN()
	}
	switch {
	case k < 0:
		return 0
	case k >= n:
		return 1
	}
	return mathext.RegIncBeta(float64(n-k), float64(k+1), 1-p) // Abramowitz and Stegun, 26.5.24
}
