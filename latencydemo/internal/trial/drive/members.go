package drive

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"

	"felix/internal/record/runrecord"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/clock"
	"felix/latencydemo/internal/trial/redial"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/target/marker"
)

// member is one subscription of a subscriber. Only a group has several.
type member struct {
	index        int
	subscription driver.Subscription
	partitioned  driver.PartitionedSubscription  // nil unless there are several partitions, and the driver tells them
	redelivering driver.RedeliveringSubscription // nil unless the server marks what it sends again
	pausing      driver.PausingSubscription      // nil if only a deliver that blocks can pause it
	hold         *hold                           // slows reading on purpose; nil = full speed
	worker       *worker                         // nil unless it takes a time for each message
	responder    *responder                      // nil unless it answers
}

func (m *member) redelivered() bool { return m.redelivering != nil && m.redelivering.Redelivered() }

// groupConfig says among which messages order is checked. It returns nil if the messages of a subscriber do not interleave.
// Where the system promises no order, each member counts what it gets out of order.
func groupConfig(p *runplan.Plan) *measure.GroupConfig {
	c := &p.Case
	if !p.Interleaved() && p.Promise().Order != runrecord.OrderPerSubject {
		return nil
	}
	g := &measure.GroupConfig{Members: c.Members()}
	switch order := p.Promise().Order; {
	case p.Path != nil: // either end may let the messages of different partitions or members overtake each other
		g.ByPartition, g.ByMember = p.ReadsPartitions(), !p.ReadsPartitions()
		if c.PartitionCount() > 1 {
			g.WithinKeys = c.Keys
		}
		if g.ByPartition { // a middle that spreads a key over partitions breaks its order
			g.Keys = c.Keys
		}
	case order == runrecord.OrderPerPartition:
		g.ByPartition, g.Keys = true, c.Keys
	case order == runrecord.OrderPerKey && c.Keys > 0:
		g.Keys = c.Keys
	case order == runrecord.OrderPerSubject && c.Subjects > 0:
		g.KeysOf = c.SubjectLayout().Owned
	default:
		g.ByMember = true
	}
	return g
}

// newMembers returns the members of one group of a stream.
func newMembers(p *runplan.Plan, subscriptions []driver.Subscription, stream, group int) ([]member, error) {
	c := &p.Case
	members := make([]member, len(subscriptions))
	for i, subscription := range subscriptions {
		m := &members[i]
		m.index, m.subscription, m.hold = i, subscription, newHold(c, stream, group*c.Members()+i)
		m.redelivering = marker.Optional[driver.RedeliveringSubscription](subscription)
		m.pausing = marker.Optional[driver.PausingSubscription](subscription)
		if p.ReadsPartitions() {
			if m.partitioned = marker.Partitioned(subscription); m.partitioned == nil && p.Promise().Order == runrecord.OrderPerPartition {
				return nil, fmt.Errorf("the driver of %s promises order per partition, but has no PartitionedSubscription", c.System)
			}
		}
	}
	return members, nil
}

// receive starts to record every message of m, until its subscription ends or ctx is done. Once ctx is done, await waits for
// the last one. The clock is read once per frame, right after the frame arrived. changed is called after each change of the
// subscriber's progress.
func (s *subscriber) receive(ctx context.Context, m *member, clock *clock.Clock, changed func()) (await func()) {
	deliver := func(payloads [][]byte) {
		if s.pause != nil && m.pausing == nil && !s.pause.wait(ctx) {
			return
		}
		switch {
		case m.worker != nil:
			s.recordAndWork(ctx, m, clock, payloads, changed)
		case m.hold == nil:
			s.record(m, payloads, clock.Now())
		default:
			s.recordSlowly(ctx, m, clock, payloads)
		}
		changed()
	}
	if m.responder != nil {
		deliver = s.answering(ctx, m, clock, changed)
	}
	ended := func(err error) { s.noteEnd(ctx, m, err, changed) }
	if detach := redial.Attach(ctx, m.subscription, deliver, ended); detach != nil {
		return detach
	}
	var running sync.WaitGroup
	running.Go(func() { ended(m.subscription.Run(ctx, deliver)) })
	return running.Wait
}

