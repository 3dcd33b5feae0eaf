// Command latencydemo measures how fast a publish/subscribe broker delivers messages. The flags describe the load, which is
// called the case. One measurement of a case is a trial, and --repeat makes several.
//
// Exit codes:
//   - 0: every trial is valid.
//   - 1: a trial is invalid, which means that its figures cannot be trusted, or it failed or was interrupted. Its record is
//     written if it has one.
//   - 2: a flag or a setting is wrong, there is no broker, or --no-wait found another measurement running.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"slices"
	"time"

	"github.com/spf13/pflag"

	"felix/internal/build"
	"felix/internal/cli"
	"felix/internal/host"
	"felix/internal/session"
	"felix/internal/workload"
	"felix/latencydemo/internal/trial"
)

const (
	exitValid   = 0
	exitInvalid = 1
	exitUsage   = 2
)

func main() {
	// Go samples allocations in every program that can write a heap profile. Only --pprof heap needs that, so it is off by
	// default.
	runtime.MemProfileRate = 0
	os.Exit(Main(os.Args[1:], os.Stdin, os.Stdout, os.Stderr))
}

// Main runs the command and returns its exit code. Tests run it inside the test binary.
func Main(args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	// A trial starts this program again for each of its roles, such as broker or publisher.
	if code, isRole := trial.Role(args, stdin, stdout, stderr); isRole {
		return code
	}
	// matrix and latencydemo --repeat start this program for each of their trials, with this variable set.
	hasParent := os.Getenv(host.LockHeldEnv) != ""
	if hasParent {
		session.WriteInBackground() // otherwise a terminal may stop this process when it writes
	}
	stop, release := cli.WatchStops(func() {
		if !hasParent { // otherwise the parent prints it
			fmt.Fprintln(stderr,
				"latencydemo: interrupted: draining and writing the record; press Ctrl-C again to quit at once")
		}
	})
	defer release()
	defer exitAtSecondStop(stop, quitTime)()

	out := cli.NewOutput(stdout) // remembers a failed write
	code := run(stop, args, out, stderr)
	if err := out.Err(); err != nil {
		return max(code, failWith(stderr, exitInvalid, fmt.Errorf("write to stdout: %w", err)))
	}
	return code
}

// quitTime limits how long this process takes to quit after the second Ctrl-C. It has to end the running trial first.
// Without a limit it could hang for ever, because a write blocks when nobody reads the other end of a pipe.
const quitTime = 3 * time.Second

// exitAtSecondStop makes the second Ctrl-C end this process after a delay. cancel undoes that, and must be called before the
// watching of stop is released.
func exitAtSecondStop(stop cli.Stops, delay time.Duration) (cancel func() bool) {
	return context.AfterFunc(stop.Hard, func() {
		time.Sleep(delay)
		os.Exit(exitInvalid)
	})
}

// run does what the arguments say and returns the exit code. Main checks whether stdout could be written.
func run(stop cli.Stops, args []string, stdout, stderr io.Writer) int {
	if len(args) > 0 && args[0] == calibrateWord {
		return calibrate(stop.Soft, args[1:], stdout, stderr)
	}
	if len(args) > 0 && args[0] == capacityWord {
		return findCapacity(stop, args[1:], stdout, stderr)
	}
	o, err := parseFlags(args, os.Environ())
	switch {
	case errors.Is(err, pflag.ErrHelp):
		all := slices.Contains(args, "--"+helpAllFlag)
		fmt.Fprint(stdout, helpPage(all))
		return exitValid
	case err != nil:
		return fail(stderr, err)
	case o.version && o.jsonToStdout():
		_ = json.NewEncoder(stdout).Encode(build.Identify(""))
		return exitValid
	case o.version:
		fmt.Fprintln(stdout, versionText(build.Identify("")))
		return exitValid
	}
	// The usual latencydemo lacks the clients of other messaging systems. If the case needs them, another one takes over here.
	if err := restartWithClients(stop.Soft, o.workload, stderr); err != nil {
		return fail(stderr, err)
	}
	if o.hasParent() {
		args = without(o.flags, args, outputFlags...) // the parent added these, so the record leaves them out
	}
	plan, err := o.spec(args, stderr).Resolve()
	if err != nil {
		return fail(stderr, err)
	}
	var probe workload.Case // the minimal system of --against, with which the case is compared
	if o.against != workload.ProbeNone {
		if probe, err = probeFor(plan.Case, o.against, o.againstTransport); err != nil {
			return fail(stderr, err)
		}
	}
	if o.dryRun {
		o.printDryRun(stdout, plan, probe)
		return exitValid
	}
	return measure(stop, o, plan, probe, stdout, stderr)
}

