package run

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"felix/internal/judge/absolute"
	"felix/internal/plan/grid"
	"felix/internal/record/runrecord"
	"felix/internal/session"
	"felix/internal/session/builds"
	"felix/internal/session/design"
	"felix/internal/session/lookup"
	"felix/internal/small/phrase"
	"felix/matrix/internal/cmd"
)

// Command implements matrix run and returns the exit code.
func Command(c *cmd.Console, args []string) (int, error) {
	o, err := parseRun(args)
	if err != nil {
		return 0, err
	}
	r, err := prepareRun(c, o)
	if err != nil {
		return 0, err
	}
	if err := cmp.Or(r.checkCapacity(), r.checkLimits(), r.checkInvestigation()); err != nil {
		return 0, err
	}
	if err := r.checkSizes(); err != nil {
		return 0, err
	}
	release := c.WatchStops()
	defer release()
	r.session.Stop = c.Stops
	if o.DryRun {
		return cmd.ExitOK, r.dryRun()
	}
	v, err := r.run()
	if err != nil {
		return 0, err
	}
	if o.explain && !r.investigates() && r.session.Stop.Hard.Err() == nil { // the table of an investigation is its answer
		c.Explain(r.session.Stored.Dir)
	}
	if o.capacity && !r.stopRequested() {
		r.searchCapacities(v)
	}
	c.Report(&o.Options, r.session.Stored.Dir)
	r.offerComparison()
	return v.ExitCode(), nil
}

// offerComparison prints the command that compares the session with the last one of its cases, if there is one.
func (r *runner) offerComparison() {
	finder, s := lookup.Finder{Root: r.opts.Results}, r.session.Stored
	if earlier := finder.Earlier(s); earlier != nil && r.session.Stop.Hard.Err() == nil {
		fmt.Fprintf(r.Stderr, "compare    %s\n", finder.CompareCommand(finder.NameOf(earlier), finder.NameOf(s)))
	}
}

// runner holds the state of one invocation of matrix run.
type runner struct {
	session      *session.Session // runs the trials and records them in a directory
	*cmd.Console                  // provides say, stdout and stderr

	opts    *runOptions
	grid    *grid.Grid     // the cells to measure
	design  *design.Blocks // decides which trial comes next
	source  builds.Source  // origin of the benchmark binary, for a new session
	resumed bool           // set by --resume

	// Set once the session is open.
	began            time.Time // when the clock for --budget started
	plan             *plan     // the trials that remained when this invocation began
	progress         *progress
	repeatsAnnounced bool // the message about repeating noisy trials has been printed
	outOfTime        bool // a trial was left out that could not end within the budget

	// Only in an investigation.
	pairs      *design.Suspects
	firstLever string // the change that the user has last been told of
}

// checkGivenProgram lets a latencydemo that need not be built check every case.
func (r *runner) checkGivenProgram() (err error) {
	a := r.session.Arms[0]
	if a.Binary, err = filepath.Abs(r.source.File); err != nil {
		return err
	}
	if err := r.source.CheckProtocol(r.session.Stop.Soft, a.Name, a.Binary); err != nil {
		return err
	}
	if err := r.checkCases(); err != nil {
		return cmd.GridUsageError(err)
	}
	return nil
}

// dryRun prints the plan. For a resumed session it prints only what is left to run.
func (r *runner) dryRun() (err error) {
	unchecked := !r.resumed && r.source.File == ""
	if r.resumed {
		err = r.session.ReadDone(nil) // nil: exclude no records
	} else if !unchecked {
		err = r.checkGivenProgram()
	}
	if err != nil {
		return err
	}
	if r.investigates() {
		r.investigation().writePlan(r.Stdout)
	} else {
		newPlan(r).write(r.Stdout)
	}
	if unchecked {
		fmt.Fprintln(r.Stdout, cmd.Unchecked)
	}
	return nil
}

