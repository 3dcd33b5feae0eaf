package drive

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/measure/clock"
	"felix/latencydemo/internal/measure/stamped"
	"felix/latencydemo/internal/trial/runplan"
)

// pipe is a server without backpressure, in simulated time. It serves all batches in order at a rate, and delivers each to
// the subscribers of its stream after a delay.
type pipe struct {
	rate     func(at time.Duration) float64 // bytes/s
	delay    time.Duration
	lose     func(at time.Duration, stream int) bool                      // nil = nothing is lost
	lostAck  driver.Ack                                                   // the answer to a lost batch; nil = it is accepted
	readAt   func(at time.Duration, stream, subscriber int) time.Duration // when what arrives at a time is read; nil = at once
	capacity int64                                                        // MaxBacklog of its driver

	began  time.Time
	queues [][]chan parcel // by stream and subscriber

	mu        sync.Mutex
	busyUntil time.Duration
	backlog   int64 // bytes that are neither lost nor read by every subscriber
	peak      int64
	delivered []int64 // bytes, by stream
	last      time.Duration
}

type parcel struct {
	due      time.Duration
	payloads [][]byte
	bytes    int64
	unread   *int // subscribers
}

func steady(bytesPerSec float64) func(time.Duration) float64 {
	return func(time.Duration) float64 { return bytesPerSec }
}

func (p *pipe) Publisher(int) driver.Publisher { return p }
func (p *pipe) Flush(context.Context) error    { return nil }
func (p *pipe) Close(context.Context) error    { return nil }

func (p *pipe) PublishFunc(_ context.Context, stream int, sizes []int, fill func([][]byte), _ workload.Acks) (driver.Ack, error) {
	b := parcel{payloads: new(driver.Batch).Make(sizes, fill), bytes: int64(len(sizes) * sizes[0]), unread: new(len(p.queues[stream]))}
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Since(p.began)
	if p.lose != nil && p.lose(now, stream) {
		return cmp.Or(p.lostAck, driver.Accepted), nil
	}
	p.busyUntil = max(p.busyUntil, now) + time.Duration(float64(b.bytes)/p.rate(now)*1e9)
	b.due = p.busyUntil + p.delay
	p.backlog += b.bytes
	p.peak = max(p.peak, p.backlog)
	for _, queue := range p.queues[stream] {
		queue <- b
	}
	return driver.Accepted, nil
}

func (p *pipe) read(ctx context.Context, stream, subscriber int, c *cursor) {
	for b := range p.queues[stream][subscriber] {
		if p.readAt != nil {
			b.due = p.readAt(b.due, stream, subscriber)
		}
		select {
		case <-time.After(b.due - time.Since(p.began)):
		case <-ctx.Done():
			return
		}
		p.mu.Lock()
		if *b.unread--; *b.unread == 0 {
			p.backlog -= b.bytes
			p.delivered[stream] += b.bytes
			p.last = time.Since(p.began)
		}
		p.mu.Unlock()
		c.advance(b.payloads)
	}
}

// connect returns publishers of c whose messages go through p, and whose subscribers report to them. Call it in a bubble.
func (p *pipe) connect(t *testing.T, c workload.Case, sizes runplan.Sizes) *publishers {
	t.Helper()
	c.Load, c.Acks = cmp.Or(c.Load, workload.LoadSaturate), workload.AcksNone
	c, err := c.Resolve()
	if err != nil {
		t.Fatal(err)
	}
	const tag = 9
	pubs := &publishers{plan: &runplan.Plan{Spec: runplan.Spec{Case: c, Sizes: sizes}}, clock: clock.New(), system: p}
	pubs.shapes, pubs.changed = batchShapes(pubs.plan), make(changeFlags, c.Publishers)
	if c.Load == workload.LoadSaturate {
		pubs.lead = newLead(&c, runplan.SafeBacklog{PerStream: p.capacity}, workload.DefaultIdleTimeout, pubs.clock.Now)
	}
	for i := range c.AllPublishers() {
		if err := pubs.addGenerator(i, tag); err != nil {
			t.Fatal(err)
		}
	}
	p.began, p.delivered, p.queues = time.Now(), make([]int64, c.Streams), make([][]chan parcel, c.Streams)
	f := newFeedback(&c, p.capacity*int64(c.Streams), tag)
	cursors := make([][]*cursor, c.Streams)
	for stream := range c.Streams {
		for range c.Fanout {
			p.queues[stream] = append(p.queues[stream], make(chan parcel, 10_000))
			cursors[stream] = append(cursors[stream], f.newCursor(stream))
		}
	}
	for stream := range cursors {
		for i, cursor := range cursors[stream] {
			go p.read(t.Context(), stream, i, cursor)
			t.Cleanup(func() { close(p.queues[stream][i]) })
		}
	}
	go f.run(t.Context(), pubs.Pass)
	return pubs
}

