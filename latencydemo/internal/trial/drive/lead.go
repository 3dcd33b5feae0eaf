package drive

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/stamped"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
)

// lead is the flow control of a saturating load. It counts the bytes that are published but not yet passed by the slowest
// subscriber of their stream, and makes the publishers wait, in order of arrival, while these bytes are at the limit.
//
// A subscriber has passed a message if it has received that message or a later one of the same lane. So a lost message is
// released by the next one that arrives. If all messages in flight are lost, there is no next one. The lead then lets a
// single message through as a probe, like the tail loss probe of RFC 8985.
//
// A lead is safe for concurrent use.
type lead struct {
	now      func() int64  // the publishers' clock, in ns
	patience time.Duration // how long the subscribers may pass nothing before the publishers give up

	mu         sync.Mutex
	limit      leadLimit
	searcher   *leadSearch         // nil if the limit is fixed, or must follow its formula alone
	forWork    int64               // see leadForWork
	afterDrop  runplan.SafeBacklog // the limits that a missing message brings on; zero if there are none
	dropped    bool                // they apply
	gate       leadGate
	phase      stamped.Phase
	publishers int
	lanes      []lane
	streams    streamLeads
	full       bool          // a waiting publisher lacks room in the limit, and not in its stream
	ahead      int64         // bytes that are admitted and not passed
	inTurns    int64         // bytes that are set aside for publishers; see lead_turn.go
	passed     int64         // bytes, since the trial began
	waiting    []*leadClient // oldest first
	silence    time.Duration // for which publishers have waited without any progress of the subscribers
	probeAt    time.Duration // the silence at which the next probe is due
	stalled    error
	counters   leadCounters // of this phase
}

// lane holds the batches in flight from one publisher to one stream.
type lane struct {
	stream  int
	owner   *leadClient
	batches []flight // oldest first; a slice of store
	store   []flight
	sent    uint64 // messages in this phase
	passed  uint64
}

// push adds the newest batch. It reuses the memory of those that are passed, or each message would leave garbage.
func (ln *lane) push(f flight) {
	if n := len(ln.batches); n == cap(ln.batches) {
		if 4*n >= 3*len(ln.store) {
			ln.store = make([]flight, 2*n+2)
		}
		ln.batches = ln.store[:copy(ln.store, ln.batches)]
	}
	ln.batches = append(ln.batches, f)
}

// flight is a batch that some subscriber has not passed yet.
type flight struct {
	end          uint64 // lane.sent after this batch
	messages     int64
	messageBytes int64
	sentAt       int64
	passedAtSend int64 // lead.passed when the batch was sent
}

// leadClient is the handle of one publisher on the lead.
type leadClient struct {
	*lead
	stop  *atomic.Bool // ends a wait
	first int          // index of its first lane; its lanes are adjacent
	count int          // of its lanes

	// Guarded by lead.mu.
	wants    int64 // bytes, while it waits
	stream   int   // for which it wants them
	turnLeft int64 // bytes that are set aside for it
	retired  bool  // it publishes no more in this phase

	answer chan admission // ends a wait
}

// admission is what a publisher may send next. The zero value is nothing, because it has to stop.
type admission struct {
	batch     bool // the batch that it has asked for
	probe     bool // one message to its lane number probeLane
	probeLane int
}

// leadCounters describe how the lead acted in one phase. Their times are those of lead.openTime.
type leadCounters struct {
	began     int64
	peak      int64   // the most bytes ahead
	waitedNs  int64   // in which some publisher waited
	waitSince int64   // when lead.waiting became non-empty
	batches   int64   // that were passed
	unqueued  int64   // of them, those that hardly waited on their way
	limitSum  float64 // of the limits at which they were passed
}

const (
	leadTick      = 50 * time.Millisecond // resolution of the timeouts
	firstProbe    = 200 * time.Millisecond
	maxProbePause = time.Second
)

