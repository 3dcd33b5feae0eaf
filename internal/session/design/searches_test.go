package design

import (
	"slices"
	"testing"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/session"
)

// Each round has one trial of every open search, and a session that is resumed at any point goes on as it would have.
func TestSearchesInterleave(t *testing.T) {
	limits := map[string]float64{"a": 3000, "b": 50_000, "dropped": 1e6}
	var all []*Capacity
	for _, name := range []string{"a", "b", "dropped"} {
		arm := testArm(name, 0)
		arm.Plans = make([]runrecord.Plan, 1)
		arm.AtRate = func(rate float64) workload.PlannedCase { return workload.PlannedCase{Case: workload.Case{Rate: rate}} }
		all = append(all, &Capacity{
			Arm: arm, First: 1000, Lowest: 110, Kept: func(r *runrecord.Record) bool { return r.Valid }, HasTime: func(time.Duration) bool { return true },
		})
	}
	var done []session.Done
	var rounds []int
	wants := func(a *session.Arm) bool { return a.Name != "dropped" || len(TrialsOf(a, done)) < 2 }
	searches := &Searches{Of: all, Seed: 1, Wants: wants, Before: func(round int) bool { rounds = append(rounds, round); return true }}
	for next, more := searches.Next(done); more; next, more = searches.Next(done) {
		resumed, _ := (&Searches{Of: all, Seed: 1, Wants: wants, Before: func(int) bool { return true }}).Next(done)
		if resumed.Arm != next.Arm || resumed.Slot != next.Slot || next.Pair != len(TrialsOf(next.Arm, done)) || next.Pair != len(rounds)-1 {
			t.Fatalf("trial %d is %s in round %d of %v; after a resume it is %s", len(done), next.Arm.Name, next.Pair, rounds, resumed.Arm.Name)
		}
		r := &runrecord.Record{Case: runrecord.Case{Case: next.Arm.Grid.Cells[next.Case].Case}}
		busyMachine(limits[next.Arm.Name], 0)(r, 1)
		done = append(done, session.Done{Trial: next, Record: r})
	}
	for _, search := range all[:2] {
		found, limit := search.Found(TrialsOf(search.Arm, done)), limits[search.Arm.Name]
		if !found.Exact || found.Rate > limit || found.Rate < 0.9*limit {
			t.Errorf("%s: %+v, want %v", search.Arm.Name, found, limit)
		}
	}
	if n := len(TrialsOf(all[2].Arm, done)); n != 2 || !slices.IsSorted(rounds) {
		t.Errorf("the dropped arm has %d trials, want 2; rounds %v", n, rounds)
	}
	if _, more := (&Searches{Of: all, Wants: wants, Before: func(int) bool { return false }}).Next(nil); more {
		t.Error("a round has begun without time for it")
	}
}
