package trial

import (
	"context"
	"fmt"

	"felix/internal/runrecord"
	"felix/latencydemo/internal/system"
)

// runningServer is a running server of an otherSystem. Its resource usage is known only through the kernel.
type runningServer struct {
	*otherSystem
	target  *system.Server // how clients reach it
	process watchedProcess // measures its CPU time and memory
}

// mark starts measuring the server's resource usage at the end of the warm-up.
func (s *runningServer) mark(context.Context, int64) error {
	s.process.mark()
	return nil
}

// counters asks the server for its number of dropped messages. It returns nil if the server never drops or does not count drops.
func (s *runningServer) counters(ctx context.Context) (*serverCounts, error) {
	counting, ok := s.system.(system.DropCounter)
	if !ok || s.lossless() != runrecord.LosslessNo {
		return nil, nil
	}
	n, err := counting.Dropped(ctx, &s.trial, s.target)
	if err != nil {
		return nil, fmt.Errorf("ask the server how much it dropped: %w", err)
	}
	return &serverCounts{Dropped: n}, nil
}

// stop returns the server's counters and resource usage. The server itself keeps running.
func (s *runningServer) stop(ctx context.Context) (*roleResult, error) {
	counts, err := s.counters(ctx)
	const noHint = ""
	return &roleResult{Server: counts, Process: s.process.result(noHint)}, err
}
