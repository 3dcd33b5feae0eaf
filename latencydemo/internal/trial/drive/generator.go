package drive

import (
	"cmp"
	"context"
	"sync/atomic"
	"time"

	"felix/internal/plan/runsize"
	"felix/internal/plan/workload"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/clock"
	"felix/latencydemo/internal/measure/stamped"
	"felix/latencydemo/internal/trial/runplan"
)

// generator is one publisher of a benchmark. Each call of run publishes batches of messages for one
// phase, and collects their acks. The load of the benchmark case sets the pace:
//
//   - An open loop sends each batch at the time that a schedule gives it.
//   - A closed loop sends a batch whenever fewer than plan.Inflight batches await their ack. With plan.Lone, it also waits
//     for the deliveries.
//   - A saturating load sends a batch whenever the lead has room for it.
//   - Any other load sends as fast as the client accepts batches.
//
// A generator is not safe for concurrent use, except that any goroutine may call end and read accepted.
type generator struct {
	// Configuration.
	plan    *workload.Case // what to publish, how often, and with which acks
	index   int            // number of this publisher
	seed    uint64         // for random send times and message sizes
	streams []int          // the streams to publish to, round robin
	shapes  []batchShape   // one per message size
	drawn   *batchShape    // replaces shapes if the sizes are drawn anew for each batch; else nil
	canary  runplan.Canary // slows the publisher on purpose, in tests of the benchmark itself
	turn    runplan.Turn   // when to publish, if several trials run at once and take turns
	dither  bool           // see workload.Dither

	coldTime time.Duration // for which the next phase begins with the load that warms a cold server

	pub    driver.Publisher // the client of the system under test
	sender *measure.Sender  // timestamps the messages and records their outcomes
	clock  *clock.Clock     // all times in this file are ns on this clock
	alarms *alarms          // precise timers for sleepUntil, shared by all generators
	fill   func([][]byte)   // g.write, cached because creating the method value would allocate per batch

	lead      *leadClient       // nil unless the plan is Led
	lone      *loneWait         // nil unless the plan AwaitsDeliveries
	room      *roomGate         // nil unless a server is in use
	succeeded calls[success]    // for the kinds of run
	failures  *measure.Failures // of all generators; nil unless a fault may make the server hold messages back

	// Progress.
	nextStream int         // index in streams
	changed    changeFlags // of all generators
	current    currentBatch
	pending    pendingQueue
	settling   bool          // nothing is published until pending is empty
	blocked    int64         // total ns spent in PublishFunc calls that exceeded blockedThresholdNs
	accepted   atomic.Int64  // messages that the client has accepted, in all phases
	stop       atomic.Bool   // ends the phase after the current batch
	wake       chan struct{} // ends a sleep, so that stop is seen
}

// currentBatch is the batch being passed to the client. The client calls write for the payloads once it has room for them.
type currentBatch struct {
	lane     int // index in generator.streams
	stream   int
	intended int64 // when the batch was due
	sent     int64 // when the generator passed the batch to the client
	took     int64 // until the client had accepted it
	filler   *stamped.Filler
	stamped  measure.Batch // zero until the messages are written
}

// blockedThresholdNs is the duration above which a PublishFunc call counts as blocked by the system under test. Encrypting and
// writing a message takes only a few microseconds.
const blockedThresholdNs = 100_000

// limit says when a phase (the warm-up or the measurement) ends: after MaxMessages, or at endAt provided that MinMessages have
// been sent.
type limit struct {
	maxMessages int64
	minMessages int64
	extra       int64 // see runplan.PhaseLimits; it counts until extraUntil
	extraUntil  int64
	endAt       int64 // math.MaxInt64 = never
	// duration, if not 0, replaces endAt with a deadline relative to the start of the publisher, so that a slow start does not
	// shorten the phase.
	duration time.Duration
	overtime time.Duration // see runplan.Plan.Overtime
	// startAt, if not 0, is when the schedules of all publishers begin.
	startAt int64
}