// saturate measures c through p, and waits for the deliveries. It returns the bytes/s that were delivered.
func (p *pipe) saturate(t *testing.T, c workload.Case, sizes runplan.Sizes) (rate float64, lead *runrecord.Lead, err error) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		pubs := p.connect(t, c, sizes)
		for _, g := range pubs.generators {
			g.sender.Mark()
		}
		_, err = pubs.Measure(t.Context())
		time.Sleep(time.Minute)
		lead = pubs.leadResult
	})
	for _, bytes := range p.delivered {
		rate += float64(bytes) / p.last.Seconds()
	}
	return rate, lead, err
}

// The automatic lead must fill the pipe, and must not grow with the queue that it causes, however long the run.
func TestAutomaticLead(t *testing.T) {
	const ms = time.Millisecond
	for _, tt := range []struct {
		name   string
		c      workload.Case
		rate   float64
		delay  time.Duration
		length time.Duration
		drain  time.Duration // the most that the peak backlog may take
	}{
		{"loopback", workload.Case{Payload: 4096, Batch: 16}, 100e6, ms / 10, time.Second, 15 * ms},
		{"single messages", workload.Case{Payload: 256}, 5e6, ms / 10, time.Second, 15 * ms},
		{"publishers share streams", workload.Case{Payload: 1024, Batch: 8, Publishers: 6, Streams: 2, Fanout: 3}, 20e6, ms, time.Second, 20 * ms},
		{"a publisher has several streams", workload.Case{Payload: 1024, Batch: 8, Publishers: 2, Streams: 5}, 20e6, ms, time.Second, 20 * ms},
		{"more publishers than batches fit", workload.Case{Payload: 4096, Batch: 16, Publishers: 100}, 50e6, ms, time.Second, 20 * ms},
		{"a long link", workload.Case{Payload: 4096, Batch: 4}, 2e6, 80 * ms, 20 * time.Second, 200 * ms},
	} {
		p := &pipe{rate: steady(tt.rate), delay: tt.delay}
		rate, lead, err := p.saturate(t, tt.c, runplan.Sizes{Duration: tt.length})
		if err != nil || rate < 0.97*tt.rate || lead.Limited {
			t.Errorf("%s: %.0f bytes/s, lead %+v, error %v; want %.0f, not limited", tt.name, rate, lead, err, tt.rate)
		}
		if drain := time.Duration(float64(p.peak) / tt.rate * 1e9); drain > tt.drain || p.peak > lead.PeakBytes {
			t.Errorf("%s: a backlog of %d bytes drains in %v, lead %+v; want at most %v", tt.name, p.peak, drain, lead, tt.drain)
		}
	}
}

func TestLeadIsKeptAndBlamedIfItLimits(t *testing.T) {
	const rate, delay = 10e6, 20 * time.Millisecond // 200 kB fill the pipe
	for _, tt := range []struct {
		lead     workload.Lead
		capacity int64
		limited  bool
	}{{lead: 8000, limited: true}, {lead: 100_000, limited: true}, {lead: 400_000}, {capacity: 100_000, limited: true}} {
		p := &pipe{rate: steady(rate), delay: delay, capacity: tt.capacity}
		got, lead, err := p.saturate(t, workload.Case{Payload: 1000, Batch: 8, Publishers: 3, Lead: tt.lead}, runplan.Sizes{Duration: time.Second})
		most := int64(tt.lead) + tt.capacity
		want := min(rate, float64(most)/delay.Seconds())
		if err != nil || p.peak > most || got < 0.85*want || lead.Limited != tt.limited {
			t.Errorf("%+v: backlog %d, %.0f bytes/s, lead %+v, error %v; want about %.0f bytes/s", tt, p.peak, got, lead, err, want)
		}
	}
}

// While one subscriber of ten stalls, only a few single messages go beyond the lead.
func TestSlowestSubscriberHoldsThePublishers(t *testing.T) {
	const lead, payload, maxProbes = 100_000, 1000, 6
	p := &pipe{rate: steady(1e6), readAt: func(at time.Duration, _, subscriber int) time.Duration {
		if subscriber == 7 && at > time.Second {
			return max(at, 4*time.Second)
		}
		return at
	}}
	_, _, err := p.saturate(t, workload.Case{Payload: payload, Batch: 10, Fanout: 10, Lead: lead}, runplan.Sizes{Duration: 5 * time.Second})
	if err != nil || p.peak > lead+maxProbes*payload || p.delivered[0] < 2e6 {
		t.Errorf("backlog %d, delivered %d, error %v; want about %d, and 2 MB", p.peak, p.delivered[0], err, lead)
	}
}

