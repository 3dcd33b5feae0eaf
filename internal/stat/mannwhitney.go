package stat

import (
	"math"
	"slices"
)

// MannWhitney returns the test of whether the values of a tend to be greater than those of b, for samples that are not
// paired. Greater is small when a tends to lie above b, Less when it tends to lie below.
//
// The statistic is U: of all pairs of one value of a and one of b, how many have a above b. Equal values count half.
//
// Up to 50 values on each side the p-values are exact, also with ties. Beyond 50 they come from the normal
// approximation, corrected for ties and continuity. NaNs are left out. Infinities rank as the largest and smallest
// values.
//
// Sources: Mann and Whitney, On a Test of Whether One of Two Random Variables is Stochastically Larger than the Other,
// Annals of Mathematical Statistics 18 (1947); for the approximation, Hollander and Wolfe, section 4.1.
func MannWhitney(a, b []float64) Test {
	a, b = sorted(a), sorted(b)
	na, nb := len(a), len(b)
	ranks := midranks(slices.Concat(a, b)) // those of a come first
	rankSum := 0.0
	for _, r := range ranks[:na] {
		rankSum += r
	}
	u := rankSum - smallestRankSum(na) // each pair with a above b adds one rank
	if na == 0 || nb == 0 {
		return newTest(u, na+nb, 1, 1, true)
	}
	if na > exactLimit || nb > exactLimit {
		return mannWhitneyNormal(ranks, na, nb, u)
	}
	if nb < na { // counting for the smaller sample is cheaper
		t := mannWhitneyExact(ranks, nb, float64(na*nb)-u) // all pairs less u is the U of b
		return newTest(u, na+nb, t.Greater, t.Less, true)
	}
	return mannWhitneyExact(ranks, na, u)
}

// smallestRankSum returns 1 + 2 + … + n.
func smallestRankSum(n int) float64 { return float64(n) * float64(n+1) / 2 }

// mannWhitneyExact returns the exact p-values of u for a sample of n values. If both samples are alike, every
// choice of n of the ranks is equally likely to be this sample. A p-value is the share of choices whose sum is at least
// as extreme as the observed one.
func mannWhitneyExact(ranks []float64, n int, u float64) Test {
	less, greater := exactTails(choiceSums(doubled(ranks), n), u+smallestRankSum(n))
	return newTest(u, len(ranks), less, greater, true)
}

// choiceSums returns, at index s, how many choices of n of the weights sum to s.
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
	largest := 0 // sum of the weights so far
	for i, w := range weights {
		largest += w
		for k := min(n, i+1); k >= 1; k-- { // downwards, so that each weight is chosen only once
			without, with := ways[k-1], ways[k]
			for sum := largest; sum >= w; sum-- {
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
