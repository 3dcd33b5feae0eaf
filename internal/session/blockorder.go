package session

import "math/rand/v2"

// Blocks is the design (the order of trials) for a grid, which has a cell for each case to measure. All cells run trial 1, then
// all run trial 2, and so on. Each such round is a block. If the machine gets slower meanwhile, all cells are affected alike.
//
// A planned trial is called a slot, because it can take several attempts to fill it. After the last block come repeats of the
// slots whose trials were all noisy, which means that other programs disturbed them.
type Blocks struct {
	Arm         *Arm   // the binary to measure, and its grid
	Trials      int    // of every cell
	Listed      bool   // cells in the order of the grid; otherwise in random order
	Seed        uint64 // of the random order
	Retries     int    // further attempts at a trial that failed
	RepeatNoisy int    // most repeats of a noisy slot

	// HasTime is called before each block but the first, and before each round of repeats. If it returns false, no further
	// block begins, or no further round. It may be nil.
	HasTime func(next []Slot, repeats bool) bool

	results map[Slot]slotResult
	counted int    // how many trials results includes
	queue   []Slot // slots left in the current block or round of repeats
	block   int    // number of the current block, from 1
	began   bool   // whether any block has begun
	rounds  int    // rounds of repeats that have begun
}

// Next returns the next trial, or false if there is none. done holds all trials so far.
func (b *Blocks) Next(done []Done) (t Trial, more bool) {
	b.Count(done)
	for {
		if s, found := b.nextSlot(); found {
			return Trial{Arm: b.Arm, Slot: s, Attempt: b.Attempt(s), Attempts: b.Retries + 1}, true
		}
		if !b.nextBlock() && !b.nextRepeats() {
			return Trial{}, false
		}
	}
}

// nextSlot returns the first slot of the queue that needs an attempt. It removes those before it.
func (b *Blocks) nextSlot() (s Slot, found bool) {
	for len(b.queue) > 0 {
		s = b.queue[0]
		repeat := b.rounds > 0
		if !repeat && !b.Filled(s) {
			return s, true // it stays in the queue, because the attempt may fail
		}
		b.queue = b.queue[1:]
		if repeat {
			return s, true // a repeat gets one attempt, even if that fails
		}
	}
	return Slot{}, false
}

// nextBlock fills the queue with the next block that has something to do. In a resumed session the first blocks may have
// nothing.
func (b *Blocks) nextBlock() bool {
	for b.block < b.Trials {
		b.block++
		b.queue = b.Left(b.block)
		if len(b.queue) == 0 {
			continue
		}
		if b.began && b.HasTime != nil && !b.HasTime(b.queue, false) {
			b.block, b.queue = b.Trials, nil // no further block begins
			return false
		}
		b.began = true
		return true
	}
	return false
}

// nextRepeats fills the queue with the slots whose trials were all noisy.
func (b *Blocks) nextRepeats() bool {
	var noisy []Slot
	for t := 1; t <= b.Trials; t++ {
		for c := range b.Arm.Grid.Cells {
			if s := (Slot{c, t}); b.results[s].noisy() && b.results[s].repeats < b.RepeatNoisy {
				noisy = append(noisy, s)
			}
		}
	}
	if len(noisy) == 0 || b.HasTime != nil && !b.HasTime(noisy, true) {
		return false
	}
	b.rounds++
	random := rand.New(rand.NewPCG(b.Seed, -uint64(b.rounds))) // negative, so that no block has the same random order
	random.Shuffle(len(noisy), func(i, j int) { noisy[i], noisy[j] = noisy[j], noisy[i] })
	b.queue = noisy
	return true
}

// Left returns the slots of a block that need another attempt, in the order in which they run. Block 1 has trial 1 of every
// cell.
func (b *Blocks) Left(block int) []Slot {
	var left []Slot
	for _, cell := range cellOrder(b.Listed, b.Seed, block, len(b.Arm.Grid.Cells)) {
		if s := (Slot{cell, block}); !b.Filled(s) {
			left = append(left, s)
		}
	}
	return left
}

// cellOrder returns the order of the cells in one block, as indices. It depends only on the seed and the block's number. So a
// resumed session, or one with more trials, continues the same plan.
func cellOrder(listed bool, seed uint64, block, cells int) []int {
	if !listed {
		return rand.New(rand.NewPCG(seed, uint64(block))).Perm(cells)
	}
	order := make([]int, cells)
	for i := range order {
		order[i] = i
	}
	return order
}

// Count adds the trials that are new in done to the results, which the methods below read. done holds all trials so far.
func (b *Blocks) Count(done []Done) {
	if b.results == nil {
		b.results = map[Slot]slotResult{}
	}
	for _, d := range done[b.counted:] {
		b.results[d.Slot] = b.results[d.Slot].with(OutcomeOf(d.Record))
	}
	b.counted = len(done)
}

// Filled reports whether a slot needs no further attempt. Either it was measured, valid or not, or all its attempts failed.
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
	quiet    bool // at least one measured trial was not noisy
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
