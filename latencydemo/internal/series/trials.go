package series

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"felix/internal/cli"
	"felix/internal/experiment"
	"felix/internal/judge/absolute"
	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/session"
	"felix/internal/show/display"
	"felix/internal/show/runkind"
	"felix/internal/small/phrase"
	"felix/latencydemo/internal/exit"
	"felix/latencydemo/internal/options"
	"felix/latencydemo/internal/summary"
	"felix/latencydemo/internal/trial"
	"felix/latencydemo/internal/trial/recorder"
	"felix/latencydemo/internal/trial/runplan"
)

// trials runs a series of trials (benchmark runs), one after another, and prints each result as soon
// as it is available. There are two kinds of series:
//
//   - --trials runs the same workload several times.
//   - --against runs two workloads, the arms of a comparison, in pairs of one trial each.
type trials struct {
	*experiment.Experiment // in Done, the record of a failed trial may hold only the error
	options                *options.Options
	plan                   *runplan.Plan
	stdout                 io.Writer
	stderr                 io.Writer
	text                   io.Writer // human-readable output: stdout, or stderr if stdout carries JSON records
	lastSaved              int       // highest trial number in the --session directory before this series
}

// saveFunc stores the outcome of a trial.
type saveFunc func(session.Trial, *recorder.Outcome) error

func newTrials(stop cli.Stops, o *options.Options, plan *runplan.Plan, stdout, stderr io.Writer) *trials {
	text := o.TextOutput(stdout, stderr)
	say := func(line string) { printLines(text, func(p *display.Page) { p.Line("note", "%s", line) }) }
	return &trials{
		Experiment: experiment.New(experiment.Plan{Config: session.Config{Stop: stop, Say: say}}),
		options:    o,
		plan:       plan,
		stdout:     stdout,
		stderr:     stderr,
		text:       text,
	}
}

// repeat runs the trials of --trials, prints their statistics and returns the exit code.
func (x *trials) repeat() int {
	o := x.options
	childFlags := options.WithoutFlags(o.Flags, o.Args, options.ParentFlags...)
	x.Arms = []*session.Arm{newArm("", x.plan.Case, childFlags)}
	if o.Session != "" {
		var err error
		if x.lastSaved, err = options.LastTrial(o.Session); err != nil {
			return exit.FailWith(x.stderr, exit.Usage, err)
		}
	}
	save := func(_ session.Trial, out *recorder.Outcome) error { return o.Write(out, x.stdout) }
	code := x.run(&experiment.Repeats{Trials: o.Repeat}, x.repeatHeader(), save)
	if code == exit.Usage {
		return code
	}
	records := x.Records()
	if n := len(records); n < o.Repeat {
		fmt.Fprintf(x.text, "%-11s after %d of %d trials\n", "ended early", n, o.Repeat)
	}
	printStatistics(x.text, records, o.Verbose)
	v := absolute.Run{Trials: records, Incomplete: code != exit.Valid || len(records) < o.Repeat, Limits: o.Limits}.Judge()
	printLines(x.text, runkind.VerdictOf(v).AddFaults, runkind.VerdictOf(v).AddAllowed, runkind.VerdictOf(v).AddLimits)
	return v.ExitCode()
}

func (x *trials) repeatHeader() string {
	isolation := phrase.Either(x.options.SameProcess, "all in one process", "each in a fresh process")
	header := keyLine("case", x.plan.Case.Key())
	if x.plan.Case.WaitsForAcksOnly() && x.plan.Path == nil {
		header += keyLine("", summary.AcksOnly)
	}
	return header + fmt.Sprintf("repeat      %d trials, %s\n", x.options.Repeat, isolation)
}

// keyLine returns the key of a case behind a label, in as many lines as the screen needs.
func keyLine(label, key string) string {
	var text strings.Builder
	printLines(&text, func(p *display.Page) { p.Line(label, "%s", key) })
	return text.String()
}

// run runs trials in the order that policy chooses. It prints header before the first result and
// calls save for each record. A failed trial does not end the series. The series ends early if the
// user interrupts it, if a trial rejects the flags or settings, if no trial can be valid, or if save fails.
//
// The exit code is Usage if the first trial rejects the flags or settings, and Invalid if save
// fails. Otherwise it is Valid, even if trials are invalid: the caller must check x.Done.
func (x *trials) run(policy experiment.Policy, header string, save saveFunc) int {
	x.Run = func(t session.Trial) (*runrecord.Record, error) { return x.runAndSave(t, header, save) }
	switch err := x.Measure(policy); {
	case err == nil || errors.Is(err, errRejectedLater):
		return exit.Valid
	case errors.Is(err, errRejected):
		return exit.Usage
	default:
		return exit.FailWith(x.stderr, exit.Invalid, err)
	}
}

// These errors end a series. The trial has said why.
var (
	errRejected      = errors.New("the first trial has rejected the flags")
	errRejectedLater = errors.New("a later trial has rejected the flags")
)

func (x *trials) runAndSave(t session.Trial, header string, save saveFunc) (*runrecord.Record, error) {
	out, trialErr := x.runTrial(t)
	flagsRejected := exit.IsUsageError(trialErr)
	if flagsRejected && t.Slot.Trial == 1 { // both trials of the first pair are number 1
		return nil, errRejected
	}
	if len(x.Done()) == 0 {
		fmt.Fprint(x.text, header)
	}
	if trialErr == nil {
		x.place(t, out.Record)
		summary.PrintTrial(x.text, x.label(t), out.Record, x.options.Verbose)
		printConnSamples(x.text, x.options, out)
		return out.Record, save(t, out)
	}
	failed, err := x.recordFailure(t, trialErr, save)
	if err == nil && flagsRejected {
		err = errRejectedLater
	}
	return failed, err
}

