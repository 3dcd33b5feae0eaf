package design

import (
	"math/rand/v2"
	"slices"

	"felix/internal/record/runrecord"
	"felix/internal/session"
)

// Blocks decides the order of the trials of a grid, as a randomised block design. Block 1 runs trial 1 of every
// case, block 2 runs trial 2, and so on, so a machine that slows down affects all cases alike. If servers stay
// up, a block has PerBlock consecutive trials of every case.
//
// Each planned trial is a Slot. A slot can get further attempts in two ways:
//
//   - A retry follows at once if the trial failed.
//   - A repeat follows after the last block if the slot is noisy: other programs disturbed all of
//     its trials. Repeats run in rounds, each with one attempt per noisy slot.
type Blocks struct {
	Arm         *session.Arm // the binary to measure, and its grid
	Trials      int          // number of trials per case
	PerBlock    int          // trials of a case in one block; 0 = 1
	Listed      bool         // run the cases in grid order instead of random order
	Seed        uint64       // seed of the random order
	Retries     int          // maximum number of retries of a failed trial
	RepeatNoisy int          // maximum number of repeats of a noisy slot

	// HasTime, if not nil, is asked before each block except the first, and before each round of
	// repeats. If it returns false, the remaining blocks, or the remaining rounds, are skipped.
	HasTime func(next []session.Slot, repeats bool) bool
	// Fits, if not nil, is asked before each trial. If it returns false, the session ends.
	Fits func(session.Slot) bool

	results map[session.Slot]slotResult // the attempts so far; updated by Count
	leftOut []int                       // the cases that get no further trial
	counted int                         // number of finished trials already added to results

	queue         []session.Slot // slots left in the current block or round of repeats
	block         int            // 1-based number of the current block
	anyBlockBegun bool           // false until the first block starts
	repeatRounds  int            // number of rounds of repeats started
}

// Next implements Design. It returns the next trial, given all finished trials, or false if the
// schedule is complete.
func (b *Blocks) Next(done []session.Done) (t session.Trial, more bool) {
	b.Count(done)
	for {
		if s, found := b.nextSlot(); found {
			return session.Trial{Arm: b.Arm, Slot: s, Attempt: b.Attempt(s), Attempts: b.Retries + 1, Block: b.BlockOf(s)}, b.Fits == nil || b.Fits(s)
		}
		if !b.startNextBlock() && !b.startRepeatRound() {
			return session.Trial{}, false
		}
	}
}

// LeaveOut gives a case no further trial.
func (b *Blocks) LeaveOut(caseIndex int) { b.leftOut = append(b.leftOut, caseIndex) }

// NumLeftOut returns how many of the first trials of all cases will not run because of LeaveOut.
func (b *Blocks) NumLeftOut(trials int) (n int) {
	for _, caseIndex := range b.leftOut {
		for trial := 1; trial <= trials; trial++ {
			if !b.Filled(session.Slot{Case: caseIndex, Trial: trial}) {
				n++
			}
		}
	}
	return n
}

// BlockOf returns the number of the block that holds s.
func (b *Blocks) BlockOf(s session.Slot) int { return blockOf(s.Trial, b.PerBlock) }

// NumBlocks returns the number of blocks. The last may be short.
func (b *Blocks) NumBlocks() int { return blockOf(b.Trials, b.PerBlock) }

// blockOf returns the block of a trial or a pair. Both count from 1, and number 0 has block 0 to itself.
func blockOf(number, perBlock int) int {
	perBlock = max(1, perBlock)
	return (number + perBlock - 1) / perBlock
}

// nextSlot returns the first queued slot that needs an attempt.
func (b *Blocks) nextSlot() (s session.Slot, found bool) {
	for len(b.queue) > 0 {
		s = b.queue[0]
		if slices.Contains(b.leftOut, s.Case) {
			b.queue = b.queue[1:]
			continue
		}
		if b.repeatRounds > 0 { // a round of repeats tries each slot once
			b.queue = b.queue[1:]
			return s, true
		}
		if !b.Filled(s) { // it stays in the queue until it is filled, so a failed trial is retried at once
			return s, true
		}
		b.queue = b.queue[1:]
	}
	return session.Slot{}, false
}

// startNextBlock queues the next block that has unfilled slots, and reports whether a block was
// started. In a resumed session the first blocks may already be complete.
func (b *Blocks) startNextBlock() bool {
	for b.block < b.NumBlocks() {
		b.block++
		b.queue = b.Left(b.block)
		if len(b.queue) == 0 {
			continue
		}
		if b.anyBlockBegun && b.HasTime != nil && !b.HasTime(b.queue, false) {
			b.block = b.NumBlocks() // out of time: skip the remaining blocks
			b.queue = nil
			return false
		}
		b.anyBlockBegun = true
		return true
	}
	return false
}