// measure runs the trials that the user wants: one, several, or pairs with a probe. It returns the exit code.
func measure(stop cli.Stops, o *options, plan *trial.Plan, probe workload.Case, stdout, stderr io.Writer) int {
	plan.Warnings = append(plan.Warnings, setTimerSlack(plan.Case)...)
	if plan.Cluster != nil && plan.Cluster.Rank > 0 { // rank 0 leads the trial, on another machine
		defer exitAtSecondStop(stop, 0)()
		return join(stop.Soft, plan, stderr)
	}
	if err := o.prepareOutputs(); err != nil {
		return fail(stderr, err)
	}
	release, err := o.lock(stop.Soft, stderr)
	if err != nil {
		return fail(stderr, err)
	}
	defer release()
	if !o.hasParent() { // a parent finds the warnings in the record
		for _, text := range plan.Warnings {
			fmt.Fprintf(stderr, "latencydemo: warning: %s\n", text)
		}
	}
	switch {
	case o.against != workload.ProbeNone:
		x := comparison{trials: newTrials(o, plan, stdout, stderr), probe: probe}
		return x.run(stop)
	case o.repeat > 1:
		return newTrials(o, plan, stdout, stderr).repeat(stop)
	}
	return runOnce(stop, o, plan, stdout, stderr)
}

// setTimerSlack sets how late Linux may wake a sleeping thread: the timer slack of the case. It applies to this process and to
// those that it starts later. To set it, setTimerSlack may restart the program. If that fails, the user gets a warning, but
// only with --timer-slack.
func setTimerSlack(c workload.Case) (warnings []string) {
	err := host.RestartWithTimerSlack(c.EffectiveTimerSlack())
	if err != nil && c.TimerSlack != 0 {
		return []string{fmt.Sprintf("--timer-slack %v has no effect: %v", c.TimerSlack, err)}
	}
	return nil
}

// runOnce runs one trial, stores its record and prints the summary. It returns the exit code.
func runOnce(stop cli.Stops, o *options, plan *trial.Plan, stdout, stderr io.Writer) int {
	defer exitAtSecondStop(stop, 0)()
	outcome, err := runWithProgress(stop.Soft, o, plan, stderr)
	if err != nil {
		return fail(stderr, err)
	}
	rec := outcome.Record
	err = o.write(outcome, stdout) // even if this fails, print the summary
	switch {
	case !o.jsonToStdout():
		printSummary(stdout, rec, o.verbose)
	case !o.hasParent():
		printProblems(stderr, rec)
	}
	switch {
	case err != nil:
		return failWith(stderr, exitInvalid, err)
	case !rec.Valid:
		return exitInvalid
	}
	return exitValid
}

// runWithProgress runs one trial and shows its progress if stderr is a terminal. It shows none if the user gave --json -.
func runWithProgress(ctx context.Context, o *options, plan *trial.Plan, stderr io.Writer) (*trial.Outcome, error) {
	if !o.jsonToStdout() || o.hasParent() { // a parent always gives --json -, whatever the user gave
		stop := watch(plan, stderr)
		defer stop()
	}
	return trial.Run(ctx, plan)
}

// lock waits until no other measurement runs on this machine, and then keeps others waiting until release is called. With
// --no-wait it fails instead of waiting. The error is a *cli.UsageError unless ctx ended.
func (o *options) lock(ctx context.Context, stderr io.Writer) (release func(), err error) {
	if o.hasParent() && o.cluster == nil { // the parent holds the lock, except on several machines
		return func() {}, nil
	}
	release, err = host.Lock(ctx, !o.noWait, func(text string) { fmt.Fprintf(stderr, "latencydemo: %s\n", text) })
	switch {
	case err == nil || ctx.Err() != nil:
		return release, err
	case errors.Is(err, host.ErrLocked):
		return nil, cli.Usagef("leave --no-wait out to wait until the other measurement ends", "%w", err)
	}
	return nil, cli.Usagef("set TMPDIR to a writable directory", "%w", err)
}

// fail prints the error and its hint, one line each. It returns exitUsage for a *cli.UsageError, and exitInvalid for others.
func fail(stderr io.Writer, err error) int {
	if errors.Is(err, context.Canceled) && !errors.As(err, new(*cli.UsageError)) {
		err = errors.New("interrupted before anything was measured")
	}
	if cli.PrintError(stderr, "latencydemo", err) {
		return exitUsage
	}
	return exitInvalid
}

// failWith prints the error as fail does, but returns the given exit code.
func failWith(stderr io.Writer, code int, err error) int {
	cli.PrintError(stderr, "latencydemo", err)
	return code
}
