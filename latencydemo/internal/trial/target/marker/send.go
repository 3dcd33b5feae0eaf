package marker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"felix/internal/cli"
	"felix/internal/felix/transport"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/stamped"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/target/sut"
)

const (
	// A system that stores gets fewer markers, because each may stay in the user's stream. Mostly its first one arrives,
	// unless it must pass between nodes.
	storedMarkerPause        = 4 * time.Second
	storedMarkerPauseOfNodes = 100 * time.Millisecond
	markerTimeout            = 8 * time.Second // or a longer --idle-timeout; less than a role has to become ready
)

// Route is the way of markers that go through something else than the server of their publisher. The zero value is none.
type Route struct {
	// Dress returns the message that carries a marker. The subscriptions of the listeners must take it out again.
	Dress func(marker []byte, stream int) []byte
	// Closed returns the error for a stream in which no marker has arrived within the given time.
	Closed func(ctx context.Context, stream int, waited time.Duration) error
	// Patience replaces the usual time for which markers are repeated, unless it is 0.
	Patience time.Duration
	// Unheard says that there are no listeners. One marker then goes to the first stream at each node, and the server must take it.
	Unheard bool
}

// Send returns when every listener has heard a marker from every node of the publishers. systemOf returns the
// system under test for a plan, which here has one publisher.
func Send(
	ctx context.Context, systemOf func(*runplan.Plan) (sut.Target, error), p *runplan.Plan, a *role.Access, listeners []*Listener,
) (runrecord.SubscriptionDelay, error) {
	return Route{}.Send(ctx, systemOf, p, a, listeners)
}

// Send is the function Send along r.
func (r Route) Send(
	ctx context.Context, systemOf func(*runplan.Plan) (sut.Target, error), p *runplan.Plan, a *role.Access, listeners []*Listener,
) (delay runrecord.SubscriptionDelay, err error) {
	sender := *p
	sender.Case.Publishers, sender.Case.PubConns = 1, 1
	system, err := systemOf(&sender)
	if err != nil {
		return delay, err
	}
	var leastPause time.Duration
	switch {
	case p.Traits.Stores && a.Nodes != nil, r.Dress != nil:
		leastPause = storedMarkerPauseOfNodes
	case p.Traits.Stores:
		leastPause = storedMarkerPause
	}
	delays := make([]time.Duration, len(listeners)) // the longest from any node
	for i, node := range a.AllNodes().Publishers {
		pubs, err := system.Publishers(ctx, a.At(node), transport.NewMonitor(0), sut.Tracing{})
		if err != nil {
			return delay, err
		}
		repeats := &measure.Repeats{Least: leastPause}
		s := markerSender{
			pubs: pubs, publisher: pubs.Publisher(0), acks: p.Case.Acks, index: i, node: node, repeats: repeats,
			patience: cmp.Or(r.Patience, max(markerTimeout, p.Sizes.IdleTimeout)), route: r, form: p.Form,
		}
		err = s.reach(ctx, slices.Clone(listeners))
		sut.CloseQuietly(ctx, pubs.Close)
		if err != nil {
			return delay, err
		}
		for n, l := range listeners {
			delays[n] = max(delays[n], repeats.Delay(l.confirmed, *l.heard[i].Load()))
		}
	}
	for _, d := range delays {
		delay.Add(d)
	}
	return delay, nil
}

// markerSender publishes markers to one node.
type markerSender struct {
	pubs      driver.Publishers
	publisher driver.Publisher
	acks      workload.Acks
	index     int
	node      string
	repeats   *measure.Repeats
	patience  time.Duration
	route     Route
	form      *stamped.Form
}

// errMarkerLate tells the end of the patience from that of the time for the whole start.
var errMarkerLate = errors.New("no marker has arrived")

// reach repeats markers until the waiting listeners have all heard one.
func (s markerSender) reach(whole context.Context, waiting []*Listener) error {
	ctx, cancel := context.WithTimeoutCause(whole, s.patience, errMarkerLate)
	defer cancel()
	if s.route.Unheard {
		if err := s.publish(ctx, []*Listener{{stream: 0}}); cmp.Or(err, s.failure(nil)) != nil {
			return fmt.Errorf("publish: %w", cmp.Or(s.failure(nil), err))
		}
		return nil
	}
	var due time.Time
	for {
		waiting = slices.DeleteFunc(waiting, func(l *Listener) bool { return l.heard[s.index].Load() != nil })
		if len(waiting) == 0 {
			return nil
		}
		if err := s.failure(waiting); err != nil {
			return err
		}
		if cause := context.Cause(ctx); errors.Is(cause, errMarkerLate) {
			return s.nothingArrived(whole, waiting[0])
		} else if cause != nil {
			return fmt.Errorf("wait for a message: %w", cause)
		}
		if !time.Now().Before(due) {
			if err := s.publish(ctx, waiting); err != nil && ctx.Err() == nil {
				return fmt.Errorf("publish: %w", cmp.Or(s.failure(waiting), err))
			}
			due = time.Now().Add(s.repeats.Pause())
		}
		role.Sleep(ctx, time.Millisecond)
	}
}

// publish sends one marker to each stream that has a listener.
func (s markerSender) publish(ctx context.Context, listeners []*Listener) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if failer, ok := s.pubs.(driver.Failer); ok { // a server that denies a publish may never send its ack
		go func() {
			select {
			case <-failer.Failed():
				cancel()
			case <-ctx.Done():
			}
		}()
	}
	marker := measure.RepeatedMarker(byte(s.index), s.repeats.Next())
	done := map[int]bool{}
	var last driver.Ack
	for _, l := range listeners {
		if done[l.stream] {
			continue
		}
		done[l.stream] = true
		message := s.form.Wrap(marker)
		if s.route.Dress != nil {
			message = s.route.Dress(marker, l.stream)
		}
		fill := func(payloads [][]byte) { copy(payloads[0], message) }
		var err error
		if last, err = s.publisher.PublishFunc(ctx, l.stream, []int{len(message)}, fill, s.acks); err != nil {
			return err
		}
	}
	flushErr := s.pubs.Flush(ctx) // first, because a client may hold a message back until its batch is full
	return cmp.Or(last.Wait(ctx), flushErr)
}

// failure returns an error that the server has reported to the publisher or to a listener, or nil.
func (s markerSender) failure(listeners []*Listener) error {
	if failer, ok := s.pubs.(driver.Failer); ok && failer.Err() != nil {
		return failer.Err()
	}
	for _, l := range listeners {
		if err := l.ended.Err(); err != nil {
			return fmt.Errorf("subscriber at %s: %w", l.node, err)
		}
	}
	return nil
}

func (s markerSender) nothingArrived(ctx context.Context, l *Listener) error {
	if s.route.Closed != nil {
		return s.route.Closed(ctx, l.stream, s.patience)
	}
	if l.node == s.node {
		return fmt.Errorf("a message did not reach its subscriber within %v (a longer --idle-timeout extends that)", s.patience)
	}
	return cli.Usagef("the nodes must form one cluster, which forwards this topic",
		"a message published at %s did not reach a subscriber at %s within %v (a longer --idle-timeout extends that)",
		s.node, l.node, s.patience)
}
