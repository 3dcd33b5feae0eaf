package verdict_test

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"felix/internal/judge/pairing"
	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
	"felix/internal/show/verdicts"
	"felix/internal/testkit/pairtest"
	"felix/internal/testkit/racetest"
)

// A bisection measures the good commit against a bad one, and then against others. It must recognise each kind of
// regression, and on which side the others lie.
func TestRegressionIsRecognised(t *testing.T) {
	racetest.Heavy(t)
	for _, tt := range []struct {
		name   string
		bad    pairtest.World
		metric runrecord.Metric
		slow   bool
	}{
		{name: "20 % less rate, sd 5 %", bad: pairtest.World{SD: 0.05, Effect: pairtest.One(1.2)}, metric: runrecord.DeliveredBytesPerSec},
		{name: "p99 40 % worse and rate 20 %, sd 10 %", bad: pairtest.World{SD: 0.1, Effect: [2][2]float64{{math.Log(1.2), 0}, {0, math.Log(1.4)}}}, metric: runrecord.P99},
		{name: "every trial loses messages", bad: pairtest.World{SD: 0.05, Faulty: [2]float64{0, 1}}},
		{name: "a third of the trials lose messages, and some are disturbed", bad: pairtest.World{SD: 0.05, Faulty: [2]float64{0, 0.33}, Invalid: [2]float64{0.03, 0.03}}},
		{name: "half of the trials are slow", bad: pairtest.World{SD: 0.02, Slow: [2]float64{0, 0.5}, SlowBy: math.Log(3)}, slow: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			g := pairtest.NewSimulated(30, pairtest.ThroughputCase, pairtest.LatencyCase)
			rng := rand.New(rand.NewPCG(7, 8))
			ends := pairtest.NewSimulated(60, pairtest.ThroughputCase, pairtest.LatencyCase) // as many pairs as a gate may take
			ends.Fill(&tt.bad, rng, 9)
			v := verdict.Gate(verdict.Spec{}, ends.Cases)
			r, found := verdict.RegressionOf(&v)
			if !found || r.Metric != tt.metric || (r.SlowFrom > 0) != tt.slow || verdicts.Effect(&r) == "" {
				t.Fatalf("regression %+v, %v, of %v %q", r, found, v.Outcome, v.Reasons)
			}
			level := verdict.StepLevel(16)
			good := tt.bad
			good.Effect, good.Faulty[1], good.Slow[1] = [2][2]float64{}, good.Faulty[0], good.Slow[0]
			const n = 1600
			worlds := map[verdict.Side]*pairtest.World{verdict.SideGood: &good, verdict.SideBad: &tt.bad}
			for _, want := range []verdict.Side{verdict.SideGood, verdict.SideBad} { // in a fixed order, since they share rng
				w, got, pairs := worlds[want], map[verdict.Side]int{}, 0
				for range n {
					g.Fill(w, rng, rng.Uint64())
					side, used := sideAt(&r, g.Cases, level)
					got[side]++
					pairs += used
				}
				t.Logf("want %v: %v, with %.1f pairs on average", want, got, float64(pairs)/n)
				if wrong := n - got[want] - got[verdict.SideUnknown]; wrong > n/50 || got[want] < n*8/10 {
					t.Errorf("want %v: got %v of %d", want, got, n)
				}
			}
		})
	}
}

// If few trials have a fault, the pairs of a step cannot show that a commit lacks it. A bisection must know that beforehand.
func TestRareFaultsDoNotShow(t *testing.T) {
	level := verdict.StepLevel(16)
	for share, want := range map[float64]bool{0.13: false, 0.5: true, 1: true} {
		if r := (verdict.Regression{FaultyBad: share}); r.CanBeRuledOut(verdict.StepPairs, level) != want {
			t.Errorf("%v of the trials are invalid: shows %v, want %v", share, !want, want)
		}
	}
	if r := (verdict.Regression{Metric: runrecord.P50, Worse: 0.01}); !r.CanBeRuledOut(verdict.StepPairs, level) {
		t.Error("a metric that became worse cannot be searched")
	}
}

// sideAt judges the pairs after each one, as a bisection does.
func sideAt(r *verdict.Regression, all []pairing.PairedCase, level float64) (side verdict.Side, pairs int) {
	for pairs < verdict.StepPairs {
		pairs++
		some := slices.Clone(all)
		for i := range some {
			some[i].Pairs = some[i].Pairs[:pairs+1]
		}
		if side, _ = r.SideOf(some, level); side != verdict.SideUnknown {
			break
		}
	}
	return side, pairs
}

// Without a regression there is nothing to look for.
func TestNoRegression(t *testing.T) {
	g := pairtest.Shifted(20, 0, pairtest.ThroughputCase)
	v := verdict.Gate(verdict.Spec{}, g.Cases)
	if r, found := verdict.RegressionOf(&v); found {
		t.Errorf("regression %+v of %v", r, v.Outcome)
	}
}

func TestSlowTrialsKeepACommitFromBeingGood(t *testing.T) {
	for _, tt := range []struct {
		slow  []int
		side  verdict.Side
		pairs int
	}{{[]int{3}, verdict.SideGood, 20}, {[]int{3, 18, 25}, verdict.SideUnknown, verdict.StepPairs}} {
		g := pairtest.Shifted(verdict.StepPairs, 0, pairtest.LatencyCase)
		for _, i := range tt.slow {
			pairtest.Set(g.Cases[0].Pairs[i].Head, math.Ln2, 0)
		}
		r := verdict.Regression{Case: g.Cases[0].Name, Metric: runrecord.P50, Worse: 0.5}
		if side, pairs := sideAt(&r, g.Cases, verdict.StepLevel(4)); side != tt.side || pairs != tt.pairs {
			t.Errorf("slow in %v: %v after %d pairs, want %v after %d", tt.slow, side, pairs, tt.side, tt.pairs)
		}
	}
}
