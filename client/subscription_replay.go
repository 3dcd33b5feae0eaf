package client

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"felix/internal/felix/lag"
	"felix/internal/felix/wire"
)

// A replayPace tells the broker how far the application has come in a replay, and whether the queue has room (wire.ReplayProgress).
// The broker sends only a window ahead of that, and keeps the rest. So the client's queue can take all that arrives, and
// nothing waits in the window of the connection.
type replayPace struct {
	taken, waitedAt, accepted, messages atomic.Uint64
	due                                 chan struct{} // asks for a report
	ctx                                 context.Context
	end                                 context.CancelCauseFunc

	step uint64 // the progress that is worth a report

	// Guarded by Subscription.mu.
	arrived    uint64    // the account.cost of the newest frame
	reported   uint64    // taken plus accepted when a report was last asked for
	reportedAt time.Time // when that was
}

// repeatProgress is how often a report is repeated, in case that its control stream has failed.
const repeatProgress = time.Second

// replayWindow returns how far a replay may be ahead of the application. It grows with the window of the connection,
// which a long path needs to be large.
func (e *eventConn) replayWindow() uint64 {
	const least, ofConnWindow = 4 << 20, 16
	return uint64(min(max(least, e.quicConn.ReceiveWindow()/ofConnWindow), maxBytesAhead/4))
}

// replayRoom returns how many bytes a replay may queue while its application pauses, if SubQueueCapacity is less. The replays of a
// connection share as much as its window would hold for them.
func (e *eventConn) replayRoom() int {
	const leastShares = 4
	return int(min(e.quicConn.ReceiveWindow()/max(leastShares, e.replays.Load()), maxBytesAhead/4))
}

func replayCost(payloads [][]byte) uint64 {
	var bytes uint64
	for _, p := range payloads {
		bytes += uint64(len(p))
	}
	return wire.ReplayCost(uint64(len(payloads)), bytes)
}

// startPace reports on the replay of source.
func startPace(source *eventStream) *replayPace {
	const reportsPerWindow = 4
	p := &replayPace{due: make(chan struct{}, 1), step: source.conn.replayWindow() / reportsPerWindow}
	p.ctx, p.end = context.WithCancelCause(context.Background())
	go p.report(source)
	return p
}

