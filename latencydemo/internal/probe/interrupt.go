package probe

import (
	"context"
	"time"
)

// Reads and writes on a stream take no context, only deadlines. This file lets a context end them.

// interruptWhenDone makes blocked reads or writes fail once ctx is done, by moving their deadline into the past. The caller
// must call stop exactly once, to stop watching ctx and clear the deadline.
func interruptWhenDone(ctx context.Context, setDeadline func(time.Time) error) (stop func()) {
	interrupted := make(chan struct{})
	unregister := context.AfterFunc(ctx, func() {
		longAgo := time.Unix(1, 0)
		_ = setDeadline(longAgo) // fails only if the stream is already closed
		close(interrupted)
	})
	return func() {
		if callbackStarted := !unregister(); callbackStarted {
			<-interrupted // wait for the callback, so that it cannot set the deadline after it is cleared
		}
		_ = setDeadline(time.Time{})
	}
}

// interrupter is a cached interruptWhenDone. Most callers pass the same context on every call, so the interrupter keeps
// watching a context until it is given a different one. It is not safe for concurrent use.
type interrupter struct {
	setDeadline func(time.Time) error
	done        <-chan struct{} // Done channel of the watched context, or nil
	stop        func()          // result of interruptWhenDone; nil if no context is watched
}

// watch starts watching ctx instead of the previous context.
func (i *interrupter) watch(ctx context.Context) {
	if ctx.Done() == i.done {
		return
	}
	i.unwatch()
	if ctx.Done() != nil { // a nil channel means that ctx can never be cancelled
		i.done = ctx.Done()
		i.stop = interruptWhenDone(ctx, i.setDeadline)
	}
}

// unwatch stops watching the current context, if any, and clears the deadline.
func (i *interrupter) unwatch() {
	if i.stop != nil {
		i.stop()
	}
	i.done = nil
	i.stop = nil
}
