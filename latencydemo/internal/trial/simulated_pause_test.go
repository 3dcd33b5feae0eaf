package trial_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"felix/internal/experiment/ratesearch"
	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/session"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/internal/trial"
	"felix/latencydemo/internal/trial/trialtest"
)

// A gap is a suspension from 500 ms on, or if SIGCONT has ended it. A shorter one is only a warning.
func TestGapIsPauseOrSuspension(t *testing.T) {
	simulated(t, func(t *testing.T, m *trialtest.Machine) {
		for _, tt := range []struct {
			length    time.Duration
			continued bool
			want      finding.Code
		}{
			{499 * time.Millisecond, false, finding.CodePauses},
			{500 * time.Millisecond, false, finding.CodeSuspended},
			{50 * time.Millisecond, true, finding.CodeSuspended},
		} {
			s := lasting(3*time.Second, workload.Case{Payload: 256, Rate: 100})
			r := run(t, t.Context(), m.Host(meanwhile(s, func() { m.Pause(tt.length, tt.continued) }, time.Second)))
			if !r.Has(tt.want) || r.Valid != (tt.want == finding.CodePauses) || r.Counts.Delivered != r.Counts.Expected {
				t.Errorf("%+v: reasons %q, warnings %q", tt, r.Reasons, r.Warnings)
			}
			if gaps := r.Processes[0].Gaps; len(gaps) != 1 || gaps[0].Ns != int64(tt.length) || gaps[0].Continued != tt.continued {
				t.Errorf("%+v: gaps %+v", tt, gaps)
			}
		}
	})
}

// The record of a machine that pauses again and again must fit with its episodes and gaps, and its files must have the rest.
func TestRecordIsSmallAndItsExtrasAreWhole(t *testing.T) {
	const pauses = 11
	var times []time.Duration
	for i := range pauses {
		times = append(times, time.Duration(i+1)*250*time.Millisecond)
	}
	for _, fanout := range []int{10, 24} {
		t.Run(fmt.Sprint("fanout ", fanout), func(t *testing.T) {
			simulated(t, func(t *testing.T, m *trialtest.Machine) {
				s := lasting(3*time.Second, workload.Case{Payload: 256, Rate: 100, Fanout: fanout})
				s.Sizes.ConnStats = 50 * time.Millisecond
				out, err := trial.Run(t.Context(), resolve(t, m.Host(meanwhile(s, func() { m.Pause(50*time.Millisecond, false) }, times...))))
				if err != nil {
					t.Fatal(err)
				}
				r := out.Record
				line := stored(t, r, out.Extras)
				if len(line) > runrecord.MaxBytes {
					t.Errorf("record of %d bytes, want at most %d", len(line), runrecord.MaxBytes)
				}
				if len(r.Intervals) < 10 || len(r.Episodes) < 8 || len(r.Processes[0].Gaps) != 10 {
					t.Errorf("%d intervals, %d episodes and %d gaps, want at least 10, at least 8 and 10; trimmed: %q",
						len(r.Intervals), len(r.Episodes), len(r.Processes[0].Gaps), r.Trimmed)
				}
				if n, want := bytes.Count(out.Extras["connections.jsonl"], []byte("\n")), 2*(1+fanout); n != want {
					t.Errorf("%d connection ends in connections.jsonl, want %d", n, want)
				}
				episodes := r.Episodes
				if len(episodes) < r.EpisodeCount() {
					err = json.Unmarshal(out.Extras[runrecord.EpisodesFile], &episodes)
				}
				if err != nil || len(episodes) != pauses {
					t.Errorf("%d episodes in the record or their file, want %d: %v", len(episodes), pauses, err)
				}
			})
		})
	}
}

// stored returns the line of r in a session, where it has a command line and a list of its files.
func stored(t *testing.T, r *runrecord.Record, extras map[string][]byte) []byte {
	t.Helper()
	dir := t.TempDir()
	for name, data := range extras {
		file, err := store.WriteFile(dir, name, data)
		if err != nil {
			t.Fatal(err)
		}
		r.Files = append(r.Files, file)
	}
	r.SessionID, r.Rerun = &r.RunID, "latencydemo "+r.Case.Key
	r.Command = strings.Fields(r.Rerun)
	line, err := r.Encode()
	if err != nil {
		t.Fatal(err)
	}
	return line
}

// trialOfSearch runs one trial of a search, in which the machine pauses once.
func trialOfSearch(t *testing.T, m *trialtest.Machine, planned workload.PlannedCase, at, pause time.Duration) *runrecord.Record {
	return run(t, t.Context(), m.Host(meanwhile(lasting(planned.Sizes.Duration, planned.Case), func() { m.Pause(pause, false) }, at)))
}

// A pause of 15 ms at the end of a trial passed for a growing queue, and so broke every limit, even one of 20 s. A queue that
// really grows, by 3 % of the rate, must still break it.
func TestSearchTellsAPauseFromAGrowingQueue(t *testing.T) {
	simulated(t, func(t *testing.T, m *trialtest.Machine) {
		objective := ratesearch.Objective{Metric: runrecord.P50, Limit: 20 * time.Second}
		c := labCase(t, workload.Case{Payload: 1000, Overload: true}, map[string]string{"slow": "*:400kB"})
		for _, tt := range []struct {
			rate      float64
			at, pause time.Duration
			kept      bool
		}{
			{rate: 200, at: 1480 * time.Millisecond, pause: 50 * time.Millisecond, kept: true},
			{rate: 200, at: 1250 * time.Millisecond, pause: 300 * time.Millisecond, kept: true},
			{rate: 400, kept: true},
			{rate: 412},
			{rate: 412, at: 100 * time.Millisecond, pause: 20 * time.Millisecond},
		} {
			r := trialOfSearch(t, m, objective.TrialAt(workload.PlannedCase{Case: c}, tt.rate), tt.at, tt.pause)
			if objective.KeptBy(r) != tt.kept {
				t.Errorf("%+v: %s", tt, objective.Describe(r))
			}
		}
	})
}

// A subscriber that reads 400 kB/s can follow 400 messages of 1,000 bytes a second. The search must find that within its
// budget, although the machine pauses at the end of every trial.
func TestSearchFindsTheRate(t *testing.T) {
	racetest.HeavyButRaced(t)
	simulated(t, func(t *testing.T, m *trialtest.Machine) {
		const capacity, budget = 400, time.Minute
		objective := ratesearch.Objective{Metric: runrecord.P50, Limit: 20 * time.Second}
		c := labCase(t, workload.Case{Payload: 1000, Overload: true}, map[string]string{"slow": "*:400kB"})
		arm := &session.Arm{
			Grid: &grid.Grid{}, Plans: []runrecord.Plan{{}},
			AtRate: func(rate float64) workload.PlannedCase { return objective.TrialAt(workload.PlannedCase{Case: c}, rate) },
		}
		began := time.Now()
		search := objective.Search(arm, &c)
		var done []session.Done
		for time.Since(began) < budget {
			next, more := search.Next(done, budget-time.Since(began))
			if !more {
				break
			}
			planned := arm.Grid.Cells[next.Case]
			if next.Sizes != nil {
				planned.Sizes = *next.Sizes
			}
			r := trialOfSearch(t, m, planned, planned.Sizes.Duration-20*time.Millisecond, 40*time.Millisecond)
			done = append(done, session.Done{Trial: next, Record: r})
		}
		if found := search.Found(done); !found.Exact || !within(0.025, found.Rate, capacity) {
			t.Errorf("found %+v in %v, want %d messages/s", found, time.Since(began), capacity)
		}
	})
}
