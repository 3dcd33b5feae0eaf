package ratesearch

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/session"
	_ "felix/internal/testkit/hermetic"
	"felix/internal/testkit/racetest"
)

func testArm() *session.Arm {
	return &session.Arm{Grid: &grid.Grid{}, Plans: make([]runrecord.Plan, 1)}
}

func slotsOf(done []session.Done) (out []session.Slot) {
	for _, d := range done {
		out = append(out, d.Slot)
	}
	return out
}

// machine simulates a trial. It fills in the result for the rate in r. luck is random, from 0 to 1.
type machine func(r *runrecord.Record, luck float64)

// busyMachine lets a share of the trials below the limit break the promise, because other programs use so much of it. Then
// the messages catch up at the highest rate that the system can carry. Above the limit, all trials break the promise, and
// the messages arrive at that rate.
func busyMachine(limit, others float64) machine {
	return func(r *runrecord.Record, luck float64) {
		r.Host.Noise = &runrecord.Noise{OthersCPU: &others}
		r.Valid = luck >= others && r.Case.Rate <= limit
		arrived, later := min(limit, r.Case.Rate), limit
		if r.Valid {
			later = arrived
		}
		r.Rates.DeliveredMsgsPerSec, r.Rates.DeliveredBytesPerSec, r.Rates.LastHalfBytesPerSec = &arrived, &arrived, &later
	}
}

// pausingMachine loses one of its two processors for 100 ms in two of three trials. The nearer the rate is to the limit, the
// longer the messages need to catch up. If they have not caught up at the end, the promise is broken.
func pausingMachine(limit float64) machine {
	const pause = 0.1 / 1.5 // as a share of the trial
	return func(r *runrecord.Record, luck float64) {
		arrived, steal := min(limit, r.Case.Rate), 0.005
		r.Valid = r.Case.Rate <= limit
		if left := luck * 1.5; left < 1 { // the share of the trial that follows the pause
			steal += pause / 2
			if r.Case.Rate*pause > (limit-r.Case.Rate)*left {
				r.Valid, arrived = false, arrived*(1-pause/2)
			}
		}
		r.Host.Noise = &runrecord.Noise{Steal: &steal}
		r.Rates.DeliveredMsgsPerSec, r.Rates.DeliveredBytesPerSec = &arrived, &arrived
	}
}

// searchCapacity searches the limit of a simulated system, in as many trials as fit into two minutes.
func searchCapacity(measure machine, seed uint64, done []session.Done) (*Capacity, []session.Done) {
	random := rand.New(rand.NewPCG(seed, 0))
	for range done {
		random.Float64()
	}
	arm := testArm()
	arm.AtRate = func(rate float64) workload.PlannedCase { return workload.PlannedCase{Case: workload.Case{Rate: rate}} }
	c := &Capacity{
		Arm: arm, First: 1000, Lowest: 110, Kept: func(r *runrecord.Record) bool { return r.Valid },
	}
	for _, d := range done {
		arm.FindOrAddCase(d.Record.Case.Rate) // as reading the records does
	}
	for {
		t, more := c.Next(done, time.Hour)
		if !more || len(done) == 48 {
			return c, done
		}
		r := &runrecord.Record{}
		r.Case.Rate = arm.Grid.Cells[t.Case].Case.Rate
		measure(r, random.Float64())
		done = append(done, session.Done{Trial: t, Record: r})
	}
}

// At least 9 of 10 searches find the limit within 5 %, also if other programs spoil every second trial. A search that was
// stopped goes on as if it had not been.
func TestCapacity(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		others float64
		trials int // the most that 9 of 10 searches need
	}{{0, 16}, {0.1, 22}, {0.33, 36}, {0.5, 48}} {
		right, quick := 0, 0
		for seed := range uint64(50) {
			limit := 300 * math.Pow(1.13, float64(seed))
			c, done := searchCapacity(busyMachine(limit, tt.others), seed, nil)
			f := c.Found(done)
			if math.Abs(f.Rate/limit-1) <= 0.05 && f.Low <= limit && limit <= f.High {
				right++
			}
			if len(done) <= tt.trials {
				quick++
			}
			half := slices.Clone(done[:len(done)/2])
			if _, again := searchCapacity(busyMachine(limit, tt.others), seed, half); !slices.Equal(slotsOf(again), slotsOf(done)) {
				t.Errorf("limit %.0f: resumed after %d trials: %v, want %v", limit, len(half), slotsOf(again), slotsOf(done))
			}
		}
		if right < 45 || quick < 45 {
			t.Errorf("others use %v of the machine: %d of 50 searches are right, %d need at most %d trials; want 45",
				tt.others, right, quick, tt.trials)
		}
	}
	// A system that never keeps the promise: the search ends at the lowest rate.
	c, done := searchCapacity(busyMachine(0, 0), 1, nil)
	if f := c.Found(done); f.Rate != 0 || !f.Exact || len(done) > 20 {
		t.Errorf("found %+v after %d trials, want no rate", f, len(done))
	}
}

// A virtual machine stood still for 100 ms in most trials. That counted as 3 % of noise, so the trials that it spoiled counted
// almost fully. The search found 7420 messages/s [7420, 7630] for a system that carried 9000.
func TestCapacityOnMachineThatPauses(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	const searches = 200
	near, covered := 0, 0
	for seed := range uint64(searches) {
		limit := 2000 * math.Pow(1.02, float64(seed))
		c, done := searchCapacity(pausingMachine(limit), seed, nil)
		f := c.Found(done)
		if math.Abs(f.Rate/limit-1) <= 0.05 {
			near++
		}
		if f.Low <= limit && (limit <= f.High || f.High == 0) {
			covered++
		}
	}
	if near < searches*90/100 || covered < searches*95/100 {
		t.Errorf("of %d searches, %d are within 5 %% and %d have the limit in their interval; want 90 %% and 95 %%", searches, near, covered)
	}
}