// newLead returns the lead of c. safe bounds an automatic limit.
func newLead(c *workload.Case, safe runplan.SafeBacklog, patience time.Duration, now func() int64) *lead {
	first := safe.AtFirst()
	l := &lead{now: now, patience: patience, limit: newLeadLimit(c, first.Total(c.AllStreams())), streams: newStreamLeads(c, first)}
	if safe.UntilDrop {
		l.afterDrop = safe
	}
	if c.Lead == 0 {
		l.searcher, l.forWork = &leadSearch{}, leadForWork(c)
	}
	return l
}

// join adds the next publisher and its lanes. The order of the calls gives the numbering of role.Position.Lane.
func (l *lead) join(streams []int, stop *atomic.Bool) *leadClient {
	c := &leadClient{lead: l, stop: stop, first: len(l.lanes), count: len(streams), answer: make(chan admission, 1)}
	l.publishers++
	for _, stream := range streams {
		l.lanes = append(l.lanes, lane{stream: stream, owner: c})
	}
	return c
}

// begin starts a phase with nothing in flight: the trial has waited for the messages of the phase before. The caller must call
// end when all publishers have returned.
func (l *lead) begin(phase stamped.Phase) (end func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.phase, l.ahead, l.stalled = phase, 0, nil
	l.silence, l.probeAt = 0, 0
	clear(l.streams.all)
	l.counters = leadCounters{began: l.openTime()}
	if phase == stamped.PhaseMeasure && l.forWork > 0 { // the subscribers have warmed up at full speed
		l.searcher = nil
		l.limit.restartAt(l.forWork)
	}
	if l.searcher != nil {
		l.searcher.begin(l.now(), l.openTime())
	}
	for i, old := range l.lanes {
		l.lanes[i] = lane{stream: old.stream, owner: old.owner}
		old.owner.retired = false
	}

	done := make(chan struct{})
	var watching sync.WaitGroup
	watching.Go(func() {
		// Counting ticks instead of reading the clock keeps a suspended process from timing out.
		ticker := time.NewTicker(leadTick)
		defer ticker.Stop()
		for {
			select {
			case <-ticker.C:
				l.tick()
			case <-done:
				return
			}
		}
	})
	return func() {
		close(done)
		watching.Wait()
	}
}

// admit waits until the publisher may send bytes more to its lane number index. Before it sends what the answer allows, it must
// call sending. admit returns an error if ctx is done or the subscribers have stalled.
func (c *leadClient) admit(ctx context.Context, index int, bytes int64) (admission, error) {
	c.mu.Lock()
	if err := c.stalled; err != nil || c.gate.isShut && c.stop.Load() {
		c.mu.Unlock()
		return admission{}, err
	}
	if len(c.waiting) == 0 {
		c.restartLine()
	}
	c.wants, c.stream = bytes, c.lanes[c.first+index].stream
	if c.useTurn() || c.tryTake(bytes) {
		c.mu.Unlock()
		return admission{batch: true}, nil
	}
	if len(c.waiting) == 0 {
		c.counters.waitSince = c.openTime()
	}
	c.waiting = append(c.waiting, c)
	c.mu.Unlock()

	select {
	case a := <-c.answer:
		if a.batch || a.probe {
			return a, nil
		}
	case <-ctx.Done():
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.removeWaiting(func(w *leadClient) bool { return w == c })
	select {
	case <-c.answer: // came at the same time as the end of ctx
	default:
	}
	if c.stalled != nil {
		return admission{}, c.stalled
	}
	return admission{}, ctx.Err()
}

// sending notes that the admitted messages go to the publisher's lane number index now.
func (c *leadClient) sending(a admission, index, messages, messageBytes int, now int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	ln := &c.lanes[c.first+index]
	if a.probe {
		c.take(ln.stream, int64(messageBytes))
	}
	ln.sent += uint64(messages)
	ln.push(flight{end: ln.sent, messages: int64(messages), messageBytes: int64(messageBytes), sentAt: now, passedAtSend: c.passed})
}

// refused frees the bytes of a batch of the publisher's lane number index, for which no subscriber need report. Otherwise a
// server that refuses everything would seem to hang.
func (c *leadClient) refused(index int, b measure.Batch) {
	c.mu.Lock()
	defer c.mu.Unlock()
	ln := &c.lanes[c.first+index]
	i, found := slices.BinarySearchFunc(ln.batches, b.FirstSeq+uint64(b.Count), func(f flight, end uint64) int {
		return cmp.Compare(f.end, end)
	})
	if !found || b.Phase != c.phase {
		return
	}
	f := &ln.batches[i]
	c.free(ln.stream, min(f.messages, int64(f.end-ln.passed))*f.messageBytes)
	f.messageBytes, c.silence, c.probeAt = 0, 0, 0
	c.admitWaiting()
}

// retire notes that the publisher has ended its phase, so that it cannot send probes.
func (c *leadClient) retire() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.retired = true
	c.giveUpTurn()
}

