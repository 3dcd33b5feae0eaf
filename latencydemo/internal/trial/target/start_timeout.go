package target

import (
	"errors"

	"felix/internal/host"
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
	late, isLate := errors.AsType[timeoutError](err)
	timedOut := isLate && late.Timeout() || errors.Is(err, transport.ErrNoAnswer)
	if !timedOut || runrecord.CodeOf(err) != (runrecord.Code{}) {
		return err
	}
	if crowding := host.Crowding(shareOfCPU()); crowding != "" {
		return runrecord.CodeSlowStart.Errorf("%w; %s", err, crowding)
	}
	return err
}