// noteEnd keeps the reason for which the subscription of m has ended, unless the trial has ended it.
func (s *subscriber) noteEnd(ctx context.Context, m *member, err error, changed func()) {
	closedLocally := ctx.Err() != nil || errors.Is(err, net.ErrClosed)
	if closedLocally {
		return
	}
	if len(s.members) > 1 {
		err = fmt.Errorf("member %d: %w", m.index, err)
	}
	s.err.CompareAndSwap(nil, &err)
	changed()
}

// record accounts for messages that m has received at the time now. After the warm-up, it reports whether any is intact
// and new to the subscriber.
func (s *subscriber) record(m *member, payloads [][]byte, now int64) (fresh bool) {
	if s.pause != nil {
		s.pause.noteDelivery(now)
	}
	if s.skips != nil {
		s.skips.Record(payloads)
	}
	if s.interleaved {
		return s.recordInGroup(m, payloads, now) > 0
	}
	before := s.receiver.Delivered()
	s.receiver.SetRedelivered(m.redelivered())
	s.receiver.RecordBatch(payloads, now)
	if s.stops != nil {
		s.noteIfNew(now)
	}
	if s.cursor != nil {
		s.cursor.advance(payloads)
	}
	if s.lone != nil {
		s.lone.count(payloads)
	}
	if fresh = s.receiver.Delivered() > before; fresh {
		s.pulse.Beat(now)
	}
	return fresh
}

// recordInGroup returns how many of the messages are intact and new to the group.
func (s *subscriber) recordInGroup(m *member, payloads [][]byte, now int64) int {
	origin := measure.Origin{Member: m.index}
	if m.partitioned != nil {
		origin.Partition = m.partitioned.Partition()
		if origin.Partition < len(s.partitions) {
			s.partitions[origin.Partition].Store(now)
		}
	}
	s.recording.Lock()
	defer s.recording.Unlock()
	s.receiver.SetRedelivered(m.redelivered())
	fresh := s.receiver.RecordFrom(origin, payloads, now)
	if s.cursor != nil {
		s.cursor.advance(fresh)
	}
	if s.lone != nil {
		s.lone.count(payloads)
	}
	if s.stops != nil {
		s.noteIfNew(now)
	}
	if len(fresh) > 0 {
		s.pulse.Beat(now)
	}
	return len(fresh)
}

// noteIfNew counts the latest messages as progress, unless they were all duplicates.
func (s *subscriber) noteIfNew(now int64) {
	if news, ok := s.receiver.TakeNews(); ok {
		s.stops.progress(now, news)
	}
}

// recordSlowly waits until m.hold allows a read, and then records the messages.
func (s *subscriber) recordSlowly(ctx context.Context, m *member, clock *clock.Clock, payloads [][]byte) {
	if !m.hold.wait(ctx, clock.Now) {
		return
	}
	now := clock.Now()
	bytes := 0
	for _, p := range payloads {
		bytes += len(p)
	}
	s.record(m, payloads, now)
	m.hold.countRead(bytes, now)
}

// recordAndWork takes the messages up one by one. So the latency of each includes the work on those before it, but not its own.
// Duplicates and other people's messages take no time.
func (s *subscriber) recordAndWork(ctx context.Context, m *member, clock *clock.Clock, payloads [][]byte, changed func()) {
	for i := range payloads {
		if ctx.Err() != nil || m.hold != nil && !m.hold.wait(ctx, clock.Now) {
			return
		}
		now := clock.Now()
		if s.record(m, payloads[i:i+1], now) {
			changed()
			m.worker.work(ctx, now)
		}
	}
}
