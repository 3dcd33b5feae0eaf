// Package bench is the command latencydemo as a function, with all drivers of this repository. A program that registers a
// driver of its own and calls Main is a complete latencydemo; see package driver.
package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"slices"
	"time"

	"github.com/spf13/pflag"

	"felix/internal/cli"
	"felix/internal/cli/completion"
	"felix/internal/cli/failures"
	"felix/internal/experiment/ratesearch"
	"felix/internal/machine/remains"
	"felix/internal/machine/sched"
	"felix/internal/plan/deployment"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/session"
	"felix/internal/show/display"
	"felix/internal/small/secret"
	"felix/latencydemo/internal/calibrate"
	"felix/latencydemo/internal/capacity"
	"felix/latencydemo/internal/exit"
	"felix/latencydemo/internal/options"
	"felix/latencydemo/internal/series"
	"felix/latencydemo/internal/trial"
	"felix/latencydemo/internal/trial/child"
	"felix/latencydemo/internal/trial/ranks"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/scribe"
	"felix/latencydemo/internal/trial/target"
	"felix/latencydemo/internal/witness"
	_ "felix/latencydemo/systems" // registers the drivers
)

// Main runs latencydemo with the arguments of this process, and exits. Register further drivers before you call it. It must be
// all that the program does, because a trial starts the same executable again for its roles.
func Main() {
	// Go samples allocations in every program that can write a heap profile. Only --pprof heap needs the samples.
	runtime.MemProfileRate = 0
	display.FitTo(os.Stdout)
	remains.Follow()
	code := Run(os.Args[1:], os.Stdin, os.Stdout, os.Stderr)
	remains.Tell(os.Stderr, "latencydemo")
	os.Exit(code)
}

// Run is like Main, but returns the exit code.
//
// The first Ctrl-C ends the measurement early but still writes its record. The second one quits.
func Run(args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	// A trial can re-execute this program to run one role, such as the broker, in a separate process.
	if code, isRole := child.Main(args, stdin, stdout, stderr); isRole {
		return code
	}
	if code, isScribe := scribe.Main(args, stdin, stdout, stderr); isScribe {
		return code
	}
	if code, played := witness.Main(args, stdin, stdout, stderr); played {
		return code
	}
	failures.WriteComplaint(stderr, nil)
	args, err := secret.Unpack(args)
	if err != nil {
		return exit.FailWith(stderr, exit.Usage, err)
	}
	secret.Learn(args...)
	// The matrix command and latencydemo --trials run each trial in a child process.
	isChild := options.IsChildProcess()
	if isChild {
		session.WriteInBackground() // otherwise a terminal may stop this process when it writes
	}
	stop, release := cli.WatchStops(func() {
		if !isChild { // a child leaves this message to its parent
			fmt.Fprintln(stderr,
				"latencydemo: interrupted: draining and writing the record; press Ctrl-C again to quit at once")
		}
	})
	defer release()
	cancelExit := exit.AtSecondStop(stop, quitTimeout)
	defer cancelExit()

	if !isChild {
		deployment.WarnOfRepeats(stderr, "latencydemo", args)
	}
	out := cli.NewOutput(stdout) // remembers a failed write
	code := run(stop, args, out, stderr)
	if err := out.Err(); err != nil {
		return exit.FailWith(stderr, max(code, exit.Invalid), fmt.Errorf("write to stdout: %w", err))
	}
	return code
}

