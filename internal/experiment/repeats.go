package experiment

import (
	"fmt"
	"slices"
	"time"

	"felix/internal/session"
)

// Repeats is the policy that gives every case of one arm the same number of trials, as a randomised block design. Block 1 has trial 1
// of every case, block 2 has trial 2, and so on, so a machine that slows down affects all cases alike. If servers stay up, a block has
// PerBlock consecutive trials of every case.
//
// Each planned trial is a Slot. A slot can get further attempts in two ways:
//
//   - A retry follows at once if the trial failed.
//   - A repeat follows after the last block if the slot is noisy: other programs disturbed all of its trials. Repeats run in rounds,
//     each with one attempt for each noisy slot.
//
// A block or a round begins only if all of it fits into the budget, so that the cases keep the same number of trials. The first
// one of an invocation begins anyway.
type Repeats struct {
	Trials      int    // of each case
	PerBlock    int    // trials of a case in one block; 0 = 1
	Listed      bool   // the cases run in the order of the grid, and not in random order
	Seed        uint64 // of the random order
	Retries     int    // the most that a slot gets
	RepeatNoisy int    // the most repeats of a noisy slot

	LeftOut []int // the cases that get no further trial

	round int // that is running: the number of a block, or the negative number of a round of repeats
}

// Decide implements Policy.
func (r *Repeats) Decide(x *Experiment) (Decision, error) {
	results := resultsOf(x.Done())
	round, slots := r.nextRound(x, results)
	if len(slots) == 0 {
		return Decision{}, nil
	}
	next := r.steps(x, results, slots)
	d := Decision{Next: next[:1], Unit: "trial of " + next[0][0].GridCase().Name}
	if r.round != 0 && round != r.round || round < 0 && r.round == 0 {
		d.Needs, d.Unit = x.TimeOf(next...), "trial of every case"
	}
	switch t := next[0][0]; {
	case round < 0:
		x.Note(fmt.Sprintf("repeating noisy trials until they are quiet, each at most %d times; "+
			"the results do not influence this, and all records are kept", r.RepeatNoisy))
		d.Unit = "repeat of the noisy trials"
	case t.Attempt > 1:
		x.Say(fmt.Sprintf("%s, trial %d: trying again, attempt %d of %d", t.GridCase().Name, t.Slot.Trial, t.Attempt, t.Attempts))
	}
	r.round = round
	return d, nil
}

// LeaveOut gives a case no further trial.
func (r *Repeats) LeaveOut(caseIndex int) { r.LeftOut = append(r.LeftOut, caseIndex) }

// Rest implements Policy.
func (r *Repeats) Rest(x *Experiment) time.Duration {
	results := resultsOf(x.Done())
	var slots []session.Slot
	for block := range blockOf(r.Trials, r.PerBlock) {
		slots = append(slots, r.openSlots(x, results, block+1)...)
	}
	if slots == nil {
		_, slots = r.nextRound(x, results)
	}
	var rest time.Duration
	known := map[session.Slot]time.Duration{} // by case and place in a block, because a grid may have a million slots
	for _, s := range slots {
		like := session.Slot{Case: s.Case, Trial: 1 + (s.Trial-1)%max(1, r.PerBlock)}
		if known[like] == 0 {
			known[like] = x.TimeOf(r.steps(x, results, []session.Slot{like})...)
		}
		rest += known[like]
	}
	return rest
}

// nextRound returns the first block or round of repeats that is not over, with the slots that it still has.
func (r *Repeats) nextRound(x *Experiment, results slotResults) (round int, slots []session.Slot) {
	for block := 1; block <= blockOf(r.Trials, r.PerBlock); block++ {
		if slots := r.openSlots(x, results, block); slots != nil {
			return block, slots
		}
	}
	cases := len(x.Arms[0].Grid.Cells)
	for repeats := range r.RepeatNoisy {
		round = -1 - repeats
		for _, i := range shuffled(r.Seed, uint64(round), cases*r.Trials) {
			s := session.Slot{Case: i % cases, Trial: i/cases + 1}
			if results[s].noisy() && results[s].repeats == repeats && !slices.Contains(r.LeftOut, s.Case) {
				slots = append(slots, s)
			}
		}
		if slots != nil {
			break
		}
	}
	return round, slots
}

