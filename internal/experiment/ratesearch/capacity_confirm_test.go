package ratesearch

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/session"
	"felix/internal/testkit/casetest"
	"felix/internal/testkit/racetest"
)

// timedSearch runs a search whose trials take a second more than they publish, on one machine for each kind of trial.
func timedSearch(t *testing.T, given workload.Sizes, short, long machine, budget time.Duration, seed uint64) CapacityFound {
	t.Helper()
	objective, random := Objective{Metric: runrecord.P99}, rand.New(rand.NewPCG(seed, 0))
	arm := testArm()
	arm.AtRate = func(rate float64) workload.PlannedCase {
		return objective.TrialAt(workload.PlannedCase{Sizes: given}, rate)
	}
	var done, stored []session.Done
	var used time.Duration
	c := objective.Search(arm, &workload.Case{})
	c.Kept = func(r *runrecord.Record) bool { return r.Valid }
	for {
		shortTrial, _ := c.Next(done, math.MinInt64)
		spare := budget - used
		if shortTrial.Arm != nil {
			spare -= TrialTime(shortTrial, done)
		}
		next, more := c.Next(done, spare)
		if !more || used+TrialTime(next, done) > budget {
			break
		}
		planned, measure := arm.Grid.Cells[next.Case], short
		if next.Sizes != nil {
			planned.Sizes, measure = *next.Sizes, long
		}
		r := &runrecord.Record{Case: runrecord.Case{Case: planned.Case, Total: &planned.Sizes.Total, DurationNs: new(int64(planned.Sizes.Duration))}}
		measure(r, random.Float64())
		took := lengthOf(planned.Sizes, r.Case.Rate) + time.Second
		used += took
		done, stored = append(done, session.Done{Trial: next, Record: r, Took: took}), append(stored, session.Done{Record: r})
	}
	if used > budget {
		t.Errorf("the search took %v, want at most %v", used, budget)
	}
	return c.Found(stored) // as after --resume
}

// A server that kept the promise for 1.5 s at a rate that it could not sustain got that rate as its capacity, with an interval
// that left the true one out.
func TestLongerTrialConfirmsCapacity(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	const searches = 40
	for name, tt := range map[string]struct {
		inShortTrials, others float64 // the limit, as a multiple of the true one; see busyMachine
		budget                time.Duration
		least                 float64 // share of the limit
	}{
		"no bias":               {1, 0, time.Minute, 0.95},
		"a slow queue":          {1.06, 0, 2 * time.Minute, 0.95},
		"and little time":       {1.06, 0, time.Minute, 0.8},
		"an allowance of burst": {1.5, 0, 2 * time.Minute, 0.9},
		"a busy machine":        {1, 0.33, 2 * time.Minute, 0.9},
	} {
		right := 0
		for seed := range uint64(searches) {
			limit := 2000 * math.Pow(1.1, float64(seed))
			f := timedSearch(t, workload.Sizes{}, busyMachine(limit*tt.inShortTrials, tt.others), busyMachine(limit, tt.others), tt.budget, seed)
			if f.ConfirmedBy > 0 && tt.least*limit <= f.Rate && f.Rate <= limit && f.Low <= f.Rate/1.01 && limit <= f.High {
				right++
			}
		}
		if t.Logf("%s: %d of %d searches are right", name, right, searches); right < searches*9/10 {
			t.Errorf("%s: want 9 in 10", name)
		}
	}
}

func TestHowConfirmingEnds(t *testing.T) {
	type outcome struct {
		HasRate, Exact, Unconfirmed bool
	}
	sound := busyMachine(5000, 0)
	full := func(r *runrecord.Record, _ float64) { r.Invalidate(finding.CodeNoRoom.Reason("no room")) }
	for name, tt := range map[string]struct {
		given  workload.Sizes
		long   machine
		budget time.Duration
		want   outcome
	}{
		"a given total":             {workload.Sizes{Total: 5000}, sound, time.Hour, outcome{HasRate: true, Exact: true}},
		"all trials are long":       {workload.Sizes{Duration: 10 * time.Second}, full, time.Hour, outcome{HasRate: true, Exact: true}},
		"no time":                   {workload.Sizes{}, sound, 10 * time.Second, outcome{HasRate: true, Unconfirmed: true}},
		"no room":                   {workload.Sizes{}, full, time.Hour, outcome{HasRate: true, Unconfirmed: true}},
		"no rate holds for so long": {workload.Sizes{}, busyMachine(0, 0), time.Hour, outcome{Exact: true}},
	} {
		f := timedSearch(t, tt.given, sound, tt.long, tt.budget, 1)
		if diff := cmp.Diff(tt.want, outcome{f.Rate > 0, f.Exact, f.Unconfirmed}); diff != "" {
			t.Errorf("%s: %+v (-want +got):\n%s", name, f, diff)
		}
	}
}

