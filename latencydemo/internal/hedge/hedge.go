// Package hedge makes overlapping attempts, so that one that a silent server never answers does not hold up the next. Unlike a
// short timeout, that leaves a slow server all the time that it needs.
package hedge

import (
	"context"
	"time"
)

// Attempts are ways to get one value.
type Attempts[T any] struct {
	Count   int           // at least 1
	Stagger time.Duration // how long an attempt runs before the next begins beside it
	// Try makes attempt number i. Its context ends when First returns.
	Try func(ctx context.Context, i int) (T, error)
	// Discard gets the values that come too late, possibly after First has returned.
	Discard func(T)
}

type outcome[T any] struct {
	attempt int
	value   T
	err     error
}

// First returns the first value, or the last error if every attempt fails. If the newest attempt fails, the next begins at once.
func (a Attempts[T]) First(ctx context.Context) (none T, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	outcomes := make(chan outcome[T])
	next := time.NewTimer(0)
	defer next.Stop()
	for begun, failed := 0, 0; failed < a.Count; {
		select {
		case <-next.C:
			if begun < a.Count {
				go a.run(ctx, begun, outcomes)
				begun++
				next.Reset(a.Stagger)
			}
		case o := <-outcomes:
			if o.err == nil {
				return o.value, nil
			}
			if failed, err = failed+1, o.err; o.attempt == begun-1 {
				next.Reset(0)
			}
		case <-ctx.Done():
			return none, context.Cause(ctx)
		}
	}
	return none, err
}

func (a Attempts[T]) run(ctx context.Context, i int, outcomes chan<- outcome[T]) {
	value, err := a.Try(ctx, i)
	select {
	case outcomes <- outcome[T]{i, value, err}:
	case <-ctx.Done():
		if err == nil {
			a.Discard(value)
		}
	}
}
