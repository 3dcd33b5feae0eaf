package verdict_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"felix/internal/judge/pairing"
	"felix/internal/judge/verdict"
	"felix/internal/testkit/pairtest"
	"felix/internal/testkit/racetest"
)

// gates returns how many gates a simulation runs. The race detector makes each gate ten times slower.
func gates() int {
	if racetest.Enabled || testing.Short() {
		return 150
	}
	return 500
}

// simulate runs n gates with two cases of two metrics each, from a fixed seed. It counts their outcomes.
func simulate(judge func(verdict.Spec, []pairing.PairedCase) verdict.Verdict, w pairtest.World, seed uint64, n int) map[verdict.Outcome]int {
	g := pairtest.NewSimulated(verdict.DefaultMaxPairs, pairtest.ThroughputCase, pairtest.LatencyCase)
	rng := rand.New(rand.NewPCG(seed, 4))
	got := map[verdict.Outcome]int{}
	for i := range n {
		g.Fill(&w, rng, rng.Uint64()+uint64(i))
		v := judge(verdict.Spec{Retire: true}, g.Cases)
		got[v.Outcome]++
	}
	return got
}

// TestGateSimulated checks the promised error rates of the gate: d has a standard deviation of 5 %, and there are four metrics.
func TestGateSimulated(t *testing.T) {
	racetest.Only(t, racetest.Simulations)
	all := func(ratio float64) [2][2]float64 {
		d := math.Log(ratio)
		return [2][2]float64{{d, d}, {d, d}}
	}
	for _, tt := range []struct {
		name                string
		w                   pairtest.World
		allPairs            bool    // such a gate takes most of its pairs, and all of them fail whenever it would have on its way
		failLeast, failMost float64 // share of gates
		passLeast, passMost float64
	}{
		{name: "null", w: pairtest.World{SD: 0.05}, failMost: 0.01, passLeast: 0.99, passMost: 1},
		{name: "linear drift of 20 %", w: pairtest.World{SD: 0.05, Drift: math.Log(1.2)}, failMost: 0.01, passLeast: 0.95, passMost: 1},
		{name: "second slot 3 %", w: pairtest.World{SD: 0.05, Second: 0.03}, failMost: 0.01, passLeast: 0.95, passMost: 1},
		{name: "both, noisier", w: pairtest.World{SD: 0.10, Second: 0.03, Drift: math.Log(1.2)}, failMost: 0.01, passMost: 1},
		{name: "+10 % in one metric", w: pairtest.World{SD: 0.05, Effect: pairtest.One(1.10)}, failLeast: 0.80, failMost: 1, passMost: 0.05},
		{name: "+20 % in one metric", w: pairtest.World{SD: 0.05, Effect: pairtest.One(1.20)}, failLeast: 0.99, failMost: 1},
		{name: "20 % better in all", w: pairtest.World{SD: 0.05, Effect: all(1 / 1.2)}, failMost: 0, passLeast: 0.99, passMost: 1},
		{name: "new slow mode, 30 % x 5.5", w: pairtest.World{SD: 0.05, Slow: [2]float64{0, 0.3}, SlowBy: math.Log(5.5)}, failLeast: 0.80, failMost: 1, passMost: 0.2},
		{name: "the same slow mode in both arms", w: pairtest.World{SD: 0.05, Slow: [2]float64{0.3, 0.3}, SlowBy: math.Log(5.5)}, failMost: 0.03, passMost: 1},
		// If the true effect equals the margin, every look at every metric can reject by chance.
		{name: "one metric at the fail margin", allPairs: true, w: pairtest.World{SD: 0.05, Effect: pairtest.One(1.05)}, failMost: 0.05, passMost: 1},
		{name: "all metrics at the fail margin", allPairs: true, w: pairtest.World{SD: 0.05, Effect: all(1.05)}, failMost: 0.05, passMost: 1},
		{name: "one metric at the pass margin", w: pairtest.World{SD: 0.10, Effect: pairtest.One(1.10)}, failMost: 1, passMost: 0.05},
		{name: "invalid in both arms alike, 5 %", w: pairtest.World{SD: 0.05, Invalid: [2]float64{0.05, 0.05}}, failMost: 0.01, passMost: 1},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			n := float64(gates())
			judge := replayed
			if tt.allPairs {
				judge = verdict.Gate
			}
			got := simulate(judge, tt.w, 42, int(n))
			fail, pass := float64(got[verdict.Fail])/n, float64(got[verdict.Pass])/n
			t.Logf("fail %.2f %%, pass %.2f %%, inconclusive %.2f %%, cannot judge %.2f %% of %v gates",
				100*fail, 100*pass, 100*float64(got[verdict.Inconclusive])/n, 100*float64(got[verdict.CannotJudge])/n, n)
			slack := 0.0
			if n < 500 { // with few gates, allow three standard deviations of the measured share
				slack = 3 * math.Sqrt(0.05*0.95/n)
			}
			if fail < tt.failLeast-slack || fail > tt.failMost+slack {
				t.Errorf("fail in %.4f of gates, want %v to %v", fail, tt.failLeast, tt.failMost)
			}
			if pass < tt.passLeast-slack || pass > tt.passMost+slack {
				t.Errorf("pass in %.4f of gates, want %v to %v", pass, tt.passLeast, tt.passMost)
			}
			if got[verdict.Continue] > 0 {
				t.Errorf("%d gates continue after the last look", got[verdict.Continue])
			}
		})
	}
}

