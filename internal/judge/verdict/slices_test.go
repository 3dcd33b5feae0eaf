package verdict_test

import (
	"math"
	"math/rand/v2"
	"testing"

	"felix/internal/judge/pairing"
	"felix/internal/judge/verdict"
	"felix/internal/testkit/pairtest"
	"felix/internal/testkit/racetest"
)

// In short slices both sides are equally fast. The judged rate was once that of the long slices, whenever these left doubt.
func TestHiddenBufferHasItsOwnMetric(t *testing.T) {
	for _, tt := range []struct {
		name       string
		base, head float64
		want       verdict.Outcome
	}{
		{"fair", 1, 1, verdict.Pass},
		{"head has a buffer", 1, 7. / 12, verdict.Fail},
		{"head gains a little", 1, 0.87, verdict.Fail},
		{"both have one, and head's drains more slowly", 0.6, 0.5, verdict.Fail},
		{"base has one", 7. / 12, 1, verdict.Pass},
	} {
		t.Run(tt.name, func(t *testing.T) {
			g := pairtest.Shifted(30, 0, pairtest.ThroughputCase)
			plain := verdict.Gate(verdict.Spec{}, g.Cases).Metrics[0]
			v, _ := drive(t, verdict.Spec{}, g.InSlices(tt.base, tt.head, 0.02, 31, rand.New(rand.NewPCG(1, 2))).Cases)
			outcome(t, v, tt.want)
			outcome(t, replayed(verdict.Spec{Scouting: true}, g.Cases), tt.want)
			if tt.want == verdict.Fail {
				mentions(t, v.Reasons, "slower", "sustained is")
			}
			if short := verdict.Gate(verdict.Spec{}, g.Cases).Metrics[0]; short.Ratio != plain.Ratio {
				t.Errorf("the delivered rate has the ratio %v, want that of the short slices, %v", short.Ratio, plain.Ratio)
			}
		})
	}
	older := pairtest.Shifted(30, 0, pairtest.ThroughputCase).InSlices(0, 0, 0, 31, rand.New(rand.NewPCG(1, 2)))
	if v := verdict.Gate(verdict.Spec{}, older.Cases); v.Outcome != verdict.Pass || len(v.Metrics) != 2 {
		t.Errorf("records without a long slice: %v with %d metrics, want a pass with 2", v.Outcome, len(v.Metrics))
	}
}

// With long slices that differ by 10 % in a pair, sound servers must keep their slices, and a loss hidden in the rests must not pass.
func TestSliceProofSimulated(t *testing.T) {
	racetest.Only(t, racetest.Simulations)
	const gates, sd = 300, 0.10
	rng := rand.New(rand.NewPCG(3, 4))
	lostSlices, soundPasses, bufferPasses := 0, 0, 0
	for range gates {
		sound := pairtest.Shifted(30, 0, pairtest.ThroughputCase).InSlices(1, 1, sd, 31, rng)
		var evidence pairing.SliceEvidence
		for _, p := range sound.Cases[0].Pairs[:21] {
			if evidence.Add(p.Base, p.Head); evidence.Unfair("base", "head") != "" {
				lostSlices++
				break
			}
		}
		if v := replayed(verdict.Spec{}, sound.Cases); v.Outcome == verdict.Pass && v.Pairs <= 20 {
			soundPasses++
		}
		if replayed(verdict.Spec{}, pairtest.Shifted(30, 0, pairtest.ThroughputCase).InSlices(1, 0.8, sd, 31, rng).Cases).Outcome == verdict.Pass {
			bufferPasses++
		}
	}
	if lostSlices > gates/100 || soundPasses < gates*98/100 || bufferPasses > gates/100 {
		t.Errorf("of %d gates, a sound head lost its slices in %d and passed within 20 pairs in %d, and a hidden loss of 20 %% passed in %d",
			gates, lostSlices, soundPasses, bufferPasses)
	}
}

// The machine's speed differs by 25 % between the long slices of a pair. That changes their rates, but not how busy they are.
func TestBusyPathProvesSlicesOnANoisyMachine(t *testing.T) {
	racetest.Only(t, racetest.Simulations)
	const gates = 200
	rng := rand.New(rand.NewPCG(5, 6))
	for _, tt := range []struct {
		name        string
		rate, busy  float64 // that head keeps without a rest
		least, most int     // passes
	}{
		{"sound", 1, 1, gates * 95 / 100, gates},
		{"waits for a buffer", 7. / 12, 7. / 12, 0, 0},
		{"spins for a buffer", 7. / 12, 1, 0, 0},
	} {
		passes := 0
		for range gates {
			g := pairtest.Shifted(verdict.DefaultMaxPairs, 0, pairtest.ThroughputCase).InSlices(1, tt.rate, 0.25, verdict.DefaultMaxPairs+1, rng)
			for _, p := range g.Cases[0].Pairs {
				p.Base.Slices.LongBusyShare, p.Head.Slices.LongBusyShare = 1, tt.busy*math.Exp(0.1*rng.NormFloat64())
			}
			if replayed(verdict.Spec{}, g.Cases).Outcome == verdict.Pass {
				passes++
			}
		}
		if passes < tt.least || passes > tt.most {
			t.Errorf("%s: %d of %d gates pass, want %d to %d", tt.name, passes, gates, tt.least, tt.most)
		}
	}
}
