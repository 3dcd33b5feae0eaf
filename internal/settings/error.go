package settings

import "fmt"

// Error describes an invalid setting: where it was given, what is wrong and how to fix it. Commands print Error() on one
// line and Hint on the next.
type Error struct {
	Where string // optional position, for example "broker.yaml:3", "environment" or "--set subscriber_queue_capacity"
	What  string // the problem
	Hint  string // optional advice on how to fix the problem
	Err   error  // optional underlying error
}

// Unwrap returns Err.
func (e *Error) Unwrap() error { return e.Err }

func (e *Error) Error() string {
	if e.Where == "" {
		return e.What
	}
	return fmt.Sprintf("%s: %s", e.Where, e.What)
}
