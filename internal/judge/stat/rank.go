package stat

import (
	"cmp"
	"math"
	"slices"

	"gonum.org/v1/gonum/floats"
	"gonum.org/v1/gonum/stat/distuv"
)

// Test is the result of a rank test, MannWhitney or SignedRank. If there was nothing to compare,
// all p-values are 1.
type Test struct {
	Statistic float64 // U for MannWhitney, W for SignedRank
	N         int     // number of values used
	Less      float64 // one-sided p-value; small if the values are lower than the null hypothesis predicts
	Greater   float64 // one-sided p-value; small if the values are higher
	TwoSided  float64 // two-sided p-value
	Exact     bool    // whether the p-values come from the exact distribution rather than the normal approximation
}

// exactLimit is the maximum sample size for which the exact distribution of the rank sum is
// computed. For larger samples, the normal approximation is accurate to the third digit.
const exactLimit = 50

// tails holds the two one-sided p-values of a statistic.
type tails struct {
	less    float64 // probability of a statistic at most as large as the observed one
	greater float64 // probability of one at least as large
}

// noEvidence is the result if there is nothing to compare.
var noEvidence = tails{less: 1, greater: 1}

// newTest returns the result for a statistic of n values whose p-values are approximate.
func newTest(statistic float64, n int, p tails) Test {
	smallerTail := min(p.less, p.greater)
	return Test{
		Statistic: statistic,
		N:         n,
		Less:      p.less,
		Greater:   p.greater,
		TwoSided:  min(1, 2*smallerTail),
	}
}

// newExactTest is like newTest, for exact p-values.
func newExactTest(statistic float64, n int, p tails) Test {
	t := newTest(statistic, n, p)
	t.Exact = true
	return t
}

// exactTails returns the p-values of an observed statistic. counts[s] is the number of equally likely outcomes
// whose statistic is s.
func exactTails(counts []float64, observed int) tails {
	outcomes := floats.Sum(counts)
	return tails{
		less:    floats.Sum(counts[:observed+1]) / outcomes,
		greater: floats.Sum(counts[observed:]) / outcomes,
	}
}

// continuityCorrection is half the step of a rank statistic, which moves in steps of 1.
const continuityCorrection = 0.5

// normalTails returns the p-values of an approximately normal statistic.
func normalTails(statistic, mean, variance float64) tails {
	if variance <= 0 || math.IsNaN(variance) { // all values are equal
		return noEvidence
	}
	sd := math.Sqrt(variance)
	return tails{
		less:    distuv.UnitNormal.CDF((statistic - mean + continuityCorrection) / sd),
		greater: distuv.UnitNormal.CDF((mean - statistic + continuityCorrection) / sd),
	}
}

// midranks returns the rank of each value, from 1. Tied values share their mean rank: the values
// 30, 10, 30, 20 have the ranks 3.5, 1, 3.5, 2. The values must not contain NaN.
func midranks(xs []float64) []float64 {
	order := make([]int, len(xs)) // indexes in xs, smallest value first
	for i := range order {
		order[i] = i
	}
	slices.SortFunc(order, func(i, j int) int { return cmp.Compare(xs[i], xs[j]) })
	ranks := make([]float64, len(xs))
	for from := 0; from < len(order); {
		to := from + 1
		for to < len(order) && xs[order[to]] == xs[order[from]] {
			to++
		}
		// order[from:to] is a group of equal values.
		firstRank, lastRank := from+1, to
		for _, i := range order[from:to] {
			ranks[i] = float64(firstRank+lastRank) / 2
		}
		from = to
	}
	return ranks
}

// doubled returns twice each rank, so that rank sums can be used as indexes. The mean rank of tied
// values can end in .5, but a doubled rank is always an integer.
func doubled(ranks []float64) []int {
	out := make([]int, len(ranks))
	for i, r := range ranks {
		out[i] = int(2 * r)
	}
	return out
}

// untiedRanks returns the ranks of n distinct values: 1, 2, ..., n.
func untiedRanks(n int) []int {
	ranks := make([]int, n)
	for i := range ranks {
		ranks[i] = i + 1
	}
	return ranks
}

// tieTerm returns the term that corrects the variance of a rank sum for ties: the sum of t^3 - t
// over all groups of t equal ranks. The ranks may be in any order.
func tieTerm(ranks []float64) float64 {
	groupSizes := map[float64]float64{}
	for _, r := range ranks {
		groupSizes[r]++
	}
	sum := 0.0
	for _, t := range groupSizes {
		sum += t*t*t - t
	}
	return sum
}

// Interval is a confidence interval. All three fields are NaN if there are too few values for an
// interval.
type Interval struct {
	Low, High float64
	Coverage  float64 // actual confidence level, 0 to 1; can differ from the requested level
}

// noInterval returns the all-NaN Interval.
func noInterval() Interval {
	return Interval{Low: math.NaN(), High: math.NaN(), Coverage: math.NaN()}
}

// intervalAtRank returns the interval from the k-th smallest to the k-th largest of the sorted
// values. A larger k gives a narrower interval with a lower coverage.
func intervalAtRank(values []float64, k int, coverage float64) Interval {
	return Interval{Low: values[k-1], High: values[len(values)-k], Coverage: coverage}
}

// intervalRankExact chooses k for an interval that inverts a rank test. Such an interval has the
// coverage 1 - 2 P(statistic < k). The result is the largest k whose coverage reaches level, or 1
// if there is none.
//
// Under the null hypothesis, counts[s] of total equally likely outcomes have the statistic s.
func intervalRankExact(counts []float64, total, level float64) (k int, coverage float64) {
	coverageOf := func(below float64) float64 { return 1 - 2*below/total }
	middle := len(counts) / 2 // a larger k would put the lower bound above the upper bound
	k = 1
	below := counts[0] // outcomes with a statistic below k
	for k < middle && coverageOf(below+counts[k]) >= level {
		below += counts[k]
		k++
	}
	return k, max(0, coverageOf(below))
}

// intervalRankNormal is like intervalRankExact, for a statistic that is approximately normal.
func intervalRankNormal(mean, sd, level float64) (k int, coverage float64) {
	coverageOf := func(k int) float64 {
		z := (float64(k) - continuityCorrection - mean) / sd
		return 1 - 2*distuv.UnitNormal.CDF(z)
	}
	// Solve coverageOf(k) = level, and round down, because a lower k covers more.
	tail := (1 - level) / 2
	idealK := mean + continuityCorrection + sd*distuv.UnitNormal.Quantile(tail)
	k = max(1, int(min(mean, idealK)))
	if k > 1 && coverageOf(k) < level { // a rounding error lifted idealK to the next integer
		k--
	}
	return k, max(0, coverageOf(k))
}