// A head that was slower in every trial was once reported as a new slow mode. A slow mode means that some trials are
// slow and others are not. If all trials are slower, the test of pairs must fail and say so.
func TestSlowerOrSlowMode(t *testing.T) {
	racetest.Only(t, racetest.Simulations)
	for _, tt := range []struct {
		name         string
		w            pairtest.World
		slower, mode float64 // least share of gates whose reasons contain "slower", and "slow mode"
		most         float64 // largest share of gates with a new slow mode
	}{
		{name: "all trials slower by 37 %", w: pairtest.World{SD: 0.05, Effect: pairtest.One(1 / 0.63)}, slower: 1},
		{name: "and noisier", w: pairtest.World{SD: 0.10, Effect: pairtest.One(1 / 0.63)}, slower: 0.99, most: 0.01},
		{name: "all trials five times slower", w: pairtest.World{SD: 0.05, Effect: pairtest.One(5)}, slower: 1},
		{name: "slower, with the slow mode of base", w: pairtest.World{SD: 0.05, Effect: pairtest.One(1.5), Slow: [2]float64{0.3, 0.3}, SlowBy: math.Log(5.5)}, most: 0.03},
		{name: "faster, and as slow as base in some trials", w: pairtest.World{SD: 0.05, Effect: pairtest.One(0.5), Slow: [2]float64{0, 0.3}, SlowBy: math.Log(2)}},
		{name: "a second group of a third", w: pairtest.World{SD: 0.05, Slow: [2]float64{0, 0.35}, SlowBy: math.Log(1.8)}, mode: 0.8, most: 1},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			const gates = 100
			g := pairtest.NewSimulated(verdict.DefaultMaxPairs, pairtest.ThroughputCase, pairtest.LatencyCase)
			rng := rand.New(rand.NewPCG(7, 4))
			slower, mode := 0, 0
			for range gates {
				g.Fill(&tt.w, rng, rng.Uint64())
				reasons := fmt.Sprint(replayed(verdict.Spec{Retire: true}, g.Cases).Reasons)
				if strings.Contains(reasons, "slower: "+pairtest.ThroughputCase.Key) {
					slower++
				}
				if strings.Contains(reasons, "a new slow mode: "+pairtest.ThroughputCase.Key) {
					mode++
				}
			}
			if slower < int(tt.slower*gates) || mode < int(tt.mode*gates) || mode > int(tt.most*gates) {
				t.Errorf("slower in %d, a new slow mode in %d of %d gates; want at least %v and %v to %v of them", slower, mode, gates, tt.slower, tt.mode, tt.most)
			}
		})
	}
}

// Whenever a gate of equal sides stops, it must seldom call any figure better or worse.
func TestEqualSidesHaveNoFinding(t *testing.T) {
	racetest.Only(t, racetest.Simulations)
	found, n := 0, gates()
	simulate(func(s verdict.Spec, cases []pairing.PairedCase) verdict.Verdict {
		v := verdict.Gate(s, cases) // with all pairs, so that the tests have had every chance to err
		if slices.ContainsFunc(v.Figures(), func(m verdict.MetricResult) bool { return m.Significant }) {
			found++
		}
		return v
	}, pairtest.World{SD: 0.05}, 7, n)
	if t.Logf("%d of %d gates have a finding", found, n); found > n/20 {
		t.Error("want at most 5 %")
	}
}
