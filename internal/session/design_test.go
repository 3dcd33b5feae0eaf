package session

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"felix/internal/runrecord"
	"felix/internal/workload"
)

func testArm(name string, cells int) *Arm {
	return &Arm{Name: name, Grid: &workload.Grid{Cells: make([]workload.Cell, cells)}}
}

// play runs all trials of a design. The first trials get records of the given kinds, all others valid ones.
func play(d Design, done []Done, kinds ...string) []Done {
	for i := 0; ; i++ {
		t, more := d.Next(done)
		if !more {
			return done
		}
		kind := "valid"
		if i < len(kinds) {
			kind = kinds[i]
		}
		done = append(done, Done{Trial: t, Record: recordOfKind(kind)})
	}
}

func recordOfKind(kind string) *runrecord.Record {
	failure := "it broke"
	r := &runrecord.Record{Valid: kind == "valid" || kind == "noisy"}
	r.Host.Noise = &runrecord.Noise{Grade: "quiet"}
	switch kind {
	case "noisy", "noisy, invalid":
		r.Host.Noise.Grade = "contaminated"
	case "failed":
		r.Error, r.Host.Noise = &failure, nil
	case "interrupted":
		r.Error, r.Interrupted = &failure, true
	}
	return r
}

func slotsOf(done []Done) (out []Slot) {
	for _, d := range done {
		out = append(out, d.Slot)
	}
	return out
}

// A session can be resumed after any of its trials. The remaining trials and their order stay the same, even if the user
// adds trials.
func TestBlocksResume(t *testing.T) {
	blocks := func(trials int) *Blocks { return &Blocks{Arm: testArm("", 7), Trials: trials, Seed: 42} }
	whole := play(blocks(5), nil)
	if len(whole) != 35 {
		t.Fatalf("%d trials, want 35", len(whole))
	}
	if longer := play(blocks(6), nil); !slices.Equal(slotsOf(longer)[:35], slotsOf(whole)) {
		t.Error("a sixth trial changes the order of the first five")
	}
	for n := range whole {
		if got := play(blocks(5), slices.Clone(whole[:n])); !slices.Equal(slotsOf(got), slotsOf(whole)) {
			t.Fatalf("resumed after %d trials: %v, want %v", n, slotsOf(got), slotsOf(whole))
		}
	}
}

// Each block runs every cell once, in an order of its own. With a fixed order, a cell would always follow the same other
// cell.
func TestBlocksOrder(t *testing.T) {
	const cells = 20
	first := map[int]bool{}
	listed := listedCells(cells)
	for trial := 1; trial <= 50; trial++ {
		order := shuffledCells(1, trial, cells)
		first[order[0]] = true
		slices.Sort(order)
		if !slices.Equal(order, listed) {
			t.Fatalf("block %d is no permutation: %v", trial, order)
		}
	}
	if len(first) < cells/2 {
		t.Errorf("only %d of %d cells are ever the first of a block", len(first), cells)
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
		b := &Blocks{Arm: testArm("", 1), Trials: 1, Retries: 1, RepeatNoisy: 2}
		done := play(b, nil, tt.kinds...)
		if got, _, _ := b.Totals(); len(done) != tt.trials || got != tt.want {
			t.Errorf("%v: %d trials, %+v; want %d, %+v", tt.kinds, len(done), got, tt.trials, tt.want)
		}
	}
}

// If HasTime refuses a block, the session ends: later blocks do not run either.
func TestBlocksWithoutTime(t *testing.T) {
	b := &Blocks{Arm: testArm("", 3), Trials: 5, HasTime: func(next []Slot, _ bool) bool { return next[0].Trial < 3 }}
	if done := play(b, nil); len(done) != 6 {
		t.Errorf("%d trials, want the 6 of two blocks", len(done))
	}
}

// The trials of a pair run back to back, once each, and each arm is first in half of the pairs.
func TestPairs(t *testing.T) {
	arms := []*Arm{testArm("base", 2), testArm("head", 2)}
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
func searchCapacity(measure machine, seed uint64, done []Done) (*Capacity, []Done) {
	random := rand.New(rand.NewPCG(seed, 0))
	for range done {
		random.Float64()
	}
	arm := testArm("", 0)
	arm.Plans = make([]runrecord.Plan, 1)
	arm.AtRate = func(rate float64) workload.Cell { return workload.Cell{Case: workload.Case{Rate: rate}} }
	c := &Capacity{
		Arm: arm, First: 1000, Lowest: 110, Kept: func(r *runrecord.Record) bool { return r.Valid },
		HasTime: func() bool { return len(done) < 48 },
	}
	for _, d := range done {
		arm.findOrAddCell(d.Record.Case.Rate) // as reading the records does
	}
	for {
		t, more := c.Next(done)
		if !more {
			return c, done
		}
		r := &runrecord.Record{}
		r.Case.Rate = arm.Grid.Cells[t.Cell].Case.Rate
		measure(r, random.Float64())
		done = append(done, Done{Trial: t, Record: r})
	}
}

// At least 9 of 10 searches find the limit within 5 %, also if other programs spoil every second trial. A search that was
// stopped goes on as if it had not been.
func TestCapacity(t *testing.T) {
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
