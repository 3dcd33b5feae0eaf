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

// generator is one publisher of a benchmark. It publishes messages to its streams, at the pace that the case asks for, and
// handles their acks. Only one goroutine may use it, but any may set stop.
type generator struct {
	plan       *workload.Case // what to publish, how often, and with which acks
	index      int            // of this publisher
	pub        system.Publisher
	clock      *measure.Clock
	sender     *measure.Sender // stamps the messages, and records what became of them
	streams    []int           // the streams that it publishes to, in turn
	nextStream int             // index in streams
	seed       uint64
	canary     Canary // slows the publisher on purpose, in tests of the benchmark itself
	turn       Turn   // when it may publish, if several trials take turns

	shapes  []batchShape // one for each message size of the case
	current currentBatch
	fill    func([][]byte) // the method write; kept here because a method value would be one allocation a batch
	pending fifo           // publishes whose outcome is not known yet

	alarm *alarm.Alarm // for sleepUntil; each phase opens a new one

	blocked int64 // ns in calls of PublishFunc that took longer than blockedCall

	stop atomic.Bool // ends the phase after the current batch
}

// batchShape is what all batches with messages of one size have in common.
type batchShape struct {
	sizes  []int           // the size of each message in a full batch
	filler *measure.Filler // writes the content of a message
}

// currentBatch is the batch that the generator passes to the client. The client asks for its messages when it has room.
type currentBatch struct {
	stream   int
	intended int64 // when the batch was due, on the clock
	sent     int64 // when the generator passed it to the client
	filler   *measure.Filler
	stamped  measure.Batch // zero until the messages are written
}

// blockedCall is how long a call of PublishFunc may take, in ns, before it counts as blocked by the system. Encrypting and
// writing a message takes some microseconds.
const blockedCall = 100_000

// limit ends a phase when a publisher has sent maxMessages. It also ends the phase at endAt, or later if minMessages are not
// sent by then.
type limit struct {
	maxMessages int64
	minMessages int64
	endAt       int64 // on the clock; math.MaxInt64 = never
	// duration, if not 0, sets endAt when the publisher begins. So time that passes before its first publish is not taken
	// from the time for publishing.
	duration time.Duration
}

func (l limit) reached(sent, now int64) bool {
	return sent >= l.maxMessages || now >= l.endAt && sent >= l.minMessages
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

// run publishes for one phase, the warm-up or the measurement, until lim, stop or ctx ends it. Then it waits until the
// outcome of every publish is known. It returns an error if ctx ended the phase, or if the client did not accept a publish.
// ctx bounds the waiting too.
func (g *generator) run(ctx context.Context, phase measure.Phase, lim limit) error {
	err := g.publish(ctx, g.caseIn(phase), lim)
	for g.pending.len() > 0 {
		g.settleOldest(ctx)
	}
	return err
}

// caseIn returns the case as the generator publishes it in a phase. The warm-up of a burst waits for every ack, because the
// system must be idle when the burst begins. A ramp begins after the warm-up.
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

// publish sends one batch after the other, each when it is due. c is the case in the current phase.
func (g *generator) publish(ctx context.Context, c workload.Case, lim limit) error {
	var schedule *workload.Schedule // nil: a batch is due as soon as it can be sent
	if c.Load == workload.LoadOpen {
		schedule = c.NewSchedule(g.index, g.clock.Now(), g.seed)
	}
	mix := g.plan.NewMixDraw(g.index, g.seed) // draws the message sizes
	brake := g.newBrake()                     // slows this publisher if canary says so
	g.alarm = alarm.New()
	defer g.alarm.Close()
	last := g.clock.Now() // when the last batch was sent
	if lim.duration > 0 {
		lim.endAt = last + int64(lim.duration)
	}
	// endAt is compared with the time of the last batch. So one batch is sent at endAt or later, and publishing does not last
	// shorter than asked for.
	for published := int64(0); !g.stop.Load() && !lim.reached(published, last); {
		var intended int64
		if schedule != nil {
			intended = schedule.Next()
			if intended >= lim.endAt && published >= lim.minMessages {
				return nil // due after the end
			}
			if !g.sleepUntil(ctx, intended-brake.pause) { // pauseBefore takes the rest of the time
				return ctx.Err()
			}
			if g.stop.Load() && g.clock.Now() < intended {
				return nil // stopped before the batch was due
			}
		}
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
		last = sent
		published += int64(len(sizes))
		for g.pending.len() > 0 && !g.pending.front().ack.At().IsZero() { // its outcome is known, so this does not wait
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
		if b.stamped.Count == 0 { // the client has not asked for the messages
			b.stamped = g.sender.Reserve(uint16(b.stream), sizes, b.intended, b.sent)
		}
		g.sender.Unsent(b.stamped, cause(err))
		return err
	}
	now := g.clock.Now()
	g.sender.Published(b.stamped, now)
	if took := now - b.sent; took > blockedCall {
		g.blocked += took
	}
	g.pending.push(outstanding{ack, b.stamped, acks != workload.AcksNone})
	return nil
}

// write writes the messages of the current batch. It makes them anew for every batch, as a real program would.
func (g *generator) write(payloads [][]byte) {
	b := &g.current
	for _, p := range payloads {
		b.filler.Fill(p)
	}
	b.stamped = g.sender.Stamp(uint16(b.stream), payloads, b.intended, b.sent)
}

// settleOldest waits for the outcome of the oldest pending publish and records it. It returns false if ctx ended the wait.
// That publish then counts as failed.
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

// sleepUntil waits until the clock shows at, or until stop is set. It returns false if ctx is done.
func (g *generator) sleepUntil(ctx context.Context, at int64) bool {
	// An ordinary timer can be a millisecond late. So it is used only while the target is more than 5 ms away. An
	// open loop would report the lateness as its own delay: 453 us in the median at 5,000 messages/s.
	const coarse = 5 * time.Millisecond
	for {
		left := time.Duration(at - g.clock.Now())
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

// fifo is a queue of pending publishes. It reuses its array, so that a steady flood does not allocate.
// It is not the queue of broker and client: whoever tunes that one must not change the code that measures it.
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
