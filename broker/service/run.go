package service

import (
	"context"
	"errors"
	"sync"
)

// Run runs a broker from start to shutdown. It starts the broker, calls onReady (if not nil), and
// serves until ctx is done or the broker fails. Then it drains the broker, giving it time to deliver
// the queued messages, and returns a report of the shutdown.
//
// The drain is cut short when stopNow is closed or receives a value. If stopNow is nil, only the
// setting shutdown_drain_timeout_ms limits the drain.
func Run(ctx context.Context, o Options, onReady func(*Service, Ready), stopNow <-chan struct{}) (Report, error) {
	s, err := New(o)
	if err != nil {
		return Report{}, err
	}
	addrs, err := s.Start(ctx)
	if err != nil {
		return Report{}, err
	}
	if onReady != nil {
		onReady(s, addrs)
	}
	select {
	case <-ctx.Done():
	case <-s.Done():
	}

	drainCtx, cancel := context.WithCancel(context.Background())
	var watcher sync.WaitGroup
	watcher.Go(func() {
		select {
		case <-stopNow:
			cancel()
		case <-drainCtx.Done():
		}
	})
	// Read the error before calling Stop: Stop also makes the broker stop serving, which is not a
	// failure.
	failure := s.Err()
	report, err := s.Stop(drainCtx)
	cancel()
	watcher.Wait()
	return report, errors.Join(failure, err)
}
