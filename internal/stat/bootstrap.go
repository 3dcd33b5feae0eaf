package stat

import (
	"math"
	"math/rand/v2"
	"slices"

	"felix/internal/optional"
)

const (
	bootstrapResamples = 10_000
	bootstrapSeed      = 0x5eed // fixed, so that results are reproducible
	bootstrapMinValues = 5      // per sample; with fewer values, resampling says too little about the tails
)

// RatioOfMedians returns median(head) / median(base) for two unpaired samples, with a bootstrap confidence interval. level
// is the confidence level, from 0 to 1. Swapping the samples gives the reciprocal ratio and interval. The order of the
// values does not matter.
//
// The coverage of the interval is approximately level. If a sample has fewer than five values, the coverage is much lower
// and ok is false. If a sample has only one value, the interval is NaN.
//
// The ratio and the interval are NaN if a sample is empty, a value is negative, or the median of base is 0. NaNs in the
// input are ignored.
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
	// Swapping the samples must give exactly the reciprocal, so a sample must get the same random numbers as base and as
	// head. The generators are therefore assigned by comparing the values. Dividing by the median first makes the
	// assignment independent of the unit.
	baseRNG, headRNG := rand.New(rand.NewPCG(bootstrapSeed, 1)), rand.New(rand.NewPCG(bootstrapSeed, 2))
	if slices.Compare(dividedByMedian(base), dividedByMedian(head)) > 0 {
		baseRNG, headRNG = headRNG, baseRNG
	}
	logRatios := make([]float64, 0, bootstrapResamples)
	scratch := make([]int, max(len(base), len(head)))
	for range bootstrapResamples {
		logBase := math.Log(resampledMedian(baseRNG, base, scratch))
		logHead := math.Log(resampledMedian(headRNG, head, scratch))
		if logRatio := logHead - logBase; !math.IsNaN(logRatio) { // 0 against 0 has no ratio
			logRatios = append(logRatios, logRatio)
		}
	}
	slices.Sort(logRatios)
	tail := 100 * (1 - level) / 2 // percentage of resamples on each side of the interval
	iv = Interval{
		Low:      math.Exp(quantileSorted(logRatios, tail)),
		High:     math.Exp(quantileSorted(logRatios, 100-tail)),
		Coverage: level,
	}
	return ratio, iv, min(len(base), len(head)) >= bootstrapMinValues
}

// resampledMedian draws len(values) values with replacement and returns their median. The values must be sorted. It counts
// in scratch how often each value is drawn, which is much cheaper than sorting the draws.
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

// drawnValue returns the value at index rank of the sorted resample, in which values[i] occurs counts[i] times.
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

// dividedByMedian returns the values divided by their median. The values must be sorted.
func dividedByMedian(values []float64) []float64 {
	median := quantileSorted(values, 50)
	out := make([]float64, len(values))
	for i, v := range values {
		out[i] = v / median
	}
	return out
}
