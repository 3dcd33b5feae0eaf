package experiment

import (
	"maps"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestMoreTrialsKeepTheOrder(t *testing.T) {
	s := simulation{Plan: planOf(testArm("", 7))}
	five, six := s.play(t, &Repeats{Trials: 5, Seed: 42}), s.play(t, &Repeats{Trials: 6, Seed: 42})
	if diff := cmp.Diff(orderOf(five), orderOf(six[:35])); diff != "" {
		t.Errorf("a sixth trial changes the order of the first five:\n%s", diff)
	}
}

// Each block runs every case once, in an order of its own. With a fixed order, a case would always follow the same other
// case.
func TestBlocksOrder(t *testing.T) {
	const cases = 20
	s, first := simulation{Plan: planOf(testArm("", cases))}, map[int]bool{}
	for block := range slices.Chunk(s.play(t, &Repeats{Trials: 50, Seed: 1}), cases) {
		first[block[0].Case] = true
		seen := map[int]bool{}
		for _, d := range block {
			seen[d.Case] = d.Slot.Trial == block[0].Slot.Trial
		}
		if len(seen) != cases || slices.Contains(slices.Collect(maps.Values(seen)), false) {
			t.Fatalf("a block is no permutation: %v", orderOf(block))
		}
	}
	if len(first) < cases/2 {
		t.Errorf("only %d of %d cells are ever the first of a block", len(first), cases)
	}
}

// The result of a slot depends on the results of its attempts. Here one failure is retried, and a noisy trial is repeated
// up to twice.
func TestBlocksAttempts(t *testing.T) {
	for _, tt := range []struct {
		kinds  []string
		trials int // trials that the design requires
		want   Totals
	}{
		{nil, 1, Totals{Valid: 1}},
		{[]string{"invalid"}, 1, Totals{Invalid: 1}},
		{[]string{"failed"}, 2, Totals{Valid: 1}},
		{[]string{"failed", "failed"}, 2, Totals{Failed: 1}},
		{[]string{"interrupted"}, 2, Totals{Valid: 1}}, // a resumed session runs it again
		{[]string{"interrupted", "failed", "interrupted"}, 4, Totals{Valid: 1}},
		{[]string{"noisy"}, 2, Totals{Valid: 1}},
		{[]string{"noisy", "noisy"}, 3, Totals{Valid: 1}},
		{[]string{"noisy", "noisy", "noisy"}, 3, Totals{Valid: 1, Noisy: 1}},
		{[]string{"noisy", "noisy", "failed"}, 3, Totals{Valid: 1, Noisy: 1}},
		{[]string{"noisy", "interrupted"}, 3, Totals{Valid: 1}},
		{[]string{"noisy, invalid", "valid"}, 2, Totals{Invalid: 1}}, // the table counts the invalid trial too
	} {
		s, r := simulation{Plan: planOf(testArm("", 1)), kinds: tt.kinds}, &Repeats{Trials: 1, Retries: 1, RepeatNoisy: 2}
		x, _ := s.measure(t, r)
		got := r.Totals(x)
		if got.Attempts, got.FailedAttempts = 0, 0; len(x.Done()) != tt.trials || got != tt.want {
			t.Errorf("%v: %d trials, %+v; want %d, %+v", tt.kinds, len(x.Done()), got, tt.trials, tt.want)
		}
	}
}
