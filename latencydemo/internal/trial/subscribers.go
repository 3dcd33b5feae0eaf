package trial

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"felix/internal/transport"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/system"
)

// subscribers runs all subscriptions of the case in one process.
type subscribers struct {
	plan    *Plan
	system  system.Subscribers
	monitor *transport.Monitor
	subs    []*subscriber
	tracer  *measure.Tracer // nil: nothing is traced
	wg      sync.WaitGroup
	cancel  context.CancelFunc // ends every read

	askedForDrops time.Time // when progress last asked the subscriptions how much they dropped
}

type subscriber struct {
	subscription system.Subscription
	receiver     *measure.Receiver
	hold         *hold                 // slows the reading on purpose; nil: the subscriber reads as fast as it can
	dropped      uint64                // what the client's own queue had dropped when progress last asked
	err          atomic.Pointer[error] // why the subscription ended, unless stop ended it

	// From the warm-up, which does not count. progress may read warmupDropped while mark sets it.
	warmupWakeups transport.Wakeups
	warmupDropped atomic.Uint64
}

// openSubscribers connects and makes all subscriptions, as many for each stream as the case's fanout says. tag marks the
// messages of this trial.
func openSubscribers(ctx context.Context, p *Plan, a *access, tag uint32, clock *measure.Clock) (_ *subscribers, err error) {
	s := &subscribers{plan: p, monitor: transport.NewMonitor(p.Sizes.ConnStats)}
	if s.tracer, err = p.newTracer(tag); err != nil {
		return nil, err
	}
	if s.system, err = connectSubscribers(ctx, p, a, s.monitor, subscriberTrace(s.tracer, clock)); err != nil {
		return nil, err
	}
	reads, cancel := context.WithCancel(context.WithoutCancel(ctx))
	s.cancel = cancel
	defer func() {
		if err != nil {
			cancel()
			err = errors.Join(err, s.system.Close(ctx))
		}
	}()
	var fillers []*measure.Filler // what the messages must contain
	for _, size := range p.Case.PayloadSizes() {
		fillers = append(fillers, measure.NewFiller(p.Sizes.Seed, size))
	}
	for stream := range p.Case.AllStreams() {
		for i := range p.Case.Fanout {
			sub, err := s.system.Subscribe(ctx, stream, i)
			if err != nil {
				return nil, fmt.Errorf("subscriber %d.%d: %w", stream, i, err)
			}
			one := &subscriber{subscription: sub, hold: newHold(&p.Case, stream, i)}
			id, _ := one.names()
			one.receiver, err = measure.NewReceiver(measure.ReceiverConfig{
				ID: fmt.Sprintf("%d.%d", stream, i), Tag: tag, Stream: uint16(stream), Publishers: p.Case.AllPublishers(),
				OrderPromised: p.Case.OrderPromised(), PayloadLen: p.Case.MessageBytes(), Fillers: fillers,
				Tracer: s.tracer, Subscription: id,
			})
			if err != nil {
				return nil, err
			}
			s.subs = append(s.subs, one)
		}
	}
	for _, sub := range s.subs {
		s.wg.Go(func() { sub.receive(reads, clock) })
	}
	return s, nil
}

// receive records every message until the subscription ends. The clock is read once per frame, right after the frame
// arrived.
func (s *subscriber) receive(ctx context.Context, clock *measure.Clock) {
	err := s.subscription.Run(ctx, func(payloads [][]byte) {
		if s.hold == nil {
			s.receiver.RecordBatch(payloads, clock.Now())
		} else {
			s.recordSlowly(ctx, clock, payloads)
		}
	})
	if ctx.Err() == nil && !errors.Is(err, net.ErrClosed) {
		s.err.Store(&err)
	}
}

// recordSlowly waits until hold lets the subscriber read the messages.
func (s *subscriber) recordSlowly(ctx context.Context, clock *measure.Clock, payloads [][]byte) {
	if !s.hold.wait(ctx, clock.Now) {
		return
	}
	now, bytes := clock.Now(), 0
	for _, p := range payloads {
		bytes += len(p)
	}
	s.receiver.RecordBatch(payloads, now)
	s.hold.countRead(bytes, now)
}

// counts returns what the client has counted of the subscription. Some systems count only drops.
func (s *subscriber) counts() subscriptionCounts {
	if counting, ok := s.subscription.(countingSubscription); ok {
		return counting.counts()
	}
	return subscriptionCounts{Dropped: s.subscription.Dropped()}
}

// names returns the broker's id of the subscription, and the address of its connection; 0 and "" for other systems.
func (s *subscriber) names() (id uint64, localAddr string) {
	if counting, ok := s.subscription.(countingSubscription); ok {
		return counting.ID(), counting.LocalAddr()
	}
	return 0, ""
}

// mark tells that the warm-up is over, and when the measurement began.
func (s *subscribers) mark(_ context.Context, at int64) error {
	for _, sub := range s.subs {
		sub.receiver.Mark(at)
		if sub.hold != nil {
			sub.hold.start(at)
		}
		counts := sub.counts()
		sub.warmupWakeups = counts.Wakeups
		sub.warmupDropped.Store(counts.Dropped)
	}
	s.monitor.Mark()
	return nil
}

// progress must be called by one goroutine only. It asks for drops only every 200 ms, because that costs a
// microsecond for each subscription and progress is called 50 times a second.
func (s *subscribers) progress() roleProgress {
	mayDrop := s.plan.Client.ClientSubQueuePolicy != "block"
	askForDrops := mayDrop && time.Since(s.askedForDrops) >= askDropsEvery
	if askForDrops {
		s.askedForDrops = time.Now()
	}
	p := roleProgress{Subs: make([]subscriberProgress, len(s.subs))}
	for i, sub := range s.subs {
		got := sub.receiver.Progress()
		p.Subs[i] = subscriberProgress{Warmup: got.Warmup, Measured: got.Measured, Bytes: got.Bytes, Next: sub.receiver.Heads()}
		if askForDrops {
			sub.dropped = sub.subscription.Dropped()
		}
		p.Subs[i].Dropped = int64(sub.dropped - sub.warmupDropped.Load())
		if err := sub.err.Load(); err != nil {
			p.Subs[i].Err = (*err).Error()
		}
	}
	return p
}

// stop ends all subscriptions and returns what they recorded.
func (s *subscribers) stop(ctx context.Context) (*roleResult, error) {
	r := &roleResult{Conns: s.monitor.Timelines()}
	s.cancel()
	s.wg.Wait()
	for _, sub := range s.subs {
		counts := sub.counts()
		counts.Dropped -= sub.warmupDropped.Load()
		counts.Wakeups.Sub(sub.warmupWakeups)
		id, localAddr := sub.names()
		res := receiverResult{ReceiverResult: sub.receiver.Result(), Subscription: id, LocalAddr: localAddr, Counts: counts}
		r.Receivers = append(r.Receivers, res)
	}
	r.Traces = s.tracer.Result()
	r.Warn = closeWarning("subscribers", s.system.Close(ctx))
	return r, nil
}

// addr returns where publishers dial the subscribers, "" if a broker or a relay stands between them.
func (s *subscribers) addr() string {
	if listening, ok := s.system.(listeningSubscribers); ok {
		return listening.addr()
	}
	return ""
}
