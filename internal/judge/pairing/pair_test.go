package pairing_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"felix/internal/judge/pairing"
	"felix/internal/record/runrecord"
	_ "felix/internal/testkit/hermetic"
	"felix/internal/testkit/pairtest"
)

var twoArms = []string{pairing.Base, pairing.Head}

func TestPairsInterruptedAndRepeated(t *testing.T) {
	records := pairtest.Session(2, twoArms, pairtest.ThroughputCase)
	old := *records[2]
	old.RunID, old.Interrupted, old.Valid = "interrupted", true, false
	for _, list := range [][]*runrecord.Record{append([]*runrecord.Record{&old}, records...), append(slices.Clone(records), &old)} {
		cases, err := pairing.Pairs(list)
		if err != nil || cases[0].Pairs[1].Base != records[2] {
			t.Errorf("pair 1: %v, %v, want the trial that was not interrupted", cases, err)
		}
	}
}

func TestPairsRefuses(t *testing.T) {
	change := func(f func(r *runrecord.Record)) []*runrecord.Record {
		records := pairtest.Session(1, twoArms, pairtest.ThroughputCase)
		f(records[1])
		return records
	}
	for _, tt := range []struct {
		name    string
		records []*runrecord.Record
		want    string
	}{
		{"none", nil, "nothing was measured"},
		{"no arm", change(func(r *runrecord.Record) { r.Arm = nil }), "does not belong to a session of matrix ab"},
		{"no pair", change(func(r *runrecord.Record) { r.Pair = nil }), "does not belong to a session of matrix ab"},
		{"negative pair", change(func(r *runrecord.Record) { r.Pair = new(-1) }), "does not belong to a session of matrix ab"},
		{"another arm", change(func(r *runrecord.Record) { r.Arm = new("feature") }), `arm "feature": want base or head`},
		{"two sessions", change(func(r *runrecord.Record) { r.Arm = new(pairing.Base) }), "two trials of base"},
	} {
		if _, err := pairing.Pairs(tt.records); err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: %v, want %q", tt.name, err, tt.want)
		}
	}
}

func TestCaseNameOfProbes(t *testing.T) {
	r := pairtest.Trial(pairtest.ThroughputCase, pairing.Base, 0)
	r.Kind = "relay"
	if got, want := pairing.CaseName(r), "relay "+pairtest.ThroughputCase.Key; got != want {
		t.Errorf("CellName = %q, want %q", got, want)
	}
}

func TestOrders(t *testing.T) {
	for _, arms := range [][]string{twoArms, {"a", "b", "c"}} {
		firsts := map[string]int{}
		for seed := range uint64(200) {
			orders := pairing.Orders(arms, 31, seed)
			if len(orders) != 31 {
				t.Fatalf("%d orders, want 31", len(orders))
			}
			for i, o := range orders {
				if sorted := slices.Sorted(slices.Values(o)); !slices.Equal(sorted, arms) {
					t.Fatalf("order %v is not of the arms %v", o, arms)
				}
				if i > 0 && i%2 == 0 {
					reverse := slices.Clone(orders[i-1])
					slices.Reverse(reverse)
					if !slices.Equal(o, reverse) {
						t.Fatalf("seed %d: round %d runs %v after %v: not balanced", seed, i, o, orders[i-1])
					}
				}
				firsts[o[0]]++
			}
			if again := pairing.Orders(arms, 31, seed); fmt.Sprint(again) != fmt.Sprint(orders) {
				t.Fatalf("seed %d: another order the second time", seed)
			}
		}
		for _, arm := range arms {
			// Each of 200 x 16 random orders puts an arm first with a chance of 1/k. The limits are more than five standard
			// deviations away.
			if share := float64(firsts[arm]) * float64(len(arms)) / (200 * 31); share < 0.9 || share > 1.1 {
				t.Errorf("%s runs first in %d of %d rounds", arm, firsts[arm], 200*31)
			}
		}
	}
	if got := pairing.Orders(twoArms, 0, 1); len(got) != 0 {
		t.Errorf("no rounds have orders %v", got)
	}
}