func (l limit) reached(sent, now int64) bool {
	timeIsUp := now >= l.endAt && sent >= l.minMessages
	return sent >= l.messagesAt(now) || timeIsUp
}

// messagesAt returns the most messages that the phase may have at the time now.
func (l limit) messagesAt(now int64) int64 {
	if now < l.extraUntil {
		return l.maxMessages + l.extra
	}
	return l.maxMessages
}

// newGenerator returns a generator whose caller must still set what generators share: shapes, alarms and changed.
func newGenerator(
	c *workload.Case, index int, pub driver.Publisher, clock *clock.Clock, sender *measure.Sender, seed uint64,
) *generator {
	g := &generator{
		plan:    c,
		index:   index,
		seed:    seed,
		streams: c.StreamsOf(index),
		pub:     pub,
		sender:  sender,
		clock:   clock,
		wake:    make(chan struct{}, 1),
	}
	g.fill = g.write
	if drawsSizes(c) {
		g.drawn = &batchShape{sizes: make([]int, c.Batch)}
	}
	return g
}

// end ends the phase after the current batch.
func (g *generator) end() {
	g.stop.Store(true)
	signal(g.wake)
}

// run publishes for one phase, until lim is reached, g.stop is set or ctx is done. It then waits, also subject to ctx, for the
// outcome of every publish. It returns an error if ctx ended the phase or the client did not accept a publish.
func (g *generator) run(ctx context.Context, phase stamped.Phase, lim limit) error {
	var err error
	if g.coldTime > 0 {
		err = g.publish(ctx, workload.Warming(*g.plan), limit{maxMessages: unlimited, duration: g.coldTime})
		g.coldTime = 0
	}
	if err == nil {
		err = g.publish(ctx, g.caseIn(phase), lim)
	}
	if g.lead != nil {
		g.lead.retire()
	}
	g.settleAll(ctx)
	return err
}

// caseIn returns the benchmark parameters adjusted for a phase. The warm-up for a burst waits for every ack, because the system
// must be idle when the burst begins. So does the one before a flood that only fills the store: it could overflow the server's
// queues, or take the room of the backlog. A ramp (a steadily rising rate) starts only after the warm-up. So does a profile,
// which warms up at its mean rate.
func (g *generator) caseIn(phase stamped.Phase) workload.Case {
	c := *g.plan
	if phase == stamped.PhaseWarmup {
		c = c.AtEvenRate(c.Rate)
		if c.Load == workload.LoadBurst {
			c.Load, c.Acks = workload.LoadClosed, workload.AcksPerBatch
		} else if workload.Has(&c, workload.PreparatoryLoad) {
			c.Load = workload.LoadClosed
		}
	}
	return c
}

// publishState is the state of a generator that lasts for one phase.
type publishState struct {
	limit    limit
	acks     workload.Acks
	schedule *workload.Schedule // nil unless the load is an open loop
	mix      *workload.MixDraw  // draws the message sizes
	brake    brake              // applies the generator's canary

	start       int64 // of the phase, from which the schedule counts
	published   int64 // messages so far
	lastSent    int64 // when the latest batch was sent; at first, when the phase began
	lastDue     int64 // when it was due
	longestWait int64 // of one call of PublishFunc
}

// newPublishState prepares a phase with the load of c. Call begin next.
func (g *generator) newPublishState(c *workload.Case, lim limit) publishState {
	state := publishState{limit: lim, acks: c.Acks, mix: g.plan.NewMixDraw(g.index, g.seed), brake: g.newBrake()}
	if c.Load == workload.LoadOpen {
		state.schedule = c.NewSchedule(g.index, 0, g.seed)
		if g.dither {
			workload.Dither(state.schedule)
		}
	}
	return state
}

func (s *publishState) begin(now int64) {
	s.start, s.lastSent, s.lastDue = cmp.Or(s.limit.startAt, now), now, now
	if s.limit.duration > 0 {
		s.limit.endAt = now + int64(s.limit.duration)
	}
	s.limit.extraUntil = now + int64(runsize.MinLatencyTime)
}