// fits admits any batch if nothing is in flight, because a server's limit may be smaller than a batch.
func (l *lead) fits(bytes int64) bool {
	taken := l.ahead + l.inTurns
	return !l.gate.isShut && (taken == 0 || taken+bytes <= l.limit.bytes)
}

// restartLine forgets who has found no room, before the publishers try in their order.
func (l *lead) restartLine() {
	l.full = false
	l.streams.restartLine()
}

// tryTake takes what c wants and sets the rest of turn bytes aside for it, unless there is no room or an earlier publisher waits
// for the same room.
func (c *leadClient) tryTake(turn int64) bool {
	if c.full || !c.streams.admits(c.stream, c.wants) {
		return false
	}
	if c.full = !c.fits(turn); c.full {
		return false
	}
	c.take(c.stream, c.wants)
	c.setAside(turn - c.wants)
	return true
}

func (l *lead) free(stream int, bytes int64) {
	l.ahead -= bytes
	s := &l.streams.all[stream]
	s.ahead, s.silence = s.ahead-bytes, 0
}

func (l *lead) take(stream int, bytes int64) {
	l.streams.all[stream].ahead += bytes
	l.ahead += bytes
	l.counters.peak = max(l.counters.peak, l.ahead)
}

// pass takes a report of the subscribers, and admits the waiting publishers for which there is room.
func (l *lead) pass(positions []role.Position) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := l.now()
	for _, p := range positions {
		if p.Gap && !l.dropped && l.afterDrop.UntilDrop {
			l.keepSafe()
		}
		if p.Phase == l.phase && p.Lane >= 0 && p.Lane < len(l.lanes) {
			l.advance(&l.lanes[p.Lane], p.Messages, now)
		}
	}
	l.admitWaiting()
}

// keepSafe brings the limits down to those of a server that has proved to drop messages.
func (l *lead) keepSafe() {
	l.dropped = true
	l.limit.lowerTo(l.afterDrop.Total(len(l.streams.all)))
	if len(l.streams.all) > 1 {
		l.streams.most = l.afterDrop.PerStream
	}
}

// advance releases the messages of ln up to number to.
func (l *lead) advance(ln *lane, to uint64, now int64) {
	for len(ln.batches) > 0 && ln.passed < to {
		b := ln.batches[0]
		l.passed += l.release(ln, to)
		l.silence, l.probeAt = 0, 0
		if ln.passed < b.end {
			return
		}
		delay := time.Duration(now - b.sentAt)
		l.limit.observe(now, delay, l.passed-b.passedAtSend)
		if l.searcher != nil {
			l.search(b, now)
		}
		l.counters.batches++
		l.counters.limitSum += float64(l.limit.bytes)
		if l.limit.hardlyQueued(delay) {
			l.counters.unqueued++
		}
	}
}

// release frees the messages of the oldest batch of ln up to number to, and returns their bytes.
func (l *lead) release(ln *lane, to uint64) int64 {
	b := ln.batches[0]
	to = min(to, b.end)
	bytes := int64(to-ln.passed) * b.messageBytes
	ln.passed = to
	l.free(ln.stream, bytes)
	if to == b.end {
		ln.batches = ln.batches[1:]
	}
	return bytes
}

func (l *lead) admitWaiting() {
	l.announceDrained()
	l.restartLine()
	l.removeWaiting(func(c *leadClient) bool {
		if !c.tryTake(c.turn()) {
			return false
		}
		c.answer <- admission{batch: true}
		return true
	})
}

