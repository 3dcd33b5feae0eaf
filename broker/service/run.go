package service

import (
	"context"
	"errors"
	"sync"
)

// Run runs a broker from start to stop. It starts the broker, calls ready once unless that is nil,
// and serves until ctx ends or the broker fails. Then it drains the broker and returns the report.
//
// The drain ends early when hard is closed or delivers a value. If hard is nil, only the setting
// shutdown_drain_timeout_ms limits the drain.
func Run(ctx context.Context, o Options, ready func(*Service, Ready), hard <-chan struct{}) (Report, error) {
	s, err := New(o)
	if err != nil {
		return Report{}, err
	}
	r, err := s.Start(ctx)
	if err != nil {
		return Report{}, err
	}
	if ready != nil {
		ready(s, r)
	}
	select {
	case <-ctx.Done():
	case <-s.Done():
	}

	drainCtx, cancel := context.WithCancel(context.Background())
	var watcher sync.WaitGroup
	watcher.Go(func() {
		select {
		case <-hard:
			cancel()
		case <-drainCtx.Done():
		}
	})
	// Read before Stop, because Stop itself ends the serving, and that is not a failure.
	failure := s.Err()
	report, err := s.Stop(drainCtx)
	cancel()
	watcher.Wait()
	return report, errors.Join(failure, err)
}
