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
	ready, err := s.Start(ctx)
	if err != nil {
		return Report{}, err
	}
	if onReady != nil {
		onReady(s, ready)
	}
	select {
	case <-ctx.Done():
	case <-s.Done():
	}

	// Read the error before stopping: that also ends the serving, which is not a failure.
	serveErr := s.Err()
	report, stopErr := drain(s, stopNow)
	return report, errors.Join(serveErr, stopErr)
}

// drain calls s.Stop with a context that stopNow cancels. It leaves no goroutine behind.
func drain(s *Service, stopNow <-chan struct{}) (Report, error) {
	ctx, cancel := context.WithCancel(context.Background())
	var watcher sync.WaitGroup
	watcher.Go(func() {
		select {
		case <-stopNow:
			cancel()
		case <-ctx.Done():
		}
	})
	report, err := s.Stop(ctx)
	cancel() // ends the watcher
	watcher.Wait()
	return report, err
}
