package experiment

import (
	"maps"
	"slices"
	"testing"
	"time"

	"felix/internal/experiment/ratesearch"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/session"
)

// searchesOf returns the searches of servers with these capacities. A trial takes a second more than it publishes.
func searchesOf(limits map[string]float64) (*Searches, simulation) {
	objective, searches := ratesearch.Objective{Metric: runrecord.P99}, &Searches{Seed: 1}
	s := simulation{Plan: Plan{Budget: time.Hour}, trial: func(t session.Trial) (*runrecord.Record, time.Duration) {
		c, limit := t.GridCase(), limits[t.Arm.Name]
		r := &runrecord.Record{Valid: c.Case.Rate <= limit, Case: runrecord.Case{Case: c.Case, DurationNs: new(int64(c.Sizes.Duration))}}
		arrived := min(limit, c.Case.Rate)
		r.Host.Noise = &runrecord.Noise{OthersCPU: new(0.0)}
		r.Rates.DeliveredMsgsPerSec, r.Rates.DeliveredBytesPerSec, r.Rates.LastHalfBytesPerSec = &arrived, &arrived, &arrived
		return r, c.Sizes.Duration + time.Second
	}}
	for _, name := range slices.Sorted(maps.Keys(limits)) {
		arm := testArm(name, 0)
		arm.Plans = make([]runrecord.Plan, 1)
		arm.AtRate = func(rate float64) workload.PlannedCase { return objective.TrialAt(workload.PlannedCase{}, rate) }
		search := objective.Search(arm, &workload.Case{})
		search.Kept = func(r *runrecord.Record) bool { return r.Valid }
		searches.Of, s.Arms = append(searches.Of, search), append(s.Arms, arm)
	}
	return searches, s
}

// Each round has one trial of every open search.
func TestSearchesInterleave(t *testing.T) {
	limits := map[string]float64{"a": 3000, "b": 50_000, "dropped": 1e6}
	searches, s := searchesOf(limits)
	trials, measure := map[string]int{}, s.trial
	s.trial = func(trial session.Trial) (*runrecord.Record, time.Duration) {
		if trials[trial.Arm.Name]++; trial.Pair != trials[trial.Arm.Name]-1 {
			t.Errorf("trial %d of %s is in round %d", trials[trial.Arm.Name], trial.Arm.Name, trial.Pair)
		}
		return measure(trial)
	}
	searches.Dropped = func(a *session.Arm) bool { return a.Name == "dropped" && trials[a.Name] == 2 }
	done := s.play(t, searches)
	for _, search := range searches.Of[:2] {
		found, limit := search.Found(session.TrialsOf(search.Arm, done)), limits[search.Arm.Name]
		if !found.Exact || found.Rate > limit || found.Rate < 0.9*limit {
			t.Errorf("%s: %+v, want %v", search.Arm.Name, found, limit)
		}
	}
	if inRounds := slices.IsSortedFunc(done, func(a, b session.Done) int { return a.Pair - b.Pair }); trials["dropped"] != 2 || !inRounds {
		t.Errorf("the dropped arm has %d trials, want 2; order %q", trials["dropped"], orderOf(done))
	}
}

// Searches keep any budget and use most of it. Once it has room for that, a longer trial confirms each answer.
func TestSearchesKeepTheirBudget(t *testing.T) {
	const longestTrial, enoughToConfirm = 8500 * time.Millisecond, 45 * time.Second
	for _, limits := range []map[string]float64{{"": 3000}, {"a": 3000, "b": 20_000}} {
		n := len(limits)
		for each := 3 * time.Second; each < time.Minute; each += 700 * time.Millisecond {
			searches, s := searchesOf(limits)
			s.Budget = time.Duration(n) * each
			done, open := s.play(t, searches), false
			for _, search := range searches.Of {
				found := search.Found(session.TrialsOf(search.Arm, done))
				if open = open || !found.Exact; each >= enoughToConfirm && found.ConfirmedBy == 0 {
					t.Errorf("%v in %v: %+v is not confirmed", limits, s.Budget, found)
				}
			}
			if s.took > s.Budget || open && s.took < s.Budget-time.Duration(n)*longestTrial {
				t.Errorf("%v in %v: the searches took %v", limits, s.Budget, s.took)
			}
		}
	}
}
