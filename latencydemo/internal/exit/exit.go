package exit

import (
	"context"
	"errors"
	"io"
	"os"
	"time"

	"felix/internal/cli"
	"felix/internal/cli/failures"
	"felix/internal/machine/remains"
)

// These are the codes for errors, and for commands that judge no trials. The others get theirs from package evidence.
const (
	Valid   = 0
	Invalid = 1
	Usage   = 2
)

// Fail prints the error and its hint, one line each. It returns Usage for a *cli.UsageError, and
// Invalid for others.
func Fail(stderr io.Writer, err error) int {
	if errors.Is(err, context.Canceled) && !IsUsageError(err) {
		err = errors.New("interrupted before anything was measured")
	}
	failures.WriteFailure(stderr, err)
	failures.WriteComplaint(stderr, err)
	if cli.PrintError(stderr, "latencydemo", err) {
		return Usage
	}
	return Invalid
}

// FailWith prints the error as fail does, but returns the given exit code.
func FailWith(stderr io.Writer, code int, err error) int {
	failures.WriteComplaint(stderr, err)
	cli.PrintError(stderr, "latencydemo", err)
	return code
}

func IsUsageError(err error) bool {
	var usage *cli.UsageError
	return errors.As(err, &usage)
}

// AtSecondStop arranges for the process to exit delay after the second Ctrl-C. Call cancel before
// the release function of cli.WatchStops, because releasing also cancels stop.Hard.
func AtSecondStop(stop cli.Stops, delay time.Duration) (cancel func() bool) {
	return context.AfterFunc(stop.Hard, func() {
		time.Sleep(delay)
		time.AfterFunc(time.Second, func() { os.Exit(Invalid) }) // nobody may be reading stderr
		remains.Tell(os.Stderr, "latencydemo")
		os.Exit(Invalid)
	})
}
