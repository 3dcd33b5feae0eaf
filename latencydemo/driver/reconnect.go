package driver

import (
	"errors"
)

// Permanent marks the error of a client that a new connection would not help, such as a refusal to read. It ends even a long run,
// whose clients otherwise connect again.
func Permanent(err error) error { return permanentError{err} }

// IsPermanent reports whether err wraps a result of Permanent.
func IsPermanent(err error) bool {
	_, permanent := errors.AsType[permanentError](err)
	return permanent
}

type permanentError struct{ error }

func (e permanentError) Unwrap() error { return e.error }

// ResumingSubscription is a Subscription whose server does not remember how far its subscriber has read.
type ResumingSubscription interface {
	Subscription
	// ResumeAfter makes it go on where an earlier subscription of the same subscriber has ended. It is called before Run.
	ResumeAfter(ended Subscription)
}
