package drive

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/stamped"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/target"
	"felix/latencydemo/internal/trial/target/marker"
	"felix/latencydemo/internal/trial/target/sut"
)

// This file has the publishers' half of request and reply, and what both halves share.

// ReplyTag returns the tag of the replies from one of the groups of a stream. Apart from it, a reply has the stamp of its request.
func ReplyTag(tag uint32, group int) uint32 { return tag + 1 + uint32(group) }

// wayBack is a trial's streams of replies, seen as a trial of their own.
type wayBack struct {
	plan   *runplan.Plan
	access *role.Access
	target sut.Target
}

func newWayBack(p *runplan.Plan, a *role.Access) (w wayBack, err error) {
	w.plan, w.access = new(*p), new(*a)
	c := &w.plan.Case
	*c = p.Case.WayBack()
	w.plan.Client.PublishConnPool, w.plan.Client.EventConnPool = c.PubConns, c.SubConns

	first := p.Case.AllStreams()
	w.access.Scopes, w.access.Settled = a.Scopes[first:], nil
	if a.Prepared != nil {
		if got, want := len(a.Prepared.Streams), len(a.Scopes); got != want {
			return w, fmt.Errorf("--reply: the driver of %s has prepared %d of %d streams", c.System, got, want)
		}
		w.access.Prepared = new(*a.Prepared)
		w.access.Prepared.Streams, w.access.Prepared.Facts.Ends = a.Prepared.Streams[first:], nil
	}
	if a.Nodes != nil {
		w.access.Nodes = &runplan.Nodes{Publishers: a.Nodes.Subscribers, Subscribers: a.Nodes.Publishers}
	}
	w.target, err = target.For(w.plan)
	return w, err
}

// requesters receive the replies to the publishers of a trial, and time the round trips.
type requesters struct {
	pubs    *publishers
	tag     uint32
	all     []*requester
	inboxes []*replyInbox      // one for each group, in the order of Subscribers.subs
	native  bool               // the protocol carries the replies
	second  driver.Subscribers // nil if native
	mayLag  []*marker.Listener // the subscriptions that must first hear a marker

	wrongPublisher atomic.Int64 // in all phases
	cancel         context.CancelFunc
	running        sync.WaitGroup
}

// replyInbox records the replies from one group.
type replyInbox struct {
	mu       sync.Mutex
	receiver *measure.Receiver
	one      [1][]byte
	err      atomic.Pointer[error] // why a publisher of its stream gets no more replies
}

// requester is a publisher with its way back.
type requester struct {
	generator     *generator
	subscription  driver.Subscription
	home          *replyInbox // takes what belongs to no group
	loop          *replyLoop  // nil at a fixed rate
	warmupDropped uint64
}

func publishRequests(s *publishers) {
	r := &requesters{pubs: s}
	s.hooks.join, s.hooks.leave = r.open, r.close
	s.hooks.marked.add(r.mark)
	s.polled.add(r.progress)
}

func (r *requesters) open(ctx context.Context, a *role.Access, tag uint32) error {
	r.tag = tag
	back, err := newWayBack(r.pubs.plan, a)
	if err == nil {
		err = r.makeInboxes()
	}
	if err == nil {
		err = r.subscribe(ctx, back)
	}
	if err == nil {
		err = r.settle(ctx, back)
	}
	if err != nil {
		r.close(ctx, &role.Result{})
		return fmt.Errorf("subscribe to the replies: %w", err)
	}
	return nil
}

func (r *requesters) makeInboxes() error {
	p, c := r.pubs.plan, &r.pubs.plan.Case
	fillers := Fillers(p)
	oneWay := !c.Interleaved() && p.Promise().Order == runrecord.OrderPerPublisher
	for i := range c.Groups() {
		stream, group := i/c.Fanout, i%c.Fanout
		receiver, err := measure.NewReceiver(measure.ReceiverConfig{
			ID: fmt.Sprintf("%d.%d", stream, group), Tag: ReplyTag(r.tag, group), Stream: uint32(stream), Publishers: c.AllPublishers(),
			OrderPromised: oneWay && p.PromisesOrder(), Group: &measure.GroupConfig{Members: 1, ByMember: oneWay},
			PayloadLen: c.MessageBytes(), Fillers: fillers, Shared: p.SharedTags(r.tag), Receivers: c.Groups(), ListMore: p.Reconnects(),
		})
		if err != nil {
			return err
		}
		r.inboxes, r.pubs.replies = append(r.inboxes, &replyInbox{receiver: receiver}), append(r.pubs.replies, receiver)
	}
	return nil
}

// subscribe gives each publisher a subscription to its replies.
func (r *requesters) subscribe(ctx context.Context, back wayBack) error {
	c := &r.pubs.plan.Case
	var readCtx context.Context
	readCtx, r.cancel = context.WithCancel(context.WithoutCancel(ctx))
	for i, g := range r.pubs.generators {
		q := &requester{generator: g, home: r.inboxes[g.streams[0]*c.Fanout]}
		err := errors.ErrUnsupported
		if own, ok := g.pub.(driver.Requester); ok {
			q.subscription, err = own.Replies(ctx, c.AllStreams()+i)
		}
		if r.native = !errors.Is(err, errors.ErrUnsupported); !r.native {
			q.subscription, err = r.subscribeToStream(ctx, back, i)
		}
		if err != nil {
			return fmt.Errorf("publisher %d: %w", i, err)
		}
		if c.Load == workload.LoadClosed {
			q.loop = newReplyLoop(g, r.pubs.plan.Sizes.IdleTimeout)
			q.loop.keepsProbing = r.pubs.plan.Reconnects()
			g.pub = q.loop
		}
		r.all = append(r.all, q)
		r.listen(readCtx, q, back)
	}
	return nil
}

