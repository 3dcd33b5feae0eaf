package stat

import "math"

// FisherExact returns the one-sided p-value of Fisher's exact test that the proportion k/n is greater than base/baseN. For
// example, it tests whether 6 failures in 20 runs are significantly more than 1 failure in 20.
//
// The p-value is the probability that the first group gets at least k events if all k+base events are spread at random over
// the n+baseN observations. It is 1 if n or baseN is 0, and NaN for impossible counts, such as k > n.
//
// Source: Fisher, Statistical Methods for Research Workers, section 21.02 (5th edition, 1934).
func FisherExact(k, n, base, baseN int) float64 {
	if k < 0 || base < 0 || k > n || base > baseN {
		return math.NaN()
	}
	events := k + base
	if k <= max(0, events-baseN) { // every possible outcome puts at least k events in the first group
		return 1
	}
	logTotal := logChoose(n+baseN, events)
	p := 0.0
	for i := k; i <= min(n, events); i++ {
		p += math.Exp(logChoose(n, i) + logChoose(baseN, events-i) - logTotal) // the probability of exactly i
	}
	return min(1, p)
}

// logChoose returns the logarithm of the binomial coefficient "n choose k". The coefficient itself could overflow.
func logChoose(n, k int) float64 {
	all, _ := math.Lgamma(float64(n + 1))
	chosen, _ := math.Lgamma(float64(k + 1))
	others, _ := math.Lgamma(float64(n - k + 1))
	return all - chosen - others
}
