// Package clients has what the clients of NATS, MQTT and Redis share.
package clients

import (
	"context"

	"golang.org/x/sync/errgroup"

	"felix/latencydemo/driver"
)

// ChecksAtOnce is how many streams are checked at the same time before a trial.
const ChecksAtOnce = 32

// ForEach calls do with 0 to n-1, atOnce at a time. It stops at the first error, or when ctx is done.
func ForEach(ctx context.Context, n, atOnce int, do func(ctx context.Context, i int) error) error {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(atOnce)
	for i := range n {
		g.Go(func() error {
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			return do(ctx, i)
		})
	}
	return g.Wait()
}

// DialAll calls dial n times, driver.MaxDials at once, and stops at the first error or when ctx is done. It returns the
// connections that were opened, also with an error, so that the caller can close them.
func DialAll[C any](ctx context.Context, n int, dial func() (C, error)) ([]C, error) {
	dialled := make([]*C, n)
	err := ForEach(ctx, n, driver.MaxDials(n), func(_ context.Context, i int) error {
		c, err := dial()
		if err == nil {
			dialled[i] = &c
		}
		return err
	})
	var conns []C
	for _, c := range dialled {
		if c != nil {
			conns = append(conns, *c)
		}
	}
	return conns, err
}
