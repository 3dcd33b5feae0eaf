package stat

import (
	"cmp"
	"math"
	"slices"
)

// Test is the result of a rank test, MannWhitney or SignedRank. If there was nothing to compare, all p-values are 1.
type Test struct {
	Statistic float64 // U for MannWhitney, W for SignedRank
	N         int     // number of values used
	Less      float64 // one-sided p-value; small if the values are lower than the null hypothesis predicts
	Greater   float64 // one-sided p-value; small if the values are higher
	TwoSided  float64 // two-sided p-value
	Exact     bool    // whether the p-values come from the exact distribution rather than the normal approximation
}

// exactLimit is the maximum sample size for which the exact distribution of the rank sum is computed. For larger samples,
// the normal approximation is accurate to the third digit.
const exactLimit = 50

func newTest(statistic float64, n int, less, greater float64, exact bool) Test {
	return Test{Statistic: statistic, N: n, Less: less, Greater: greater, TwoSided: min(1, 2*min(less, greater)), Exact: exact}
}

// doubled returns twice each rank, so that rank sums can be used as indexes. The mean rank of tied values can end in .5,
// but a doubled rank is always an integer.
func doubled(ranks []float64) []int {
	out := make([]int, len(ranks))
	for i, r := range ranks {
		out[i] = int(2 * r)
	}
	return out
}

// exactTails returns P(sum <= rankSum) and P(sum >= rankSum). counts[s] is the number of equally likely outcomes whose
// doubled ranks sum to s.
func exactTails(counts []float64, rankSum float64) (atMost, atLeast float64) {
	observed := int(2 * rankSum)
	all := sumOf(counts)
	return sumOf(counts[:observed+1]) / all, sumOf(counts[observed:]) / all
}

func sumOf(xs []float64) (sum float64) {
	for _, x := range xs {
		sum += x
	}
	return sum
}

// normalTest returns the p-values of an approximately normal statistic. The statistic moves in steps of 1, so the
// continuity correction is 0.5.
func normalTest(statistic, mean, variance float64, n int) Test {
	if !(variance > 0) { // all values are equal
		return newTest(statistic, n, 1, 1, false)
	}
	sd := math.Sqrt(variance)
	less := normalCDF((statistic - mean + 0.5) / sd)
	greater := normalCDF((mean - statistic + 0.5) / sd)
	return newTest(statistic, n, less, greater, false)
}

// normalCDF is the standard normal distribution function.
func normalCDF(z float64) float64 { return math.Erfc(-z/math.Sqrt2) / 2 }

// normalQuantile is the inverse of normalCDF.
func normalQuantile(p float64) float64 { return -math.Sqrt2 * math.Erfcinv(2*p) }

// midranks returns the rank of each value, from 1. Tied values share their mean rank. The values must not contain NaN.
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
		for _, i := range order[from:to] { // equal values, with the ranks from+1 to to
			ranks[i] = float64(from+1+to) / 2
		}
		from = to
	}
	return ranks
}

// tieTerm returns the term that corrects the variance of a rank sum for ties: the sum of t^3 - t over all groups of t equal
// ranks. The ranks may be in any order.
func tieTerm(ranks []float64) float64 {
	groups := map[float64]float64{}
	for _, r := range ranks {
		groups[r]++
	}
	sum := 0.0
	for _, t := range groups {
		sum += t*t*t - t
	}
	return sum
}