// One lucky long trial confirmed a rate, although others had broken the promise at that rate and below.
func TestLongTrialsMustAgree(t *testing.T) {
	type trial struct {
		rate, steal float64
		kept        bool
	}
	type answer struct {
		Rate      float64
		Confirmed bool
	}
	for name, tt := range map[string]struct {
		long []trial
		want answer
	}{
		"all agree":               {[]trial{{11300, 0, false}, {11000, 0, true}}, answer{11000, true}},
		"two against one":         {[]trial{{10700, 0, false}, {9960, 0, true}, {11000, 0, true}, {11000, 0, false}}, answer{9960, true}},
		"one against one":         {[]trial{{11000, 0, true}, {11000, 0, false}}, answer{10400, false}},
		"two for and one against": {[]trial{{10700, 0, false}, {11000, 0, true}, {11000, 0, true}}, answer{11000, true}},
		"the machine has stalled": {[]trial{{11000, 0.1, false}, {11000, 0, true}}, answer{11000, true}},
	} {
		objective, arm := Objective{Metric: runrecord.P99}, testArm()
		arm.AtRate = func(rate float64) workload.PlannedCase { return objective.TrialAt(workload.PlannedCase{}, rate) }
		c := objective.Search(arm, &workload.Case{})
		c.Kept = func(r *runrecord.Record) bool { return r.Valid }
		var done []session.Done
		ran := func(length time.Duration, trials ...trial) {
			for _, trial := range trials {
				r := &runrecord.Record{Valid: trial.kept, Case: runrecord.Case{DurationNs: new(int64(length))}}
				r.Case.Rate, r.Host.Noise = trial.rate, &runrecord.Noise{Steal: &trial.steal}
				done = append(done, session.Done{Record: r})
			}
		}
		ran(time.Second, trial{10400, 0, true}, trial{11100, 0, true}, trial{11300, 0, true}, trial{11400, 0, false}, trial{11400, 0, false})
		ran(time.Minute, tt.long...)
		found := c.Found(done)
		if diff := cmp.Diff(tt.want, answer{found.Rate, found.ConfirmedBy > 0}); diff != "" {
			t.Errorf("%s: %+v (-want +got):\n%s", name, found, diff)
		}
	}
}

func TestUnjudgedTrialRefutesNoRate(t *testing.T) {
	const short, long, fast, slow = time.Second, time.Minute, 200, 9000
	trial := func(rate float64, length time.Duration, us float64, edits ...func(*runrecord.Record)) []session.Done {
		r := casetest.Latency(workload.Case{Payload: 256, Rate: rate}, us, edits...)
		r.Case.DurationNs, r.Rates = new(int64(length)), runrecord.Rates{}
		return []session.Done{{Record: r}}
	}
	type answer struct {
		Rate        float64
		Unconfirmed bool
	}
	before := slices.Concat(trial(1000, short, slow), trial(151, short, fast), trial(180, short, slow), trial(164, short, fast))
	for name, tt := range map[string]struct {
		then []session.Done
		want answer
	}{
		"a longer trial is not judged": {trial(151, long, fast, casetest.ObscureP99), answer{151, true}},
		"nor are many":                 {slices.Repeat(trial(110, long, fast, casetest.ObscureP99), 9), answer{151, true}},
		"nor many short ones":          {slices.Repeat(trial(110, short, fast, casetest.ObscureP99), 9), answer{151, true}},
		"the next one keeps the limit": {append(trial(151, long, fast, casetest.ObscureP99), trial(151, long, fast)...), answer{151, false}},
		"a longer trial breaks it":     {trial(151, long, slow), answer{}},
	} {
		objective, arm := Objective{Metric: runrecord.P99, Limit: 5 * time.Millisecond}, testArm()
		arm.AtRate = func(rate float64) workload.PlannedCase { return objective.TrialAt(workload.PlannedCase{}, rate) }
		found := objective.Search(arm, &workload.Case{}).Found(slices.Concat(before, tt.then))
		if diff := cmp.Diff(tt.want, answer{found.Rate, found.Unconfirmed}); diff != "" {
			t.Errorf("%s: %+v (-want +got):\n%s", name, found, diff)
		}
	}
}
