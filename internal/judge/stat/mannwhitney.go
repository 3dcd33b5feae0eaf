package stat

import (
	"math"
	"slices"
	"sync"

	"gonum.org/v1/gonum/floats"
)

// MannWhitney performs the Mann-Whitney U test on two unpaired samples. In the result, the p-value
// Greater is small if the values of a tend to be greater than the values of b, and Less is small if
// they tend to be smaller.
//
// The statistic U is the number of pairs (x from a, y from b) with x > y. A tie counts as half a
// pair.
//
// With up to 50 values per sample the p-values are exact, even with ties. Larger samples use the
// normal approximation, corrected for ties and continuity. NaNs are ignored. Infinities rank as the
// largest and smallest values.
//
// Sources: Mann and Whitney, On a Test of Whether One of Two Random Variables is Stochastically
// Larger than the Other, Annals of Mathematical Statistics 18 (1947); for the approximation,
// Hollander and Wolfe, section 4.1.
func MannWhitney(a, b []float64) Test {
	a, b = sorted(a), sorted(b)
	na, nb := len(a), len(b)
	ranks := midranks(slices.Concat(a, b)) // ranks[:na] belong to a
	// If every x is below every y, a has the lowest ranks. Each pair with x > y adds 1 to their sum.
	u := floats.Sum(ranks[:na]) - smallestRankSum(na)
	switch {
	case na == 0 || nb == 0:
		return newExactTest(u, na+nb, noEvidence)
	case na > exactLimit || nb > exactLimit:
		return mannWhitneyNormal(ranks, na, nb, u)
	}
	return newExactTest(u, na+nb, mannWhitneyExact(ranks, na, nb, u))
}

// smallestRankSum returns 1 + 2 + ... + n.
func smallestRankSum(n int) float64 { return float64(n) * float64(n+1) / 2 }

// mannWhitneyExact returns the exact p-values of u. Under the null hypothesis, a sample of n values
// is equally likely to hold any n of the ranks. A p-value is the fraction of these choices whose
// rank sum is at least as extreme as the observed sum.
func mannWhitneyExact(ranks []float64, na, nb int, u float64) tails {
	if nb < na {
		// Counting for the smaller sample is cheaper. b is high exactly when a is low.
		uOfB := float64(na*nb) - u
		ofB := mannWhitneyExact(ranks, nb, na, uOfB)
		return tails{less: ofB.greater, greater: ofB.less}
	}
	if tieTerm(ranks) == 0 {
		return exactTails(countsOfU(na, nb), int(u))
	}
	weights := doubled(ranks)
	if 2*u <= float64(na*nb) {
		return lowTails(weights, na, int(2*(u+smallestRankSum(na))))
	}
	for i := range weights {
		weights[i] = -weights[i]
	}
	mirrored := lowTails(weights, na, -int(2*(u+smallestRankSum(na))))
	return tails{less: mirrored.greater, greater: mirrored.less}
}

// lowTails returns the p-values of the sum of n of the weights, which it sorts. The sum must be at most the mean of such sums. Only
// the choices up to it are counted, which are few if the samples differ.
func lowTails(weights []int, n, sum int) tails {
	slices.Sort(weights)
	choices := 1.0
	for i, w := range weights[:n] {
		sum -= w
		choices = choices * float64(len(weights)-i) / float64(i+1)
	}
	counts := choiceSums(weights, n, sum)
	below := floats.Sum(counts[:sum])
	return tails{less: min(1, (below+counts[sum])/choices), greater: (choices - below) / choices}
}

// untiedCounts holds the results of countsOfU, by the smaller and the larger size. A comparison asks for the same ones for every figure.
var untiedCounts sync.Map

// countsOfU returns the null distribution of U without ties. Element u, from 0 to na*nb, is the
// number of ways to divide the ranks between the samples so that the statistic is u. The result is shared, and must not be modified.
func countsOfU(na, nb int) []float64 {
	sizes := [2]int{min(na, nb), max(na, nb)} // U has the same distribution for both samples, and the smaller is cheaper
	counts, known := untiedCounts.Load(sizes)
	if !known {
		counts = choiceSums(untiedRanks(na+nb), sizes[0], na*nb)
		untiedCounts.Store(sizes, counts)
	}
	return counts.([]float64)
}

// choiceSums returns a slice whose element s, up to most, is the number of ways to choose n of the weights so that their sum is s above
// the least possible one. The weights must be in ascending order. For example, two of the weights 1, 2, 3, 4 give the sums 3, 4, 6 and 7
// in one way each, and 5 in two ways, so the result is 1, 1, 2, 1, 1.
func choiceSums(weights []int, n, most int) []float64 {
	// ways[k] is the result for k of the weights seen so far. A choice that leaves out more than spare of them cannot reach n.
	ways, spare := make([][]float64, n+1), len(weights)-n
	ways[0] = []float64{1}
	for k := 1; k <= n; k++ {
		ways[k] = make([]float64, 0, min(most+1, cap(ways[k-1])+weights[k-1+spare]-weights[k-1]))
	}
	sums := make([]int, len(weights)+1) // of the first i weights
	for i, w := range weights {
		sums[i+1] = sums[i] + w
	}
	for i, w := range weights {
		for k := min(n, i+1); k >= max(1, i+1-spare); k-- { // downwards, so that each weight is chosen only once
			above := w - weights[k-1]
			toCome := sums[i+1+n-k] - sums[i+1] - (sums[n] - sums[k]) // the least that the other n-k weights will add
			if useful := min(len(ways[k-1]), most+1-above-toCome); useful > 0 {
				ways[k] = ways[k][:max(len(ways[k]), above+useful)]
				floats.Add(ways[k][above:above+useful], ways[k-1][:useful])
			}
		}
	}
	return ways[n]
}

// mannWhitneyNormal approximates the p-values of u. Without ties, U has the mean pairs/2 and the
// variance pairs (n+1) / 12. Ties reduce the variance.
func mannWhitneyNormal(ranks []float64, na, nb int, u float64) Test {
	n := float64(na + nb)
	pairs := float64(na) * float64(nb)
	mean := pairs / 2
	tieCorrection := tieTerm(ranks) / (n * math.Max(1, n-1))
	variance := pairs / 12 * (n + 1 - tieCorrection)
	return newTest(u, na+nb, normalTails(u, mean, variance))
}
