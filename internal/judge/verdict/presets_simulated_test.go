package verdict_test

import (
	"math/rand/v2"
	"os"
	"slices"
	"testing"
	"time"

	"felix/internal/judge/gate"
	"felix/internal/judge/pairing"
	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/pairtest"
	"felix/internal/testkit/racetest"
)

func thoroughSpec(t *testing.T) verdict.Spec {
	t.Helper()
	text, err := os.ReadFile("../../../presets/thorough.yml")
	if err != nil {
		t.Fatal(err)
	}
	g, err := gate.ParseFile("thorough.yml", text, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	return g.Spec
}

func TestThoroughTakesTwelvePairs(t *testing.T) {
	if v, pairs := drive(t, thoroughSpec(t), quiet(ratios{}).Cases); v.Outcome != verdict.Pass || v.Pairs != 12 || slices.Min(pairs) != 12 {
		t.Errorf("%v after %v pairs, want a pass after 12 each", v.Outcome, pairs)
	}
}

// habit changes a trial of the case with the given index.
type habit func(caseIndex int, r *runrecord.Record, rng *rand.Rand)

func twiceAsSlow(r *runrecord.Record) {
	*r.Latency.EndToEnd.P50Ns *= 2
	*r.Rates.DeliveredBytesPerSec /= 2
}

func steady(int, *runrecord.Record, *rand.Rand) {}

func wild(_ int, r *runrecord.Record, rng *rand.Rand) {
	if rng.Float64() < 0.01 {
		twiceAsSlow(r)
	}
}

func disturbed(_ int, r *runrecord.Record, rng *rand.Rand) {
	if r.Valid, r.Reasons = true, nil; rng.Float64() < 0.1 {
		pairtest.Disturb(r)
	}
}

// slowInSomeStarts gives head a slow mode in the quietest case, which stops soonest.
func slowInSomeStarts(caseIndex int, r *runrecord.Record, rng *rand.Rand) {
	if caseIndex == 0 && *r.Arm == pairing.Head && rng.Float64() < 0.3 {
		twiceAsSlow(r)
	}
}

// tally holds shares of gates, and the mean number of pairs of a gate. An early pass has no case that used up its pairs.
type tally struct{ fail, pass, passEarly, pairs float64 }

// builtInGates runs gates of the built-in cases, which stop as real ones do.
func builtInGates(t *testing.T, spec verdict.Spec, effect ratios, h habit, gates float64) tally {
	g, noise, luck := newBuiltIn(verdict.DefaultMaxPairs), rand.New(rand.NewPCG(42, 5)), rand.New(rand.NewPCG(43, 5))
	var sum tally
	for range int(gates) {
		fillBuiltIn(g, &effect, 1, noise)
		for k := range g.Cases {
			for _, p := range g.Cases[k].Pairs {
				pairtest.Set(p.Base, 0, 0)
				h(k, p.Base, luck)
				h(k, p.Head, luck)
			}
		}
		v := replayed(spec, g.Cases)
		switch v.Outcome {
		case verdict.Fail:
			sum.fail++
		case verdict.Pass:
			if sum.pass++; v.Pairs < verdict.DefaultMaxPairs {
				sum.passEarly++
			}
		}
		for _, d := range v.Dropped {
			sum.pairs += float64(d.Pairs)
		}
	}
	mean := tally{sum.fail / gates, sum.pass / gates, sum.passEarly / gates, sum.pairs / gates}
	t.Logf("%v gates: %+.4v", gates, mean)
	return mean
}

func TestBuiltInGatesSimulated(t *testing.T) {
	racetest.Only(t, racetest.Simulations)
	usual, thorough := builtInSpec(t), thoroughSpec(t)
	ofLatency, ofRate := [4]float64{1.05, 1.2, 1.2, 1.2}, [4]float64{1.05, 1.05, 1.2, 1.2}
	for _, tt := range []struct {
		name   string
		spec   verdict.Spec
		effect ratios
		habit  habit
		gates  float64
		holds  func(tally) bool
	}{
		{"a slow mode", usual, ratios{}, slowInSomeStarts, 500, func(s tally) bool { return s.pass <= 0.12 }},
		{"a slow mode, thorough", thorough, ratios{}, slowInSomeStarts, 200, func(s tally) bool { return s.pass <= 0.03 }},
		{"7 % more latency", usual, ratios{{1.07}, {1.07}}, steady, 200, func(s tally) bool { return s.fail >= 0.4 && s.passEarly <= 0.02 }},
		{"disturbed, harmless", usual, ratios{}, disturbed, 300, func(s tally) bool { return s.fail == 0 && s.pass >= 0.95 }},
		{"disturbed, every metric at its fail margin", usual, ratios{ofLatency, ofLatency, ofRate, ofRate}, disturbed, 100,
			func(s tally) bool { return s.fail <= 0.05 }},
		{"disturbed, the noisiest metric at its pass margin", thorough, ratios{1: {1: 1.3}}, disturbed, 100, func(s tally) bool { return s.pass <= 0.05 }},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			if got := builtInGates(t, tt.spec, tt.effect, tt.habit, tt.gates); !tt.holds(got) {
				t.Errorf("%+v is out of bounds", got)
			}
		})
	}
}

func TestWildTrialsCostLittle(t *testing.T) {
	racetest.Only(t, racetest.Simulations)
	without, with := builtInGates(t, builtInSpec(t), ratios{}, steady, 500), builtInGates(t, builtInSpec(t), ratios{}, wild, 500)
	if with.pass < 0.97 || with.pairs > 1.15*without.pairs {
		t.Errorf("%+v, want 97 %% to pass in at most 1.15 times %.1f pairs", with, without.pairs)
	}
}