// openSlots returns the slots of a block that need an attempt, in the order in which they run.
func (r *Repeats) openSlots(x *Experiment, results slotResults, block int) (slots []session.Slot) {
	order, size := shuffled(r.Seed, uint64(block), len(x.Arms[0].Grid.Cells)), max(1, r.PerBlock)
	if r.Listed {
		slices.Sort(order)
	}
	for _, c := range order {
		for trial := (block-1)*size + 1; trial <= min(block*size, r.Trials); trial++ {
			if s := (session.Slot{Case: c, Trial: trial}); !r.isFilled(results[s]) && !slices.Contains(r.LeftOut, c) {
				slots = append(slots, s)
			}
		}
	}
	return slots
}

// steps returns the next attempt at each slot.
func (r *Repeats) steps(x *Experiment, results slotResults, slots []session.Slot) (steps []Step) {
	for _, s := range slots {
		steps = append(steps, Step{{
			Arm: x.Arms[0], Slot: s, Attempt: results[s].attempts() + 1, Attempts: r.Retries + 1,
			Block: blockOf(s.Trial, r.PerBlock), BeginsBlock: (s.Trial-1)%max(1, r.PerBlock) == 0,
		}})
	}
	return steps
}

// isFilled reports whether a slot needs no further attempt: a trial ran to its end, valid or not, or the retries are used up or would
// not help.
func (r *Repeats) isFilled(s slotResult) bool {
	return s.measured > 0 || s.failed > r.Retries || s.refused
}

// Totals counts the slots of a grid by their results. A noisy slot is also valid or invalid.
type Totals struct {
	Valid, Invalid, Failed, Noisy int
	LeftOut, Open                 int  // without a result, in the cases that are left out and in the others
	Unseen                        bool // the first trial of some case is among Open
	Attempts, FailedAttempts      int  // without those that were interrupted
}

// Recorded returns the number of slots that have a result.
func (t Totals) Recorded() int { return t.Valid + t.Invalid + t.Failed }

// All returns the number of all slots.
func (t Totals) All() int { return t.Recorded() + t.LeftOut + t.Open }

// Totals counts the slots of x.
func (r *Repeats) Totals(x *Experiment) (t Totals) {
	results := resultsOf(x.Done())
	for c := range x.Arms[0].Grid.Cells {
		for trial := 1; trial <= r.Trials; trial++ {
			s := results[session.Slot{Case: c, Trial: trial}]
			switch {
			case s.invalid:
				t.Invalid++
			case s.measured > 0:
				t.Valid++
			case r.isFilled(s):
				t.Failed++
			case slices.Contains(r.LeftOut, c):
				t.LeftOut++
			default:
				t.Open, t.Unseen = t.Open+1, t.Unseen || trial == 1
			}
			if s.noisy() {
				t.Noisy++
			}
			t.Attempts, t.FailedAttempts = t.Attempts+s.attempts(), t.FailedAttempts+s.failed
		}
	}
	return t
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

type slotResults map[session.Slot]slotResult

func resultsOf(done []session.Done) slotResults {
	results := slotResults{}
	for _, d := range done {
		if d.Record.Interrupted {
			continue
		}
		s := results[d.Slot]
		if s.refused = d.Refused; s.measured > 0 {
			s.repeats++
		}
		if d.Record.Error != nil {
			s.failed++
		} else {
			s.measured++
			s.invalid, s.quiet = s.invalid || !d.Record.Valid, s.quiet || !d.Record.Host.Noisy()
		}
		results[d.Slot] = s
	}
	return results
}

func (s slotResult) attempts() int { return s.measured + s.failed }

// noisy reports whether the slot was measured, but only in noisy trials.
func (s slotResult) noisy() bool { return s.measured > 0 && !s.quiet }
