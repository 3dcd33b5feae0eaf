package drive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"felix/internal/plan/workload"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/clock"
	"felix/latencydemo/internal/measure/stamped"
	"felix/latencydemo/internal/trial/redial"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/target/sut"
)

// responders let the subscribers answer. Each intact request is answered once, so whatever else the ledger finds among the replies
// has happened on the way back.
type responders struct {
	subs   *Subscribers
	all    [][]*responder    // by group and member
	second driver.Publishers // nil if the protocol carries the replies
}

// responder answers for one member of a group. Only the goroutine that delivers to that member uses it.
type responder struct {
	tag     uint32
	fillers []*stamped.Filler
	native  driver.Responder // nil if the next two take its place
	pub     driver.Publisher
	failer  driver.Failer // may be nil
	acks    workload.Acks

	request [1][]byte
	reply   []byte
	size    [1]int
	fill    func([][]byte) // copies reply
	pending pendingQueue
	unsent  role.Unanswered
}

func subscribeResponders(s *Subscribers) {
	r := &responders{subs: s}
	s.hooks.join, s.hooks.leave = r.open, r.close
	s.tellFresh = true
}

func (r *responders) open(ctx context.Context, a *role.Access, tag uint32) error {
	s, c := r.subs, &r.subs.plan.Case
	if redial.Responder(s.subs[0].members[0].subscription) == nil {
		back, err := newWayBack(s.plan, a)
		if err == nil {
			back.access.Logins = s.hooks.logins
			r.second, err = back.publishers(ctx, s.monitor, s.cuts)
		}
		if err != nil {
			return fmt.Errorf("connect for the replies: %w", err)
		}
	}
	fillers := Fillers(s.plan)
	r.all = make([][]*responder, len(s.subs))
	for group, sub := range s.subs {
		for i := range sub.members {
			m := &sub.members[i]
			one := &responder{tag: ReplyTag(tag, group%c.Fanout), fillers: fillers, acks: c.Acks}
			one.fill = func(payloads [][]byte) { copy(payloads[0], one.reply) }
			if index := group*c.Members() + i; r.second != nil {
				one.pub, one.failer = r.second.Publisher(index), sut.FailerOf(r.second, index)
			} else {
				one.native = redial.Responder(m.subscription)
			}
			m.responder = one
			r.all[group] = append(r.all[group], one)
		}
	}
	return nil
}

// answering returns the function that records the messages of m, and answers them.
func (s *subscriber) answering(ctx context.Context, m *member, clock *clock.Clock, changed func()) func([][]byte) {
	r := m.responder
	return func(payloads [][]byte) {
		now := clock.Now()
		for _, r.request[0] = range payloads {
			if s.recordInGroup(m, r.request[:], now) == 0 {
				continue
			}
			m.worker.work(ctx, now)
			r.answer(ctx, r.request[0])
			if m.worker != nil {
				changed()
				now = clock.Now()
			}
		}
		if r.failer != nil && r.failer.Err() != nil {
			s.noteEnd(ctx, m, fmt.Errorf("reply: %w", r.failer.Err()), changed)
		}
		changed()
	}
}

// answer sends the reply to an intact request. It has the same length, and a body of its own.
func (r *responder) answer(ctx context.Context, request []byte) {
	stamp, _ := stamped.FormOf(r.fillers).Parse(request) // the receiver has checked it
	stamp.Tag = r.tag
	r.reply = slices.Grow(r.reply[:0], len(request))[:len(request)]
	stamp.Put(r.reply)
	fits := func(f *stamped.Filler) bool { return f.HasContent() || f.Len() == len(request) }
	r.fillers[slices.IndexFunc(r.fillers, fits)].Fill(r.reply)

	ack, err := r.send(ctx, int(stamp.Publisher))
	if err != nil {
		r.noteUnsent(stamp.Phase, err)
		return
	}
	r.pending.push(pendingPublish{ack: ack, batch: measure.Batch{Phase: stamp.Phase}})
	for r.pending.len() > 0 && !r.pending.front().ack.At().IsZero() {
		r.settleOldest(ctx)
	}
}

func (r *responder) send(ctx context.Context, publisher int) (driver.Ack, error) {
	if r.native != nil {
		return r.native.Reply(ctx, r.reply)
	}
	r.size[0] = len(r.reply)
	return r.pub.PublishFunc(ctx, publisher, r.size[:], r.fill, r.acks)
}

func (r *responder) settleOldest(ctx context.Context) {
	oldest := r.pending.front()
	if !oldest.ack.At().IsZero() {
		ctx = context.WithoutCancel(ctx) // a known outcome must not lose against a context that is done
	}
	if err := oldest.ack.Wait(ctx); err != nil {
		r.noteUnsent(oldest.batch.Phase, err)
	}
	r.pending.pop()
}

func (r *responder) noteUnsent(phase stamped.Phase, err error) {
	failure, ok := errors.AsType[*driver.PublishError](err)
	if ok && failure.Refused {
		r.unsent.Refused[phase]++
	} else {
		r.unsent.Failed[phase]++
	}
	r.unsent.Cause = cmp.Or(r.unsent.Cause, publishFailureCause(err))
}

func (r *responders) close(ctx context.Context, result *role.Result) {
	lastAcks := ctx
	if deadline, limited := ctx.Deadline(); limited { // closing needs time too
		var cancel context.CancelFunc
		lastAcks, cancel = context.WithTimeout(ctx, time.Until(deadline)/2)
		defer cancel()
	}
	result.Unanswered = make([]role.Unanswered, len(r.all))
	for group, members := range r.all {
		for _, one := range members {
			for one.pending.len() > 0 {
				one.settleOldest(lastAcks)
			}
			result.Unanswered[group].Add(one.unsent)
		}
	}
	if r.second != nil {
		result.Warn = append(result.Warn, closeWarning("publishers of the replies", r.second.Close(ctx))...)
	}
}
