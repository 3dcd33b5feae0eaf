package stat

import (
	"math"

	"gonum.org/v1/gonum/floats"
	"gonum.org/v1/gonum/stat/combin"
	"gonum.org/v1/gonum/stat/distuv"

	"felix/internal/small/optional"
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
// tail. As a function of the share, that probability is a beta distribution.
func lowestShare(k, n int, tail float64) float64 {
	if k == 0 {
		return 0
	}
	return distuv.Beta{Alpha: float64(k), Beta: float64(n - k + 1)}.Quantile(tail)
}

// highestShare returns the true share at which k or fewer successes in n trials have probability
// tail.
func highestShare(k, n int, tail float64) float64 {
	if k == n {
		return 1
	}
	return distuv.Beta{Alpha: float64(k + 1), Beta: float64(n - k)}.Quantile(1 - tail)
}

// BinomialCDF returns the probability of at most k successes in n trials that each succeed with
// probability p. It is NaN if n is negative or p is outside 0 to 1.
func BinomialCDF(k, n int, p float64) float64 {
	if n < 0 || !isProbability(p) {
		return math.NaN()
	}
	return distuv.Binomial{N: float64(n), P: p}.CDF(float64(k))
}

// isProbability reports whether p is in [0, 1]. It is false for NaN.
func isProbability(p float64) bool { return p >= 0 && p <= 1 }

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
func logChoose(n, k int) float64 { return combin.LogGeneralizedBinomial(float64(n), float64(k)) }

// A run is slow if its rate is below that of a fast run divided by SlowFactor. For example, if fast
// runs reach 300 messages per second, a run below 200 is slow.
const (
	// SlowFactor is the ratio of the rate of a fast run to the limit for slow runs.
	SlowFactor = 1.5
	// fastPercentile is the percentile of all rates that stands for a fast run.
	fastPercentile = 90
)

// SlowModes returns the proportion of rates that are below SlowLimit, with its exact 95 %
// confidence interval. It detects a slow mode: a system that is much slower in some runs although
// its median looks fine.
//
// Higher rates must be better. For latencies, pass 1/latency. NaNs and infinite values are ignored.
func SlowModes(rates []float64) Share {
	const confidence = 0.95
	usable := finite(rates)
	return ClopperPearson(CountBelow(usable, SlowLimit(usable)), len(usable), confidence)
}

// CountBelow returns the number of rates below limit.
func CountBelow(rates []float64, limit float64) int {
	return floats.Count(func(rate float64) bool { return rate < limit }, rates)
}

// SlowLimit returns the rate below which SlowModes counts a rate as slow. It is NaN if there are no
// rates.
func SlowLimit(rates []float64) float64 {
	fastRate := Percentile(finite(rates), fastPercentile)
	return fastRate / SlowFactor
}

// SlowLimits returns the SlowLimit of two versions of a program, base (old) and head (new).
//
// Each version gets its own limit, because a slow mode is a difference between runs of one version:
// a head that is uniformly slower has no slow runs. The limit for head is capped at the limit for
// base, so that a head run that is as fast as most base runs never counts as slow.
func SlowLimits(base, head []float64) (baseLimit, headLimit float64) {
	baseLimit = SlowLimit(base)
	headLimit = SlowLimit(head)
	if headLimit > baseLimit { // not min(), which would spread the NaN of a base without rates
		headLimit = baseLimit
	}
	return baseLimit, headLimit
}

// finite returns a copy of xs without NaNs and infinite values.
func finite(xs []float64) []float64 {
	out := make([]float64, 0, len(xs))
	for _, x := range xs {
		if optional.Finite(x) {
			out = append(out, x)
		}
	}
	return out
}
