package client

import "context"

// ctxMutex is a mutex whose waiters can give up when their context is done. It is a channel of
// capacity 1: a send locks it, and a receive unlocks it. Create one with newCtxMutex.
type ctxMutex chan struct{}

func newCtxMutex() ctxMutex { return make(ctxMutex, 1) }

// lock blocks until it holds the mutex. If ctx is done first, it returns ctx's error.
func (m ctxMutex) lock(ctx context.Context) error {
	select {
	case m <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// unlock releases the mutex. It need not be called by the goroutine that locked it.
func (m ctxMutex) unlock() { <-m }
