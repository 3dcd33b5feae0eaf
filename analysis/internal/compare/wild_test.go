package compare_test

import (
	"math"
	"math/rand/v2"
	"testing"

	"felix/analysis/internal/compare"
	"felix/internal/judge/contrast"
)

// scattered returns n rates that deviate by 3 %.
func scattered(rng *rand.Rand, n int, rate float64) (rates []float64) {
	for range n {
		rates = append(rates, rate*math.Exp(0.03*rng.NormFloat64()))
	}
	return rates
}

// Six trials that were all twice as slow were worse, but no longer if one of them was five times slower still.
func TestOneWildTrialHidesNothing(t *testing.T) {
	rng := rand.New(rand.NewPCG(11, 12))
	for range 300 {
		n := 5 + rng.IntN(8)
		rates := [][]float64{scattered(rng, n, 100), scattered(rng, n, 50)}
		wildness := 3 * math.Pow(100, rng.Float64())
		rates[rng.IntN(2)][rng.IntN(n)] *= []float64{wildness, 1 / wildness}[rng.IntN(2)]
		if r := first(t, side("a", floods(rates[0])), side("b", floods(rates[1]))); r.Finding != contrast.Worse {
			t.Fatalf("%.1f: %s at %s, want worse", rates, r.Finding, r.Change())
		}
	}
}

func TestOneWildPairHidesNothing(t *testing.T) {
	rng := rand.New(rand.NewPCG(13, 14))
	for range 100 {
		n := 6 + rng.IntN(8)
		rates := map[int][]float64{1: scattered(rng, n, 100), 2: scattered(rng, n, 50)}
		rates[2][rng.IntN(n)] /= math.Pow(300, rng.Float64())
		all, _, err := compare.Levels(levels(rates), "publishers", "")
		if err != nil {
			t.Fatal(err)
		}
		if r := all[0].Rows[0]; r.Finding != contrast.Worse {
			t.Fatalf("%v: %s at %s, want worse", rates, r.Finding, r.Change())
		}
	}
}

func TestTwoModesAreNoDifference(t *testing.T) {
	const comparisons = 1000
	rng, wrong := rand.New(rand.NewPCG(15, 16)), 0
	session := func() compare.Side {
		rates := scattered(rng, 5, 100)
		for i := range rates {
			rates[i] /= float64(1 + rng.IntN(2))
		}
		return side("", floods(rates))
	}
	for range comparisons {
		if beginsWithDifference(compared(t, session(), session())) {
			wrong++
		}
	}
	t.Logf("%d of %d comparisons differ", wrong, comparisons)
	if wrong > comparisons/20 {
		t.Error("want at most 5 %")
	}
}
