package verdict_test

import (
	"encoding/json"
	"math"
	"math/rand/v2"
	"testing"

	"felix/internal/judge/verdict"
	"felix/internal/testkit/pairtest"
)

// random returns a session with random effects, so that every outcome can occur.
func random(seed uint64) (*pairtest.Simulated, *rand.Rand) {
	rng := rand.New(rand.NewPCG(seed, 7))
	g := pairtest.NewSimulated(30, pairtest.ThroughputCase, pairtest.LatencyCase)
	w := pairtest.World{SD: 0.02 + 0.1*rng.Float64(), Second: 0.03 * rng.Float64(), Slow: [2]float64{0.3 * rng.Float64(), 0.3 * rng.Float64()}, SlowBy: 1}
	for k := range w.Effect {
		w.Effect[k] = [2]float64{0.2 * rng.NormFloat64(), 0.2 * rng.NormFloat64()}
	}
	g.Fill(&w, rng, seed)
	return g, rng
}

// TestJudgeSwapped checks that swapping the arms turns worse into better by the same amount.
func TestJudgeSwapped(t *testing.T) {
	for seed := range uint64(8) {
		g, _ := random(seed)
		v := verdict.Gate(verdict.Spec{}, g.Cases)
		for k := range g.Cases {
			for i := range g.Cases[k].Pairs {
				p := &g.Cases[k].Pairs[i]
				p.Base, p.Head = p.Head, p.Base
			}
		}
		swapped := verdict.Gate(verdict.Spec{}, g.Cases)
		if len(v.Metrics) != 4 || len(swapped.Metrics) != 4 {
			t.Fatalf("seed %d: %d and %d metrics, want 4; %q", seed, len(v.Metrics), len(swapped.Metrics), v.Reasons)
		}
		for i, m := range v.Metrics {
			s := swapped.Metrics[i]
			for _, x := range []struct {
				name      string
				got, want float64
			}{
				{"ratio", s.Ratio, 1 / m.Ratio}, {"low", s.Low, 1 / m.High}, {"high", s.High, 1 / m.Low},
				{"harm", s.Harm(), -m.Harm()}, {"sd", float64(s.SD), float64(m.SD)}, {"base median", s.Base, m.Head},
			} {
				if math.Abs(x.got-x.want) > 1e-9*(1+math.Abs(x.want)) {
					t.Errorf("seed %d: %s %s: %s swapped = %v, want %v", seed, m.Case, m.Metric, x.name, x.got, x.want)
				}
			}
			if m.Outcome == verdict.Fail && s.Outcome != verdict.Pass {
				t.Errorf("seed %d: %s %s fails, and swapped is %v", seed, m.Case, m.Metric, s.Outcome)
			}
		}
		for i, m := range v.Modes {
			if s := swapped.Modes[i]; s.Base != m.Head || s.Head != m.Base {
				t.Errorf("seed %d: slow %d and %d swapped = %d and %d", seed, m.Base, m.Head, s.Base, s.Head)
			}
		}
	}
}

// TestJudgeOrderOfInput checks that only the index of a pair matters, not its position in the input, and that cases
// don't affect each other.
func TestJudgeOrderOfInput(t *testing.T) {
	for seed := range uint64(8) {
		g, rng := random(seed)
		v := verdict.Gate(verdict.Spec{}, g.Cases)
		for k := range g.Cases {
			p := g.Cases[k].Pairs
			rng.Shuffle(len(p), func(i, j int) { p[i], p[j] = p[j], p[i] })
		}
		g.Cases[0], g.Cases[1] = g.Cases[1], g.Cases[0]
		shuffled := verdict.Gate(verdict.Spec{}, g.Cases)
		g.Cases[0], g.Cases[1] = g.Cases[1], g.Cases[0]
		if shuffled.Outcome != v.Outcome {
			t.Errorf("seed %d: shuffled %v, want %v", seed, shuffled.Outcome, v.Outcome)
		}
		if len(v.Metrics) != 4 || len(shuffled.Metrics) != 4 {
			t.Fatalf("seed %d: %d and %d metrics, want 4", seed, len(v.Metrics), len(shuffled.Metrics))
		}
		for i, m := range v.Metrics {
			if s := shuffled.Metrics[(i+2)%4]; jsonOf(t, &s) != jsonOf(t, &m) {
				t.Errorf("seed %d: shuffled %s, want %s", seed, jsonOf(t, &s), jsonOf(t, &m))
			}
		}
	}
}

// TestJudgeScaled checks that the unit of a metric and the speed of the host don't change any ratio.
func TestJudgeScaled(t *testing.T) {
	for seed := range uint64(8) {
		g, _ := random(seed)
		v := verdict.Gate(verdict.Spec{}, g.Cases)
		for i := range g.Cases[0].Pairs {
			p := &g.Cases[0].Pairs[i]
			*p.Base.Rates.DeliveredBytesPerSec *= 1 << 10
			*p.Head.Rates.DeliveredBytesPerSec *= 1 << 10
		}
		scaled := verdict.Gate(verdict.Spec{}, g.Cases)
		for i, m := range v.Metrics {
			s := scaled.Metrics[i]
			if math.Abs(s.Ratio-m.Ratio) > 1e-12 || math.Abs(float64(s.PWorse-m.PWorse))+math.Abs(float64(s.PLess-m.PLess)) > 1e-9 || s.Outcome != m.Outcome {
				t.Errorf("seed %d: scaled %s, want %s", seed, jsonOf(t, &s), jsonOf(t, &m))
			}
		}
		if scaled.Outcome != v.Outcome || scaled.Modes[0].Base != v.Modes[0].Base || scaled.Modes[0].Head != v.Modes[0].Head {
			t.Errorf("seed %d: scaled %v, want %v", seed, scaled.Outcome, v.Outcome)
		}
	}
}

// TestVerdictJSON checks that unknown numbers are null, and that a verdict survives writing and reading.
func TestVerdictJSON(t *testing.T) {
	for _, g := range []*pairtest.Simulated{pairtest.Shifted(30, 0.2, pairtest.ThroughputCase, pairtest.LatencyCase), pairtest.Shifted(3, 0, pairtest.ThroughputCase), pairtest.NewSimulated(0, pairtest.LatencyCase)} {
		v := verdict.Gate(verdict.Spec{Looks: []int{2, 30}, Alpha: 0.5}, g.Cases)
		text := jsonOf(t, &v)
		var back verdict.Verdict
		if err := json.Unmarshal([]byte(text), &back); err != nil {
			t.Fatal(err)
		}
		if again := jsonOf(t, &back); again != text {
			t.Errorf("read back %s, want %s", again, text)
		}
	}
}

func jsonOf(t *testing.T, v any) string {
	t.Helper()
	b, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}
