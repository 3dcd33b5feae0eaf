package stat_test

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"felix/internal/judge/stat"
)

// With differences that are all equal, every bet wins its whole stake.
func TestSequenceByHand(t *testing.T) {
	s := stat.NewSequence(slices.Repeat([]float64{0.01}, 6))
	want := 1 / (0.4*math.Pow(1.98, 6) + 0.35*math.Pow(1.85, 6) + 0.25*math.Pow(1.6, 6))
	if got := s.Above(0); math.Abs(got-want) > 1e-12 || got != s.Mirrored().Below(0) {
		t.Errorf("Above(0) = %v, mirrored %v, want %v", got, s.Mirrored().Below(0), want)
	}
	if s.Below(0) != 1 || s.Above(0.01) != 1 || s.FarAbove(0.01) != 1 {
		t.Errorf("evidence from nothing: %v, %v, %v", s.Below(0), s.Above(0.01), s.FarAbove(0.01))
	}
	if got := s.UpperBound(0.05); got < 0.01 || got > 0.0102 {
		t.Errorf("UpperBound = %v, want just above 0.01", got)
	}
}

func TestSequenceOfTooFewPairs(t *testing.T) {
	for _, ds := range [][]float64{nil, {0}, {9}, {0, 0, 0, 0}} {
		s := stat.NewSequence(ds)
		if p := min(s.FarAbove(0), s.Below(10)); !(p > 0.05) || !math.IsInf(s.UpperBound(0.05), 1) {
			t.Errorf("%v: p = %v, upper bound %v, want nothing shown", ds, p, s.UpperBound(0.05))
		}
	}
}

func TestSizeProvesEarly(t *testing.T) {
	const level = 0.002
	large := stat.NewSequence([]float64{1.0, 1.1, 0.95, 1.05, 1.02})
	small := stat.NewSequence([]float64{0.010, 0.011, 0.0095, 0.0105, 0.0102})
	if large.FarAbove(0) > level || small.FarAbove(0) <= level || large.Above(0) < math.Ldexp(1, -5) {
		t.Errorf("p = %v for a large effect, %v for a small one, and %v by symmetry alone", large.FarAbove(0), small.FarAbove(0), large.Above(0))
	}
}

// The p-values hold the highest wealth, so those of the last pair tell whether any of 60 looks would have erred.
func TestSequenceKeepsItsLevel(t *testing.T) {
	const runs, pairs, level = 500, 60, 0.05
	speed := func(rng *rand.Rand) float64 { return 0.45*float64(rng.IntN(2)) + 0.02*rng.NormFloat64() }
	for name, noise := range map[string]func(rng *rand.Rand, pair int) float64{
		"normal":         func(rng *rand.Rand, _ int) float64 { return 0.2 * rng.NormFloat64() },
		"Cauchy":         func(rng *rand.Rand, _ int) float64 { return 0.05 * rng.NormFloat64() / rng.NormFloat64() },
		"two speeds":     func(rng *rand.Rand, _ int) float64 { return speed(rng) - speed(rng) },
		"growing spread": func(rng *rand.Rand, pair int) float64 { return 0.01 * float64(1+pair) * rng.NormFloat64() },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			rng, ds := rand.New(rand.NewPCG(1, 2)), make([]float64, pairs)
			var above, below, uncovered float64
			for range runs {
				for i := range ds {
					ds[i] = noise(rng, i)
				}
				s := stat.NewSequence(ds)
				if s.FarAbove(0) <= level {
					above++
				}
				if s.Below(0) <= level {
					below++
					if s.UpperBound(level) < 1e-4 {
						uncovered++
					}
				}
			}
			t.Logf("of %d runs, %v are above and %v below", runs, above, below)
			if most := runs*level + 2*math.Sqrt(runs*level); max(above, below) > most || uncovered != below {
				t.Errorf("%v above and %v below, want at most %.0f; the bound agrees in %v", above, below, most, uncovered)
			}
		})
	}
}

func TestLikelyPairs(t *testing.T) {
	rng := rand.New(rand.NewPCG(3, 4))
	for _, distance := range []float64{0.5, 1, 3} {
		var needed []float64
		for range 51 {
			var ds []float64
			for stat.NewSequence(ds).Above(0) > 0.05 {
				ds = append(ds, distance+rng.NormFloat64())
			}
			needed = append(needed, float64(len(ds)))
		}
		if got, want := stat.LikelyPairs(distance, 1, 0.05), stat.Median(needed); got < want/1.5 || got > want*1.5 {
			t.Errorf("LikelyPairs(%v) = %v, want about %v", distance, got, want)
		}
	}
	if got := stat.LikelyPairs(0, 1, 0.05); !math.IsInf(got, 1) {
		t.Errorf("LikelyPairs(0) = %v, want +Inf", got)
	}
}

// With fixed bets, no number of differences brings a bound closer than a sixth of their spread.
func TestBoundKeepsNarrowing(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	var ds []float64
	for range 1500 {
		d := rng.NormFloat64()
		ds = append(ds, -d, d)
	}
	if bound := stat.NewSequence(ds).UpperBound(0.05); bound < 0 || bound > 0.12 {
		t.Errorf("the upper bound is %.3f spreads, want 0 to 0.12", bound)
	}
}
