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

// runCommand implements matrix run and returns the exit code. The command measures every cell (benchmark case) of a grid
// several times, and prints a table of the results. Each measurement is a trial.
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

// runner holds the state of one invocation of matrix run.
type runner struct {
	*session.Session // runs the trials and records them in a directory
	*console

	opts    *runOptions
	grid    *workload.Grid  // the cells to measure; Session.Grid only lists their names
	design  *session.Blocks // decides which trial comes next
	source  session.Source  // origin of the benchmark binary, for a new session
	resumed bool            // set by --resume

	began            time.Time // when the clock for --budget started
	plan             *plan     // the trials that remained when this invocation began
	progress         *progress
	repeatsAnnounced bool // the message about repeating noisy trials has been printed
}

// dryRun prints the plan. For a resumed session it prints only what is left to run.
func (r *runner) dryRun() error {
	if r.resumed {
		if err := r.ReadDone(nil); err != nil { // nil: exclude no records
			return err
		}
	}
	newPlan(r).write(r.stdout)
	return nil
}

// run measures the trials and prints the table. Failed or invalid trials are reported through the exit code. An error means
// that the session itself cannot be used or written.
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
	if r.Stop.Hard.Err() == nil { // skip the table after a second Ctrl-C
		if err := writeTable(r.stdout, r.Session.Session); err != nil {
			return 0, err
		}
	}
	return r.printSummary(), nil
}

// writeSessionFile implements --session-file: it writes the path dir to file, for use by scripts. file may be "".
func writeSessionFile(file, dir string) error {
	if file == "" {
		return nil
	}
	if err := os.WriteFile(file, []byte(dir+"\n"), 0o644); err != nil {
		return cli.Usagef("give the name of a writable file", "--session-file: %w", err)
	}
	return nil
}

// addNote adds text to the notes in session.json. If the write fails, the session stops and Run returns the error.
func (r *runner) addNote(text string) { r.FailOn(r.Note(text)) }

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

// trialEnded displays the result of a trial and announces a retry, if any. The session calls it after each trial.
func (r *runner) trialEnded(d session.Done) {
	r.design.Count(r.Done)
	complete := r.design.Filled(d.Slot) // the trial was measured, or has no retries left
	r.progress.finish(d, complete)
	willRetry := !complete && session.OutcomeOf(d.Record).Failed && r.Stop.Soft.Err() == nil
	if willRetry {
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
	interrupted := r.Stop.Soft.Err() != nil && recorded < planned // trials dropped for the budget do not count as a failure
	if interrupted || trials.Invalid > 0 || trials.Failed > 0 {
		return exitFailed
	}
	return exitOK
}
