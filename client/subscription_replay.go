package client

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"felix/internal/felix/wire"
)

// A replayPace tells the broker how far the application has come in a replay (wire.ReplayProgress). The broker sends
// only a window ahead of that, and leaves the rest in its ring. So the client's queue can take all that arrives, and
// nothing waits in the window of the connection.
type replayPace struct {
	taken, waitedAt atomic.Uint64
	due             chan struct{} // asks for a report
	ctx             context.Context
	end             context.CancelCauseFunc

	step     uint64 // the progress that is worth a report
	reported uint64 // taken when a report was last asked for; belongs to Next
}

// repeatProgress is how often a report is repeated, in case that its control stream has failed.
const repeatProgress = time.Second

// replayWindow returns how far a replay may be ahead of the application. It grows with the window of the connection,
// which a long path needs to be large.
func (e *eventConn) replayWindow() uint64 {
	const least, ofConnWindow = 4 << 20, 16
	return uint64(min(max(least, e.quicConn.ReceiveWindow()/ofConnWindow), maxBytesAhead/4))
}

func replayCost(payloads [][]byte) uint64 {
	var bytes uint64
	for _, p := range payloads {
		bytes += uint64(len(p))
	}
	return wire.ReplayCost(uint64(len(payloads)), bytes)
}

// startPace reports on the replay of source, until the pace or the connection ends.
func startPace(source *eventStream) *replayPace {
	const reportsPerWindow = 4
	p := &replayPace{due: make(chan struct{}, 1), step: source.conn.replayWindow() / reportsPerWindow}
	p.ctx, p.end = context.WithCancelCause(source.conn.quicConn.Context())
	go p.report(source)
	return p
}

func (p *replayPace) report(source *eventStream) {
	repeat := time.NewTicker(repeatProgress)
	defer repeat.Stop()
	for {
		select {
		case <-p.due:
		case <-repeat.C:
		case <-p.ctx.Done():
			return
		}
		progress := wire.ReplayProgress{SubscriptionID: source.id, Taken: p.taken.Load(), WaitedAt: p.waitedAt.Load()}
		if err := source.conn.tell(p.ctx, progress); errors.Is(err, ErrAuth) { // the replay would stand still for ever
			p.end(err)
			source.cancel()
		}
	}
}

// failure returns the error for which the pace has cancelled its event stream, if any. p may be nil.
func (p *replayPace) failure() error {
	if p != nil && errors.Is(context.Cause(p.ctx), ErrAuth) {
		return context.Cause(p.ctx)
	}
	return nil
}

// took records that Next has come to an account.cost.
func (p *replayPace) took(cost uint64) {
	p.taken.Store(cost)
	if cost-p.reported >= p.step {
		p.reported = cost
		wake(p.due)
	}
}

// reportWait records that Next has run out of messages. The caller holds s.nextMu.
func (s *Subscription) reportWait() {
	switch p := s.pace; {
	case p == nil:
	case p.ctx.Err() != nil:
		s.pace = nil
	case p.taken.Load() > p.waitedAt.Load():
		p.reported = p.taken.Load()
		p.waitedAt.Store(p.reported)
		wake(p.due)
	}
}

// sparesReplay reports whether the queue takes ev beyond its capacity, because the subscription has not caught up. The
// broker says when a paced replay has. Any other lasts until the application has emptied the queue after it. The caller
// is readLoop, and holds s.mu.
func (s *Subscription) sparesReplay(ev *Events) bool {
	source := s.source.Load()
	if !s.account.paced && ev.BaseOffset >= source.first.Offset+source.replayed && s.queue.frames.Len() == 0 {
		s.replaying = false
	}
	return s.replaying && s.queue.bytes < maxBytesAhead
}
