package client

import (
	"errors"
	"fmt"
	"net"

	"github.com/quic-go/quic-go"
)

// lostError makes a quic-go error match ErrConnectionLost. It deliberately has no Unwrap method, in
// order to hide any net.ErrClosed in the cause: this package reserves net.ErrClosed for the case that
// the application itself called Close.
type lostError struct{ cause error }

func (e *lostError) Error() string { return fmt.Sprintf("%v: %v", ErrConnectionLost, e.cause) }

func (e *lostError) Is(target error) bool {
	if target == net.ErrClosed {
		return false
	}
	return target == ErrConnectionLost || errors.Is(e.cause, target)
}

func (e *lostError) As(target any) bool { return errors.As(e.cause, target) }

// markLost makes err match ErrConnectionLost if the whole connection has ended.
func markLost(err error) error {
	if isConnectionError(err) {
		return &lostError{err}
	}
	return err
}

// isConnectionError reports whether err means that the whole connection has ended.
func isConnectionError(err error) bool {
	return errors.As(err, new(*quic.ApplicationError)) ||
		errors.As(err, new(*quic.TransportError)) ||
		errors.As(err, new(*quic.IdleTimeoutError)) ||
		errors.As(err, new(*quic.StatelessResetError)) ||
		errors.Is(err, net.ErrClosed)
}
