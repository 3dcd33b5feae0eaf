package stat

import (
	"math"
	"slices"

	"gonum.org/v1/gonum/floats"
)

// ChangesWithin is Changes for values that are almost independent, and that come in groups, each with an unknown offset. So a change
// must show within the groups, which are numbered from 0. It also returns the offset of each value from the group of the last, in
// which the levels are given. A value counts the less, the larger its variance is, which is NaN if unknown.
func ChangesWithin(series, variances []float64, groups []int, alpha float64) (changes []Change, offsets []float64) {
	offsets = make([]float64, len(series))
	values, indexes := finiteValues(series)
	xs := timeSeries{values: values, autocorrelations: autocorrelations[:2]}
	var seen []int
	for k, i := range indexes {
		if !slices.Contains(seen, groups[i]) {
			seen, xs.groups = append(seen, groups[i]), append(xs.groups, nil)
		}
		g := slices.Index(seen, groups[i])
		xs.groups[g] = append(xs.groups[g], k)
	}
	if len(values) < MinSeries {
		return nil, offsets
	}
	xs.weights = weightsOf(variances, indexes)
	lower := func(members []int, by float64) {
		for _, k := range members {
			xs.values[k] -= by
			offsets[indexes[k]] += by
		}
	}

	// A value of a rare group must not pass for a spike, so the groups are first brought roughly to one level.
	for g := 1; g < len(xs.groups); g++ {
		lower(xs.groups[g], xs.aboveNeighbours(g))
	}
	xs.values = withoutSpikes(xs.values)
	model := xs.prune(xs.grow(alpha), alpha)

	// Fitting the moves and the offsets in turn converges to their joint least squares.
	const rounds = 50
	for range rounds {
		residuals, _ := timeSeries{values: xs.values}.fit(model, 0)
		for _, members := range xs.groups {
			var sum float64
			for _, k := range members {
				sum += residuals[k]
			}
			lower(members, sum/float64(len(members)))
		}
	}
	lower(slices.Concat(xs.groups...), -offsets[indexes[len(indexes)-1]])
	return xs.changes(model, indexes), offsets
}

// weightsOf returns the weights of the values at the indexes. A variance is itself uncertain, so it is averaged with the typical one.
func weightsOf(variances []float64, indexes []int) (weights []float64) {
	known, _ := finiteValues(variances)
	if len(known) == 0 {
		return nil
	}
	typical := max(Median(known), leastNoise*leastNoise)
	for _, i := range indexes {
		variance := variances[i]
		if math.IsNaN(variance) {
			variance = slices.Max(known)
		}
		weights = append(weights, math.Sqrt(2*typical/(typical+variance)))
	}
	return weights
}

func (xs timeSeries) weigh(v []float64) {
	if xs.weights != nil {
		floats.Mul(v, xs.weights)
	}
}

// weightedNorm returns the weighted sum of the squares of a move, in the form that bestMove describes.
func (xs timeSeries) weightedNorm(m move, g float64) (norm float64) {
	for i := m.from + 1; i < len(xs.weights); i++ {
		height := g * float64(m.at-m.from)
		if i <= m.at {
			height = 1 + g*float64(i-m.from-1)
		}
		norm += height * height * xs.weights[i] * xs.weights[i]
	}
	return norm
}

// aboveNeighbours returns by how much the values of a group typically exceed their neighbours from earlier groups.
func (xs timeSeries) aboveNeighbours(group int) float64 {
	earlier := slices.Concat(xs.groups[:group]...)
	var gaps []float64
	for _, k := range xs.groups[group] {
		for _, neighbour := range []int{k - 1, k + 1} {
			if slices.Contains(earlier, neighbour) {
				gaps = append(gaps, xs.values[k]-xs.values[neighbour])
			}
		}
	}
	return Median(gaps)
}

// laterGroups returns the groups that need an offset of their own in a fit.
func (xs timeSeries) laterGroups() [][]int { return xs.groups[min(1, len(xs.groups)):] }