func TestLostMessagesDoNotStopTheLoad(t *testing.T) {
	const rate, ms = 2e6, time.Millisecond
	every := func(n int) func(time.Duration, int) bool {
		batches := 0
		return func(time.Duration, int) bool { batches++; return batches%n == 0 }
	}
	outage := func(at time.Duration, _ int) bool { return at > 500*ms && at < 600*ms }
	for _, tt := range []struct {
		name  string
		c     workload.Case
		lose  func(time.Duration, int) bool
		share float64 // of the rate, at least
	}{
		{"every third batch", workload.Case{}, every(3), 0.97},
		{"all that are in flight", workload.Case{}, outage, 0.85},
		{"all that are in flight, in many lanes", workload.Case{Publishers: 3, Streams: 50}, outage, 0.8},
		{"all that are in flight, of many publishers", workload.Case{Publishers: 50}, outage, 0.8},
	} {
		tt.c.Payload, tt.c.Batch = 1000, 4
		p := &pipe{rate: steady(rate), delay: ms, lose: tt.lose}
		if got, _, err := p.saturate(t, tt.c, runplan.Sizes{Duration: 3 * time.Second}); err != nil || got < tt.share*rate {
			t.Errorf("%s: %.0f bytes/s, error %v; want at least %.0f", tt.name, got, err, tt.share*rate)
		}
	}
}

type refusal struct{}

func (refusal) At() time.Time { return time.Now() }
func (refusal) Wait(context.Context) error {
	return &driver.PublishError{Cause: "full", Refused: true, Err: errors.New("full")}
}

// A server that refuses everything from some time on has answered, so the run must not end as if it hung.
func TestRefusalsAreNoStall(t *testing.T) {
	batches := 0
	p := &pipe{rate: steady(1e6), delay: time.Millisecond, lostAck: refusal{}}
	p.lose = func(time.Duration, int) bool { batches++; return batches > 100 }
	if _, _, err := p.saturate(t, workload.Case{Payload: 1000, Batch: 4, Streams: 2}, runplan.Sizes{Total: 8000}); err != nil || batches != 2000 {
		t.Errorf("%d batches, error %v; want all 2000", batches, err)
	}
}

// A publisher that has sent its share cannot probe for its lost batches, which must not block the others for ever.
func TestLostBatchesOfAFinishedPublisher(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &pipe{rate: steady(1e6), lose: func(_ time.Duration, stream int) bool { return stream == 0 }}
		pubs := p.connect(t, workload.Case{Payload: 1000, Publishers: 2, Streams: 2, Lead: 4000}, runplan.Sizes{})
		defer pubs.lead.begin(stamped.PhaseWarmup)()
		for i, g := range pubs.generators {
			if err := g.run(t.Context(), stamped.PhaseWarmup, limit{maxMessages: 4, endAt: noDeadline}); err != nil {
				t.Errorf("publisher %d: %v", i, err)
			}
		}
	})
}

// A subscriber that falls silent without an error must end the run, even if other streams flow.
func TestSilentSubscriberEndsTheLoad(t *testing.T) {
	p := &pipe{rate: steady(1e6), readAt: func(at time.Duration, stream, subscriber int) time.Duration {
		if stream == 1 && subscriber == 0 && at > time.Second {
			return time.Hour
		}
		return at
	}}
	_, _, err := p.saturate(t, workload.Case{Payload: 1000, Publishers: 3, Streams: 3, Fanout: 2}, runplan.Sizes{Total: 1e9})
	if want := "stalled: a subscriber of stream 1 received nothing for 5s"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("error %v, want %q", err, want)
	}
}

func TestWaitingPublishersEndAtOnce(t *testing.T) {
	for _, byContext := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			p := &pipe{rate: steady(1e6), delay: time.Hour}
			pubs := p.connect(t, workload.Case{Payload: 1000, Publishers: 3}, runplan.Sizes{Warmup: 1e9})
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			end := pubs.End
			if byContext {
				end = cancel
			}
			time.AfterFunc(time.Second, end)
			if _, err := pubs.Warmup(ctx); err != nil || time.Since(p.began) > time.Second+leadTick {
				t.Errorf("by context %v: ended after %v with error %v, want 1s", byContext, time.Since(p.began), err)
			}
		})
	}
}

// Publishers take turns at the lead, so none gets ahead of the others.
func TestLeadIsSharedFairly(t *testing.T) {
	p := &pipe{rate: steady(5e6), delay: time.Millisecond}
	if _, _, err := p.saturate(t, workload.Case{Payload: 1000, Batch: 8, Publishers: 20, Streams: 20}, runplan.Sizes{Duration: 4 * time.Second}); err != nil {
		t.Fatal(err)
	}
	if least, most := slices.Min(p.delivered), slices.Max(p.delivered); most > least*5/4 {
		t.Errorf("the streams got %d to %d bytes, want about the same", least, most)
	}
}
