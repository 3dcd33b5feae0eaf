package stat

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestPairSumsAgreeWithTheirSortedList(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	extremes := []float64{math.Inf(-1), -math.MaxFloat64, -1, -5e-324, 0, 5e-324, 1, math.Nextafter(1, 2), math.MaxFloat64, math.Inf(1)}
	for name, draw := range map[string]func() float64{
		"distinct":       rng.NormFloat64,
		"tied":           func() float64 { return float64(rng.IntN(4)) },
		"of many scales": func() float64 { return math.Ldexp(rng.NormFloat64(), rng.IntN(600)-300) },
		"extreme":        func() float64 { return extremes[rng.IntN(len(extremes))] },
	} {
		sample := func() []float64 { return sorted(drawn(1+rng.IntN(12), draw)) }
		for range 100 {
			a, b := sample(), sample()
			for _, p := range []pairSums{{rows: a, columns: b}, {rows: a, columns: a, triangle: true}} {
				var want, got []float64
				for i := range p.rows {
					for j := range p.columns {
						if !p.triangle || i <= j {
							want = append(want, p.at(i, j))
						}
					}
				}
				slices.Sort(want)
				for k := range p.len() {
					got = append(got, p.smallest(k+1))
				}
				if diff := cmp.Diff(want, got); diff != "" {
					t.Fatalf("%s: %+v (-want +got):\n%s", name, p, diff)
				}
			}
		}
	}
}

func drawn(n int, draw func() float64) []float64 {
	xs := make([]float64, n)
	for i := range xs {
		xs[i] = draw()
	}
	return xs
}

func BenchmarkRanks(b *testing.B) {
	rng := rand.New(rand.NewPCG(1, 2))
	for _, n := range []int{5, 50, 600, 6000} {
		base, head := drawn(n, rng.NormFloat64), drawn(n, rng.NormFloat64)
		tied := drawn(n, func() float64 { return float64(rng.IntN(n)) })
		for _, f := range []struct {
			name string
			run  func()
		}{
			{"MannWhitney", func() { MannWhitney(base, head) }},
			{"MannWhitneyTied", func() { MannWhitney(base, tied) }},
			{"Shift", func() { Shift(base, head, Confidence) }},
			{"HodgesLehmann", func() { HodgesLehmann(base, Confidence) }},
		} {
			b.Run(fmt.Sprintf("%s/n=%d", f.name, n), func(b *testing.B) {
				b.ReportAllocs()
				for b.Loop() {
					f.run()
				}
			})
		}
	}
}
