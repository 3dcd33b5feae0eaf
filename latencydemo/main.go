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
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"slices"
	"time"

	"github.com/spf13/pflag"

	"felix/internal/cli"
	"felix/internal/secret"
	"felix/internal/session"
	"felix/latencydemo/internal/trial/child"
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
//
// The first Ctrl-C ends the measurement early but still writes its record. The second one quits.
func Main(args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	// A trial can re-execute this program to run one role, such as the broker, in a separate process.
	if code, isRole := child.Main(args, stdin, stdout, stderr); isRole {
		return code
	}
	args, err := secret.Unpack(args)
	if err != nil {
		return failWith(stderr, exitUsage, err)
	}
	secret.Learn(args...)
	// The matrix command and latencydemo --repeat run each trial in a child process.
	isChild := isChildProcess()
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
	cancelExit := exitAtSecondStop(stop, quitTimeout)
	defer cancelExit()

	out := cli.NewOutput(stdout) // remembers a failed write
	code := run(stop, args, out, stderr)
	if err := out.Err(); err != nil {
		return failWith(stderr, max(code, exitInvalid), fmt.Errorf("write to stdout: %w", err))
	}
	return code
}

// run dispatches on the arguments and returns the exit code. It ignores errors writing to stdout,
// which Main reports.
func run(stop cli.Stops, args []string, stdout, stderr io.Writer) int {
	if len(args) > 0 {
		switch args[0] {
		case calibrateWord:
			return calibrate(stop.Soft, args[1:], stdout, stderr)
		case capacityWord:
			return findCapacity(stop, args[1:], stdout, stderr)
		}
	}
	o, err := parseFlags(args, os.Environ())
	switch {
	case errors.Is(err, pflag.ErrHelp):
		all := slices.Contains(args, "--"+helpAllFlag)
		fmt.Fprint(stdout, helpPage(all))
		return exitValid
	case err != nil:
		return fail(stderr, err)
	case o.version:
		printVersion(stdout, o.jsonToStdout())
		return exitValid
	default:
		return runCase(stop, o, stdout, stderr)
	}
}

// quitTimeout is the time allowed after the second Ctrl-C for killing the running trial and exiting.
// Without it the process could hang for ever, in a write to a pipe that nobody reads.
const quitTimeout = 3 * time.Second

// exitAtSecondStop arranges for the process to exit delay after the second Ctrl-C. Call cancel before
// the release function of cli.WatchStops, because releasing also cancels stop.Hard.
func exitAtSecondStop(stop cli.Stops, delay time.Duration) (cancel func() bool) {
	return context.AfterFunc(stop.Hard, func() {
		time.Sleep(delay)
		os.Exit(exitInvalid)
	})
}

// fail prints the error and its hint, one line each. It returns exitUsage for a *cli.UsageError, and
// exitInvalid for others.
func fail(stderr io.Writer, err error) int {
	if errors.Is(err, context.Canceled) && !isUsageError(err) {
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

func isUsageError(err error) bool {
	var usage *cli.UsageError
	return errors.As(err, &usage)
}