// removeWaiting removes the waiting publishers for which leaves returns true. It asks the oldest first.
func (l *lead) removeWaiting(leaves func(*leadClient) bool) {
	if len(l.waiting) == 0 {
		return
	}
	if l.waiting = slices.DeleteFunc(l.waiting, leaves); len(l.waiting) == 0 {
		l.counters.waitedNs += l.openTime() - l.counters.waitSince
	}
}

// tick ends the waits of stopped publishers, and acts if the subscribers have been silent for long.
func (l *lead) tick() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.waiting) > 0 && !l.atRest() {
		l.silence += leadTick
	}
	if oldest := oldestLane(l.lanes); oldest >= 0 && l.silence > l.patience {
		l.stall(l.lanes[oldest].stream)
	}
	l.tickStreams()
	l.dismissStopped()
	if l.silence >= max(l.probeAt, firstProbe, 2*l.limit.roundTrip) {
		l.probeAt = l.silence + min(l.silence, maxProbePause)
		l.probe(func(*lane) bool { return true })
	}
	l.admitWaiting()
}

func (l *lead) stall(stream int) {
	l.stalled = finding.CodeStalled.Errorf("stalled: a subscriber of stream %d received nothing for %v", stream, l.patience)
}

// dismissStopped ends the waits of the publishers that are stopped, or of all if the subscribers have stalled.
func (l *lead) dismissStopped() {
	l.removeWaiting(func(c *leadClient) bool {
		if l.stalled == nil && !c.stop.Load() {
			return false
		}
		c.answer <- admission{}
		return true
	})
}

// probe lets each waiting publisher send one message behind its oldest batch in flight. The batches of retired publishers
// count as lost, because nothing will follow them. Both hold only for the lanes that are due.
func (l *lead) probe(due func(*lane) bool) {
	for i := range l.lanes {
		for ln := &l.lanes[i]; ln.owner.retired && len(ln.batches) > 0 && due(ln); {
			l.release(ln, ln.sent)
		}
	}
	l.removeWaiting(func(c *leadClient) bool {
		oldest := oldestLane(l.lanes[c.first : c.first+c.count])
		if oldest < 0 || !due(&l.lanes[c.first+oldest]) {
			return false
		}
		c.answer <- admission{probe: true, probeLane: oldest}
		return true
	})
}

// oldestLane returns the index of the lane with the oldest batch in flight, or -1 if no batch is in flight.
func oldestLane(lanes []lane) int {
	oldest := -1
	for i, ln := range lanes {
		if len(ln.batches) > 0 && (oldest < 0 || ln.batches[0].sentAt < lanes[oldest].batches[0].sentAt) {
			oldest = i
		}
	}
	return oldest
}

// peak returns the most bytes that the publishers have been ahead in this phase.
func (l *lead) peak() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.counters.peak
}

// roundTrip returns the shortest time from a publish to its report, or 0 before the first report.
func (l *lead) roundTrip() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.limit.roundTrip
}

// result describes the phase so far. It returns nil if no batch was passed.
func (l *lead) result() *runrecord.Lead {
	l.mu.Lock()
	defer l.mu.Unlock()
	n := l.counters
	if n.batches == 0 {
		return nil
	}
	phaseNs := float64(max(1, l.openTime()-n.began))
	waitShare := float64(n.waitedNs) / phaseNs
	// A system without backpressure makes the publishers wait at any lead. The lead is too small only if they wait
	// while the queues are empty, if a larger one has raised the rate, or if the path waits for more.
	const minWaitShare = 0.25
	bound := l.searcher != nil && float64(max(l.searcher.boundNs, l.searcher.heldNs)) > minWaitShare*phaseNs
	var most int64
	if l.dropped {
		most = l.afterDrop.Total(len(l.streams.all))
	}
	return &runrecord.Lead{
		MostBytes:   most,
		MeanBytes:   int64(n.limitSum / float64(n.batches)),
		PeakBytes:   n.peak,
		RoundTripNs: int64(l.limit.roundTrip),
		WaitShare:   waitShare,
		Limited:     bound || waitShare > minWaitShare && 2*n.unqueued > n.batches,
	}
}