// recordFailure prints a trial that produced no record, and returns one of the failure. It saves that only
// for --trials, and only if neither wrong flags nor an interrupt can explain it.
func (x *trials) recordFailure(t session.Trial, trialErr error, save saveFunc) (*runrecord.Record, error) {
	fmt.Fprintf(x.text, "%s FAILED: %v\n", x.label(t), trialErr)
	interrupted := x.Stop.Soft.Err() != nil
	if isInPair(t) || exit.IsUsageError(trialErr) || interrupted {
		failed := &runrecord.Record{Error: new(trialErr.Error()), Interrupted: interrupted, Pair: &t.Pair}
		failed.SetFindings(finding.Findings{finding.CodeOf(trialErr).Reason("%v", trialErr)})
		return failed, nil
	}
	out, err := trial.Failed(x.plan, trialErr)
	if err != nil {
		return nil, err
	}
	x.place(t, out.Record)
	return out.Record, save(t, out)
}

// place marks rec with its place in the series.
func (x *trials) place(t session.Trial, rec *runrecord.Record) {
	number := x.number(t)
	rec.Trial = &number
	rec.Order = new(x.lastSaved + len(x.Done()) + 1)
	if isInPair(t) {
		rec.Pair = &number
	}
	rec.Command = x.options.Args // runs the whole series; rec.Rerun repeats only this trial
}

// number returns the number under which t is shown and saved. The trials of a pair share its number.
func (x *trials) number(t session.Trial) int {
	if isInPair(t) {
		return t.Pair
	}
	return x.lastSaved + t.Slot.Trial
}

// label returns the padded start of t's line, such as "trial 3" or "pair 3 relay".
func (x *trials) label(t session.Trial) string {
	if isInPair(t) {
		name := fmt.Sprintf("pair %d %s", x.number(t), t.Arm.Name)
		if t.Pair == experiment.WarmUpPair {
			name = "warm-up " + t.Arm.Name
		}
		return fmt.Sprintf("%-17s", name)
	}
	return fmt.Sprintf("trial %-5d", x.number(t))
}

// isInPair reports whether t belongs to --against, whose arms have names. The arm of --trials has none.
func isInPair(t session.Trial) bool { return t.Arm.Name != "" }

// newArm returns an arm that runs the single workload c with the given flags.
func newArm(name string, c workload.Case, flags []string) *session.Arm {
	return &session.Arm{
		Name:  name,
		Grid:  &grid.Grid{Cells: []workload.PlannedCase{{Case: c}}},
		Flags: [][]string{flags},
	}
}

// runTrial runs one trial (benchmark run) of a --trials or --against series. The trial gets a
// process of its own, unless --same-process is given. The error is a *cli.UsageError if the trial
// rejects the flags or settings.
func (x *trials) runTrial(t session.Trial) (*recorder.Outcome, error) {
	if x.options.SameProcess {
		return x.runInThisProcess()
	}
	return x.runInChildProcess(t)
}

func (x *trials) runInThisProcess() (*recorder.Outcome, error) {
	// There is no child process that a second Ctrl-C could kill, so it ends this one at once.
	const exitDelay = 0
	cancelExit := exit.AtSecondStop(x.Stop, exitDelay)
	defer cancelExit()

	out, err := runWithProgress(x.Stop.Soft, x.options, x.plan, x.stderr)
	if err != nil {
		exit.Fail(x.stderr, err) // print the error, as a child process would
	}
	return out, err
}

// runInChildProcess starts this executable again with the flags of t, and collects its results.
// The child prints its record as JSON, and writes extra files, such as profiles, to a temporary
// directory.
func (x *trials) runInChildProcess(t session.Trial) (*recorder.Outcome, error) {
	exe, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("find the binary that runs a trial: %w", err)
	}
	filesDir := ""
	if x.options.WantsFiles() || x.options.ShowsConnStats() {
		filesDir, err = os.MkdirTemp("", "latencydemo-")
		if err != nil {
			return nil, fmt.Errorf("files of a trial: %w", err)
		}
		// Removal is best effort: the OS cleans up its temporary directory.
		defer func() { _ = os.RemoveAll(filesDir) }()
	}

	child := session.Process{
		Binary: exe,
		Args:   t.Arm.Flags[t.Case],
		Env:    append(t.Arm.Environ(), x.options.EnvOfTrial()),
		Out:    filesDir,
		Stderr: x.stderr,
	}
	ending, err := child.Run(x.Stop)
	if err != nil {
		return nil, err
	}
	if ending.Record == nil {
		const noTimeout = 0
		err := ending.Code(x.plan.Case.System).Errorf("the runner left no record: %s: %w", ending.Describe(noTimeout), ending.NoRecord)
		if ending.ExitCode == exit.Usage {
			err = &cli.UsageError{Err: err}
		}
		return nil, err
	}
	return readOutcome(ending.Record, filesDir)
}

// readOutcome returns a record together with the files that its trial wrote into dir. If dir is
// "", there are no files.
func readOutcome(rec *runrecord.Record, dir string) (*recorder.Outcome, error) {
	out := &recorder.Outcome{Record: rec, Extras: map[string][]byte{}}
	if dir == "" {
		return out, nil
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	for _, entry := range entries {
		content, err := os.ReadFile(filepath.Join(dir, entry.Name()))
		if err != nil {
			return nil, err
		}
		out.Extras[entry.Name()] = content
	}
	return out, nil
}