// startRepeatRound queues the slots whose trials were all noisy, and reports whether a round was
// started.
func (b *Blocks) startRepeatRound() bool {
	noisy := b.slotsToRepeat()
	if len(noisy) == 0 {
		return false
	}
	if b.HasTime != nil && !b.HasTime(noisy, true) {
		return false
	}
	b.repeatRounds++
	// Block n shuffles with the seeds (Seed, n). Round n uses (Seed, -n) to get a different order.
	random := rand.New(rand.NewPCG(b.Seed, -uint64(b.repeatRounds)))
	random.Shuffle(len(noisy), func(i, j int) { noisy[i], noisy[j] = noisy[j], noisy[i] })
	b.queue = noisy
	return true
}

// slotsToRepeat returns the noisy slots that have repeats left.
func (b *Blocks) slotsToRepeat() []session.Slot {
	var noisy []session.Slot
	for trial := 1; trial <= b.Trials; trial++ {
		for caseIndex := range b.Arm.Grid.Cells {
			s := session.Slot{Case: caseIndex, Trial: trial}
			if r := b.results[s]; r.noisy() && r.repeats < b.RepeatNoisy && !slices.Contains(b.leftOut, caseIndex) {
				noisy = append(noisy, s)
			}
		}
	}
	return noisy
}

// Left returns the unfilled slots of a block, in the order in which they will run. Blocks are
// numbered from 1.
func (b *Blocks) Left(block int) []session.Slot {
	var left []session.Slot
	size := max(1, b.PerBlock)
	for _, caseIndex := range b.caseOrder(block) {
		for trial := (block-1)*size + 1; trial <= min(block*size, b.Trials); trial++ {
			if s := (session.Slot{Case: caseIndex, Trial: trial}); !b.Filled(s) && !slices.Contains(b.leftOut, caseIndex) {
				left = append(left, s)
			}
		}
	}
	return left
}

// caseOrder returns the case indices in the order in which a block runs them.
func (b *Blocks) caseOrder(block int) []int {
	numCases := len(b.Arm.Grid.Cells)
	if b.Listed {
		return listedCases(numCases)
	}
	return shuffledCases(b.Seed, block, numCases)
}

// listedCases returns the case indices in the order of the grid.
func listedCases(numCases int) []int {
	order := make([]int, numCases)
	for i := range order {
		order[i] = i
	}
	return order
}

// shuffledCases returns the case indices in a random order. The order depends only on the
// arguments, so a resumed or extended session follows the same plan.
func shuffledCases(seed uint64, block, numCases int) []int {
	return rand.New(rand.NewPCG(seed, uint64(block))).Perm(numCases)
}

// A slot may take several attempts: a failed run is retried, and a run that other programs disturbed is called
// noisy and may be repeated.

// Count updates the per-slot results that Left, Filled, Attempt and Totals report. The done slice
// holds all finished trials; Count skips the trials that an earlier call has seen.
func (b *Blocks) Count(done []session.Done) {
	if b.results == nil {
		b.results = map[session.Slot]slotResult{}
	}
	for _, d := range done[b.counted:] {
		r := b.results[d.Slot].with(d.Record)
		r.refused = d.Refused
		b.results[d.Slot] = r
	}
	b.counted = len(done)
}

// Filled reports whether a slot needs no further attempt: either a trial ran to completion, valid
// or not, or the retries are used up or would not help.
func (b *Blocks) Filled(s session.Slot) bool {
	r := b.results[s]
	return r.measured > 0 || r.failed > b.Retries || r.refused
}

// Attempt returns the number of the slot's next attempt, from 1.
func (b *Blocks) Attempt(s session.Slot) int { return b.results[s].attempts() + 1 }

// Totals holds the number of slots by result. A noisy slot is also valid or invalid, so it is
// counted twice.
type Totals struct{ Valid, Invalid, Failed, Noisy int }

// Totals returns the number of slots by result, the number of attempts, and how many attempts
// failed. It ignores interrupted trials.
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
		attempts += r.attempts()
		failed += r.failed
	}
	return t, attempts, failed
}

// slotResult sums up the attempts at a slot.
type slotResult struct {
	measured int  // trials that ran to their end, valid or not
	failed   int  // trials that crashed, hung or left no record
	repeats  int  // attempts after the first measured one
	refused  bool // see session.Done.Refused
	invalid  bool // at least one measured trial was invalid
	quiet    bool // at least one measured trial was undisturbed
}

// with returns the result after one more attempt.
func (r slotResult) with(trial *runrecord.Record) slotResult {
	if trial.Interrupted {
		return r
	}
	if r.measured > 0 {
		r.repeats++
	}
	if trial.Error != nil {
		r.failed++
		return r
	}
	r.measured++
	r.invalid = r.invalid || !trial.Valid
	r.quiet = r.quiet || !trial.Host.Noisy()
	return r
}

func (r slotResult) attempts() int { return r.measured + r.failed }

// noisy reports whether the slot was measured, but only in noisy trials.
func (r slotResult) noisy() bool { return r.measured > 0 && !r.quiet }
