package main

import (
	"errors"
	"slices"
	"time"

	"felix/internal/gate"
	"felix/internal/session"
	"felix/internal/session/builds"
	"felix/internal/session/design"
	"felix/internal/verdict"
	"felix/internal/workload"
)

// experiment answers whether a change has made the message broker slower. It holds the state of one
// invocation of matrix ab or matrix aa, for example:
//
//	matrix ab --base main
//
// The terms used throughout are:
//
//   - arm: one of the compared builds, with its settings; usually base (old) or head (new).
//   - cell: one benchmark case.
//   - pair: one trial of each arm on the same cell. The first pair warms up and is discarded.
//   - gate: the rules, from a YAML file, that decide whether head is worse.
//   - look: a number of pairs after which the gate tries to decide, for example 12, 20 and 30.
//
// prepareAB creates an experiment, and measureAndJudge runs it.
type experiment struct {
	*session.Session // runs the trials and records them
	*console

	// The plan.
	opts    *abOptions
	arms    []*arm                  // base and head, or three or more arms from --arm
	gate    *gate.Gate              // the parsed gate file
	spec    verdict.Spec            // the gate's rules, with overrides from the flags
	tests   int                     // number of statistical tests that the gate makes
	pairs   int                     // maximum number of pairs per cell, not counting the warm-up pair
	model   *workload.DurationModel // estimates how long a trial takes
	resumed bool                    // set by --resume

	// stopAfter, if not nil, replaces the gate as the stopping rule: it reports whether to stop after
	// the given pair. Commands that set it, such as matrix reproduce, print their own progress, so
	// the plan and the line for each pair are then not printed.
	stopAfter func(pair int) bool

	// The state of the run.
	design      *design.Pairs    // decides which trial comes next
	description *gate.Experiment // saved as ab.json, so that the session can be resumed and judged again
	began       time.Time        // when the clock for --budget started
	budgetSpent bool             // --budget leaves no time for another pair
	pairLine    string           // progress line of the current pair, printed when the pair ends
	result      gate.Result      // nil until there is a verdict
}

const exitCannotJudge = 2 // the arms cannot be compared; the other exit codes come from the verdict

// With --bisect-exit, these exit codes tell git bisect run what to do.
const (
	exitBisectSkip  = 125 // skip this commit, which cannot be judged
	exitBisectAbort = 128 // abort the bisection; a wrong flag would make every commit look bad
)

// abCommand returns the command matrix ab or matrix aa.
func abCommand(name string) command {
	aa := name == gate.KindAA
	return command{
		name:   name,
		run:    func(c *console, args []string) (int, error) { return runABCommand(c, args, aa) },
		help:   func(all bool) string { return abHelp(aa, all) },
		judges: true,
	}
}

// runABCommand parses the arguments of matrix ab, or of matrix aa if aa is set, and runs the
// experiment. It returns the exit code.
func runABCommand(c *console, args []string, aa bool) (int, error) {
	o, err := parseAB(args, aa)
	if err != nil {
		if slices.Contains(args, "--bisect-exit") { // o is unusable after a parse error
			return exitBisectAbort, err
		}
		return 0, err
	}
	code, err := runExperiment(c, o)
	if o.bisectExit && errors.Is(err, builds.ErrNoSuchCommit) { // a mistyped name would skip every commit
		return exitBisectAbort, err
	}
	passedOrFailed := err == nil && (code == exitOK || code == exitFailed)
	if o.bisectExit && !passedOrFailed {
		return exitBisectSkip, err
	}
	return code, err
}

// runExperiment measures the arms and judges them, or only prints the plan if --dry-run is given.
// It returns the exit code.
func runExperiment(c *console, o *abOptions) (int, error) {
	x, err := prepareAB(c, o)
	if err != nil {
		return 0, err
	}
	if o.dryRun {
		return x.showPlanOnly()
	}
	release := c.watchStops()
	defer release()
	return x.measureAndJudge()
}

// showPlanOnly prints the plan and returns the exit code.
func (x *experiment) showPlanOnly() (int, error) {
	x.prepareSession()
	if x.resumed { // the plan shows how many pairs are already recorded
		if err := x.ReadDone(x.description.Superseded); err != nil {
			return 0, err
		}
	}
	x.writePlan(x.stdout)
	return exitOK, nil
}

// sayAndNote prints text for the user and adds it to the session's notes.
func (x *experiment) sayAndNote(text string) {
	x.say(text)
	x.Notes = append(x.Notes, text)
}
