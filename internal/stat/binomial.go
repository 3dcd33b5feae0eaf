package stat

import (
	"math"

	"gonum.org/v1/gonum/mathext"
)

// Share is an observed proportion, such as 3 slow runs out of 20, with its confidence interval.
type Share struct {
	K, N      int     // K successes in N trials
	Share     float64 // K / N
	Low, High float64 // confidence interval of the true share
}

// ClopperPearson returns the proportion k/n with its exact two-sided confidence interval. level is the confidence level,
// from 0 to 1. The interval is conservative: its coverage is at least level.
//
// If n is 0, the share is NaN and the interval is [0, 1]. The share and both bounds are NaN if k is outside [0, n] or level
// is outside [0, 1].
//
// Source: Clopper and Pearson, The Use of Confidence or Fiducial Limits Illustrated in the Case of the Binomial,
// Biometrika 26 (1934).
func ClopperPearson(k, n int, level float64) Share {
	nan := math.NaN()
	validLevel := level >= 0 && level <= 1 // false for NaN
	if n < 0 || k < 0 || k > n || !validLevel {
		return Share{K: k, N: n, Share: nan, Low: nan, High: nan}
	}
	s := Share{K: k, N: n, Share: nan, Low: 0, High: 1}
	if n == 0 {
		return s
	}
	s.Share = float64(k) / float64(n)
	// Low is the true share at which P(count >= k) equals tail, and High is the share at which P(count <= k) equals tail.
	// Both probabilities are incomplete beta functions of the share, so the inverse function gives the bounds.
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
	validP := p >= 0 && p <= 1 // false for NaN
	if n < 0 || !validP {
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
