package session

// This file keeps the score for Blocks, the scheduler of benchmark runs. A slot is one planned run.
// It may take several attempts: a failed run is retried, and a run that other programs disturbed is
// called noisy and may be repeated.

// Count updates the per-slot results that Left, Filled, Attempt and Totals report. The done slice
// holds all finished trials; Count skips the trials that an earlier call has seen.
func (b *Blocks) Count(done []Done) {
	if b.results == nil {
		b.results = map[Slot]slotResult{}
	}
	for _, d := range done[b.counted:] {
		b.results[d.Slot] = b.results[d.Slot].with(OutcomeOf(d.Record))
	}
	b.counted = len(done)
}

// Filled reports whether a slot needs no further attempt: either a trial ran to completion, valid
// or not, or the retries are used up.
func (b *Blocks) Filled(s Slot) bool {
	r := b.results[s]
	return r.measured > 0 || r.failed > b.Retries
}

// Attempt returns the number of the slot's next attempt, from 1.
func (b *Blocks) Attempt(s Slot) int { return b.results[s].attempts() + 1 }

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

func (r slotResult) attempts() int { return r.measured + r.failed }

// noisy reports whether the slot was measured, but only in noisy trials.
func (r slotResult) noisy() bool { return r.measured > 0 && !r.quiet }
