package redis

import (
	"context"

	"felix/latencydemo/driver"
)

// Crowd leaves out the connection with which Subscribers checks the server, so that each client connects once.
func (r pubSub) Crowd(ctx context.Context, t *driver.Trial, s *driver.Server) (driver.Crowd, error) {
	unchecked := func(_ context.Context, t *driver.Trial, s *driver.Server) (driver.Subscribers, error) {
		return &subscribers{trial: t, server: s}, nil
	}
	return driver.PlainCrowd{Publishers: r.Publishers, Subscribers: unchecked}.Crowd(ctx, t, s)
}
