package main

import (
	"errors"
	"fmt"
	"os"
	"time"

	"felix/internal/cli"
	"felix/internal/session"
	"felix/internal/workload"
)

// runCommand runs matrix run. It measures every cell of a grid in several trials and then prints a table. A grid is a list of
// benchmark cases, which are called cells. The result is the exit code.
func runCommand(c *console, args []string) (int, error) {
	o, err := parseRun(args)
	if err != nil {
		return 0, err
	}
	r, err := prepareRun(c, o)
	if err != nil {
		return 0, err
	}
	if o.dryRun {
		return exitOK, r.dryRun()
	}
	release := c.watchStops()
	defer release()
	r.Stop = c.stop
	return r.run()
}

// runner is one call of matrix run.
type runner struct {
	*session.Session // runs the trials and records them in a directory
	*console

	opts    *runOptions
	grid    *workload.Grid  // the cells to measure; Session.Grid only lists their names
	design  *session.Blocks // decides which trial comes next
	source  session.Source  // where a new session gets its latencydemo from
	resumed bool            // this call continues an earlier session

	began            time.Time // start of the budget
	plan             *plan     // the trials that were left at the start
	progress         *progress
	repeatsAnnounced bool // the user knows that noisy trials are repeated
}

// dryRun prints the plan. For a resumed session it prints only what is left to run.
func (r *runner) dryRun() error {
	if r.resumed {
		if err := r.ReadDone(nil); err != nil { // nil: all records count
			return err
		}
	}
	newPlan(r).write(r.stdout)
	return nil
}

// run measures the trials and prints the table. The exit code tells whether trials failed or were invalid. The error means
// that the session cannot be used or written.
func (r *runner) run() (code int, err error) {
	createOrReopen := r.createSession
	if r.resumed {
		createOrReopen = r.reopenSession
	}
	release, err := r.Open(!r.opts.noWait, createOrReopen) // locks the directory and the machine
	if err != nil {
		return 0, err
	}
	defer release()
	if err := writeSessionFile(r.opts.sessionFile, r.Dir); err != nil {
		return 0, err
	}
	r.began = time.Now()
	r.plan = newPlan(r)
	fmt.Fprintf(r.stderr, "session    %s\n", r.Dir)
	r.plan.write(r.stderr)
	if n := r.plan.dropped; n > 0 {
		r.addNote(fmt.Sprintf("budget %v: the last %d of %d trials of every cell were dropped before the start",
			r.opts.budget, n, r.plan.trials))
		r.design.Trials = r.plan.lastTrial()
	}
	r.progress = newProgress(r)
	err = errors.Join(r.Run(r.design), r.End())
	r.progress.close()
	if err != nil {
		r.printSummary()
		return 0, r.WithDiskHint(err)
	}
	if r.Stop.Hard.Err() == nil { // after a second Ctrl-C, the user wants no table
		if err := writeTable(r.stdout, r.Session.Session); err != nil {
			return 0, err
		}
	}
	return r.printSummary(), nil
}

// writeSessionFile tells scripts the session's directory, if --session-file names a file.
func writeSessionFile(file, dir string) error {
	if file == "" {
		return nil
	}
	if err := os.WriteFile(file, []byte(dir+"\n"), 0o644); err != nil {
		return cli.Usagef("give the name of a writable file", "--session-file: %w", err)
	}
	return nil
}

// addNote adds a text to the notes in session.json. If that fails, no further trial runs, and Run returns the error.
func (r *runner) addNote(text string) { r.FailOn(r.Note(text)) }

// checkBudget returns false if the budget has no time for the next trials. They do not run then, and the user is told so.
//
// The next trials are one trial of every cell, or repeats of noisy ones. The session calls checkBudget before the first of them
// only, so all cells keep the same number of trials.
func (r *runner) checkBudget(next []session.Slot, repeats bool) bool {
	needed := r.plan.timeFor(next)
	enough := r.opts.budget == 0 || time.Since(r.began)+needed <= r.opts.budget
	switch {
	case repeats:
		r.announceRepeats(next, enough)
	case !enough:
		r.dropTrials(next[0].Trial, needed)
	}
	return enough
}

// announceRepeats tells the user that noisy trials are repeated, and whether the budget has time for that.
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

// dropTrials tells the user that the budget has no time for the trials from a number on. needed is the time that one trial of
// every cell would take.
func (r *runner) dropTrials(from int, needed time.Duration) {
	text := fmt.Sprintf("budget %v: %s are used, and one more trial of every cell takes about %s: "+
		"the last %d of %d trials of every cell are dropped",
		r.opts.budget, about(time.Since(r.began)), about(needed), r.plan.countBlocksFrom(from), r.plan.trials)
	r.say(text)
	r.progress.dropRest()
	r.addNote(text)
}

// trialEnded shows the result of a trial, and says if it will be tried again. The session calls it after each trial.
func (r *runner) trialEnded(d session.Done) {
	r.design.Count(r.Done)
	complete := r.design.Filled(d.Slot) // it was measured, or no attempt is left
	r.progress.finish(d, complete)
	if !complete && session.OutcomeOf(d.Record).Failed && r.Stop.Soft.Err() == nil {
		r.sayf("%s, trial %d: trying again, attempt %d of %d",
			r.grid.Cells[d.Cell].Name, d.Slot.Trial, r.design.Attempt(d.Slot), r.opts.retries+1)
	}
}

// printSummary prints how many trials were valid, invalid, failed or noisy. It returns the exit code.
func (r *runner) printSummary() (code int) {
	r.design.Count(r.Done)
	trials, attempts, failedAttempts := r.design.Totals()
	planned := *r.Trials * len(r.grid.Cells)
	recorded := trials.Valid + trials.Invalid + trials.Failed
	text := fmt.Sprintf("%d of %d trials recorded: %d valid, %d invalid, %d failed, %d noisy",
		recorded, planned, trials.Valid, trials.Invalid, trials.Failed, trials.Noisy)
	if failedAttempts > 0 {
		text += fmt.Sprintf("; %d of %d attempts failed (%.1f %%)",
			failedAttempts, attempts, 100*float64(failedAttempts)/float64(attempts))
	}
	r.say(text)
	r.say("session " + r.SessionID + " in " + r.Dir)
	if recorded < planned {
		r.say(r.ResumeHint())
	}
	interrupted := r.Stop.Soft.Err() != nil && recorded < planned // trials that the budget dropped are no failure
	if interrupted || trials.Invalid > 0 || trials.Failed > 0 {
		return exitFailed
	}
	return exitOK
}
