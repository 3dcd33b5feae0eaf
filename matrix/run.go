package main

import (
	"errors"
	"fmt"
	"os"
	"time"

	"felix/internal/cli"
	"felix/internal/session"
	"felix/internal/session/builds"
	"felix/internal/session/design"
	"felix/internal/workload"
)

// runCommand implements matrix run and returns the exit code.
//
// A grid is a list of benchmark cases, called cells. The command measures every cell several times
// and prints a table of the results. Each measurement is a trial. The trials are recorded in a
// directory, the session, from which an interrupted run can be resumed.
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
	*console         // provides say, stdout and stderr

	opts    *runOptions
	grid    *workload.Grid // the cells to measure
	design  *design.Blocks // decides which trial comes next
	source  builds.Source  // origin of the benchmark binary, for a new session
	resumed bool           // set by --resume

	// Set once the session is open.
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
	release, err := r.openSession()
	if err != nil {
		return 0, err
	}
	defer release()
	if err := writeSessionFile(r.opts.sessionFile, r.Dir); err != nil {
		return 0, err
	}
	r.planTrials()
	if err := r.runTrials(); err != nil {
		r.summarise() // the error decides the exit code
		return 0, r.WithDiskHint(err)
	}
	aborted := r.Stop.Hard.Err() != nil // by a second Ctrl-C
	if !aborted {
		metadata := r.Session.Session // the contents of session.json
		if err := writeTable(r.stdout, metadata); err != nil {
			return 0, err
		}
	}
	return r.summarise(), nil
}

// openSession locks the session's directory and the machine, and creates or reopens the session.
func (r *runner) openSession() (release func(), err error) {
	waitForMachine := !r.opts.noWait
	if r.resumed {
		return r.Open(waitForMachine, r.reopenSession)
	}
	return r.Open(waitForMachine, r.createSession)
}

// planTrials starts the clock for --budget, decides which trials to run, and prints the plan.
func (r *runner) planTrials() {
	r.began = time.Now()
	r.plan = newPlan(r)
	fmt.Fprintf(r.stderr, "session    %s\n", r.Dir)
	r.plan.write(r.stderr)
	r.dropTrialsBeyondPlan()
}

// runTrials runs the planned trials and shows their progress. It ends the session even after an error.
func (r *runner) runTrials() error {
	r.progress = newProgress(r)
	runErr := r.Run(r.design)
	endErr := r.End()
	r.progress.close()
	return errors.Join(runErr, endErr)
}

// trialEnded displays the result of a trial and announces a retry, if any. The session calls it after each trial.
func (r *runner) trialEnded(trial session.Done) {
	r.design.Count(r.Done)                  // brings the design up to date with the finished trials
	complete := r.design.Filled(trial.Slot) // the trial was measured, or has no retries left
	r.progress.finish(trial, complete)
	failed := session.OutcomeOf(trial.Record).Failed
	if !complete && failed && !r.stopRequested() {
		cell := r.grid.Cells[trial.Cell]
		maxAttempts := r.opts.retries + 1
		r.sayf("%s, trial %d: trying again, attempt %d of %d",
			cell.Name, trial.Slot.Trial, r.design.Attempt(trial.Slot), maxAttempts)
	}
}

// stopRequested reports whether the command has been asked to stop, as by a first Ctrl-C.
func (r *runner) stopRequested() bool { return r.Stop.Soft.Err() != nil }

// summarise prints how many trials were valid, invalid or failed, and how many of them were noisy:
// disturbed by other programs. It returns the exit code.
func (r *runner) summarise() (code int) {
	r.design.Count(r.Done)
	trials, attempts, failedAttempts := r.design.Totals()
	trialsPerCell := *r.Trials
	planned := trialsPerCell * len(r.grid.Cells)
	recorded := trials.Valid + trials.Invalid + trials.Failed
	text := fmt.Sprintf("%d of %d trials recorded: %d valid, %d invalid, %d failed, %d noisy",
		recorded, planned, trials.Valid, trials.Invalid, trials.Failed, trials.Noisy)
	if failedAttempts > 0 {
		percent := 100 * float64(failedAttempts) / float64(attempts)
		text += fmt.Sprintf("; %d of %d attempts failed (%.1f %%)", failedAttempts, attempts, percent)
	}
	r.say(text)
	r.say("session " + r.SessionID + " in " + r.Dir)
	if recorded < planned {
		r.say(r.ResumeHint())
	}
	// Missing trials are a failure only after an interruption, not if the budget dropped them.
	interrupted := r.stopRequested() && recorded < planned
	if interrupted || trials.Invalid > 0 || trials.Failed > 0 {
		return exitFailed
	}
	return exitOK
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
