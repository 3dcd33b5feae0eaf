package stat

import (
	"cmp"
	"math"
	"slices"
)

// Test is the outcome of a rank test. If there was nothing to compare, all p-values are 1.
type Test struct {
	Statistic     float64
	N             int     // number of values that took part
	Less, Greater float64 // one-sided p-values: Less is small when the truth lies lower, Greater when it lies higher
	TwoSided      float64
	Exact         bool // the p-values come from the exact distribution, not from the normal approximation
}

// exactLimit is the largest number of pairs for which the exact distribution of the rank sum is computed. With more
// pairs, the normal approximation is right to the third digit.
const exactLimit = 50

func newTest(statistic float64, n int, less, greater float64, exact bool) Test {
	return Test{Statistic: statistic, N: n, Less: less, Greater: greater, TwoSided: min(1, 2*min(less, greater)), Exact: exact}
}

// doubled returns twice each rank. Tied values share a mean rank, which can end in .5. Doubled ranks are whole numbers, and so
// are their sums.
func doubled(ranks []float64) []int {
	out := make([]int, len(ranks))
	for i, r := range ranks {
		out[i] = int(2 * r)
	}
	return out
}

// exactTails returns the probabilities of a rank sum of at most, and of at least, the observed one. counts[s] is the number of
// equally likely cases whose doubled ranks sum to s.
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

// normalTest returns the p-values of a statistic that is about normal. The statistic moves in steps of 1, so half a
// step corrects for continuity.
func normalTest(statistic, mean, variance float64, n int) Test {
	if !(variance > 0) { // all values are equal
		return newTest(statistic, n, 1, 1, false)
	}
	sd := math.Sqrt(variance)
	return newTest(statistic, n, normalCDF((statistic-mean+0.5)/sd), normalCDF((mean-statistic+0.5)/sd), false)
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

// tieTerm returns the sum of t^3 - t over all groups of t equal values. It needs only the midranks, in any order.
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
