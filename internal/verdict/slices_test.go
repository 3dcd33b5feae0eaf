package verdict_test

import (
	"math"
	"math/rand/v2"
	"testing"

	"felix/internal/runrecord"
	"felix/internal/verdict"
)

// inSlices makes the pairs of g sliced ones, up to and without the pair alone. Without a rest, base and head keep the given
// shares of their rates. sd is the noise of the long slices of a pair.
func (g *simulated) inSlices(base, head, sd float64, alone int, rng *rand.Rand) *simulated {
	for _, p := range g.cells[0].Pairs[:min(alone, len(g.cells[0].Pairs))] {
		p.Base.Slices = &runrecord.Slices{LongRateShare: base * math.Exp(sd/math.Sqrt2*rng.NormFloat64())}
		p.Head.Slices = &runrecord.Slices{LongRateShare: head * math.Exp(sd/math.Sqrt2*rng.NormFloat64())}
	}
	return g
}

// In short slices both sides are equally fast.
func TestUnfairSlicesCarryNoPass(t *testing.T) {
	for _, tt := range []struct {
		name       string
		base, head float64
		want       verdict.Outcome
		says       string
	}{
		{"fair", 1, 1, verdict.Pass, ""},
		{"older records", 0, 0, verdict.Pass, ""},
		{"head has a buffer", 1, 7. / 12, verdict.Fail, "rate of head by +7"},
		{"head gains a little", 1, 0.87, verdict.Fail, "rate of head by +1"},
		{"both have one, and head's drains more slowly", 0.6, 0.5, verdict.Fail, "long slices"},
		{"base has one", 7. / 12, 1, verdict.Pass, "rate of base by +7"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			g := shifted(30, 0, throughputCase).inSlices(tt.base, tt.head, 0.02, 31, rand.New(rand.NewPCG(1, 2)))
			stored := *g.cells[0].Pairs[1].Head.Rates.DeliveredBytesPerSec
			v := verdict.Gate(verdict.Spec{}, g.cells)
			outcome(t, v, tt.want)
			if tt.says != "" {
				mentions(t, v.Notes, tt.says)
			} else if len(v.Notes) > 0 {
				t.Errorf("notes %q", v.Notes)
			}
			if *g.cells[0].Pairs[1].Head.Rates.DeliveredBytesPerSec != stored {
				t.Error("the verdict has changed a record")
			}
		})
	}
	givenUp := shifted(30, 0, throughputCase).inSlices(1, 1, 0.02, 10, rand.New(rand.NewPCG(1, 2)))
	mentions(t, verdict.Gate(verdict.Spec{}, givenUp.cells).Notes, "9 pairs count with their long slices")
}

// The rates that docs/how-it-works/time-slices.md gives, for long slices that differ by 10 % in a pair.
func TestSliceProofSimulated(t *testing.T) {
	const gates, sd = 300, 0.10
	rng := rand.New(rand.NewPCG(3, 4))
	lostSlices, soundPasses, bufferPasses := 0, 0, 0
	for range gates {
		sound := shifted(30, 0, throughputCase).inSlices(1, 1, sd, 31, rng)
		var evidence verdict.SliceEvidence
		for _, p := range sound.cells[0].Pairs[:21] {
			if evidence.Add(p.Base, p.Head); evidence.Unfair("base", "head") != "" {
				lostSlices++
				break
			}
		}
		if v := verdict.Gate(verdict.Spec{}, sound.cells); v.Outcome == verdict.Pass && v.Look == 1 {
			soundPasses++
		}
		if verdict.Gate(verdict.Spec{}, shifted(30, 0, throughputCase).inSlices(1, 0.8, sd, 31, rng).cells).Outcome == verdict.Pass {
			bufferPasses++
		}
	}
	if lostSlices > gates/100 || soundPasses < gates*98/100 || bufferPasses > gates/100 {
		t.Errorf("of %d gates, a sound head lost its slices in %d and passed at once in %d, and a hidden loss of 20 %% passed in %d",
			gates, lostSlices, soundPasses, bufferPasses)
	}
}

// The machine's speed differs by 25 % between the long slices of a pair. That changes their rates, but not how busy they are.
func TestBusyPathProvesSlicesOnANoisyMachine(t *testing.T) {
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
			g := shifted(30, 0, throughputCase).inSlices(1, tt.rate, 0.25, 31, rng)
			for _, p := range g.cells[0].Pairs {
				p.Base.Slices.LongBusyShare, p.Head.Slices.LongBusyShare = 1, tt.busy*math.Exp(0.1*rng.NormFloat64())
			}
			if verdict.Gate(verdict.Spec{}, g.cells).Outcome == verdict.Pass {
				passes++
			}
		}
		if passes < tt.least || passes > tt.most {
			t.Errorf("%s: %d of %d gates pass, want %d to %d", tt.name, passes, gates, tt.least, tt.most)
		}
	}
}
