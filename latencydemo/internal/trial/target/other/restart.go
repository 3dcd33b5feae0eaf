package other

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"felix/latencydemo/internal/trial/role"
)

// watch calls s.onExit when the present process of the server exits, unless that is our doing.
func (s *serverProcess) watch() {
	killed, exited := new(atomic.Bool), s.kept.Exited
	s.killed = killed
	go func() {
		if <-exited; !killed.Load() && !s.stopping.Load() {
			s.onExit(fmt.Errorf("the server ended: %s", s.howEnded()))
		}
	}()
}

// Restart implements role.Restarter. The server gets the same command, ports, files and containers again.
func (s *serverProcess) Restart(ctx context.Context, down time.Duration) error {
	s.process.HandOver()
	s.killed.Store(true)
	if s.owner.Used() {
		s.owner.KillMonitored(ctx)
	}
	s.kept.Kill()
	if s.owner.Used() {
		if err := s.owner.Kill(ctx, s.containers); err != nil {
			return fmt.Errorf("the kill has missed the server: %w", err)
		}
	}
	if left := s.leftOver(); left != "" {
		return fmt.Errorf("the kill has missed the server: %s", left)
	}
	if role.Sleep(ctx, down); ctx.Err() != nil {
		return ctx.Err()
	}
	err := s.launch()
	if err == nil {
		err = s.waitUntilReady(ctx)
	}
	if err != nil {
		return fmt.Errorf("start the server again: %w", err)
	}
	s.restarted = true
	s.watch()
	return nil
}
