package compare

import "felix/internal/judge/stat"

// This file compares what has no ratio: counts of trials, shares, and amounts that can be 0 or less.

// PMoreOften returns the p-value of "something happens in a larger share of head's trials", by Fisher's exact test.
func PMoreOften(head, headOf, base, baseOf int) float64 {
	return stat.FisherExact(head, headOf, base, baseOf)
}

// OfValues returns the p-values of Mann and Whitney's test, for values that are not paired.
func OfValues(base, head []float64) stat.Test { return stat.MannWhitney(head, base) }

// OfDifferences returns the p-values of Wilcoxon's test, for the differences within pairs against a shift.
func OfDifferences(differences []float64, shift float64) stat.Test {
	return stat.SignedRank(differences, shift)
}

// Difference returns the Hodges-Lehmann estimate of head - base. Unless the values are enough for a 95 % interval, that is their range.
func Difference(base, head []float64, paired bool) (delta float64, interval stat.Interval) {
	if !paired {
		delta, interval, _ = stat.Shift(base, head, stat.Confidence)
		return delta, interval
	}
	differences := make([]float64, len(base))
	for i := range differences {
		differences[i] = head[i] - base[i]
	}
	delta, interval, _ = stat.HodgesLehmann(differences, stat.Confidence)
	return delta, interval
}
