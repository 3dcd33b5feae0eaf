package broker

import (
	"runtime"
	"sync"
	"sync/atomic"
)

// A shard is a goroutine with a dedicated thread that does the delivery work for a fixed set of
// streams (see Config.CoreShards). It offers each publish to the stream's subscriptions. It also runs
// those subscriptions' feeder steps, which move messages from a subscription's queue to its writer.
//
// One goroutine does both jobs, because waking a goroutine that is locked to another thread takes
// 34 to 75 us. A shard must never block: a publish that has to wait for room is set aside, and QUIC
// writes that may block are left to other goroutines.
type shard struct {
	index  int
	broker *Broker
	queue  *workQueue // queued publishes of the shard's streams

	wakeup   chan struct{} // holds a value if the shard must look for work before it sleeps
	quit     chan struct{} // closed by stopShards
	quitOnce sync.Once     // stopShards may be called more than once
	done     chan struct{} // closed when run returns

	mu     sync.Mutex
	due    []*subscription            // subscriptions that need a feeder step
	isDue  map[*subscription]struct{} // the elements of due, to avoid duplicates
	anyDue atomic.Bool                // whether due is non-empty; read without the lock

	spare []*subscription // an empty slice that becomes the next due; only run's goroutine uses it
}

func newShard(b *Broker, index int, q *workQueue) *shard {
	return &shard{
		index:  index,
		broker: b,
		queue:  q,
		wakeup: make(chan struct{}, 1),
		quit:   make(chan struct{}),
		done:   make(chan struct{}),
		isDue:  make(map[*subscription]struct{}),
	}
}

// startShards starts Config.CoreShards shards, unless they are already running. The caller holds
// the broker's lock.
func (b *Broker) startShards() {
	if b.cfg.CoreShards == 0 || b.shards != nil {
		return
	}
	cpus := allowedCPUs()
	for i, q := range b.ingress.queues { // one queue per shard
		s := newShard(b, i, q)
		q.shard = s
		b.shards = append(b.shards, s)
	}
	for _, s := range b.shards {
		go s.run(cpus)
	}
}

// stopShards stops the shards and waits for them. They must have no work left.
func (b *Broker) stopShards() {
	b.mu.Lock()
	shards := b.shards
	b.mu.Unlock()
	for _, s := range shards {
		s.quitOnce.Do(func() { close(s.quit) })
	}
	for _, s := range shards {
		<-s.done
	}
}

// run is the shard's goroutine. It alternates between feeder steps and publishes, and sleeps when
// it has neither.
func (s *shard) run(cpus []int) {
	defer close(s.done)
	// The goroutine never unlocks its thread. So the thread ends with the goroutine, and no other
	// goroutine runs on a pinned thread.
	runtime.LockOSThread()
	if err := pin(cpus, s.index); err != nil {
		s.broker.cfg.Logger.Warn("core shard is not pinned", "shard", s.index, "cause", err)
	}

	woken := true // this is the first pass after a wake-up, which the statistics count
	for {
		fed := s.runDueFeeders()
		published := s.broker.ingress.shardStep(s.queue, woken) // one publish at most
		if fed || published {
			woken = false
			continue
		}
		select {
		case <-s.wakeup:
			woken = true
		case <-s.quit:
			return
		}
	}
}

// runDueFeeders runs the feeder steps that have been requested, and reports whether there were any.
func (s *shard) runDueFeeders() bool {
	if !s.anyDue.Load() {
		return false
	}
	due := s.takeDue()
	for i, sub := range due {
		s.callHook(stepFeeder, sub.stream.id)
		sub.feederStep()
		due[i] = nil // the slice is reused, and must not keep the subscription in memory
	}
	s.spare = due[:0]
	return len(due) > 0
}

// takeDue removes and returns the subscriptions that need a feeder step.
func (s *shard) takeDue() []*subscription {
	s.mu.Lock()
	defer s.mu.Unlock()
	due := s.due
	s.due = s.spare
	s.anyDue.Store(false)
	clear(s.isDue)
	return due
}

// requestStep makes the shard run a feeder step of the subscription. Repeated requests before the
// step runs are merged.
func (s *shard) requestStep(sub *subscription) {
	s.mu.Lock()
	if _, already := s.isDue[sub]; !already {
		s.isDue[sub] = struct{}{}
		s.due = append(s.due, sub)
		s.anyDue.Store(true)
	}
	s.mu.Unlock()
	s.wake()
}

// wake makes the shard look for work, now or after its current step. It does not block.
func (s *shard) wake() {
	select {
	case s.wakeup <- struct{}{}:
	default:
	}
}

// A stepHook is set by tests. A shard calls it before each step, with the stream's id and the
// shard's index.
type stepHook func(kind stepKind, stream uint64, shard int)

// A stepKind says which kind of work follows.
type stepKind uint8

const (
	stepPublish stepKind = iota
	stepFeeder
)

// callHook calls the stepHook, if a test has set one.
func (s *shard) callHook(kind stepKind, stream uint64) {
	if hook := s.broker.onStep.Load(); hook != nil {
		(*hook)(kind, stream, s.index)
	}
}
