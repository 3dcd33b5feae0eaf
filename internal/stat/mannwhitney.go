package stat

import (
	"math"
	"slices"
)

// MannWhitney performs the Mann-Whitney U test on two unpaired samples. In the result, the p-value Greater is small if the
// values of a tend to be greater than the values of b, and Less is small if they tend to be smaller.
//
// The statistic U is the number of pairs (x from a, y from b) with x > y. A tie counts as half a pair.
//
// With up to 50 values per sample the p-values are exact, even with ties. Larger samples use the normal approximation,
// corrected for ties and continuity. NaNs are ignored. Infinities rank as the largest and smallest values.
//
// Sources: Mann and Whitney, On a Test of Whether One of Two Random Variables is Stochastically Larger than the Other,
// Annals of Mathematical Statistics 18 (1947); for the approximation, Hollander and Wolfe, section 4.1.
func MannWhitney(a, b []float64) Test {
	a, b = sorted(a), sorted(b)
	na, nb := len(a), len(b)
	ranks := midranks(slices.Concat(a, b)) // ranks[:na] belong to a
	rankSum := 0.0
	for _, r := range ranks[:na] {
		rankSum += r
	}
	u := rankSum - smallestRankSum(na) // each pair with x > y adds 1 to the rank sum
	if na == 0 || nb == 0 {
		return newTest(u, na+nb, 1, 1, true)
	}
	if na > exactLimit || nb > exactLimit {
		return mannWhitneyNormal(ranks, na, nb, u)
	}
	if nb < na { // counting for the smaller sample is cheaper
		uOfB := float64(na*nb) - u
		t := mannWhitneyExact(ranks, nb, uOfB)
		return newTest(u, na+nb, t.Greater, t.Less, true)
	}
	return mannWhitneyExact(ranks, na, u)
}

// smallestRankSum returns 1 + 2 + ... + n.
func smallestRankSum(n int) float64 { return float64(n) * float64(n+1) / 2 }

// mannWhitneyExact returns the exact p-values of u for a sample of n values. Under the null hypothesis, the sample is
// equally likely to hold any n of the ranks. A p-value is the fraction of these choices whose rank sum is at least as
// extreme as the observed sum.
func mannWhitneyExact(ranks []float64, n int, u float64) Test {
	less, greater := exactTails(choiceSums(doubled(ranks), n), u+smallestRankSum(n))
	return newTest(u, len(ranks), less, greater, true)
}

// choiceSums returns a slice whose element s is the number of ways to choose n of the weights so that they sum to s.
func choiceSums(weights []int, n int) []float64 {
	total := 0
	for _, w := range weights {
		total += w
	}
	// ways[k][sum] counts the choices of k weights with that sum.
	ways := make([][]float64, n+1)
	for k := range ways {
		ways[k] = make([]float64, total+1)
	}
	ways[0][0] = 1
	maxSum := 0 // sum of the weights seen so far
	for i, w := range weights {
		maxSum += w
		for k := min(n, i+1); k >= 1; k-- { // downwards, so that each weight is chosen only once
			without, with := ways[k-1], ways[k]
			for sum := maxSum; sum >= w; sum-- {
				with[sum] += without[sum-w]
			}
		}
	}
	return ways[n]
}

// mannWhitneyNormal approximates the p-values of u.
func mannWhitneyNormal(ranks []float64, na, nb int, u float64) Test {
	n := float64(na + nb)
	pairs := float64(na) * float64(nb)
	ties := tieTerm(ranks) / (n * math.Max(1, n-1))
	variance := pairs / 12 * (n + 1 - ties)
	return normalTest(u, pairs/2, variance, na+nb)
}
