package trial

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"felix/internal/alarm"
	"felix/internal/workload"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/system"
)

// generator is one publisher of a benchmark. It publishes batches of messages at the configured pace and collects their acks. It
// is not safe for concurrent use, except that any goroutine may set stop.
type generator struct {
	plan       *workload.Case // what to publish, how often, and with which acks
	index      int            // number of this publisher
	pub        system.Publisher
	clock      *measure.Clock
	sender     *measure.Sender // timestamps the messages and records their outcomes
	streams    []int           // the streams to publish to, round robin
	nextStream int             // index in streams
	seed       uint64
	canary     Canary // slows the publisher on purpose, in tests of the benchmark itself
	turn       Turn   // this trial's time slice, if concurrent trials take turns

	shapes  []batchShape // one per message size
	current currentBatch
	fill    func([][]byte) // g.write, cached because creating the method value would allocate once per batch
	pending fifo           // publishes whose outcome is not known yet

	alarm *alarm.Alarm // precise timer for sleepUntil; reopened for each phase

	blocked int64 // total ns spent in PublishFunc calls that exceeded blockedThresholdNs

	stop atomic.Bool // ends the phase after the current batch
}

// batchShape is what all batches with messages of one size have in common.
type batchShape struct {
	sizes  []int           // the size of each message in a full batch
	filler *measure.Filler // writes the content of a message
}

// currentBatch is the batch being passed to the client. The client calls write for the payloads once it has room for them.
type currentBatch struct {
	stream   int
	intended int64 // when the batch was due, in ns on generator.clock
	sent     int64 // when the generator passed the batch to the client
	filler   *measure.Filler
	stamped  measure.Batch // zero until the messages are written
}

// blockedThresholdNs is the duration above which a PublishFunc call counts as blocked by the system under test. Encrypting and
// writing a message takes only a few microseconds.
const blockedThresholdNs = 100_000

// limit says when a phase (the warm-up or the measurement) ends: after maxMessages, or at endAt provided that minMessages have
// been sent.
type limit struct {
	maxMessages int64
	minMessages int64
	endAt       int64 // in ns on generator.clock; math.MaxInt64 = never
	// duration, if not 0, replaces endAt with a deadline relative to the start of the publisher, so that a slow start does not
	// shorten the phase.
	duration time.Duration
}

func (l limit) reached(sent, now int64) bool {
	timeIsUp := now >= l.endAt && sent >= l.minMessages
	return sent >= l.maxMessages || timeIsUp
}

func newGenerator(
	c *workload.Case, index int, pub system.Publisher, clock *measure.Clock, sender *measure.Sender, seed uint64,
) *generator {
	g := &generator{plan: c, index: index, pub: pub, clock: clock, sender: sender, streams: c.StreamsOf(index), seed: seed}
	for _, size := range c.PayloadSizes() {
		g.shapes = append(g.shapes, batchShape{slices.Repeat([]int{size}, c.Batch), measure.NewFiller(seed, size)})
	}
	g.fill = g.write
	return g
}

// run publishes for one phase, until lim is reached, g.stop is set or ctx is done. It then waits, also subject to ctx, for the
// outcome of every publish. It returns an error if ctx ended the phase or the client did not accept a publish.
func (g *generator) run(ctx context.Context, phase measure.Phase, lim limit) error {
	err := g.publish(ctx, g.caseIn(phase), lim)
	for g.pending.len() > 0 {
		g.settleOldest(ctx)
	}
	return err
}

// caseIn returns the benchmark parameters adjusted for a phase. The warm-up for a burst waits for every ack, because the system
// must be idle when the burst begins. A ramp (a steadily rising rate) starts only after the warm-up.
func (g *generator) caseIn(phase measure.Phase) workload.Case {
	c := *g.plan
	if phase == measure.PhaseWarmup {
		c.Ramp = 0
		if c.Load == workload.LoadBurst {
			c.Load, c.Acks = workload.LoadClosed, workload.AcksPerBatch
		}
	}
	return c
}

// publish sends batches one by one, each at its due time, until the phase ends. c is the result of caseIn.
func (g *generator) publish(ctx context.Context, c workload.Case, lim limit) error {
	var schedule *workload.Schedule // nil if batches are sent as soon as possible
	if c.Load == workload.LoadOpen {
		schedule = c.NewSchedule(g.index, g.clock.Now(), g.seed)
	}
	mix := g.plan.NewMixDraw(g.index, g.seed) // draws the message sizes
	brake := g.newBrake()                     // applies g.canary
	g.alarm = alarm.New()
	defer g.alarm.Close()
	lastSent := g.clock.Now()
	if lim.duration > 0 {
		lim.endAt = lastSent + int64(lim.duration)
	}
	// endAt is compared with lastSent rather than the current time. So the final batch is sent at or after endAt, and the phase
	// is never shorter than requested.
	for published := int64(0); !g.stop.Load() && !lim.reached(published, lastSent); {
		var intended int64
		if schedule != nil {
			intended = schedule.Next()
			if intended >= lim.endAt && published >= lim.minMessages {
				return nil // due after the end
			}
			if !g.sleepUntil(ctx, intended-brake.pause) { // pauseBefore waits for the remainder
				return ctx.Err()
			}
			if g.stop.Load() && g.clock.Now() < intended {
				return nil // stopped before the batch was due
			}
		}
		// A closed loop limits the number of unacknowledged batches.
		for c.Load == workload.LoadClosed && g.pending.len() >= g.plan.Inflight {
			if !g.settleOldest(ctx) {
				return ctx.Err()
			}
		}
		stream := g.streams[g.nextStream]
		g.nextStream = (g.nextStream + 1) % len(g.streams)
		shape := &g.shapes[mix.Next()]
		sizes := shape.sizes[:min(int64(len(shape.sizes)), lim.maxMessages-published)]
		if !g.turn.wait(ctx, g) || !brake.waitForRate(ctx, g, len(sizes)) {
			return ctx.Err()
		}
		brake.pauseBefore(g)
		sent := g.clock.Now()
		if schedule == nil {
			intended = sent
		}
		g.current = currentBatch{stream: stream, intended: intended, sent: sent, filler: shape.filler}
		brake.delayAfter(g, sent)
		if err := g.send(ctx, sizes, c.Acks); err != nil {
			return err
		}
		lastSent = sent
		published += int64(len(sizes))
		// Record the outcomes that are already known. This does not block.
		for g.pending.len() > 0 && !g.pending.front().ack.At().IsZero() {
			g.settleOldest(ctx)
		}
	}
	return nil
}

