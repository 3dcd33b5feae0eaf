package trial

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"felix/internal/transport"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/system"
)

// publishers runs all publishers of a trial in one process. They publish a warm-up, and then the messages to measure. The
// moment between the two is the mark.
type publishers struct {
	plan       *Plan
	clock      *measure.Clock
	system     system.Publishers
	monitor    *transport.Monitor
	generators []*generator
	tracer     *measure.Tracer // nil: nothing is traced
	atMark     publisherCounts // what the clients had counted at the mark
}

// openPublishers connects and authenticates every publisher. All messages of the trial carry tag.
func openPublishers(ctx context.Context, p *Plan, a *access, tag uint32, clock *measure.Clock) (*publishers, error) {
	s := &publishers{plan: p, clock: clock, monitor: transport.NewMonitor(p.Sizes.ConnStats)}
	var err error
	if s.tracer, err = p.newTracer(tag); err != nil {
		return nil, err
	}
	if s.system, err = connectPublishers(ctx, p, a, s.monitor, publisherTrace(s.tracer, clock)); err != nil {
		return nil, err
	}
	for i := range p.Case.AllPublishers() {
		sender, err := measure.NewSender(measure.SenderConfig{
			Tag: tag, Publisher: uint16(i), Streams: p.Case.AllStreams(), PayloadLen: p.Case.MessageBytes(),
		})
		if err != nil {
			return nil, errors.Join(err, s.system.Close(ctx))
		}
		g := newGenerator(&p.Case, i, s.system.Publisher(i), clock, sender, p.Sizes.Seed)
		g.canary = p.Sizes.Canary // slows it on purpose, in tests of the benchmark
		g.turn = p.Sizes.Turn     // when it may publish, if several trials take turns
		s.generators = append(s.generators, g)
	}
	return s, nil
}

// Defaults of the warm-up. They give MTU discovery and the congestion window time to settle.
const (
	warmupMinTime     = 500 * time.Millisecond
	warmupMaxTime     = 5 * time.Second
	warmupMinMessages = 500      // if the trial measures latency
	warmupMinBytes    = 16 << 20 // if it measures throughput
)

// unlimited is more messages than can be sent. It is half of the largest number, so that rounding in share cannot overflow.
const unlimited = math.MaxInt64 / 2

// warmup publishes as many messages as the user asked for. By default it goes on until both minimums are reached, or for
// warmupMaxTime.
func (s *publishers) warmup(ctx context.Context) (*published, error) {
	if want := s.plan.Sizes.Warmup; want >= 0 { // it is negative if the user has set none
		return s.run(ctx, measure.PhaseWarmup, limit{maxMessages: want, endAt: math.MaxInt64})
	}
	atLeast := int64(warmupMinMessages)
	if s.plan.Case.MeasuresThroughput() {
		atLeast = int64(warmupMinBytes / s.plan.Case.MessageBytes())
	}
	defer time.AfterFunc(warmupMaxTime, s.end).Stop() // the next phase undoes an end that comes too late
	earliestEnd := s.clock.Now() + int64(warmupMinTime)
	return s.run(ctx, measure.PhaseWarmup, limit{maxMessages: unlimited, minMessages: atLeast, endAt: earliestEnd})
}

// mark ends the warm-up. The results leave out what senders, clients and connections have counted until then.
func (s *publishers) mark(context.Context, int64) error {
	for _, g := range s.generators {
		g.sender.Mark()
		g.blocked = 0
	}
	if counts := s.counts(); counts != nil {
		s.atMark = *counts
	}
	s.monitor.Mark()
	return nil
}

// measure publishes total messages, or for the time lasting and at least a minimum of messages.
func (s *publishers) measure(ctx context.Context) (*published, error) {
	total, atLeast, lasting := s.plan.measureLimits()
	if total == 0 { // the phase ends by time, or when the trial has enough data
		total = unlimited
	}
	lim := limit{maxMessages: total, minMessages: atLeast, endAt: math.MaxInt64}
	lim.duration = lasting // if not 0, it replaces endAt when a publisher begins
	return s.run(ctx, measure.PhaseMeasure, lim)
}

// share returns how many of the trial's messages one publisher sends.
func (s *publishers) share(messages int64, publisher int) int64 {
	return int64(s.plan.Case.Share(int(messages), publisher))
}

// run lets all generators publish for one phase, then waits until the clients have written everything. The messages in lim are
// those of all publishers together. The end of ctx is no error.
func (s *publishers) run(ctx context.Context, phase measure.Phase, lim limit) (*published, error) {
	errs := make([]error, len(s.generators))
	var wg sync.WaitGroup
	for i, g := range s.generators {
		own := lim
		own.maxMessages, own.minMessages = s.share(lim.maxMessages, i), s.share(lim.minMessages, i)
		g.stop.Store(false)
		wg.Go(func() { errs[i] = g.run(ctx, phase, own) })
	}
	wg.Wait()
	done := &published{StreamsUse: s.streamsInUse()}
	for i, g := range s.generators {
		counts := g.sender.Expected(phase)
		done.Counts = append(done.Counts, make([]int64, len(counts)))
		for stream, n := range counts {
			done.Counts[i][stream] = int64(n)
		}
	}
	if ctx.Err() != nil { // errs only follow from that
		return done, nil
	}
	for i, err := range errs {
		if err != nil {
			return done, fmt.Errorf("publisher %d: %w", i, err)
		}
	}
	if err := s.system.Flush(ctx); err != nil && ctx.Err() == nil {
		return done, fmt.Errorf("flush: %w", err)
	}
	return done, nil
}

// end ends the current phase. Every generator finishes its current batch first.
func (s *publishers) end() {
	for _, g := range s.generators {
		g.stop.Store(true)
	}
}

func (s *publishers) progress() roleProgress {
	var p roleProgress
	for _, g := range s.generators {
		sent := g.sender.Progress()
		p.Published += sent.Measured
		p.PublishedBytes += sent.Bytes
	}
	return p
}

// stop closes the publishers, which waits until the broker has read everything, and returns their result.
func (s *publishers) stop(ctx context.Context) (*roleResult, error) {
	r := &roleResult{}
	if now := s.counts(); now != nil {
		r.Publisher = new(now.since(s.atMark))
	}
	r.Conns = s.monitor.Timelines()
	r.Warn = closeWarning("publishers", s.system.Close(ctx))
	r.Traces = s.tracer.Result()
	for _, g := range s.generators {
		r.Senders = append(r.Senders, g.sender.Result())
		r.BlockedNs += g.blocked
	}
	return r, nil
}

// counts returns nil if the clients of this system do not count.
func (s *publishers) counts() *publisherCounts {
	counting, ok := s.system.(countingPublishers)
	if !ok {
		return nil
	}
	return new(counting.counts())
}

// streamsInUse returns how many QUIC streams each connection has used, without unused connections.
func (s *publishers) streamsInUse() []int {
	counts := s.counts()
	if counts == nil {
		return nil
	}
	return slices.DeleteFunc(counts.StreamsUsed, func(n int) bool { return n == 0 })
}

// closeWarning returns a warning on one line if Close has failed.
func closeWarning(what string, err error) []string {
	if err == nil {
		return nil
	}
	return []string{fmt.Sprintf("closing the %s: %s", what, strings.ReplaceAll(err.Error(), "\n", "; "))}
}
