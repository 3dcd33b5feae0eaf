package stat_test

import (
	"math"
	"testing"

	"felix/internal/judge/stat"
)

func TestStandardDeviation(t *testing.T) {
	nan := math.NaN()
	for _, tt := range []struct {
		name string
		xs   []float64
		want float64
	}{
		{"none", nil, nan},
		{"one", []float64{3}, nan},
		{"equal", []float64{3, 3, 3}, 0},
		{"by hand", []float64{2, 4, 4, 4, 5, 5, 7, 9}, math.Sqrt(32.0 / 7)},
		{"NaN is left out", []float64{1, nan, 3}, math.Sqrt2},
		{"far from zero", []float64{1e9 + 1, 1e9 + 2, 1e9 + 3}, 1},
		{"infinite", []float64{1, math.Inf(1)}, nan},
	} {
		got := stat.StandardDeviation(tt.xs)
		if math.Abs(got-tt.want) > 1e-12*tt.want && got != tt.want || math.IsNaN(got) != math.IsNaN(tt.want) {
			t.Errorf("%s: %v, want %v", tt.name, got, tt.want)
		}
	}
}
