package drive

import (
	"sync/atomic"
	"time"

	"felix/internal/record/finding"
	"felix/internal/small/optional"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/trial/role"
)

// The trial asks for progress 50 times a second, on the processor that also reads the clock for arriving messages. So only
// the clients that have sent or received something since the previous call are visited.

// changeFlags has a flag for each client, which the client sets and the goroutine that asks for progress clears. An atomic
// store costs ten times as much as a load, so both sides look first.
type changeFlags []atomic.Bool

// touch notes that client i has changed. Call it after the change.
func (f changeFlags) touch(i int) {
	if !f[i].Load() {
		f[i].Store(true)
	}
}

// take reports whether client i has changed since the previous call. Call it before reading the client.
func (f changeFlags) take(i int) bool { return f[i].Load() && f[i].Swap(false) }

// sentTotals sums up what the publishers have sent. It is private to the goroutine that asks for progress.
type sentTotals struct {
	byPublisher     []measure.Progress
	messages, bytes int64
}

func (t *sentTotals) refresh(generators []*generator, changed changeFlags) {
	if t.byPublisher == nil {
		t.byPublisher = make([]measure.Progress, len(generators))
	}
	for i, g := range generators {
		if changed.take(i) {
			now, before := g.sender.Progress(), t.byPublisher[i]
			t.messages += now.Measured - before.Measured
			t.bytes += now.Bytes - before.Bytes
			t.byPublisher[i] = now
		}
	}
}

// progressBoard holds the latest progress of all subscribers. Its slices are indexed like Subscribers.subs.
type progressBoard struct {
	changed changeFlags

	// Private to the goroutine that asks for progress.
	latest       []role.SubscriberProgress
	mayHaveDrops []bool    // it has changed since its drop counter was read
	lastDropPoll time.Time // when drop counters were last read
	nextSwept    int       // see sweptPerPoll
}

// sweptPerPoll is how many idle subscribers are asked for their drops each time, in turn. Reading a drop counter costs a
// microsecond. A client drops at a full queue, which means further deliveries, so the sweep is only a safeguard.
const sweptPerPoll = 256

func newProgressBoard(subscribers int) *progressBoard {
	return &progressBoard{
		changed:      make(changeFlags, subscribers),
		latest:       make([]role.SubscriberProgress, subscribers),
		mayHaveDrops: make([]bool, subscribers),
	}
}

// Progress returns a snapshot of every subscription, without Heads. It is valid until the next call. Progress and
// Changes must be called from one goroutine only.
func (s *Subscribers) Progress() role.Progress {
	s.refresh(func(int) {})
	return s.withState(role.Progress{Subs: s.board.latest})
}

// Changes is Progress for a report to another process: it has only the subscriptions that have changed, with their Heads.
func (s *Subscribers) Changes() role.Progress {
	changes := map[int]role.SubscriberProgress{}
	s.refresh(func(i int) {
		p := s.board.latest[i]
		p.Heads = s.subs[i].receiver.Heads()
		changes[i] = p
	})
	return s.withState(role.Progress{Subscribers: len(s.subs), Changed: changes})
}

// withState adds what concerns all subscriptions.
func (s *Subscribers) withState(p role.Progress) role.Progress {
	p.LoginRefused, p.Intruded = s.hooks.loginRefused(), optional.OrZero(s.intruded.Load())
	return withOutages(p, s.cuts, s.hooks.pulse)
}

// refresh brings board.latest up to date, and calls updated for each entry that it has written. The drop counters are read
// only every AskDropsEvery.
func (s *Subscribers) refresh(updated func(i int)) {
	b := s.board
	mayDrop := s.plan.Client.ClientSubQueuePolicy != "block" || s.plan.Sizes.MaxBacklog.Notices
	askForDrops := mayDrop && time.Since(b.lastDropPoll) >= role.AskDropsEvery
	if askForDrops {
		b.lastDropPoll = time.Now()
		for range min(sweptPerPoll, len(s.subs)) {
			b.mayHaveDrops[b.nextSwept] = true
			b.nextSwept = (b.nextSwept + 1) % len(s.subs)
		}
	}
	for i := range b.changed {
		changed := b.changed.take(i)
		if changed {
			b.mayHaveDrops[i] = true
		}
		ask := askForDrops && b.mayHaveDrops[i]
		if ask {
			b.mayHaveDrops[i] = false
		}
		if changed || ask {
			b.latest[i] = s.subs[i].progress(ask)
			updated(i)
		}
	}
}

// progress returns what has arrived so far. Unless askForDrops is true, it reuses the previous
// reading of the drop counter.
func (s *subscriber) progress(askForDrops bool) role.SubscriberProgress {
	received := s.receiver.Progress()
	p := role.SubscriberProgress{
		Warmup:   received.Warmup,
		Measured: received.Measured,
		Bytes:    received.Bytes,
		Passed:   received.Passed,
		Latency:  received.Latency,

		WarmupLatencies: received.WarmupLatencies,
		AllPartitionsAt: s.partitions.oldest(s.keyed),
		Skipped:         s.skips.Missing(),
	}
	if askForDrops {
		s.dropped = s.droppedByClients()
	}
	p.Dropped = int64(s.dropped - s.warmupDropped.Load())
	if err := s.err.Load(); err != nil {
		p.Err, p.ErrCode = (*err).Error(), finding.CodeOf(*err)
	}
	return p
}
