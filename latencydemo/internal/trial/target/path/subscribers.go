package path

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"felix/internal/cli"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/small/phrase"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/target/marker"
	"felix/latencydemo/internal/trial/target/other"
	"felix/latencydemo/internal/trial/target/sut"
)

// farAccess returns the access of subscribers to the far end. Those that connect again after a fault try its nodes at random,
// because the trial takes only those of the near end in turn.
func farAccess(a *role.Access, c *workload.Case) *role.Access {
	far := new(*a.Far)
	if workload.Has(c, workload.PlannedOutage) && a.FaultDue != nil && a.FaultDue() {
		nodes := far.KnownNodes()
		far = far.At(nodes[rand.IntN(len(nodes))])
	}
	far.TimedOut, far.FaultDue, far.ConnectTime, far.RoundTrip = a.TimedOut, a.FaultDue, a.ConnectTime, a.RoundTrip
	far.Observer, far.Logins = a.Observer, a.Logins
	far.Broke, far.Roll, far.Scouting = a.Broke, a.Roll, a.Scouting
	return far
}

// subscribers are those of the far end. They implement driver.Settler.
type subscribers struct {
	driver.Subscribers
	path      *path
	access    *role.Access
	strangers atomic.Int64 // deliveries of other people's messages

	mu        sync.Mutex
	listeners []*marker.Listener
	firstOf   map[int]*marker.Listener // by group, because a probe reaches only one member
}

func (s *subscribers) probeOf(stream int) probe {
	return newProbe(*s.access.Far.Tag, stream, s.path.plan.Case.LargestMessage())
}

// textProbeOf returns nil if the stamps are binary.
func (s *subscribers) textProbeOf(stream int) *textProbe {
	if s.path.plan.Form == nil {
		return nil
	}
	return newTextProbe(s.path.plan.Form, *s.access.Far.Tag, stream)
}

// dress returns the probe that carries a marker through a stream.
func (s *subscribers) dress(marker []byte, stream int) []byte {
	if text := s.textProbeOf(stream); text != nil {
		return text.around(marker)
	}
	return s.probeOf(stream).around(marker)
}

func (s *subscribers) Subscribe(ctx context.Context, stream, i int) (driver.Subscription, error) {
	subscription, err := s.Subscribers.Subscribe(ctx, stream, i)
	if err != nil {
		return nil, s.path.atFarEnd(err)
	}
	sieved := &sieve{
		Subscription: subscription, tag: *s.access.Far.Tag, stream: uint32(stream), probe: s.probeOf(stream), text: s.textProbeOf(stream),
		intact: s.access.Intact, strangers: &s.strangers, arrived: &s.path.arrived,
	}
	l := marker.NewListener(sieved, nil, stream, s.access.Far.Addr, len(s.access.AllNodes().Publishers))
	c := &s.path.plan.Case
	group := stream*c.Fanout + c.GroupOf(i)

	s.mu.Lock()
	defer s.mu.Unlock()
	if first := s.firstOf[group]; first != nil {
		l.Join(first)
	} else {
		s.firstOf[group] = l
	}
	s.listeners = append(s.listeners, l)
	return l, nil
}

// Settle returns when a probe has come through the path to every subscriber, from every node of the publishers.
func (s *subscribers) Settle(ctx context.Context) error {
	if err := sut.Settle(ctx, s.Subscribers); err != nil {
		return s.path.atFarEnd(fmt.Errorf("subscribe: %w", err))
	}
	route := marker.Route{Closed: s.closed, Dress: s.dress}
	_, err := route.Send(ctx, other.New, s.path.nearPlan, s.access, s.listeners) // the middle may start late, which is no finding
	if changed, ok := errors.AsType[*cli.UsageError](err); ok && finding.CodeOf(err) == finding.CodePathChanged {
		return changed // no subscriber is at fault
	}
	return err
}

// closed says at which end the probes of a stream were last seen.
func (s *subscribers) closed(ctx context.Context, stream int, waited time.Duration) error {
	t, a := s.path, s.access
	from := fmt.Sprintf("%s on %s at %s", a.Scopes[stream].Stream, t.nearPlan.Case.System, a.Addr)
	to := fmt.Sprintf("%s on %s at %s", a.Far.Scopes[stream].Stream, t.farPlan.Case.System, a.Far.Addr)
	seen, hint := "the near end, whose server has acknowledged it", "check that your bridge or service runs, reads the one and writes the other"
	if t.plan.Form == nil {
		hint += "; if it parses or changes messages, give --payload-file a sample with " + workload.StampPlaceholder + " in a value that it passes on"
	} else {
		hint += ", accepts the message of --payload-file, and passes the value with the stamp on as plain text"
	}
	switch near, far := t.Stores(); {
	case s.isStored(ctx, far, a.Far, stream):
		seen, hint = "the far end, which stores it but has not delivered it", "check the rights and the limits of the far end's consumers"
	case s.isStored(ctx, near, a, stream):
		seen = "the near end, which stores it"
	case t.plan.Case.Acks == workload.AcksNone:
		seen = "the near end, to which it was written without an ack"
	}
	var text strings.Builder
	fmt.Fprintf(&text, "no message came through from %s to %s within %v: it was last seen at %s", from, to, waited, seen)
	if n := s.strangers.Load(); n > 0 {
		fmt.Fprintf(&text, "; the far end delivered %s", phrase.Count(n, "other message"))
	}
	return &cli.UsageError{Err: finding.CodePathClosed.Errorf("%s", &text), Hint: hint + "; a longer --idle-timeout waits longer"}
}

// isStored reports whether an end, which may be nil, shows soon that it holds a probe of the stream.
func (s *subscribers) isStored(ctx context.Context, end sut.Store, a *role.Access, stream int) (stored bool) {
	if end == nil {
		return false
	}
	const patience = 3 * time.Second
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	trace := s.probeOf(stream).trace
	if text := s.textProbeOf(stream); text != nil {
		trace = text.trace
	}
	found := func(_ int, payload []byte) { stored = stored || trace.isIn(payload) }
	_ = end.ReadBack(ctx, a, driver.Reading{Stream: stream, Groups: []int{0}, Found: found}) // what it has found counts anyway
	return stored
}
