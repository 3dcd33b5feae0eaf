package session

import "math/rand/v2"

// Blocks schedules the trials (benchmark runs) of a grid as a randomised block design. The grid has one cell per combination
// of benchmark parameters. Block 1 runs trial 1 of every cell, block 2 runs trial 2, and so on, so a machine that slows down
// over time affects all cells alike.
//
// Each planned trial is a Slot, which may take several attempts to fill. After the last block, Blocks repeats the slots
// whose trials were all noisy, that is, disturbed by other programs.
type Blocks struct {
	Arm         *Arm   // the binary to measure, and its grid
	Trials      int    // number of trials per cell, and so the number of blocks
	Listed      bool   // run the cells in grid order instead of random order
	Seed        uint64 // seed of the random order
	Retries     int    // maximum number of retries of a failed trial
	RepeatNoisy int    // maximum number of repeats of a noisy slot

	// HasTime is an optional time budget check. It is called with the upcoming slots before each block except the first, and
	// before each round of repeats. Returning false skips the remaining blocks or the remaining rounds, respectively.
	HasTime func(next []Slot, repeats bool) bool

	results       map[Slot]slotResult
	counted       int    // number of finished trials already added to results
	queue         []Slot // slots left in the current block or round of repeats
	block         int    // 1-based number of the current block
	anyBlockBegun bool   // false until the first block starts
	repeatRounds  int    // number of rounds of repeats started
}

// Next implements Design. It returns the next trial, given all finished trials, or false if the schedule is complete.
func (b *Blocks) Next(done []Done) (t Trial, more bool) {
	b.Count(done)
	for {
		if s, found := b.nextSlot(); found {
			return Trial{Arm: b.Arm, Slot: s, Attempt: b.Attempt(s), Attempts: b.Retries + 1}, true
		}
		if !b.startNextBlock() && !b.startRepeatRound() {
			return Trial{}, false
		}
	}
}

// nextSlot returns the first queued slot that needs an attempt, and discards the filled slots ahead of it.
func (b *Blocks) nextSlot() (s Slot, found bool) {
	for len(b.queue) > 0 {
		s = b.queue[0]
		isRepeat := b.repeatRounds > 0
		if !isRepeat && !b.Filled(s) {
			return s, true // the slot stays queued, because the attempt may fail
		}
		b.queue = b.queue[1:]
		if isRepeat {
			return s, true // a repeat is never retried
		}
	}
	return Slot{}, false
}

// startNextBlock queues the next block that has unfilled slots, and reports whether a block was started. In a resumed
// session the first blocks may already be complete.
func (b *Blocks) startNextBlock() bool {
	for b.block < b.Trials {
		b.block++
		b.queue = b.Left(b.block)
		if len(b.queue) == 0 {
			continue
		}
		if b.anyBlockBegun && b.HasTime != nil && !b.HasTime(b.queue, false) {
			b.block, b.queue = b.Trials, nil // out of time: skip the remaining blocks
			return false
		}
		b.anyBlockBegun = true
		return true
	}
	return false
}

// startRepeatRound queues the slots whose trials were all noisy, and reports whether a round was started.
func (b *Blocks) startRepeatRound() bool {
	var noisy []Slot
	for trial := 1; trial <= b.Trials; trial++ {
		for cell := range b.Arm.Grid.Cells {
			s := Slot{Cell: cell, Trial: trial}
			if r := b.results[s]; r.noisy() && r.repeats < b.RepeatNoisy {
				noisy = append(noisy, s)
			}
		}
	}
	if len(noisy) == 0 {
		return false
	}
	if b.HasTime != nil && !b.HasTime(noisy, true) {
		return false
	}
	b.repeatRounds++
	// Blocks seed the generator with their own number, so negate the round number to get a different order.
	random := rand.New(rand.NewPCG(b.Seed, -uint64(b.repeatRounds)))
	random.Shuffle(len(noisy), func(i, j int) { noisy[i], noisy[j] = noisy[j], noisy[i] })
	b.queue = noisy
	return true
}

// Left returns the unfilled slots of a block, in the order in which they will run. Blocks are numbered from 1.
func (b *Blocks) Left(block int) []Slot {
	var left []Slot
	for _, cell := range cellOrder(b.Listed, b.Seed, block, len(b.Arm.Grid.Cells)) {
		s := Slot{Cell: cell, Trial: block}
		if !b.Filled(s) {
			left = append(left, s)
		}
	}
	return left
}

// cellOrder returns the cell indices in the order in which one block runs them. A random order depends only on the seed and
// the block number, so a resumed or extended session follows the same plan.
func cellOrder(listed bool, seed uint64, block, numCells int) []int {
	if !listed {
		return rand.New(rand.NewPCG(seed, uint64(block))).Perm(numCells)
	}
	order := make([]int, numCells)
	for i := range order {
		order[i] = i
	}
	return order
}

// Count updates the per-slot results that Left, Filled, Attempt and Totals report. The done slice holds all finished trials;
// Count skips the trials that an earlier call has seen.
func (b *Blocks) Count(done []Done) {
	if b.results == nil {
		b.results = map[Slot]slotResult{}
	}
	for _, d := range done[b.counted:] {
		b.results[d.Slot] = b.results[d.Slot].with(OutcomeOf(d.Record))
	}
	b.counted = len(done)
}

// Filled reports whether a slot needs no further attempt: either a trial ran to completion, valid or not, or the retries are
// used up.
func (b *Blocks) Filled(s Slot) bool {
	return b.results[s].measured > 0 || b.results[s].failed > b.Retries
}

// Attempt returns the number of the slot's next attempt, from 1.
func (b *Blocks) Attempt(s Slot) int { return b.results[s].failed + b.results[s].measured + 1 }

// Totals holds the number of slots by result. A noisy slot is also valid or invalid, so it is counted twice.
type Totals struct{ Valid, Invalid, Failed, Noisy int }

// Totals returns the number of slots by result, the number of attempts, and how many attempts failed. It ignores
// interrupted trials.
func (b *Blocks) Totals() (t Totals, attempts, failed int) {
	for s, r := range b.results {
		switch {
		case r.invalid:
			t.Invalid++
		case r.measured > 0:
			t.Valid++
		case b.Filled(s):
			t.Failed++
		}
		if r.noisy() {
			t.Noisy++
		}
		attempts += r.measured + r.failed
		failed += r.failed
	}
	return t, attempts, failed
}

// slotResult sums up the attempts at a slot.
type slotResult struct {
	measured int  // trials that ran to their end, valid or not
	failed   int  // trials that crashed, hung or left no record
	repeats  int  // attempts after the first measured one
	invalid  bool // at least one measured trial was invalid
	quiet    bool // at least one measured trial was undisturbed
}

// with returns the result after one more attempt.
func (r slotResult) with(o Outcome) slotResult {
	if o.Interrupted {
		return r
	}
	if r.measured > 0 {
		r.repeats++
	}
	if o.Failed {
		r.failed++
		return r
	}
	r.measured++
	r.invalid = r.invalid || !o.Valid
	r.quiet = r.quiet || !o.Noisy
	return r
}

// noisy reports whether the slot was measured, but only in noisy trials.
func (r slotResult) noisy() bool { return r.measured > 0 && !r.quiet }
