// Command latencydemo measures how fast a publish/subscribe broker delivers messages.
//
//	latencydemo                             # latency of single messages
//	latencydemo --payload 4096 --batch 64   # throughput
//
// The flags describe a workload, called the case. One measurement of a case is a trial, and its result is a JSON record.
//
// Exit codes:
//   - 0: every trial is valid.
//   - 1: a trial is invalid (its figures cannot be trusted), failed or was interrupted. Any record is still written.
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
	// Go samples allocations in every program that can write a heap profile. Only --pprof heap needs the samples.
	runtime.MemProfileRate = 0
	os.Exit(Main(os.Args[1:], os.Stdin, os.Stdout, os.Stderr))
}

// Main runs the command and returns its exit code. Tests run it inside the test binary.
func Main(args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	// A trial can re-execute this program to run one role, such as the broker or the publishers, in a separate process.
	if code, isRole := trial.Role(args, stdin, stdout, stderr); isRole {
		return code
	}
	// matrix and latencydemo --repeat run each trial in a child process, and set this variable for the child.
	hasParent := os.Getenv(host.LockHeldEnv) != ""
	if hasParent {
		session.WriteInBackground() // otherwise a terminal may stop this process when it writes
	}
	stop, release := cli.WatchStops(func() {
		if !hasParent { // a child leaves this message to its parent
			fmt.Fprintln(stderr,
				"latencydemo: interrupted: draining and writing the record; press Ctrl-C again to quit at once")
		}
	})
	defer release()
	defer exitAtSecondStop(stop, quitTimeout)()

	out := cli.NewOutput(stdout) // remembers a failed write
	code := run(stop, args, out, stderr)
	if err := out.Err(); err != nil {
		return max(code, failWith(stderr, exitInvalid, fmt.Errorf("write to stdout: %w", err)))
	}
	return code
}

// quitTimeout is the time allowed after the second Ctrl-C for killing the running trial and exiting. Without a timeout the
// process could hang for ever, because a write to a pipe blocks when nobody reads the other end.
const quitTimeout = 3 * time.Second

// exitAtSecondStop arranges for the process to exit delay after the second Ctrl-C. The caller must call cancel before the
// release function of cli.WatchStops, because releasing also cancels stop.Hard.
func exitAtSecondStop(stop cli.Stops, delay time.Duration) (cancel func() bool) {
	return context.AfterFunc(stop.Hard, func() {
		time.Sleep(delay)
		os.Exit(exitInvalid)
	})
}

// run dispatches on the arguments and returns the exit code. It ignores errors writing to stdout, which Main reports.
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
	// The default build has no clients for other messaging systems. If the case needs one, switch to a build that has them.
	if err := restartWithClients(stop.Soft, o.workload, stderr); err != nil {
		return fail(stderr, err)
	}
	if o.hasParent() {
		args = withoutFlags(o.flags, args, outputFlags...) // added by the parent, so not part of the recorded command
	}
	plan, err := o.spec(args, stderr).Resolve()
	if err != nil {
		return fail(stderr, err)
	}
	var probe workload.Case // for --against: the workload on a minimal stand-in for the broker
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

// measure runs a single trial, repeated trials or a comparison with a probe. It returns the exit code.
func measure(stop cli.Stops, o *options, plan *trial.Plan, probe workload.Case, stdout, stderr io.Writer) int {
	plan.Warnings = append(plan.Warnings, setTimerSlack(plan.Case)...)
	if plan.Cluster != nil && plan.Cluster.Rank > 0 { // in a cluster, all processes but number 0 only follow instructions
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

// setTimerSlack applies the case's timer slack (how late Linux may wake a sleeping thread) to this process and its future
// children. Doing so may restart the program. A failure yields a warning only if the user gave --timer-slack.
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

// runWithProgress runs one trial and shows its progress if stderr is a terminal. "--json -" turns the progress line off.
func runWithProgress(ctx context.Context, o *options, plan *trial.Plan, stderr io.Writer) (*trial.Outcome, error) {
	if !o.jsonToStdout() || o.hasParent() { // a child always gets "--json -", regardless of the user's flags
		stop := showProgress(plan, stderr)
		defer stop()
	}
	return trial.Run(ctx, plan)
}

// lock acquires the machine-wide lock that keeps measurements from disturbing each other. It waits for the lock, or fails with
// --no-wait. The error is a *cli.UsageError unless ctx was cancelled.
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
