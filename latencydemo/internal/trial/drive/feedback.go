package drive

import (
	"context"
	"math"
	"sync/atomic"
	"time"

	"felix/internal/plan/workload"
	"felix/latencydemo/internal/measure/stamped"
	"felix/latencydemo/internal/trial/role"
)

// feedback tells the publishers of a saturating load how far the slowest subscriber of each lane has come. It is the
// subscribers' half of the lead. Reports travel beside the system under test, never through it.
type feedback struct {
	form    *stamped.Form
	tag     uint32
	streams []feedbackStream
	// byCount is true if messages can overtake each other but not be lost. A position then counts the messages received,
	// because the highest sequence number would hide those that are still on their way.
	byCount bool
	// urgentBytes is what a subscriber may receive before its report must not wait for the end of the pause.
	urgentBytes int64
	pause       time.Duration // between two reports that are not urgent

	untilDrop bool        // see runplan.SafeBacklog.UntilDrop; no report is urgent before a gap
	gap       atomic.Bool // with untilDrop, a subscriber has missed a message

	counting bool // whether received is kept
	received atomic.Int64

	moved, urgent chan struct{} // signals to run
}

// feedbackStream holds the lanes to one stream, and the positions of its subscribers in them.
type feedbackStream struct {
	slots    map[uint32]int // by publisher, the index in the slices below
	lanes    []int
	reported []position
	cursors  []*cursor
	changed  atomic.Bool
}

// position is a phase and a number of its messages in one word, which only grows.
type position uint64

const positionPhaseShift = 56

func positionAt(phase stamped.Phase, messages uint64) position {
	return position(uint64(phase)<<positionPhaseShift | messages)
}

func (p position) phase() stamped.Phase { return stamped.Phase(p >> positionPhaseShift) }
func (p position) messages() uint64     { return uint64(p) & (1<<positionPhaseShift - 1) }

// feedbackPause is the time between two reports that are not urgent. It bounds their cost, and is small against runsize.LeadSlack.
const feedbackPause = time.Millisecond

// newFeedback returns the feedback of c. maxBacklog bounds the lead of all streams together, unless it is 0.
func newFeedback(c *workload.Case, maxBacklog int64, tag uint32) *feedback {
	f := &feedback{
		tag:     tag,
		pause:   feedbackPause,
		streams: make([]feedbackStream, c.AllStreams()),
		byCount: !c.OrderPromised() && c.Policy == workload.PolicyLossless,
		moved:   make(chan struct{}, 1),
		urgent:  make(chan struct{}, 1),
	}
	// A publisher waits when less than a batch is free. At most a quarter of the rest may be unreported.
	spare := newLeadLimit(c, maxBacklog).most - int64(c.Batch*c.LargestMessage())
	f.urgentBytes = spare / 4 / int64(len(f.streams))

	lane := 0
	for publisher := range c.AllPublishers() {
		for _, stream := range c.StreamsOf(publisher) {
			s := &f.streams[stream]
			if s.slots == nil {
				s.slots = map[uint32]int{}
			}
			s.slots[uint32(publisher)] = len(s.lanes)
			s.lanes = append(s.lanes, lane)
			s.reported = append(s.reported, 0)
			lane++
		}
	}
	return f
}

// newSlowFeedback returns the feedback for publishers that do not wait for it, and only keep a passedCount.
func newSlowFeedback(c *workload.Case, form *stamped.Form, tag uint32) *feedback {
	f := newFeedback(c, 0, tag)
	f.form, f.byCount, f.urgentBytes, f.pause = form, false, math.MaxInt64, role.PollEvery
	return f
}

// cursor holds the positions of one subscriber.
type cursor struct {
	*feedback
	stream    uint32
	positions []atomic.Uint64 // by slot
	unhurried int64           // bytes since its last urgent signal
}

// newCursor adds a subscriber of stream. It must not be called after run.
func (f *feedback) newCursor(stream int) *cursor {
	s := &f.streams[stream]
	c := &cursor{feedback: f, stream: uint32(stream), positions: make([]atomic.Uint64, len(s.lanes))}
	s.cursors = append(s.cursors, c)
	return c
}

