package stat

import (
	"cmp"
	"math"
	"slices"
)

// A wild trial hardly moves a median, but it can inflate a standard deviation until the interval hides what all other trials show.
// So it is pulled in to the edge of the ordinary scatter (Huber's metric Winsorising), where it still widens the interval.
// All values here are logarithms.

// ordinaryReach returns how far from their median the values lie if none is wild.
func ordinaryReach(logs []float64) float64 {
	const (
		trialsPerWild = 5 // what happens more often is a mode of the system
		deviations    = 4 // of the central values, which is about 3 of all
		least         = 0.04
	)
	median := Median(logs)
	byDistance := func(a, b float64) int {
		return cmp.Or(cmp.Compare(math.Abs(a-median), math.Abs(b-median)), cmp.Compare(a, b))
	}
	central := slices.SortedFunc(slices.Values(logs), byDistance)[:len(logs)-len(logs)/trialsPerWild]
	return max(least, deviations*StandardDeviation(central))
}

// TamedTrials returns the trials of one side with the wild ones pulled in. A trial that would be ordinary on the other side is not
// wild: both sides may have two modes, and differ only in which of them chance has made the more frequent.
func TamedTrials(own, other []float64) []float64 {
	reach, ofOther := max(ordinaryReach(own), ordinaryReach(other)), Median(other)
	return pulledIn(own, reach, func(v float64) bool { return math.Abs(v-ofOther) > reach })
}

// TamedPairs returns the changes within pairs with the wild ones pulled in. Pairs have no allowance for luck that would make up
// for a reach that is small by chance, so a wild one must also be off by a factor of 2.
func TamedPairs(changes []float64) []float64 {
	median := Median(changes)
	return pulledIn(changes, ordinaryReach(changes), func(v float64) bool { return math.Abs(v-median) > math.Ln2 })
}

// pulledIn returns a copy of logs in which the values that may be wild are within reach of the median.
func pulledIn(logs []float64, reach float64, mayBeWild func(float64) bool) []float64 {
	median, tamed := Median(logs), slices.Clone(logs)
	for i, v := range logs {
		if mayBeWild(v) {
			tamed[i] = min(max(v, median-reach), median+reach)
		}
	}
	return tamed
}
