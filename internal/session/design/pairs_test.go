package design

import (
	"slices"
	"testing"

	"felix/internal/session"
)

// The trials of a pair run back to back, once each, and each arm is first in half of the pairs.
func TestPairs(t *testing.T) {
	arms := []*session.Arm{testArm("base", 2), testArm("head", 2)}
	var asked []int
	pairs := func() *Pairs {
		return &Pairs{Arms: arms, Pairs: 8, Seed: 5, After: func(pair int) bool { asked = append(asked, pair); return true }}
	}
	whole := play(pairs(), nil)
	if len(whole) != 9*2*2 || !slices.Equal(asked, []int{0, 1, 2, 3, 4, 5, 6, 7, 8}) {
		t.Fatalf("%d trials, asked after the pairs %v", len(whole), asked)
	}
	first := map[string]int{}
	for i := 0; i < len(whole); i += 2 {
		a, b := whole[i], whole[i+1]
		if a.Cell != b.Cell || a.Pair != b.Pair || a.Arm == b.Arm {
			t.Errorf("trials %d and %d are no pair: %+v and %+v", i, i+1, a.Trial, b.Trial)
		}
		if a.Pair > 0 {
			first[a.Arm.Name]++
		}
	}
	if first["base"] != 8 || first["head"] != 8 {
		t.Errorf("first were %v, want 8 of each", first)
	}
	// Stop after each possible trial and resume. An incomplete pair is run again as a whole.
	for n := range whole {
		p := pairs()
		done := slices.Clone(whole[:n])
		torn := p.OfIncompletePairs(done)
		if want := n % 2; len(torn) != want {
			t.Fatalf("after %d trials %d are of torn pairs, want %d", n, len(torn), want)
		}
		done = done[:n-len(torn)]
		if got := play(p, done); len(got) != len(whole) || !slices.Equal(slotsOf(got), slotsOf(whole)) {
			t.Fatalf("resumed after %d trials: %v, want %v", n, slotsOf(got), slotsOf(whole))
		}
	}
}
