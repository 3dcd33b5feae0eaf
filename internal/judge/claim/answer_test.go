package claim_test

import (
	"math"
	"math/rand/v2"
	"testing"

	"felix/internal/judge/claim"
	"felix/internal/judge/contrast"
	"felix/internal/judge/stat"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/racetest"
)

// remeasure gives the pairs of latencydemo --against ratios around a true one, and returns the claim of the first n pairs. sd
// is the standard deviation of the ratios' logarithms.
func remeasure(t *testing.T, pairs []*runrecord.Record, rng *rand.Rand, n int, ratio, sd float64) *claim.Claim {
	for i := range n { // a pair is a trial of the probe and one of the case
		*pairs[2*i+1].Rates.DeliveredBytesPerSec = *pairs[2*i].Rates.DeliveredBytesPerSec * ratio * math.Exp(sd*rng.NormFloat64())
	}
	return claimed(t, pairs[:2*n], nil, claim.Choice{})
}

// Simulates that somebody claims a ratio and somebody else measures it again. The true ratio moves by about 2 % between two
// sittings, because a machine is never the same.
func TestJudge(t *testing.T) {
	racetest.Only(t, racetest.Simulations)
	const tries = 400
	pairs := against(batches, workload.ProbeRelay, claim.MaxPairs, 1)
	for _, tt := range []struct {
		claimed int     // pairs of the claim
		sd      float64 // of a pair
		slower  float64 // what the new pairs are slower by
		answer  bool    // reproduced
		least   float64 // share of the tries with this answer
	}{
		{12, 0.05, 0, true, 0.97},
		{12, 0.07, 0, true, 0.92},
		{20, 0.10, 0, true, 0.85},
		{12, 0.05, 0.2, false, 0.95},
		{12, 0.07, 0.2, false, 0.85},
		{20, 0.10, 0.2, false, 0.70},
	} {
		rng := rand.New(rand.NewPCG(1, 2))
		count := map[bool]int{}
		for range tries {
			c := remeasure(t, pairs, rng, tt.claimed, 0.95, tt.sd)
			ratio := 0.95 / (1 + tt.slower) * math.Exp(0.02*rng.NormFloat64())
			answer := contrast.Unclear
			remeasure(t, pairs, rng, len(pairs)/2, ratio, tt.sd)
			for n := stat.FewestPairs; n <= claim.MaxPairs && answer == contrast.Unclear; n++ {
				answer = c.Judge(claimed(t, pairs[:2*n], nil, claim.Choice{}))
			}
			if answer != contrast.Unclear {
				count[answer == contrast.Same]++
			}
		}
		t.Logf("%d pairs claimed, sd %v, %v slower: reproduced in %d of %d, not in %d", tt.claimed, tt.sd, tt.slower,
			count[true], tries, count[false])
		if share := float64(count[tt.answer]) / tries; share < tt.least || count[!tt.answer] > tries/100 {
			t.Errorf("want the right answer in at least %v, and the wrong one in at most 0.01", tt.least)
		}
	}
}

func TestAnswerFollowsFromTheIntervalThatIsShown(t *testing.T) {
	rng, pairs := rand.New(rand.NewPCG(3, 4)), against(batches, workload.ProbeRelay, 12, 1)
	c := remeasure(t, pairs, rng, 12, 0.8, 0.02)
	for ratio, want := range map[float64]contrast.Finding{0.6: contrast.Worse, 0.8: contrast.Same, 0.88: contrast.Unclear, 1: contrast.Better} {
		again := remeasure(t, pairs, rand.New(rand.NewPCG(5, 6)), 12, ratio, 0.04)
		got, shown := c.Judge(again), again.Change()
		low, high := c.Range()
		inside, outside := shown.Low >= low && shown.High <= high, shown.High < low || shown.Low > high
		if got != want || inside != (got == contrast.Same) || outside != got.Differs() || math.Abs(shown.Ratio/ratio-1) > 0.05 {
			t.Errorf("%s against %s is %s, want %s", again.Figure(), c.Figure(), got, want)
		}
	}
}
