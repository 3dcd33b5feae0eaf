package stat

import (
	"math"
	"math/rand/v2"
)

const (
	spearmanExactLimit   = 9      // maximum length at which all permutations are tried: 9! = 362,880
	spearmanPermutations = 10_000 // number of random permutations for longer series
	spearmanSeed         = 0x5eed // fixed, so that results are reproducible
)

// SpearmanPosition tests a series for a trend, such as benchmark results that drift as the machine
// changes. It returns rho, Spearman's rank correlation (-1 to 1) between the values and their
// positions, and the two-sided p-value: the fraction of permutations of the values whose correlation
// is at least as far from 0.
//
// The p-value is exact for up to 9 values, and estimated from 10,000 random permutations for longer
// series. Tied values share their mean rank. NaNs are ignored. Both results are NaN if there are
// fewer than two values or all values are equal.
//
// Sources: Spearman, The Proof and Measurement of Association between Two Things, American Journal
// of Psychology 15 (1904); Phipson and Smyth, Permutation P-values Should Never Be Zero (2010).
func SpearmanPosition(xs []float64) (rho, p float64) {
	var positions, values []float64
	for i, x := range xs {
		if !math.IsNaN(x) {
			positions = append(positions, float64(i))
			values = append(values, x)
		}
	}
	positionRanks := centredRanks(positions)
	valueRanks := centredRanks(values)

	// For centred ranks, the correlation is their dot product divided by norm.
	norm := math.Sqrt(dotProduct(positionRanks, positionRanks) * dotProduct(valueRanks, valueRanks))
	if len(values) < 2 || norm == 0 {
		return math.NaN(), math.NaN()
	}
	observed := dotProduct(positionRanks, valueRanks)
	rho = observed / norm

	// Permuting the values does not change norm, so it is enough to compare dot products.
	const tolerance = 1e-9 // rounding errors must not hide an equal correlation
	threshold := math.Abs(observed) - tolerance
	if len(values) <= spearmanExactLimit {
		return rho, spearmanExactP(positionRanks, valueRanks, threshold)
	}
	return rho, spearmanSampledP(positionRanks, valueRanks, threshold)
}

// spearmanExactP returns the fraction of all permutations of valueRanks whose dot product with
// positionRanks is at least threshold away from 0. It reorders valueRanks.
func spearmanExactP(positionRanks, valueRanks []float64, threshold float64) float64 {
	var extreme, total int
	permute(valueRanks, func() {
		total++
		if math.Abs(dotProduct(positionRanks, valueRanks)) >= threshold {
			extreme++
		}
	})
	return float64(extreme) / float64(total)
}

// spearmanSampledP estimates the result of spearmanExactP from random permutations. It reorders
// valueRanks.
func spearmanSampledP(positionRanks, valueRanks []float64, threshold float64) float64 {
	n := len(valueRanks)
	rng := rand.New(rand.NewPCG(spearmanSeed, uint64(n)))
	extreme := 0
	for range spearmanPermutations {
		rng.Shuffle(n, func(i, j int) { valueRanks[i], valueRanks[j] = valueRanks[j], valueRanks[i] })
		if math.Abs(dotProduct(positionRanks, valueRanks)) >= threshold {
			extreme++
		}
	}
	// The observed order counts as one more permutation, so the result is never 0.
	return float64(extreme+1) / (spearmanPermutations + 1)
}

// centredRanks returns the rank of each value minus the mean of all ranks. Tied values share their mean rank.
func centredRanks(xs []float64) []float64 {
	ranks := midranks(xs)
	meanRank := float64(len(xs)+1) / 2
	for i := range ranks {
		ranks[i] -= meanRank
	}
	return ranks
}

func dotProduct(a, b []float64) float64 {
	var sum float64
	for i := range a {
		sum += a[i] * b[i]
	}
	return sum
}

// permute rearranges xs in place into every permutation, and calls visit after each. It is the
// iterative form of Heap's algorithm, which gets from one permutation to the next with a single swap.
//
// Source: Heap, Permutations by Interchanges, The Computer Journal 6 (1963).
func permute(xs []float64, visit func()) {
	visit()
	count := make([]int, len(xs)) // count[i]: swaps at index i since the last swap at a higher index
	for i := 1; i < len(xs); {
		if count[i] >= i {
			count[i] = 0
			i++
			continue
		}
		if i%2 == 0 {
			xs[0], xs[i] = xs[i], xs[0]
		} else {
			xs[count[i]], xs[i] = xs[i], xs[count[i]]
		}
		visit()
		count[i]++
		i = 1
	}
}
