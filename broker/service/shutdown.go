package service

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"

	"felix/broker"
)

// Report describes how a broker stopped. Before stopping, a broker drains: it tries to deliver all the
// messages that it has accepted.
type Report struct {
	// Drained is true if nothing was discarded: all accepted messages were written.
	Drained bool `json:"drained"`
	// DiscardedOnClose counts the deliveries that were discarded at the end of the drain. A
	// delivery is one message for one subscription.
	DiscardedOnClose uint64        `json:"discarded_on_close"`
	Took             time.Duration `json:"took_ns"`
	Broker           broker.Stats  `json:"broker"` // statistics after the stop
}

// Stop drains the broker and closes it. The broker stops accepting connections, fans out the publishes
// already read, flushes all queues and ends the subscribers' streams. If this takes longer than
// shutdown_drain_timeout_ms, or if ctx is done first, the remaining messages are discarded and counted
// in the Report.
//
// Stop returns once everything that the service started has ended. Meanwhile /ready returns 503. A
// second call waits for the first, and cuts the drain short if its own ctx is done.
func (s *Service) Stop(ctx context.Context) (Report, error) {
	s.mu.Lock()
	s.used = true
	started := s.listener != nil
	s.mu.Unlock()

	unhook := context.AfterFunc(ctx, s.cancelDrain)
	defer unhook()
	s.stopOnce.Do(func() {
		if started {
			s.report, s.stopErr = s.drainAndClose()
		} else {
			s.stopErr = s.broker.Close()
			close(s.served) // there is no serve goroutine to do it
		}
	})
	return s.report, s.stopErr
}

// drainAndClose does the work of Stop for a service that was started.
func (s *Service) drainAndClose() (Report, error) {
	began := time.Now()
	s.ready.Store(false)

	// A timeout of 0 is allowed: the context has then ended already, and everything queued is
	// discarded.
	ctx, cancel := context.WithTimeout(s.drainCtx, milliseconds(s.opts.Broker.ShutdownDrainTimeout))
	defer cancel()
	discarded, err := s.broker.Shutdown(ctx)
	report := Report{DiscardedOnClose: discarded, Drained: err == nil && discarded == 0}
	cutShort := errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)
	if cutShort {
		err = nil // report.Drained already says that the drain was not complete
	}

	err = errors.Join(err, s.broker.Close())
	<-s.served
	report.Broker = s.broker.Stats()
	if closeErr := s.listener.Close(); closeErr != nil && !errors.Is(closeErr, net.ErrClosed) {
		err = errors.Join(err, closeErr)
	}
	if s.restoreLimit != nil {
		s.restoreLimit()
	}

	// The admin server stops last, so that /stats can be read during the drain.
	err = errors.Join(err, s.admin.stop(s.drainCtx))
	report.Took = time.Since(began)
	return report, err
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