// over reports whether the phase has reached its limit. With overtime, a batch that a stall has held up beyond the end is still
// sent, or the last stall would be missing from the latencies. The schedule then ends the phase.
func (s *publishState) over() bool {
	lateness := s.lastSent - s.lastDue
	if s.limit.overtime > 0 && lateness <= s.longestWait+int64(s.limit.overtime) {
		return s.limit.reached(s.published, s.lastDue)
	}
	return s.limit.reached(s.published, s.lastSent)
}

// nextDue returns when the next batch of an open loop is due, and advances the schedule.
func (s *publishState) nextDue() int64 { return s.start + s.schedule.Next() }

// publish sends batches one by one until the phase ends. c is the result of caseIn.
func (g *generator) publish(ctx context.Context, c workload.Case, lim limit) error {
	state := new(g.newPublishState(&c, lim))
	state.begin(g.clock.Now())
	lone := c.Lone && g.lone != nil
	if lone {
		g.lone.begin(state.start)
	}

	// The limit is compared with lastSent rather than the current time. So the final batch is sent at
	// or after endAt, and the phase is never shorter than requested.
	for !g.stop.Load() && !state.over() {
		var intended int64
		switch c.Load {
		case workload.LoadOpen:
			intended = state.nextDue()
			if due, err := g.sleepUntilDue(ctx, state, intended); !due {
				return err
			}
		case workload.LoadClosed:
			if !g.waitForInflightRoom(ctx, c.Inflight) || lone && !g.waitForDeliveries(ctx, state) {
				return ctx.Err()
			}
		}
		if err := g.publishBatch(ctx, state, intended); err != nil {
			return err
		}
		g.settleFinished(ctx)
	}
	return nil
}

// sleepUntilDue waits for the intended time of a scheduled batch. It returns false if the phase ends
// first, together with an error if ctx ended it.
func (g *generator) sleepUntilDue(ctx context.Context, state *publishState, intended int64) (bool, error) {
	if intended >= state.limit.endAt && state.published >= state.limit.minMessages {
		return false, nil
	}
	// Wake early by the canary's pause, which publishBatch adds.
	if !g.sleepUntil(ctx, intended-state.brake.pause) {
		return false, ctx.Err()
	}
	stoppedEarly := g.stop.Load() && g.clock.Now() < intended
	return !stoppedEarly, nil
}

// waitForInflightRoom waits until fewer than inflight batches are pending. It returns false if
// ctx ended the wait.
func (g *generator) waitForInflightRoom(ctx context.Context, inflight int) bool {
	for g.pending.len() >= inflight {
		if !g.settleOldest(ctx) {
			return false
		}
	}
	return true
}

// waitForDeliveries returns false if ctx ended the wait. A server that acks at once and delivers late, as with Nagle's algorithm,
// would take minutes over the least number of messages. So a phase that is mostly such waiting ends by its time alone.
func (g *generator) waitForDeliveries(ctx context.Context, state *publishState) bool {
	ok := g.lone.wait(ctx, g)
	if lim := &state.limit; lim.duration > 0 && g.lone.waitedNs > int64(lim.duration)/2 {
		lim.minMessages = 0
	}
	return ok
}

