package verdict_test

import (
	"math"
	"math/rand/v2"
	"testing"

	"felix/internal/judge/pairing"
	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/casetest"
	"felix/internal/testkit/pairtest"
	"felix/internal/testkit/racetest"
)

// onRestlessMachine returns pairs whose figures follow the square of a speed that deviates by 7 %. Head is worse by d, and its load
// slows the sentinel by load; both are logarithms.
func onRestlessMachine(rng *rand.Rand, pairs int, d, load float64) *pairtest.Simulated {
	run := func(r *runrecord.Record, d, load float64) {
		faster := 0.07 * rng.NormFloat64()
		pairtest.Set(r, d-2*faster+0.04*rng.NormFloat64(), d-2*faster+0.04*rng.NormFloat64())
		casetest.AtSpeed(math.Exp(faster - load))(r)
	}
	return pairtest.NewSimulated(pairs, pairtest.ThroughputCase).Each(func(_ int, p *pairing.Pair) {
		run(p.Base, 0, 0)
		run(p.Head, d, load)
	})
}

func dropSpeed(_ int, p *pairing.Pair) { p.Base.Speed, p.Head.Speed = nil, nil }

// The load of head can move the speed check, which must then neither hide a regression nor make one.
func TestSpeedCheckDecidesNothing(t *testing.T) {
	spec := verdict.Spec{}
	for _, d := range []float64{0, math.Log(1.1), 0.3} {
		for _, load := range []float64{-0.07, -0.02, -0.01, 0.01, 0.02, 0.07} {
			g := onRestlessMachine(rand.New(rand.NewPCG(1, 2)), 20, d, load)
			got := replayed(spec, g.Cases)
			want := replayed(spec, g.Each(dropSpeed).Cases)
			if got.Outcome != want.Outcome || jsonOf(t, &got.Metrics) != jsonOf(t, &want.Metrics) {
				t.Errorf("worse by %.2f, load %v: %v with %v, want %v with %v", d, load, got.Outcome, &got.Metrics[0], want.Outcome, &want.Metrics[0])
			}
		}
	}
}

func TestErrorRatesWhenHeadMovesTheSpeedCheck(t *testing.T) {
	racetest.Only(t, racetest.Simulations)
	const sessions, pairs = 200, 30
	rng := rand.New(rand.NewPCG(3, 4))
	share := func(worse, load float64, wrong verdict.Outcome) float64 {
		count := 0.0
		for range sessions {
			if replayed(verdict.Spec{MaxPairs: pairs}, onRestlessMachine(rng, pairs, math.Log1p(worse), load).Cases).Outcome == wrong {
				count++
			}
		}
		return count / sessions
	}
	for _, load := range []float64{-0.07, -0.02, -0.01, 0.01, 0.02, 0.07} {
		fails, passes := share(verdict.DefaultFailMargin, load, verdict.Fail), share(verdict.DefaultPassMargin, load, verdict.Pass)
		t.Logf("load %+.2f: false fails %.3f, false passes %.3f", load, fails, passes)
		if max(fails, passes) > verdict.DefaultAlpha {
			t.Errorf("want both at most %v", verdict.DefaultAlpha)
		}
	}
}