// run dispatches on the arguments and returns the exit code. It ignores errors writing to stdout,
// which Run reports.
func run(stop cli.Stops, args []string, stdout, stderr io.Writer) int {
	if len(args) > 0 {
		switch args[0] {
		case calibrate.Word:
			return calibrate.Run(stop.Soft, args[1:], stdout, stderr)
		case capacity.Word:
			return capacity.Run(stop, args[1:], stdout, stderr)
		case completion.Word:
			if err := completion.Run(program, args[1:], stdout); err != nil {
				return exit.Fail(stderr, err)
			}
			return exit.Valid
		}
	}
	o, err := options.Parse(args, os.Environ())
	switch {
	case errors.Is(err, pflag.ErrHelp):
		fmt.Fprint(stdout, options.HelpPage(slices.Contains(args, cli.HelpAll)))
		return exit.Valid
	case err != nil:
		return exit.Fail(stderr, err)
	case o.Version:
		options.PrintVersion(stdout, stderr, o.JSONToStdout())
		return exit.Valid
	case !o.DryRun && o.Workload.CheckCommands() != nil:
		return exit.Fail(stderr, &cli.UsageError{Err: o.Workload.CheckCommands(), Hint: workload.CommandHint})
	case o.SearchesCapacity() && !o.DryRun && !o.Check && !o.HoldServer:
		return capacity.RunWorkload(stop, o, stdout, stderr)
	default:
		return runCase(stop, o, stdout, stderr)
	}
}

// program describes the command line to the shells.
var program = completion.Command{
	Name: "latencydemo",
	Parse: func(args []string) error {
		_, err := options.Parse(args, nil)
		return err
	},
	Commands: []completion.Command{
		{Name: capacity.Word, Parse: capacity.Check},
		{Name: calibrate.Word, Parse: calibrate.Check},
		{Name: workload.ProbeWord, Commands: completion.Words("raw", "relay", "echo", "echo-relay")},
		{Name: "cluster"},
	},
}

// quitTimeout is the time allowed after the second Ctrl-C for killing the running trial and exiting.
// Without it the process could hang for ever, in a write to a pipe that nobody reads.
const quitTimeout = 3 * time.Second

// runCase is what latencydemo does without a subcommand. It measures the workload that the flags
// describe, or only prints it for --dry-run. Like the functions below, it returns the exit code.
func runCase(stop cli.Stops, o *options.Options, stdout, stderr io.Writer) int {
	recordedArgs := o.Args
	if o.HasParent() { // the output flags were added by the parent, not by the user
		recordedArgs = options.WithoutFlags(o.Flags, o.Args, options.OutputFlags...)
	}
	if o.SearchesCapacity() { // a trial of the search stands for it
		o.Workload.Rate = ratesearch.FirstRate
	}
	plan, err := o.Plan(stderr, func(o *options.Options, stderr io.Writer) (*runplan.Plan, error) {
		if err := o.CheckGiven(); err != nil {
			return nil, err
		}
		plan, err := target.Resolve(o.Spec(recordedArgs, stderr))
		return plan, o.Blame(err)
	})
	if err != nil {
		return exit.Fail(stderr, err)
	}
	if err := o.Limits.Check(plan.CaseRecord()); err != nil {
		return exit.Fail(stderr, err)
	}
	for _, warning := range o.Limits.Shortages(plan.CaseRecord()) {
		fmt.Fprintf(stderr, "latencydemo: warning: %s\n", warning)
	}
	var probe workload.Case // for --against: the workload on a minimal stand-in for the broker
	if o.Against != workload.ProbeNone {
		if probe, err = options.ProbeFor(plan.Case, o.Against, o.AgainstTransport); err != nil {
			return exit.Fail(stderr, err)
		}
	}
	if !o.DryRun && !o.Check && o.Remove == "" { // this may restart the program, so nothing is printed before it
		plan.Warnings = append(plan.Warnings, setTimerSlack(plan)...)
	}
	if err := o.Foresee(stderr, plan); err != nil {
		return exit.Fail(stderr, err)
	}
	if o.DryRun {
		o.PrintDryRun(stdout, plan, probe)
		options.AnnounceLength(stderr, o, plan)
		return exit.Valid
	}

	if o.Check || o.Remove != "" {
		return checkServer(stop, o, plan, stdout, stderr)
	}

	options.WarnOfUnbuiltChanges(stderr, &plan.Case)
	options.AnnounceLength(stderr, o, plan)
	if err := o.BuildServer(stop.Soft, stderr); err != nil { // after the restart, or it would run twice
		return exit.Fail(stderr, err)
	}
	if o.HoldServer {
		return holdServer(stop, plan, stdout, stderr)
	}
	if plan.Cluster != nil && plan.Cluster.Rank > 0 {
		return followCoordinator(stop, plan, stderr)
	}
	return series.Measure(stop, o, plan, probe, stdout, stderr)
}