func (r *requesters) subscribeToStream(ctx context.Context, back wayBack, publisher int) (driver.Subscription, error) {
	if r.second == nil {
		back.access.Logins = r.pubs.hooks.logins
		subs, err := back.subscribers(ctx, r.pubs.monitor, r.pubs.cuts)
		if err != nil {
			return nil, err
		}
		r.second = subs
	}
	return r.second.Subscribe(ctx, publisher, 0)
}

// listen starts to receive the replies to q. It must precede the next subscription, whose confirmation may follow a message for q.
func (r *requesters) listen(ctx context.Context, q *requester, back wayBack) {
	subscription, publisher := q.subscription, q.generator.index
	if a := back.access; r.native && a.MayLag && !back.plan.Traits.Stores { // the subscribers of a second stream see to that themselves
		l := marker.NewListener(subscription, r.pubs.plan.Form, publisher, a.Addr, len(a.AllNodes().Publishers))
		subscription, r.mayLag = l, append(r.mayLag, l)
	}
	r.running.Go(func() {
		err := subscription.Run(ctx, func(payloads [][]byte) { r.record(q, payloads) })
		if ctx.Err() == nil {
			q.home.err.CompareAndSwap(nil, new(fmt.Errorf("its replies to publisher %d: %w", publisher, err)))
		}
	})
}

// settle returns when the subscriptions are in effect.
func (r *requesters) settle(ctx context.Context, back wayBack) error {
	if r.mayLag == nil {
		return sut.Settle(ctx, r.second)
	}
	// What keeps a marker back will hit the replies too, and then the record counts it.
	delay, _ := marker.Send(ctx, target.For, back.plan, back.access, r.mayLag)
	role.Sleep(ctx, time.Duration(delay.WithinNs)) // for the nodes that an address may hide
	return ctx.Err()
}

// record accounts for the messages that have reached one publisher.
func (r *requesters) record(q *requester, payloads [][]byte) {
	now, c := r.pubs.clock.Now(), &r.pubs.plan.Case
	for _, payload := range payloads {
		inbox := q.home
		stamp, err := r.pubs.plan.Form.Parse(payload)
		group := stamp.Tag - ReplyTag(r.tag, 0)
		switch isReply := err == nil && group < uint32(c.Fanout) && int(stamp.Stream) < c.Streams; {
		case isReply && int(stamp.Publisher) == q.generator.index:
			inbox = r.inboxes[int(stamp.Stream)*c.Fanout+int(group)]
		case isReply:
			r.wrongPublisher.Add(1)
			payload = driver.Misaddressed()
		}
		if !inbox.record(payload, now) {
			continue
		}
		if r.pubs.hooks.pulse.Beat(now); q.loop != nil {
			q.loop.receive(stamp, now)
		}
	}
}

// record reports whether payload is an intact reply that has not arrived before.
func (b *replyInbox) record(payload []byte, now int64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.one[0] = payload
	return len(b.receiver.RecordFrom(measure.Origin{}, b.one[:], now)) > 0
}

func (r *requesters) mark(startNs int64) {
	for _, inbox := range r.inboxes {
		inbox.receiver.Mark(startNs)
		if p := r.pubs.plan; workload.Has(&p.Case, workload.CyclingRate) {
			inbox.receiver.FollowProfile(profileFrom(p, startNs))
		}
	}
	for _, q := range r.all {
		q.warmupDropped = q.subscription.Dropped()
	}
}

func (r *requesters) progress(p *role.Progress) {
	p.Replies = make([]role.SubscriberProgress, len(r.inboxes))
	for i, inbox := range r.inboxes {
		got := inbox.receiver.Progress()
		p.Replies[i] = role.SubscriberProgress{
			Warmup: got.Warmup, WarmupLatencies: got.WarmupLatencies, Measured: got.Measured, Bytes: got.Bytes, Passed: got.Passed, Latency: got.Latency,
		}
		if err := inbox.err.Load(); err != nil {
			p.Replies[i].Err = (*err).Error()
		}
	}
}

func (r *requesters) close(ctx context.Context, result *role.Result) {
	if r.cancel != nil {
		r.cancel()
	}
	r.running.Wait()
	replies := &role.Replies{Native: r.native, WrongPublisher: r.wrongPublisher.Load()}
	for _, inbox := range r.inboxes {
		replies.Receivers = append(replies.Receivers, inbox.receiver.Result())
	}
	for _, q := range r.all {
		replies.Dropped[stamped.PhaseWarmup] += int64(q.warmupDropped)
		replies.Dropped[stamped.PhaseMeasure] += int64(q.subscription.Dropped() - q.warmupDropped)
	}
	result.Replies = replies
	if r.second != nil {
		result.Warn = append(result.Warn, closeWarning("subscriptions to the replies", r.second.Close(ctx))...)
	}
}
