package target

import (
	"errors"
	"time"

	"felix/internal/runrecord"
	"felix/internal/transport"
)

// timeoutError is what the errors of contexts and connections have in common.
type timeoutError interface {
	error
	Timeout() bool
}

// lateError makes a timeoutError of any error.
type lateError struct{ error }

func (lateError) Timeout() bool { return true }

// excuseTimeout takes from the server the blame for a start that has run out of our time on a crowded machine. The processes
// of the trial should have ended, so that a server which spins does not excuse itself.
func excuseTimeout(err error, shareOfCPU func() float64) error {
	const crowded = 1.0 / 3
	late, isLate := errors.AsType[timeoutError](err)
	timedOut := isLate && late.Timeout() || errors.Is(err, transport.ErrNoAnswer)
	if !timedOut || runrecord.CodeOf(err) != (runrecord.Code{}) {
		return err
	}
	if share := shareOfCPU(); share < crowded {
		return runrecord.CodeSlowStart.Errorf("%w; the machine is crowded: a busy thread gets %.0f %% of a CPU", err, 100*share)
	}
	return err
}

// shareOfCPU keeps a thread busy for a moment, and returns the part of that time in which it has run.
func shareOfCPU() float64 {
	const (
		moment      = 200 * time.Millisecond
		longestStep = 100 * time.Microsecond // between two readings of the clock, unless the thread was set aside
	)
	var ran, elapsed time.Duration
	for began := time.Now(); elapsed < moment; {
		step := time.Since(began) - elapsed
		if elapsed += step; step < longestStep {
			ran += step
		}
	}
	return float64(ran) / float64(elapsed)
}
