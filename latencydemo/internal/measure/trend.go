package measure

import (
	"cmp"
	"slices"
	"time"

	"felix/internal/judge/stat"
)

// TrendSlices is the number of consecutive rates that Climbs needs.
const TrendSlices = 10

// Climbs reports whether rates rise by more than their noise explains (the Mann-Kendall test), and whether their second half
// exceeds the first by the factor minRise.
func Climbs(rates []float64, minRise float64) bool {
	const minScore = 25 // of 45 pairs; independent noise reaches it with a probability of 1.4 %
	score := 0
	var halves [2]float64
	for i, later := range rates {
		halves[2*i/len(rates)] += later
		for _, earlier := range rates[:i] {
			score += cmp.Compare(later, earlier)
		}
	}
	return score >= minScore && halves[1] > minRise*halves[0]
}

// Falls reports whether TrendSlices latencies, in ns, fall by more than the noise of a machine explains.
func Falls(latencies []float64) bool {
	const minFactor, minFall = 1.3, float64(2 * time.Millisecond)
	early, late := stat.UpperMedian(latencies[:len(latencies)/2]), stat.UpperMedian(latencies[len(latencies)/2:])
	backwards := slices.Clone(latencies)
	slices.Reverse(backwards)
	return early > max(minFactor*late, late+minFall) && Climbs(backwards, 1)
}

// Floors returns the lowest value of each of so many equal parts.
func Floors[T cmp.Ordered](series []T, parts int) []T {
	floors := make([]T, parts)
	for i := range floors {
		floors[i] = slices.Min(series[i*len(series)/parts : (i+1)*len(series)/parts])
	}
	return floors
}
