package experiment

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/session"
)

// The trials of a pair run back to back, once each, and each arm is first in half of the pairs.
func TestPairs(t *testing.T) {
	s := simulation{Plan: planOf(testArm("base", 2), testArm("head", 2))}
	first := map[string]int{}
	for pair := range slices.Chunk(s.play(t, Paired{Last: 8}), 2) {
		a, b := pair[0], pair[1]
		if a.Case != b.Case || a.Pair != b.Pair || a.Arm == b.Arm {
			t.Errorf("%+v and %+v are no pair", a.Trial, b.Trial)
		}
		if a.Pair > WarmUpPair {
			first[a.Arm.Name]++
		}
	}
	if diff := cmp.Diff(map[string]int{"base": 8, "head": 8}, first); diff != "" {
		t.Errorf("first were (-want +got):\n%s", diff)
	}
}

// A case that is left out for a while goes on with its own next pair, so that its orders stay balanced.
func TestCasesKeepTheirOwnCount(t *testing.T) {
	s := simulation{Plan: planOf(testArm("base", 2), testArm("head", 2))}
	s.done = s.play(t, Paired{Last: 2, Cases: []int{1}})
	var got [][2]int
	for _, d := range s.play(t, Paired{Last: 3}) {
		got = append(got, [2]int{d.Case, d.Pair})
	}
	if got, want := slices.Compact(got), [][2]int{{1, 0}, {1, 1}, {1, 2}, {0, 0}, {0, 1}, {0, 2}}; len(got) != 8 || !slices.Equal(got[:6], want) {
		t.Errorf("cells and pairs %v, want %v and both of pair 3", got, want)
	}
}

// If servers stay up, each must be started once: the trials of its block follow each other.
func TestBlocksOfOneServerAreContiguous(t *testing.T) {
	kept := planOf(testArm("base", 2), testArm("head", 2))
	kept.Pairs.PerBlock = 3
	for name, tt := range map[string]struct {
		plan           Plan
		policy         Policy
		trials, starts int
	}{
		"grid":  {planOf(testArm("", 2)), &Repeats{Trials: 7, PerBlock: 3}, 2 * 7, 2 * 3},
		"pairs": {kept, Paired{Last: 6}, 2 * 2 * 7, 2 * 3},
	} {
		s := simulation{Plan: tt.plan}
		done := s.play(t, tt.policy)
		starts := slices.CompactFunc(slices.Clone(done), func(a, b session.Done) bool { return a.Case == b.Case && a.Block == b.Block })
		unforeseen := slices.ContainsFunc(starts, func(d session.Done) bool { return !d.BeginsBlock })
		if len(done) != tt.trials || len(starts) != tt.starts || unforeseen {
			t.Errorf("%s: %d trials in %d runs, want %d in %d; a start is unforeseen: %v", name, len(done), len(starts), tt.trials, tt.starts, unforeseen)
		}
	}
}