// run measures the trials and prints the table. Failed or invalid trials are reported through the verdict. An error means
// that the session itself cannot be used or written.
func (r *runner) run() (*absolute.RunVerdict, error) {
	release, err := r.openSession()
	if err != nil {
		return nil, err
	}
	defer release()
	if err := cmd.WriteSessionFile(r.opts.SessionFile, r.session.Stored.Dir); err != nil {
		return nil, err
	}
	if r.investigates() {
		return r.investigation().run()
	}
	r.planTrials()
	if err := r.runTrials(); err != nil {
		r.summarise() // the error decides the exit code
		return nil, r.session.WithDiskHint(err)
	}
	aborted := r.session.Stop.Hard.Err() != nil // by a second Ctrl-C
	if !aborted {
		metadata := r.session.Stored // the contents of session.json
		if err := cmd.WriteTable(r.Stdout, metadata); err != nil {
			return nil, err
		}
	}
	return r.judge(r.summarise()), nil
}

// OpenSession locks the session's directory and the machine, and creates or reopens the session.
func (r *runner) openSession() (release func(), err error) {
	waitForMachine := !r.opts.NoWait
	if r.resumed {
		return r.session.Open(waitForMachine, r.reopenSession)
	}
	return r.session.Open(waitForMachine, r.createSession)
}

// planTrials starts the clock for --budget, decides which trials to run, and prints the plan.
func (r *runner) planTrials() {
	r.began = time.Now()
	r.plan = newPlan(r)
	fmt.Fprintf(r.Stderr, "session    %s\n", r.session.Stored.Dir)
	r.plan.write(r.Stderr)
	r.dropTrialsBeyondPlan()
}

// runTrials runs the planned trials and shows their progress. It ends the session even after an error.
func (r *runner) runTrials() error {
	r.progress = newProgress(r)
	runErr := r.session.Run(r.design)
	endErr := r.session.End()
	r.progress.close()
	return errors.Join(runErr, endErr)
}

// trialEnded displays the result of a trial and announces a retry, if any. The session calls it after each trial.
func (r *runner) trialEnded(trial session.Done) {
	r.design.Count(r.session.Done)          // brings the design up to date with the finished trials
	complete := r.design.Filled(trial.Slot) // the trial was measured, or has no retries left
	r.progress.finish(trial, complete)
	r.leaveOutAfter(trial)
	failed := trial.Record.Outcome() == runrecord.Failed
	if !complete && failed && !r.stopRequested() {
		cell := r.grid.Cells[trial.Case]
		maxAttempts := r.opts.retries + 1
		r.Logf("%s, trial %d: trying again, attempt %d of %d",
			cell.Name, trial.Slot.Trial, r.design.Attempt(trial.Slot), maxAttempts)
	}
}

// stopRequested reports whether the command has been asked to stop, as by a first Ctrl-C.
func (r *runner) stopRequested() bool { return r.session.Stop.Soft.Err() != nil }

// summarise prints how many trials were valid, invalid or failed, and how many of them were noisy:
// disturbed by other programs. It reports whether trials are missing that the result needs.
func (r *runner) summarise() (incomplete bool) {
	r.design.Count(r.session.Done)
	trials, attempts, failedAttempts := r.design.Totals()
	trialsPerCell := *r.session.Stored.Trials
	planned := trialsPerCell * len(r.grid.Cells)
	recorded := trials.Valid + trials.Invalid + trials.Failed
	text := fmt.Sprintf("%d of %d trials recorded: %d valid, %d invalid, %d failed, %d noisy",
		recorded, planned, trials.Valid, trials.Invalid, trials.Failed, trials.Noisy)
	leftOut := r.design.NumLeftOut(trialsPerCell)
	if leftOut > 0 {
		text += fmt.Sprintf("; %d left out", leftOut)
	}
	if failedAttempts > 0 {
		percent := 100 * float64(failedAttempts) / float64(attempts)
		text += fmt.Sprintf("; %d of %d attempts failed (%.1f %%)", failedAttempts, attempts, percent)
	}
	r.Log(text)
	r.Log("session " + r.session.Stored.SessionID + " in " + r.session.Stored.Dir)
	if recorded+leftOut < planned {
		r.Log(r.session.ResumeHint())
	}
	// Trials that the budget has dropped are a failure only if they leave a case without any.
	return leftOut > 0 || r.stopRequested() && recorded < planned || r.outOfTime && len(r.design.Left(1)) > 0
}