// advance notes that the subscriber has received payloads. Calls must not overlap.
func (c *cursor) advance(payloads [][]byte) {
	// A frame mostly holds messages of one publisher, which then cost one atomic store together.
	var last stamped.Stamp
	var run uint64
	for _, p := range payloads {
		stamp, err := c.form.Parse(p)
		if err != nil || stamp.Tag != c.tag || stamp.Stream != c.stream {
			continue
		}
		if run > 0 && (stamp.Publisher != last.Publisher || stamp.Phase != last.Phase) {
			c.store(last, run)
			run = 0
		}
		last = stamp
		run++
		c.unhurried += int64(len(p))
	}
	if run == 0 {
		return
	}
	c.store(last, run)
	if changed := &c.streams[c.stream].changed; !changed.Load() {
		changed.Store(true)
		signal(c.moved)
	}
	if c.unhurried >= c.urgentBytes && (!c.untilDrop || c.gap.Load()) {
		c.unhurried = 0
		signal(c.urgent)
	}
}

// store moves the position in a lane past run messages, of which last is the latest.
func (c *cursor) store(last stamped.Stamp, run uint64) {
	slot, known := c.streams[c.stream].slots[last.Publisher]
	if !known {
		return
	}
	if c.counting {
		c.received.Add(int64(run))
	}
	old := position(c.positions[slot].Load())
	next := positionAt(last.Phase, last.Seq+1)
	counted := max(old, positionAt(last.Phase, 0)) + position(run)
	if c.byCount && old.phase() <= last.Phase {
		next = counted
	} else if c.untilDrop && next > counted {
		c.gap.Store(true)
	}
	if next > old {
		c.positions[slot].Store(uint64(next))
	}
}

func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// run calls report with the positions that have changed, until ctx is done. report must not keep its argument.
func (f *feedback) run(ctx context.Context, report func([]role.Position)) {
	pause := time.NewTimer(f.pause)
	defer pause.Stop()
	var changes []role.Position
	for {
		select {
		case <-f.moved:
		case <-ctx.Done():
			return
		}
		if changes = f.appendChanges(changes[:0]); len(changes) > 0 {
			report(changes)
		}
		pause.Reset(f.pause)
		select {
		case <-pause.C:
		case <-f.urgent:
		case <-ctx.Done():
			return
		}
	}
}

// appendChanges appends the lanes in which the slowest subscriber has moved since the previous call.
func (f *feedback) appendChanges(changes []role.Position) []role.Position {
	for i := range f.streams {
		s := &f.streams[i]
		if !s.changed.Load() {
			continue
		}
		s.changed.Store(false)
		for slot, lane := range s.lanes {
			if slowest := s.slowest(slot); slowest > s.reported[slot] {
				s.reported[slot] = slowest
				changes = append(changes, role.Position{
					Lane: lane, Phase: slowest.phase(), Messages: slowest.messages(), Received: f.received.Load(), Gap: f.gap.Load(),
				})
			}
		}
	}
	return changes
}

// slowest returns the position that every subscriber of the stream has reached in one lane.
func (s *feedbackStream) slowest(slot int) position {
	slowest := uint64(math.MaxUint64)
	for _, c := range s.cursors {
		slowest = min(slowest, c.positions[slot].Load())
	}
	return position(slowest)
}

// passedCount turns the reports of the subscribers into driver.Server.Removable, and into the deliveries of a harm.Guard.
type passedCount struct {
	byStream  []atomic.Int64
	streams   []int           // by lane
	positions []atomic.Uint64 // by lane
}

func newPassedCount(c *workload.Case) *passedCount {
	p := &passedCount{byStream: make([]atomic.Int64, c.AllStreams())}
	for publisher := range c.AllPublishers() {
		p.streams = append(p.streams, c.StreamsOf(publisher)...)
	}
	p.positions = make([]atomic.Uint64, len(p.streams))
	return p
}

// pass returns how many more messages the subscribers have got past.
func (p *passedCount) pass(report []role.Position) (messages int64) {
	for _, now := range report {
		passed := int64(now.Messages)
		if old := position(p.positions[now.Lane].Swap(uint64(positionAt(now.Phase, now.Messages)))); old.phase() == now.Phase {
			passed -= int64(old.messages())
		}
		p.byStream[p.streams[now.Lane]].Add(passed)
		messages += passed
	}
	return messages
}
