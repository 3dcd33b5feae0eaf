package drive

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"felix/latencydemo/driver"
	"felix/latencydemo/internal/measure/stamped"
)

// replyLoop is the driver.Publisher of a closed loop, in which a request takes up a place of --inflight until its replies are back.
//
// An overdue request gives up its place if a later one has been answered. If nothing comes back at all, single requests make room
// for probes, at the pace of a lead's. Those cease at the idle timeout, so that a dead server still stalls the run. None of this
// calls a reply lost, which is for the drain and the ledger to say.
type replyLoop struct {
	driver.Publisher
	generator    *generator
	idleTimeout  time.Duration
	keepsProbing bool // beyond the idle timeout, because the run waits for the end of an outage

	mu       sync.Mutex
	received []reply

	changed chan struct{} // signals a reply, or a tick
	ticking atomic.Bool   // a tick is to come

	// Owned by the generator. Times are those of its clock.
	phase           stamped.Phase
	sent            int
	open            []request     // those that take up a place, oldest first
	newestAnswered  int64         // when the newest request that has all its replies was sent
	latest, longest time.Duration // of the round trips
	silentSince     int64
	probeAt         time.Duration // the silence at which the next probe is due; 0 before the first
}

type requestID struct {
	phase  stamped.Phase
	stream uint32
	seq    uint64
}

type request struct {
	id      requestID
	sentAt  int64
	missing int // replies
}

type reply struct {
	to         requestID
	sentAt, at int64
}

func newReplyLoop(g *generator, idleTimeout time.Duration) *replyLoop {
	return &replyLoop{Publisher: g.pub, generator: g, idleTimeout: idleTimeout, changed: make(chan struct{}, 1)}
}

// receive takes a reply that has not arrived before. Any goroutine may call it.
func (l *replyLoop) receive(s stamped.Stamp, now int64) {
	l.mu.Lock()
	l.received = append(l.received, reply{to: requestID{s.Phase, s.Stream, s.Seq}, sentAt: s.Sent, at: now})
	l.mu.Unlock()
	signal(l.changed)
}

func (l *replyLoop) PublishFunc(ctx context.Context, stream int, sizes []int, fill func([][]byte), acks driver.Acks) (driver.Ack, error) {
	ack, err := l.Publisher.PublishFunc(ctx, stream, sizes, fill, acks)
	if err != nil {
		return nil, err
	}
	b := &l.generator.current.stamped
	if b.Phase != l.phase {
		l.phase, l.open, l.probeAt = b.Phase, nil, 0
	}
	if isProbe := l.probeAt > 0; len(l.open) == 0 && !isProbe {
		l.silentSince = b.Sent
	}
	id := requestID{b.Phase, b.Stream, b.FirstSeq}
	l.open = append(l.open, request{id: id, sentAt: b.Sent, missing: l.generator.plan.Fanout})
	l.sent++
	return &roundTrip{Ack: ack, loop: l, id: id, number: l.sent}, nil
}

// collect frees the places of the requests that have been answered.
func (l *replyLoop) collect() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, r := range l.received {
		l.latest = time.Duration(r.at - r.sentAt)
		l.longest = max(l.longest, l.latest)
		if i := l.find(r.to); i >= 0 {
			if l.open[i].missing--; l.open[i].missing > 0 {
				continue
			}
			l.newestAnswered = max(l.newestAnswered, l.open[i].sentAt)
			l.free(i)
		}
		l.silentSince, l.probeAt = max(l.silentSince, r.at), 0
	}
	l.received = l.received[:0]
}

func (l *replyLoop) find(id requestID) int {
	return slices.IndexFunc(l.open, func(r request) bool { return r.id == id })
}

// free removes an open request. It moves the older ones, which are few, and keeps the array of a lone one.
func (l *replyLoop) free(i int) {
	if i == len(l.open)-1 {
		l.open = l.open[:i]
		return
	}
	copy(l.open[1:], l.open[:i])
	l.open = l.open[1:]
}

// patience returns the time after which a request is overdue. One long stall must not raise it to the idle timeout for good.
func (l *replyLoop) patience() time.Duration {
	c := l.generator.plan
	work := c.Slow.LongestTime() * time.Duration(c.Inflight*c.AllPublishers()) // the warm-up has shown none of it
	return max(firstProbe+work, 2*l.latest, min(2*l.longest, l.idleTimeout/2))
}

// giveUpOldest frees the place of the oldest open request if the time for that has come, and reports whether it has.
func (l *replyLoop) giveUpOldest(waitBegan int64) bool {
	now, oldest, patience := l.generator.clock.Now(), l.open[0], l.patience()
	switch silence := time.Duration(now - l.silentSince); {
	case time.Duration(now-oldest.sentAt) < patience:
		return false
	case oldest.sentAt < l.newestAnswered, l.generator.settling && silence >= patience:
	case time.Duration(now-waitBegan) < leadTick: // the replies may follow an ack that was late itself
		return false
	case silence >= max(l.probeAt, patience) && (silence < l.idleTimeout || l.keepsProbing):
		l.probeAt = silence + min(silence, maxProbePause)
	default:
		return false
	}
	l.free(0)
	return true
}

// tick makes sure that a wait ends within firstProbe. A timer for each request would add to every round trip.
func (l *replyLoop) tick() {
	if l.ticking.CompareAndSwap(false, true) {
		overdueIn := firstProbe - time.Duration(l.generator.clock.Now()-l.open[0].sentAt)
		time.AfterFunc(max(leadTick, overdueIn), func() {
			l.ticking.Store(false)
			signal(l.changed)
		})
	}
}

// roundTrip is the Ack of a request. It waits for a free place and not for its own replies, so that a slow member of a group
// takes up only one place of --inflight.
type roundTrip struct {
	driver.Ack
	loop   *replyLoop
	id     requestID
	number int // among the requests of its publisher, from 1
	waited bool
}

func (t *roundTrip) done() bool {
	t.loop.collect()
	return t.loop.sent-len(t.loop.open) >= t.number
}

// At stays the time of the server's ack, but tells it only when Wait would not block.
func (t *roundTrip) At() time.Time {
	if t.waited || t.done() {
		return t.Ack.At()
	}
	return time.Time{}
}

// Wait stops waiting for the replies at the end of the phase.
func (t *roundTrip) Wait(ctx context.Context) error {
	l := t.loop
	t.waited = true
	if err := t.Ack.Wait(ctx); err != nil {
		if i := l.find(t.id); i >= 0 {
			l.free(i)
		}
		return err
	}
	began := l.generator.clock.Now()
	for !t.done() && !l.generator.stop.Load() && ctx.Err() == nil {
		if l.giveUpOldest(began) {
			continue
		}
		l.tick()
		select {
		case <-l.changed:
		case <-l.generator.wake:
		case <-ctx.Done():
		}
	}
	return nil
}