// send passes the current batch to the client. It returns an error if the client did not accept the batch.
func (g *generator) send(ctx context.Context, sizes []int, acks workload.Acks) error {
	b := &g.current
	ack, err := g.pub.PublishFunc(ctx, b.stream, sizes, g.fill, acks)
	if err != nil {
		if b.stamped.Count == 0 { // the client never called write
			b.stamped = g.sender.Reserve(uint16(b.stream), sizes, b.intended, b.sent)
		}
		g.sender.Unsent(b.stamped, cause(err))
		return err
	}
	now := g.clock.Now()
	g.sender.Published(b.stamped, now)
	if took := now - b.sent; took > blockedThresholdNs {
		g.blocked += took
	}
	g.pending.push(outstanding{ack, b.stamped, acks != workload.AcksNone})
	return nil
}

// write fills and timestamps the payloads of the current batch. Like a real application, it builds every message afresh.
func (g *generator) write(payloads [][]byte) {
	b := &g.current
	for _, p := range payloads {
		b.filler.Fill(p)
	}
	b.stamped = g.sender.Stamp(uint16(b.stream), payloads, b.intended, b.sent)
}

// settleOldest waits for the outcome of the oldest pending publish and records the outcome. If ctx ends the wait, the publish
// counts as failed and settleOldest returns false.
func (g *generator) settleOldest(ctx context.Context) bool {
	o := *g.pending.front() // a copy, because pop clears the original
	err := o.ack.Wait(ctx)
	g.pending.pop()
	if err != nil {
		if failed, ok := errors.AsType[*system.PublishError](err); ok && failed.Refused {
			g.sender.Refused(o.batch, failed.Cause)
			return true
		}
		g.sender.Failed(o.batch, cause(err))
		return ctx.Err() == nil
	}
	if o.wantsAck {
		g.sender.Acked(o.batch, g.clock.At(o.ack.At()))
	}
	return true
}

// sleepUntil waits until g.clock reaches deadline or g.stop is set. It returns false if ctx is done.
func (g *generator) sleepUntil(ctx context.Context, deadline int64) bool {
	// An ordinary timer can fire a millisecond late, so the last 5 ms use the precise alarm. A load with a fixed rate would
	// otherwise report the timer's lateness as publish delay: a median of 453 us at 5,000 messages/s.
	const coarse = 5 * time.Millisecond
	for {
		left := time.Duration(deadline - g.clock.Now())
		switch {
		case left <= 0 || g.stop.Load():
			return ctx.Err() == nil
		case left <= coarse:
			g.alarm.Set(left)
			g.alarm.Wait()
		default:
			sleep(ctx, min(left-coarse/2, 50*time.Millisecond))
			if ctx.Err() != nil {
				return false
			}
		}
	}
}

// cause returns the name under which an error is counted.
func cause(err error) string {
	var failed *system.PublishError
	switch {
	case errors.As(err, &failed):
		return failed.Cause
	case errors.Is(err, context.Canceled):
		return "interrupted"
	case errors.Is(err, context.DeadlineExceeded):
		return "deadline"
	}
	return err.Error()
}

// outstanding is a publish whose outcome is not known yet.
type outstanding struct {
	ack      system.Ack
	batch    measure.Batch
	wantsAck bool
}

// fifo is a queue of pending publishes. It reuses its array, so that publishing at full speed does not allocate. It is
// deliberately separate from package fifo, so that tuning the broker's and client's queue cannot change the measuring code.
type fifo struct {
	items []outstanding
	head  int
}

func (f *fifo) len() int            { return len(f.items) - f.head }
func (f *fifo) front() *outstanding { return &f.items[f.head] }

func (f *fifo) push(o outstanding) {
	if f.head > 0 && len(f.items) == cap(f.items) {
		n := copy(f.items, f.items[f.head:])
		clear(f.items[n:])
		f.items, f.head = f.items[:n], 0
	}
	f.items = append(f.items, o)
}

func (f *fifo) pop() {
	f.items[f.head] = outstanding{}
	f.head++
	if f.head == len(f.items) {
		f.items, f.head = f.items[:0], 0
	}
}
