package model_test

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"testing"
	"time"

	"felix/broker"
	"felix/client"
	"felix/client/endpoint"
)

const (
	sceneLasts = 3 * time.Second
	promptly   = 500 * time.Millisecond // for a live message, an ack or a reply
	plodPace   = 500 * time.Microsecond
	crawlPace  = 200 * time.Millisecond
)

var (
	sceneStreams = [...]broker.Scope{
		orders,
		{Tenant: orders.Tenant, Namespace: "shop", Stream: "prices"},
		{Tenant: otherTenant, Namespace: "shop", Stream: "orders"},
	}
)

func (s scene) brokerConfig() broker.Config {
	c := broker.Config{
		Streams:               sceneStreams[1:],
		SubscriberQueuePolicy: s.queue, SubscriberLaneQueuePolicy: s.lane, SubscriberQueueMaxBytesTotal: s.budget,
		SubscriberQueueCapacity: 128, SubscriberLaneQueueDepth: 32, LogCapacity: 1 << 20,
	}
	if s.regime != dropping {
		c.SubscriberQueuePolicy, c.SubscriberLaneQueuePolicy = broker.PolicyBlock, broker.PolicyBlock
		c.PubIngressWait = s.regime == lossless
	}
	if s.shortRing {
		c.LogCapacity = 50
	}
	return c
}

// A stage is a scene while it is played.
type stage struct {
	scene
	*world
	feeds   [len(sceneStreams)]feed
	readers []*reader

	over, stopped chan struct{} // closed when the flows end, and when the broker has stopped
	acting        sync.WaitGroup
	reading       sync.WaitGroup
}

// A feed is the publisher of one stream. A message begins with its number.
type feed struct {
	flow
	scope     broker.Scope
	publisher *client.Publisher
	first     client.Position
	sentAt    []time.Time
}

func (s scene) play(t *testing.T) {
	st := &stage{scene: s, world: newWorld(t, s.brokerConfig()), over: make(chan struct{}), stopped: make(chan struct{})}
	st.streamWindow = 64 << 10 // a quarter of the connection's, as by default
	st.start()
	for i := range st.feeds {
		st.openFeed(&st.feeds[i], s.flows[i], sceneStreams[i])
	}
	var acts []func()
	for _, p := range s.processes {
		for range max(1, p.copies) {
			acts = append(acts, st.launch(p, fmt.Sprint("process ", len(acts))))
		}
	}
	for _, act := range acts {
		st.acting.Go(act)
	}
	for i := range st.feeds {
		st.acting.Go(func() { st.runFeed(&st.feeds[i]) })
	}
	time.Sleep(sceneLasts)
	st.checkBudget()
	close(st.over)
	time.Sleep(4 * idleTimeout) // the dead are gone, and the others are back and have caught up
	if st.stop(idleTimeout); !st.life().drained {
		t.Error("the broker has not stopped cleanly")
	}
	close(st.stopped)
	st.acting.Wait()
	st.reading.Wait()
	st.checkReaders()
	if t.Failed() {
		t.Logf("%+v", s)
	}
}

func (st *stage) connect(c client.Config) *client.Client {
	cl, err := st.dial(st.t.Context(), c)
	st.must(err)
	st.t.Cleanup(func() { cl.Close(st.t.Context()) })
	return cl
}

// openFeed notes the stream's first position, and publishes its history.
func (st *stage) openFeed(f *feed, flow flow, scope broker.Scope) {
	ctx := st.t.Context()
	c := st.connect(client.Config{Tenant: scope.Tenant})
	sub, err := c.Subscribe(ctx, scope, client.SubscribeOptions{})
	st.must(err)
	*f = feed{flow: flow, scope: scope, first: sub.Position()}
	sub.Close()
	f.publisher, err = c.NewPublisher(ctx)
	st.must(err)
	for left := f.history; left > 0; left -= 20 {
		st.must(f.publish(ctx, min(left, 20), client.AckPerBatch))
	}
}

