package stat_test

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"felix/internal/judge/stat"
)

// The offsets of the groups are larger than the step, and 20 times the noise.
func TestChangesWithin(t *testing.T) {
	const runs, length, at, size = 200, 12, 6, 0.1
	tests := []struct {
		name       string
		group      func(rng *rand.Rand, i int) int
		leastFound int
		noisy      []int
	}{
		{"one group", func(*rand.Rand, int) int { return 0 }, 195, nil},
		{"three noisy values", func(*rand.Rand, int) int { return 0 }, 190, []int{1, 3, 9}},
		{"two in turn", func(_ *rand.Rand, i int) int { return i % 2 }, 195, nil},
		{"three by chance", func(rng *rand.Rand, _ int) int { return rng.IntN(3) }, 170, nil},
		{"a new one after the step", func(_ *rand.Rand, i int) int { return i / 9 }, 195, nil},
		{"a new one with the step", func(_ *rand.Rand, i int) int { return i / at }, 0, nil},
		{"one for each value", func(_ *rand.Rand, i int) int { return i }, 0, nil},
	}
	for _, tt := range tests {
		rng := rand.New(rand.NewPCG(1, 2))
		var alarms, found int
		for range runs {
			series, variances, groups := make([]float64, length), make([]float64, length), make([]int, length)
			for i := range series {
				groups[i] = tt.group(rng, i)
				deviation := 0.01
				if slices.Contains(tt.noisy, i) {
					deviation *= 8
				}
				series[i], variances[i] = 0.2*float64(groups[i])+deviation*rng.NormFloat64(), deviation*deviation
			}
			if changes, _ := stat.ChangesWithin(series, variances, groups, 0.05); len(changes) > 0 {
				alarms++
			}
			for i := at; i < length; i++ {
				series[i] += size
			}
			changes, offsets := stat.ChangesWithin(series, variances, groups, 0.05)
			if len(changes) == 1 && changes[0].At == at && math.Abs(changes[0].After-changes[0].Before-size) < size/3 && offsets[length-1] == 0 {
				found++
			}
		}
		if alarms > runs/20 || found < tt.leastFound || tt.leastFound == 0 && found > 0 {
			t.Errorf("%s: %d false alarms and %d steps in %d runs, want at most 5 %% and %d", tt.name, alarms, found, runs, tt.leastFound)
		}
	}
}
