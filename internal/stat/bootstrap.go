package stat

import (
	"math"
	"math/rand/v2"
	"slices"

	"felix/internal/optional"
)

const (
	bootstrapResamples = 10_000
	bootstrapSeed      = 0x5eed // fixed, so that results repeat
	bootstrapMinValues = 5      // in each sample; with fewer, the resamples tell too little about the tails
)

// RatioOfMedians returns median(head) / median(base) of two samples that are not paired, with a bootstrap interval at
// level (0 to 1). Swapping the samples gives the reciprocal ratio and interval. The order of the values does not
// matter.
//
// The interval covers the true ratio about as often as level says. Ok is false if a sample has fewer than five values,
// because it then covers the ratio much less often. If a sample has only one value, the interval is NaN.
//
// All results are NaN if a sample is empty, if a value is negative, or if the median of base is 0. NaNs are left out.
//
// Source: the percentile interval in Efron and Tibshirani, An Introduction to the Bootstrap, section 13.3, applied to
// the logarithm of the ratio.
func RatioOfMedians(base, head []float64, level float64) (ratio float64, iv Interval, ok bool) {
	base, head = sorted(base), sorted(head)
	validLevel := level >= 0 && level <= 1 // false for NaN
	if len(base) == 0 || len(head) == 0 || base[0] < 0 || head[0] < 0 || !validLevel {
		return math.NaN(), noInterval(), false
	}
	ratio = quantileSorted(head, 50) / quantileSorted(base, 50)
	if !optional.Finite(ratio) {
		return math.NaN(), noInterval(), false
	}
	if min(len(base), len(head)) < 2 {
		return ratio, noInterval(), false
	}
	// Swapping the samples must give exactly the reciprocal. So each sample keeps its random numbers then: its values
	// decide which it gets, not its role as base or head. Dividing by the median keeps the unit out of that decision.
	baseRNG, headRNG := rand.New(rand.NewPCG(bootstrapSeed, 1)), rand.New(rand.NewPCG(bootstrapSeed, 2))
	if slices.Compare(perMedian(base), perMedian(head)) > 0 {
		baseRNG, headRNG = headRNG, baseRNG
	}
	logRatios := make([]float64, 0, bootstrapResamples)
	scratch := make([]int, max(len(base), len(head)))
	for range bootstrapResamples {
		ofBase := math.Log(resampledMedian(baseRNG, base, scratch))
		ofHead := math.Log(resampledMedian(headRNG, head, scratch))
		if d := ofHead - ofBase; !math.IsNaN(d) { // 0 against 0 has no ratio
			logRatios = append(logRatios, d)
		}
	}
	slices.Sort(logRatios)
	tail := 100 * (1 - level) / 2 // percent that lie below the interval, and as many above it
	iv = Interval{
		Low:      math.Exp(quantileSorted(logRatios, tail)),
		High:     math.Exp(quantileSorted(logRatios, 100-tail)),
		Coverage: level,
	}
	return ratio, iv, min(len(base), len(head)) >= bootstrapMinValues
}

// resampledMedian draws len(values) values with replacement and returns their median. The values must be sorted:
// counting how often each was drawn is then much cheaper than sorting the draws. The counts go to scratch.
func resampledMedian(rng *rand.Rand, values []float64, scratch []int) float64 {
	n := len(values)
	counts := scratch[:n]
	clear(counts)
	for range n {
		counts[rng.IntN(n)]++
	}
	low, high := drawnValue(values, counts, (n-1)/2), drawnValue(values, counts, n/2)
	if low == high { // also when both are infinite
		return low
	}
	return low/2 + high/2
}

// drawnValue returns the drawn value that has the given rank in ascending order, from 0.
func drawnValue(values []float64, counts []int, rank int) float64 {
	drawn := 0
	for i, count := range counts {
		drawn += count
		if drawn > rank {
			return values[i]
		}
	}
	return math.NaN() // unreachable: the counts add up to more than rank
}

// perMedian returns the values divided by their median. The values must be sorted.
func perMedian(values []float64) []float64 {
	median := quantileSorted(values, 50)
	out := make([]float64, len(values))
	for i, v := range values {
		out[i] = v / median
	}
	return out
}
