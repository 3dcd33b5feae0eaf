package main

import (
	"fmt"
	"time"

	"felix/internal/session"
)

// This file keeps matrix run within --budget. Trials that cannot fit are dropped before the start,
// and more are dropped on the way if the others take longer than estimated.

// dropTrialsBeyondPlan makes the session skip the trials for which the plan found no time.
func (r *runner) dropTrialsBeyondPlan() {
	if r.plan.dropped == 0 {
		return
	}
	r.addNote(fmt.Sprintf("budget %v: the last %d of %d trials of every cell were dropped before the start",
		r.opts.budget, r.plan.dropped, r.plan.trials))
	r.design.Trials = r.plan.lastTrial()
}

// checkBudget reports whether the time budget allows the trials in next to run. If not, it tells the user.
//
// next holds one trial of every cell or, if repeats is set, repeats of noisy trials (trials that other programs disturbed). The
// session runs or drops next as a whole, so that all cells keep the same number of trials.
func (r *runner) checkBudget(next []session.Slot, repeats bool) bool {
	needed := r.plan.timeFor(next)
	fits := r.opts.budget == 0 || time.Since(r.began)+needed <= r.opts.budget
	switch {
	case repeats:
		r.announceRepeats(next, fits)
	case !fits:
		r.dropTrials(next[0].Trial, needed)
	}
	return fits
}

// announceRepeats tells the user that noisy trials will be repeated, or that the budget leaves no time for the repeats.
func (r *runner) announceRepeats(noisy []session.Slot, enoughTime bool) {
	if !r.repeatsAnnounced {
		r.repeatsAnnounced = true
		text := fmt.Sprintf("repeating noisy trials until they are quiet, each at most %d times; "+
			"the results do not influence this, and all records are kept", r.opts.repeatNoisy)
		r.say(text)
		r.addNote(text)
	}
	if !enoughTime {
		r.sayf("budget %v: no time is left to repeat %d noisy trials", r.opts.budget, len(noisy))
		return
	}
	r.progress.add(noisy)
}

// dropTrials tells the user that the trials numbered firstDropped and higher do not fit the budget. needed is the estimated
// time for one more trial of every cell.
func (r *runner) dropTrials(firstDropped int, needed time.Duration) {
	text := fmt.Sprintf("budget %v: %s are used, and one more trial of every cell takes about %s: "+
		"the last %d of %d trials of every cell are dropped",
		r.opts.budget, about(time.Since(r.began)), about(needed), r.plan.countBlocksFrom(firstDropped), r.plan.trials)
	r.say(text)
	r.progress.dropRest()
	r.addNote(text)
}