// publish publishes n messages one by one, and waits for their acks.
func (f *feed) publish(ctx context.Context, n int, mode client.AckMode) error {
	ctx, cancel := context.WithTimeout(ctx, promptly)
	defer cancel()
	for range n {
		payload := make([]byte, f.size)
		binary.BigEndian.PutUint64(payload, uint64(len(f.sentAt)))
		if _, err := f.publisher.Publish(ctx, f.scope, [][]byte{payload}, mode); err != nil {
			return err
		}
		f.sentAt = append(f.sentAt, time.Now())
	}
	return f.publisher.Flush(ctx)
}

func (st *stage) runFeed(f *feed) {
	mode := client.AckPerBatch
	if st.regime == overrun {
		mode = client.AckNone
	}
	for f.burst > 0 && sleep(f.every, st.over) {
		if err := f.publish(st.t.Context(), f.burst, mode); err != nil {
			st.t.Errorf("the publisher of %s was held up or refused: %v", f.scope, err)
			return
		}
	}
}

// sleep reports whether d has passed before end was closed.
func sleep(d time.Duration, end <-chan struct{}) bool {
	select {
	case <-time.After(d):
		return true
	case <-end:
		return false
	}
}

// launch starts a process with its live subscriptions, and returns what it does once the flows run.
func (st *stage) launch(p process, name string) (act func()) {
	config := client.Config{
		Tenant: sceneStreams[p.roles[0].stream].Tenant, EventConnPool: p.conns,
		SubQueuePolicy: p.policy, SubQueueCapacity: 8, Transport: endpoint.Config{Role: name},
	}
	if p.reconnects {
		config.Reconnect = &client.Reconnect{MaxDelay: retryDelay}
	}
	c := st.connect(config)
	var replays []*reader
	for _, role := range p.roles {
		for range role.count {
			r := &reader{stage: st, role: role, process: p, name: name, client: c, feed: &st.feeds[role.stream]}
			st.readers = append(st.readers, r)
			if role.replays {
				replays = append(replays, r)
			} else {
				r.told = uint64(r.feed.history)
				r.begin(client.Position{})
			}
		}
	}
	return func() {
		time.Sleep(p.at)
		for _, r := range replays {
			r.begin(r.feed.first)
		}
		switch {
		case p.dies || p.reconnects:
			st.router.unplug(name)
		case p.asks && !p.holdsItselfUp():
			st.ask(c, sceneStreams[p.roles[0].stream])
		}
	}
}

// holdsItselfUp reports whether the process has asked for block, and lets messages fill the windows of its connections.
func (p process) holdsItselfUp() bool {
	return p.policy == client.PolicyBlock && slices.ContainsFunc(p.roles, func(r role) bool { return !r.conduct.keepsUp() })
}

// ask makes a request that succeeds and two that are refused, none of which may have to wait.
func (st *stage) ask(c *client.Client, known broker.Scope) {
	time.Sleep(sceneLasts / 4)
	ctx, cancel := context.WithTimeout(st.t.Context(), promptly)
	defer cancel()
	unknown := broker.Scope{Tenant: known.Tenant, Namespace: "shop", Stream: "unknown"}
	if sub, err := c.Subscribe(ctx, known, client.SubscribeOptions{}); err != nil {
		st.t.Errorf("beside the other subscriptions of its client: %v", err)
	} else {
		sub.Close()
	}
	_, subscribeErr := c.Subscribe(ctx, unknown, client.SubscribeOptions{})
	_, _, getErr := c.CacheGet(ctx, unknown, "key")
	for _, err := range []error{subscribeErr, getErr} {
		if !errors.As(err, new(*client.BrokerError)) {
			st.t.Errorf("got %v, want the broker's refusal", err)
		}
	}
}

// A reader is one subscription of a process, and what its application knows.
type reader struct {
	role
	stage   *stage
	process process
	name    string
	client  *client.Client
	feed    *feed

	told    uint64 // messages before its start, and those that were delivered or reported as missed
	missed  uint64
	arrived []arrival
	end     error
}

type arrival struct {
	number uint64
	told   uint64 // before it
	at     time.Time
}

func (r *reader) subscribe(from client.Position) (sub *client.Subscription) {
	ctx, cancel := context.WithTimeout(r.stage.t.Context(), 2*idleTimeout)
	defer cancel()
	sub, r.end = r.client.Subscribe(ctx, r.feed.scope, client.SubscribeOptions{From: from, Notices: true})
	return sub
}