// checkServer implements --check and --remove. It measures nothing, and so takes no lock.
func checkServer(stop cli.Stops, o *options.Options, plan *runplan.Plan, stdout, stderr io.Writer) int {
	if err := o.BuildServer(stop.Soft, stderr); err != nil {
		return exit.Fail(stderr, err)
	}
	check := trial.Check
	if os.Getenv(session.TrialsFollowEnv) != "" {
		check = trial.CheckRights
	}
	told, err := check(stop.Soft, plan)
	if err != nil {
		return exit.Fail(stderr, err)
	}
	defer printWarnings(o.TextOutput(stdout, stderr), told.Others)
	switch {
	case o.Remove != "" && told.Others.Has(finding.CodeSpared):
		fmt.Fprintf(stdout, "ok: removed only what is shown to belong to the run %s alone\n", o.Remove)
		return exit.Valid
	case o.Remove != "":
		fmt.Fprintf(stdout, "ok: nothing is left of the run %s\n", o.Remove)
		return exit.Valid
	}
	server := plan.Case.System.String()
	if v := told.Versions; v != nil && v.Server != nil {
		server = *v.Server
	}
	if path := told.Path; path != nil {
		server += " and " + *cmp.Or(path.Far.Server, &path.Far.System)
	}
	passed := "a message came through"
	if told.Unheard != nil && told.Path == nil {
		passed = "published a message"
	}
	fmt.Fprintf(o.TextOutput(stdout, stderr), "ok: connected to %s, and %s\n", server, passed)
	if delay := told.SubscriptionDelay; delay.Late > 0 {
		fmt.Fprintf(o.TextOutput(stdout, stderr), "%v\n", delay)
	}
	return exit.Valid
}

func printWarnings(w io.Writer, warnings finding.Findings) {
	page := display.NewPage(w)
	for _, warning := range warnings {
		page.Toned(display.Doubtful, "warning", "%s", secret.Hide(warning.Text))
	}
	fmt.Fprint(w, page.String())
}

// holdServer keeps the server of a case up until stdin ends, for the trials of other processes.
func holdServer(stop cli.Stops, plan *runplan.Plan, stdout, stderr io.Writer) int {
	ctx, cancel := context.WithCancel(stop.Soft)
	defer cancel()
	go func() { // the process may end before its input does
		_, _ = io.Copy(io.Discard, os.Stdin) // an error is an end too
		cancel()
	}()
	if err := target.Hold(ctx, plan, stdout); err != nil {
		return exit.Fail(stderr, err)
	}
	return exit.Valid
}

// setTimerSlack sets how late Linux may wake a sleeping thread of this process and its future
// children. Doing so may restart the program. A failure yields a warning only if the user gave
// --timer-slack.
func setTimerSlack(p *runplan.Plan) finding.Findings {
	c := &p.Case
	err := sched.RestartWithTimerSlack(c.EffectiveTimerSlack())
	if err != nil && c.TimerSlack != 0 {
		return finding.Findings{finding.CodeNoEffect.Warning("--timer-slack %v has no effect: %v", c.TimerSlack, err)}
	}
	return nil
}

// followCoordinator takes part in a trial on several machines, in which all processes but rank 0
// only follow instructions.
func followCoordinator(stop cli.Stops, plan *runplan.Plan, stderr io.Writer) int {
	cancelExit := exit.AtSecondStop(stop, 0)
	defer cancelExit()
	c := plan.Cluster
	fmt.Fprintf(stderr, "latencydemo: rank %d (%s): waiting for rank 0 at %s\n", c.Rank, c.Host, c.Coordinator)
	if err := ranks.Join(stop.Soft, plan); err != nil {
		return exit.Fail(stderr, err)
	}
	return exit.Valid
}