// publishBatch chooses the stream and the message size of the next batch, and sends the batch.
// intended is ignored if there is no schedule: such a batch is due at the moment that it is sent.
func (g *generator) publishBatch(ctx context.Context, state *publishState, intended int64) error {
	shape := g.nextShape(state.mix)
	messagesLeft := state.limit.messagesAt(state.lastSent) - state.published
	messages := min(int64(len(shape.sizes)), messagesLeft)

	admitted := admission{batch: true}
	if g.lead != nil {
		var err error
		if admitted, err = g.lead.admit(ctx, g.nextStream, messages*int64(shape.mean)); admitted == (admission{}) {
			return err
		}
	}
	lane := g.nextStream
	if admitted.probe {
		lane, messages = admitted.probeLane, 1
	} else {
		g.nextStream = (lane + 1) % len(g.streams)
	}

	// The turn and the brake hold the batch back only if g.turn or g.canary is set.
	if !g.waitForTurn(ctx) || !state.brake.waitForRate(ctx, g, int(messages)) || !g.takeRoom(ctx, messages) {
		return ctx.Err()
	}
	state.brake.pauseBefore(g)
	sent := g.clock.Now()
	if g.lead != nil {
		g.lead.sending(admitted, lane, int(messages), shape.mean, sent)
	}
	g.current = currentBatch{lane: lane, stream: g.streams[lane], intended: intended, sent: sent, filler: shape.filler}
	if state.schedule == nil {
		g.current.intended = sent
	}
	state.brake.delayAfter(g, sent)

	if err := g.send(ctx, shape.sizes[:messages], state.acks); err != nil {
		return err
	}
	state.lastSent, state.lastDue = sent, g.current.intended
	state.longestWait = max(state.longestWait, g.current.took)
	state.published += messages
	g.accepted.Add(messages)
	return nil
}

// nextShape returns the shape of the next batch. It is valid until the following call.
func (g *generator) nextShape(mix *workload.MixDraw) *batchShape {
	if g.drawn == nil {
		return &g.shapes[mix.Next()]
	}
	g.drawn.draw(mix, g.plan.MixPerMessage)
	g.drawn.filler = g.shapes[0].filler
	return g.drawn
}

// send passes the current batch to the client. It returns an error if the client did not accept the batch.
func (g *generator) send(ctx context.Context, sizes []int, acks workload.Acks) error {
	b := &g.current
	ack, err := g.pub.PublishFunc(ctx, b.stream, sizes, g.fill, acks)
	if err != nil {
		if b.stamped.Count == 0 { // the client never called write
			b.stamped = g.sender.Reserve(uint32(b.stream), sizes, b.intended, b.sent)
		}
		g.sender.Unsent(b.stamped, publishFailureCause(err))
		return err
	}
	now := g.clock.Now()
	g.sender.Published(b.stamped, now)
	g.changed.touch(g.index)
	if b.took = now - b.sent; b.took > blockedThresholdNs {
		g.blocked += b.took
	}
	g.pending.push(pendingPublish{ack: ack, batch: b.stamped, lane: b.lane, wantsAck: acks != workload.AcksNone})
	return nil
}

// write timestamps and fills the payloads of the current batch. Like a real application, it builds every message afresh.
func (g *generator) write(payloads [][]byte) {
	b := &g.current
	b.stamped = g.sender.Stamp(uint32(b.stream), payloads, b.intended, b.sent)
	for _, p := range payloads {
		b.filler.Fill(p)
	}
}

// sleepUntil waits until g.clock reaches deadline or g.stop is set. It returns false if ctx is done.
func (g *generator) sleepUntil(ctx context.Context, deadline int64) bool {
	// An ordinary timer can fire a millisecond late, so the last 5 ms use the precise alarm. A load with a fixed rate would
	// otherwise report the timer's lateness as publish delay: a median of 453 us at 5,000 messages/s.
	const alarmSpan = 5 * time.Millisecond
	for {
		left := time.Duration(deadline - g.clock.Now())
		switch {
		case left <= 0 || g.stop.Load():
			return ctx.Err() == nil
		case left <= alarmSpan:
			g.alarms.sleep(left)
		default:
			select {
			case <-time.After(left - alarmSpan/2):
			case <-g.wake:
			case <-ctx.Done():
				return false
			}
		}
	}
}

// waitForTurn blocks the publisher g until it is this trial's turn or g is stopped. It returns false if
// ctx is done. A trial that runs alone never waits and always gets true.
func (g *generator) waitForTurn(ctx context.Context) bool {
	if !g.turn.ByClock() {
		return true
	}
	for !g.stop.Load() {
		now := g.clock.Now()
		next := g.turn.NextPublishTime(now)
		if next == now {
			break
		}
		if !g.sleepUntil(ctx, next) {
			return false
		}
	}
	return ctx.Err() == nil
}
