package evidence_test

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"felix/internal/judge/evidence"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/casetest"
	_ "felix/internal/testkit/hermetic"
	"felix/internal/testkit/racetest"
)

// refusing returns a valid trial for each number of refused messages, of 2000.
func refusing(server string, counts ...int64) (trials evidence.Trials) {
	for _, n := range counts {
		r := &runrecord.Record{Valid: true, ServerID: server}
		casetest.Anomaly(runrecord.PhaseMeasurement, runrecord.AnomalyRefused, n)(r)
		trials = append(trials, evidence.Of(r))
	}
	return trials
}

const level = 0.001 // of the default gate

func weigh(base, head evidence.Trials) evidence.Weight {
	return evidence.Found{Shares: evidence.CompareShares([]evidence.Case{{Base: base, Head: head}}, level)}.Weight()
}

func TestWeightOfShares(t *testing.T) {
	times := func(n int, counts ...int64) evidence.Trials { return refusing("", slices.Repeat(counts, n)...) }
	notLooked := slices.Repeat(evidence.Trials{evidence.Of(&runrecord.Record{Valid: true})}, 12)
	for _, tt := range []struct {
		why        string
		base, head evidence.Trials
		want       evidence.Weight
	}{
		{"one message in every trial", times(5, 0), times(5, 1), evidence.Guilty},
		{"too few trials", times(2, 0), times(2, 750), evidence.Suspect},
		{"one server process", times(12, 0), refusing("kept", slices.Repeat([]int64{750}, 12)...), evidence.Suspect},
		{"half as many again", times(4, 90, 100, 110), times(4, 140, 150, 160), evidence.Guilty},
		{"within the margin", times(20, 100), times(20, 115), evidence.Clear},
		{"half as many get through", times(12, 1800), times(12, 1900), evidence.Guilty},
		{"fewer", times(12, 750), times(12, 0), evidence.Clear},
		{"a few messages, once", times(12, 0), append(times(11, 0), times(1, 3)...), evidence.Clear},
		{"many, once", times(12, 0), append(times(11, 0), times(1, 750)...), evidence.Suspect},
		{"many, in every fourth start", times(40, 0), times(10, 0, 0, 0, 750), evidence.Guilty},
		{"what base has not looked for is not 0", notLooked, times(12, 750), evidence.Clear},
	} {
		if got := weigh(tt.base, tt.head); got != tt.want {
			t.Errorf("%s: %v, want %v", tt.why, got, tt.want)
		}
	}
}

// Both sides have the same noisy shares, which are tested after each of 20 pairs as in a gate.
func TestEqualSharesAreSeldomBlamed(t *testing.T) {
	racetest.Heavy(t)
	const sessions, pairs, mostBlamed = 200, 20, 4
	for name, draw := range map[string]func(*rand.Rand) float64{
		"steady":      func(rng *rand.Rand) float64 { return 400 + 40*rng.NormFloat64() },
		"heavy tails": func(rng *rand.Rand) float64 { return 10 * math.Exp(2*rng.NormFloat64()) },
		"all or none": func(rng *rand.Rand) float64 { return float64(rng.IntN(2)) * 700 },
		"rare bursts": func(rng *rand.Rand) float64 { return float64(rng.IntN(10)/9) * 100 * rng.ExpFloat64() },
	} {
		rng, blamed := rand.New(rand.NewPCG(5, 0)), 0
		for range sessions {
			var base, head evidence.Trials
			for range pairs {
				base, head = append(base, refusing("", int64(draw(rng)))...), append(head, refusing("", int64(draw(rng)))...)
				if weigh(base, head) == evidence.Guilty {
					blamed++
					break
				}
			}
		}
		t.Logf("%s: %d of %d", name, blamed, sessions)
		if blamed > mostBlamed {
			t.Errorf("%s: a sound head is blamed in %d of %d sessions", name, blamed, sessions)
		}
	}
}
