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

// subscribers runs all subscriptions of a trial in one process, and records the latency of every message that they receive.
type subscribers struct {
	plan    *Plan
	system  system.Subscribers
	monitor *transport.Monitor
	subs    []*subscriber
	tracer  *measure.Tracer // nil if tracing is off
	wg      sync.WaitGroup
	cancel  context.CancelFunc // ends every read

	lastDropPoll time.Time // when progress last read the subscriptions' drop counters
}

// subscriber is one subscription and its measurements.
type subscriber struct {
	subscription system.Subscription
	receiver     *measure.Receiver     // verifies the messages and records their latencies
	hold         *hold                 // slows reading on purpose; nil = full speed
	dropped      uint64                // messages dropped by the client's own queue, as of lastDropPoll
	err          atomic.Pointer[error] // why the subscription ended, unless stop ended it

	// Counters at the end of the warm-up, to be subtracted. warmupDropped is atomic because progress may run during mark.
	warmupWakeups transport.Wakeups
	warmupDropped atomic.Uint64
}

// openSubscribers connects, makes Case.Fanout subscriptions per stream, and starts receiving. tag identifies the messages of
// this trial.
func openSubscribers(ctx context.Context, p *Plan, a *access, tag uint32, clock *measure.Clock) (_ *subscribers, err error) {
	s := &subscribers{plan: p, monitor: transport.NewMonitor(p.Sizes.ConnStats)}
	if s.tracer, err = p.newTracer(tag); err != nil {
		return nil, err
	}
	if s.system, err = connectSubscribers(ctx, p, a, s.monitor, subscriberTrace(s.tracer, clock)); err != nil {
		return nil, err
	}
	readCtx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	s.cancel = cancel
	defer func() {
		if err != nil {
			cancel()
			err = errors.Join(err, s.system.Close(ctx))
		}
	}()
	var fillers []*measure.Filler // used to verify the payloads
	for _, size := range p.Case.PayloadSizes() {
		fillers = append(fillers, measure.NewFiller(p.Sizes.Seed, size))
	}
	for stream := range p.Case.AllStreams() {
		for i := range p.Case.Fanout {
			subscription, err := s.system.Subscribe(ctx, stream, i)
			if err != nil {
				return nil, fmt.Errorf("subscriber %d.%d: %w", stream, i, err)
			}
			sub := &subscriber{subscription: subscription, hold: newHold(&p.Case, stream, i)}
			id, _ := sub.names()
			sub.receiver, err = measure.NewReceiver(measure.ReceiverConfig{
				ID: fmt.Sprintf("%d.%d", stream, i), Tag: tag, Stream: uint16(stream), Publishers: p.Case.AllPublishers(),
				OrderPromised: p.Case.OrderPromised(), PayloadLen: p.Case.MessageBytes(), Fillers: fillers,
				Tracer: s.tracer, Subscription: id,
			})
			if err != nil {
				return nil, err
			}
			s.subs = append(s.subs, sub)
		}
	}
	for _, sub := range s.subs {
		s.wg.Go(func() { sub.receive(readCtx, clock) })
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

// recordSlowly waits until s.hold allows a read, and then records the messages.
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

// counts returns the client's counters for the subscription. Some messaging systems count only drops.
func (s *subscriber) counts() subscriptionCounts {
	if counting, ok := s.subscription.(countingSubscription); ok {
		return counting.counts()
	}
	return subscriptionCounts{Dropped: s.subscription.Dropped()}
}

// names returns the broker's id for the subscription and the local address of its connection. For third-party systems, it
// returns 0 and "".
func (s *subscriber) names() (id uint64, localAddr string) {
	if counting, ok := s.subscription.(countingSubscription); ok {
		return counting.ID(), counting.LocalAddr()
	}
	return 0, ""
}

// mark ends the warm-up. startNs is the time at which the measurement began.
func (s *subscribers) mark(_ context.Context, startNs int64) error {
	for _, sub := range s.subs {
		sub.receiver.Mark(startNs)
		if sub.hold != nil {
			sub.hold.start(startNs)
		}
		counts := sub.counts()
		sub.warmupWakeups = counts.Wakeups
		sub.warmupDropped.Store(counts.Dropped)
	}
	s.monitor.Mark()
	return nil
}

// progress returns a snapshot of every subscription. It must be called from one goroutine only. The drop counters are refreshed
// only every 200 ms, because reading them costs a microsecond per subscription and progress is called 50 times a second.
func (s *subscribers) progress() roleProgress {
	mayDrop := s.plan.Client.ClientSubQueuePolicy != "block"
	askForDrops := mayDrop && time.Since(s.lastDropPoll) >= askDropsEvery
	if askForDrops {
		s.lastDropPoll = time.Now()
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

// addr returns the address at which publishers connect directly to the subscribers, or "" if there is a broker or a relay.
func (s *subscribers) addr() string {
	if listening, ok := s.system.(listeningSubscribers); ok {
		return listening.addr()
	}
	return ""
}