// report runs until the pace or the connection of source ends.
func (p *replayPace) report(source *eventStream) {
	repeat := time.NewTicker(repeatProgress)
	defer repeat.Stop()
	source.conn.replays.Add(1)
	defer source.conn.replays.Add(-1)
	for refusals := 0; ; {
		select {
		case <-p.due:
		case <-repeat.C:
		case <-p.ctx.Done():
			return
		case <-source.conn.quicConn.Context().Done():
			return
		}
		progress := wire.ReplayProgress{
			SubscriptionID: source.id, Taken: p.taken.Load(), WaitedAt: p.waitedAt.Load(), Accepted: p.accepted.Load(), Messages: p.messages.Load(),
		}
		err := source.conn.tell(p.ctx, progress)
		if !errors.Is(err, ErrAuth) {
			refusals = 0
		} else if refusals++; !source.conn.client.awaitsToken(err, refusals) { // the replay would stand still for ever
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

// took records that Next returns a span. The caller holds Subscription.mu.
func (p *replayPace) took(sp span) {
	p.taken.Store(sp.cost)
	p.messages.Add(sp.messages)
	p.reportIfDue()
}

// reportIfDue asks for a report after a step of progress, and often enough for the broker to see a trend in less.
func (p *replayPace) reportIfDue() {
	progress := p.taken.Load() + p.accepted.Load()
	if progress != p.reported && (progress-p.reported >= p.step || time.Since(p.reportedAt) >= lag.SampleEvery/2) {
		p.reported, p.reportedAt = progress, time.Now()
		wake(p.due)
	}
}

// reportWait records that Next has run out of messages. The caller holds s.nextMu.
func (s *Subscription) reportWait() {
	if s.behind.Load() {
		s.behind.Store(false)
	}
	switch p := s.pace; {
	case p == nil:
	case p.ctx.Err() != nil:
		s.pace = nil
	case p.taken.Load() > p.waitedAt.Load():
		p.waitedAt.Store(p.taken.Load())
		wake(p.due)
	}
}

// A replayState keeps a dropping policy from a subscription that is catching up. It is guarded by Subscription.mu.
type replayState struct {
	active     bool        // the queue takes frames beyond its capacity
	pace       *replayPace // of the stream that is being read; nil unless the broker waits for it
	backlogEnd uint64      // the offset after the messages that a handover has found waiting
	roomBytes  int         // frameQueue.bytes when the queue last had room
	trend      lag.Trend   // without a pace
	began      time.Time   // of the trend's clock

	// An application that is slower than its stream gives up the replay. Under either policy its frames then give way to newer
	// ones, because they are old, and each may join many batches.
	overtakenAt uint64 // the offset after them, in the stream that is being read
	staleFrames uint64 // frameQueue.popped once they have left the queue
}

// beginReplay notes what a new event stream replays. Frames of an earlier replay may still be queued.
func (s *Subscription) beginReplay(source *eventStream) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := &s.replay
	*r = replayState{
		active: r.active || source.replayed > 0, pace: source.pace, roomBytes: r.roomBytes, began: time.Now(), staleFrames: r.staleFrames,
	}
}

// spareBacklog takes the messages below an offset for a replay, because they have waited for a handover and now come at once.
func (s *Subscription) spareBacklog(end uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := &s.replay
	if r.backlogEnd = end; !r.active && s.account.next < end {
		r.active, r.trend, r.began = true, lag.Trend{}, time.Now()
	}
}

// endPacedReplay takes the broker's word that the replay is over.
func (s *Subscription) endPacedReplay(n wire.EventNotice) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.replay.pace.end(nil)
	s.replay.active, s.replay.pace = n.Offset < s.replay.backlogEnd, nil
	if n.OvertakenAt > 0 && s.queue != nil {
		s.giveUpReplay(n.OvertakenAt)
	}
}

// giveUpReplay makes the queued frames stale, and those below an offset that are still to come. The caller holds s.mu.
func (s *Subscription) giveUpReplay(overtakenAt uint64) {
	s.replay = replayState{overtakenAt: overtakenAt, staleFrames: s.queue.pushed()}
}

// sparesReplay reports whether the queue takes ev beyond its capacity, because the subscription has not caught up. The
// broker says when a paced replay is over. Any other lasts until the application has emptied the queue after it, or proves
// too slow for that. The caller is readLoop, and holds s.mu.
func (s *Subscription) sparesReplay(ev *Events) bool {
	r, source := &s.replay, s.source.Load()
	switch read := s.stats.DeliveredMsgs; {
	case r.pace != nil:
		r.pace.arrived = s.account.cost
	case ev.BaseOffset < r.backlogEnd:
		s.behind.Store(true)
	case ev.BaseOffset < source.first.Offset+source.replayed:
	case s.queue.frames.Len() == 0 && !s.behind.Load():
		r.active = false
	case r.trend.TooSlow(time.Since(r.began), read+s.stats.QueuedMsgs, read):
		s.giveUpReplay(ev.BaseOffset)
	}
	s.noteRoom()
	return r.active && s.queue.bytes < r.roomBytes+maxBytesAhead
}

// noteRoom lets the broker send more of a replay if the queue has room. The caller holds s.mu.
func (s *Subscription) noteRoom() {
	q, r := s.queue, &s.replay
	if r.pace != nil && (q.places() < q.capacity || q.bytes < s.source.Load().conn.replayRoom()) {
		r.roomBytes = q.bytes
		r.pace.accepted.Store(r.pace.arrived)
		r.pace.reportIfDue()
	}
}

// frontIsStale reports whether the oldest frame is of a replay that was given up. The caller holds s.mu.
func (s *Subscription) frontIsStale() bool { return s.queue.popped < s.replay.staleFrames }
