package other

import (
	"context"
	"errors"
	"fmt"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/trial/role"
)

// mayDrop reports whether the trial has deliveries that the server may drop.
func (s *runningServer) mayDrop() bool {
	return s.lossless() == runrecord.LosslessNo && !workload.Has(&s.trial.Case, workload.NoDeliveries)
}

// watchDrops begins to listen to a server that tells its drops now and then.
func (s *runningServer) watchDrops(ctx context.Context) error {
	watcher, ok := s.system.(driver.DropWatcher)
	if !ok || !s.mayDrop() {
		return nil
	}
	switch watch, err := watcher.WatchDrops(ctx, &s.trial, s.target); {
	case err == nil:
		s.dropWatch = watch
	case errors.Is(err, driver.ErrUnknown):
		s.dropsUnknown = err
	default:
		return s.prepareError(err)
	}
	return nil
}

// Counters returns the server's number of dropped messages, or nil if the server never drops or does not tell.
func (s *runningServer) Counters(ctx context.Context) (*role.ServerCounts, error) {
	if !s.mayDrop() || s.dropsUnknown != nil {
		return nil, nil
	}
	if s.dropWatch != nil {
		n, age := s.dropWatch.Dropped()
		return &role.ServerCounts{Dropped: n, DroppedAge: age}, nil
	}
	counting, ok := s.system.(driver.DropCounter)
	if !ok {
		return nil, nil
	}
	n, err := counting.Dropped(ctx, &s.trial, s.target)
	if errors.Is(err, driver.ErrUnknown) {
		s.dropsUnknown = err
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("ask the server how much it dropped: %w", err)
	}
	if s.facts != nil && s.facts.DroppedBefore <= n { // a lower count means that the server has restarted
		n -= s.facts.DroppedBefore
	}
	return &role.ServerCounts{Dropped: n}, nil
}
