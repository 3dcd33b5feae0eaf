package run

import (
	"cmp"
	"fmt"
	"path/filepath"

	"felix/internal/experiment"
	"felix/internal/experiment/watch"
	"felix/internal/judge/absolute"
	"felix/internal/plan/grid"
	"felix/internal/session/builds"
	"felix/internal/session/lookup"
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
	r.x.Stop = c.Stops
	if o.DryRun {
		return cmd.ExitOK, r.dryRun()
	}
	v, err := r.run()
	if err != nil {
		return 0, err
	}
	if o.explain && !r.investigates() && r.x.Stop.Hard.Err() == nil { // the table of an investigation is its answer
		c.Explain(r.x.Stored.Dir)
	}
	if o.capacity && !r.x.Interrupted() {
		r.searchCapacities(v)
	}
	c.Report(&o.Options, r.x.Stored.Dir)
	r.offerComparison()
	return v.ExitCode(), nil
}

// offerComparison prints the command that compares the session with the last one of its cases, if there is one.
func (r *runner) offerComparison() {
	finder, s := lookup.Finder{Root: r.opts.Results}, r.x.Stored
	if earlier := finder.Earlier(s); earlier != nil && r.x.Stop.Hard.Err() == nil {
		fmt.Fprintf(r.Stderr, "compare    %s\n", finder.CompareCommand(finder.NameOf(earlier), finder.NameOf(s)))
	}
}

// runner holds the state of one invocation of matrix run.
type runner struct {
	*cmd.Console
	x      *experiment.Experiment
	opts   *runOptions
	grid   *grid.Grid    // the cells to measure
	source builds.Source // origin of the benchmark binary, for a new session

	repeats  *experiment.Repeats
	suspects *experiment.Suspects // takes the place of repeats in an investigation, once the arms are paired up
}

// checkGivenProgram lets a latencydemo that need not be built check every case.
func (r *runner) checkGivenProgram() (err error) {
	a := r.x.Arms[0]
	if a.Binary, err = filepath.Abs(r.source.File); err != nil {
		return err
	}
	if err := r.source.CheckProtocol(r.x.Stop.Soft, a.Name, a.Binary); err != nil {
		return err
	}
	return r.checkCases()
}

// dryRun prints the whole plan. For a resumed session it counts only what is left to run.
func (r *runner) dryRun() (err error) {
	unchecked := !r.x.Resumed && r.source.File == ""
	if r.x.Resumed {
		err = r.x.Read()
	} else if !unchecked {
		err = r.checkGivenProgram()
	}
	if err != nil {
		return err
	}
	r.writePlan(watch.Plan{Writer: r.Stdout})
	if unchecked {
		fmt.Fprintln(r.Stdout, cmd.Unchecked)
	}
	return nil
}

// run measures the trials and prints the table. Failed or invalid trials are reported through the verdict. An error means
// that the session itself cannot be used or written.
func (r *runner) run() (*absolute.RunVerdict, error) {
	release, err := r.x.Open()
	if err != nil {
		return nil, err
	}
	defer release()
	if err := cmd.WriteSessionFile(r.opts.SessionFile, r.x.Stored.Dir); err != nil {
		return nil, err
	}
	r.writeBriefPlan()
	if r.investigates() {
		return r.investigate()
	}
	if err := r.x.Measure(r.policy()); err != nil {
		r.summarise() // the error decides the exit code
		return nil, err
	}
	if aborted := r.x.Stop.Hard.Err() != nil; !aborted { // by a second Ctrl-C
		if err := cmd.WriteTable(r.Stdout, r.x.Stored); err != nil {
			return nil, err
		}
	}
	return r.judge(r.summarise()), nil
}

func (r *runner) policy() experiment.Policy {
	if r.investigates() {
		return &investigation{runner: r}
	}
	return &everyCase{Repeats: r.repeats, runner: r, seen: len(r.x.Done())}
}

// summarise prints how many trials were valid, invalid or failed, and how many of them were noisy:
// disturbed by other programs. It reports whether trials are missing that the result needs.
func (r *runner) summarise() (incomplete bool) {
	t := r.repeats.Totals(r.x)
	text := fmt.Sprintf("%d of %d trials recorded: %d valid, %d invalid, %d failed, %d noisy",
		t.Recorded(), t.All(), t.Valid, t.Invalid, t.Failed, t.Noisy)
	if t.LeftOut > 0 {
		text += fmt.Sprintf("; %d left out", t.LeftOut)
	}
	if t.FailedAttempts > 0 {
		text += fmt.Sprintf("; %d of %d attempts failed (%.1f %%)", t.FailedAttempts, t.Attempts, 100*float64(t.FailedAttempts)/float64(t.Attempts))
	}
	r.Log(text)
	r.Log("session " + r.x.Stored.SessionID + " in " + r.x.Stored.Dir)
	if t.Open > 0 {
		r.Log(r.x.ResumeHint())
	}
	// Trials that the budget has dropped are a failure only if they leave a case without any.
	return t.LeftOut > 0 || r.x.Interrupted() && t.Open > 0 || t.Unseen
}
