package redial

import (
	"context"
	"sync"
	"time"

	"felix/latencydemo/internal/trial/role"
)

// Scout tries new connections for clients that have not failed, although no message gets through. It takes no connection away by
// itself: once a new one has worked, it has the roll called. It is safe for concurrent use, and nil does nothing.
type Scout struct {
	Dial     func(context.Context) error // connects as the clients have, and leaves again
	CallRoll func(context.Context)

	mu     sync.Mutex
	cancel context.CancelFunc // nil unless it is out
	done   chan struct{}
}

// Doubt sends the scout out, or calls it back. Then it returns once no further connection will be ended.
func (s *Scout) Doubt(doubts bool) {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch out := s.cancel != nil; {
	case doubts && !out:
		var ctx context.Context
		ctx, s.cancel = context.WithCancel(context.Background())
		s.done = make(chan struct{})
		go s.run(ctx, s.done)
	case out && !doubts:
		s.cancel()
		<-s.done
		s.cancel = nil
	}
}

// run goes on after a call, because the old connections may have answered for a server that is about to go.
func (s *Scout) run(ctx context.Context, done chan<- struct{}) {
	const shareOfOutage, longest = 10, 5 * time.Second
	defer close(done)
	for since := time.Now(); ; {
		if role.Sleep(ctx, max(pauseAfter(since), scoutPause)); ctx.Err() != nil {
			return
		}
		if s.Dial(ctx) == nil {
			s.CallRoll(ctx)
			role.Sleep(ctx, min(time.Since(since)/shareOfOutage, longest))
		}
	}
}

// scoutPause lets clients that have failed come back first, which mostly ends the outage.
const scoutPause = 50 * time.Millisecond