// addNote adds text to the notes in session.json. If the write fails, the session stops and Run returns the error.
func (r *runner) addNote(text string) { r.session.FailOn(r.session.Note(text)) }

// Trials that cannot fit into --budget are dropped before the start, and more are dropped on the way if the
// others take longer than estimated.

// dropTrialsBeyondPlan makes the session skip the trials for which the plan found no time.
func (r *runner) dropTrialsBeyondPlan() {
	if r.plan.dropped == 0 {
		return
	}
	r.addNote(fmt.Sprintf("budget %v: the last %d of %d trials of every case were dropped before the start",
		r.opts.Budget, r.plan.dropped, r.plan.trials))
	r.design.Trials = r.plan.lastTrial()
}

// checkBudget reports whether the time budget allows the trials in next to run. If not, it tells the user.
//
// next holds one trial of every cell or, if repeats is set, repeats of noisy trials (trials that other programs disturbed). The
// session runs or drops next as a whole, so that all cells keep the same number of trials.
func (r *runner) checkBudget(next []session.Slot, repeats bool) bool {
	needed := r.plan.timeFor(next)
	fits := r.opts.Budget == 0 || time.Since(r.began)+needed <= r.opts.Budget
	switch {
	case repeats:
		r.announceRepeats(next, fits)
	case !fits:
		r.dropTrials(trialNumbers(next)[0], needed)
	}
	return fits
}

// fitsBudget reports whether a trial can end within the budget. If not, it tells the user.
func (r *runner) fitsBudget(s session.Slot) bool {
	used, needed := time.Since(r.began), r.plan.timeFor([]session.Slot{s})
	if r.outOfTime = r.opts.Budget > 0 && used+needed > r.opts.Budget; r.outOfTime {
		text := fmt.Sprintf("budget %v: stopping, because %s are used and a trial of %s takes about %s",
			r.opts.Budget, phrase.About(used), r.grid.Cells[s.Case].Name, phrase.About(needed))
		r.Log(text)
		r.progress.dropRest()
		r.addNote(text)
	}
	return !r.outOfTime
}

// announceRepeats tells the user that noisy trials will be repeated, or that the budget leaves no time for the repeats.
func (r *runner) announceRepeats(noisy []session.Slot, enoughTime bool) {
	if !r.repeatsAnnounced {
		r.repeatsAnnounced = true
		text := fmt.Sprintf("repeating noisy trials until they are quiet, each at most %d times; "+
			"the results do not influence this, and all records are kept", r.opts.repeatNoisy)
		r.Log(text)
		r.addNote(text)
	}
	if !enoughTime {
		r.Logf("budget %v: no time is left to repeat %d noisy trials", r.opts.Budget, len(noisy))
		return
	}
	r.progress.add(noisy)
}

// dropTrials tells the user that the trials numbered firstDropped and higher do not fit the budget. needed is the estimated
// time for one more trial of every cell.
func (r *runner) dropTrials(firstDropped int, needed time.Duration) {
	text := fmt.Sprintf("budget %v: %s are used, and one more trial of every case takes about %s: "+
		"the last %d of %d trials of every case are dropped",
		r.opts.Budget, phrase.About(time.Since(r.began)), phrase.About(needed), r.plan.countTrialsFrom(firstDropped), r.plan.trials)
	r.Log(text)
	r.progress.dropRest()
	r.addNote(text)
}
