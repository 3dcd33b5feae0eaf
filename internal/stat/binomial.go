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

// ClopperPearson returns the proportion k/n with its exact two-sided confidence interval. level is
// the confidence level, from 0 to 1. The interval is conservative: its coverage is at least level.
//
// If n is 0, the share is NaN and the interval is [0, 1]. The share and both bounds are NaN if k is
// outside [0, n] or level is outside [0, 1].
//
// Source: Clopper and Pearson, The Use of Confidence or Fiducial Limits Illustrated in the Case of
// the Binomial, Biometrika 26 (1934).
func ClopperPearson(k, n int, level float64) Share {
	s := Share{K: k, N: n, Share: math.NaN(), Low: math.NaN(), High: math.NaN()}
	if k < 0 || k > n || !isProbability(level) {
		return s
	}
	if n > 0 {
		s.Share = float64(k) / float64(n)
	}
	tail := (1 - level) / 2 // probability that is left out on each side
	s.Low = lowestShare(k, n, tail)
	s.High = highestShare(k, n, tail)
	return s
}

// lowestShare returns the true share at which k or more successes in n trials have probability
// tail. That probability is an incomplete beta function of the share, so the inverse gives the
// share.
func lowestShare(k, n int, tail float64) float64 {
	if k == 0 {
		return 0
	}
	return mathext.InvRegIncBeta(float64(k), float64(n-k+1), tail)
}

// highestShare returns the true share at which k or fewer successes in n trials have probability
// tail.
func highestShare(k, n int, tail float64) float64 {
	if k == n {
		return 1
	}
	return mathext.InvRegIncBeta(float64(k+1), float64(n-k), 1-tail)
}

// BinomialCDF returns the probability of at most k successes in n trials that each succeed with
// probability p. It is NaN if n is negative or p is outside 0 to 1.
func BinomialCDF(k, n int, p float64) float64 {
	switch {
	case n < 0 || !isProbability(p):
		return math.NaN()
	case k < 0:
		return 0
	case k >= n:
		return 1
	}
	return mathext.RegIncBeta(float64(n-k), float64(k+1), 1-p) // Abramowitz and Stegun, 26.5.24
}

// isProbability reports whether p is in [0, 1]. It is false for NaN.
func isProbability(p float64) bool { return p >= 0 && p <= 1 }