func (r *reader) begin(from client.Position) {
	if sub := r.subscribe(from); sub != nil {
		r.stage.reading.Go(func() { r.run(sub) })
	}
}

func (r *reader) run(sub *client.Subscription) {
	st := r.stage
	switch {
	case r.conduct == stalls && r.process.policy == client.PolicyBlock:
		<-st.over // or it would rightly hold up the stop
	case r.conduct == stalls:
		<-st.stopped
	case r.conduct == resumes && !r.process.dies && !r.process.reconnects:
		r.read(sub, sceneLasts/10)
		from := sub.Position()
		sub.Close()
		time.Sleep(sceneLasts * 2 / 3)
		if sub = r.subscribe(from); sub == nil {
			return
		}
	}
	r.read(sub, time.Minute)
	sub.Close()
}

// read reads until the subscription ends, or for at most limit.
func (r *reader) read(sub *client.Subscription, limit time.Duration) {
	ctx, cancel := context.WithTimeout(r.stage.t.Context(), limit)
	defer cancel()
	for r.end = nil; r.end == nil; {
		events, err := sub.Next(ctx)
		r.end = errors.Join(err, events.Disconnected)
		if err == nil && !errors.Is(r.end, io.EOF) {
			r.end = nil // it reconnects
		}
		r.told += events.Missed
		r.missed += events.Missed
		for _, payload := range events.Payloads {
			r.arrived = append(r.arrived, arrival{binary.BigEndian.Uint64(payload), r.told, time.Now()})
			r.told++
		}
		switch n := len(events.Payloads); r.conduct {
		case plods:
			time.Sleep(time.Duration(n) * plodPace)
		case crawls:
			sleep(time.Duration(n)*crawlPace, r.stage.over)
		default:
		}
	}
}

func (st *stage) checkBudget() {
	if held := st.broker.Stats().SubscriberHeld; st.budget > 0 && held > st.budget {
		st.t.Errorf("the subscriptions hold %d bytes of %d", held, st.budget)
	}
}

func (st *stage) checkReaders() {
	for _, r := range st.readers {
		if err := errors.Join(r.checkTold(), r.checkUnharmed()); err != nil {
			st.t.Errorf("%s, %+v: %v", r.name, r.role, err)
		}
	}
}

// checkTold checks that the reader knows of each message that it has not got, and at once if that had an offset.
func (r *reader) checkTold() error {
	for i, a := range r.arrived {
		if i > 0 && a.number <= r.arrived[i-1].number {
			return fmt.Errorf("message %d has come after %d", a.number, r.arrived[i-1].number)
		}
		if a.told != a.number && r.stage.regime != overrun {
			return fmt.Errorf("before message %d it was told of %d", a.number, a.told)
		}
	}
	if sent := uint64(len(r.feed.sentAt)); !r.process.dies && (r.told != sent || !errors.Is(r.end, io.EOF)) {
		return fmt.Errorf("it was told of %d messages of %d, and has ended with: %w", r.told, sent, r.end)
	}
	return nil
}

// checkUnharmed checks that a reader that keeps up has got everything, and without delay unless it had to catch up. A replay of a
// stream that stands still loses nothing, however slow it is.
func (r *reader) checkUnharmed() error {
	p := r.process
	if r.replays && r.feed.burst == 0 && !r.stage.shortRing && r.missed > 0 {
		return fmt.Errorf("it has missed %d messages that the ring holds", r.missed)
	}
	usesRing := r.replays || r.conduct == resumes || p.reconnects
	if !r.conduct.keepsUp() || p.dies || p.holdsItselfUp() || r.stage.regime == overrun || usesRing && r.stage.shortRing {
		return nil
	}
	if r.missed > 0 {
		return fmt.Errorf("it keeps up, and has missed %d messages of %d", r.missed, len(r.feed.sentAt))
	}
	for _, a := range r.arrived {
		if delay := a.at.Sub(r.feed.sentAt[a.number]); delay > promptly && !usesRing {
			return fmt.Errorf("it keeps up, and has waited %v for message %d", delay, a.number)
		}
	}
	return nil
}
