package brokertest

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/broker"
	"felix/internal/felix/transport"
	"felix/internal/felix/wire"
)

// An accountant reads a subscription with notices.
type accountant struct {
	*Stream
	subscribed       wire.Subscribed
	next, got, holes uint64
	last             wire.EventNotice
}

func (n *Net) accountant(cfg transport.Config, start *wire.Start) *accountant {
	c := n.DialConfig(cfg)
	control := n.Control(c)
	control.Message(wire.Subscribe{Scope: Demo, Start: start, Notices: true})
	reply := control.Next().(wire.Subscribed)
	a := &accountant{Stream: n.Events(c), subscribed: reply, next: reply.Offset}
	a.Want(wire.EventStreamHello{SubscriptionID: reply.SubscriptionID})
	return a
}

// read reads until the end, which it confirms, or until nothing has come for 10 s.
func (a *accountant) read() {
	for !a.last.End {
		a.Uni.SetReadDeadline(time.Now().Add(10 * time.Second))
		h, body, err := a.Frame()
		if err != nil {
			return
		}
		if b, err := wire.ParseEventBatch(h.Flags, body, nil); err == nil {
			a.advance(b.BaseOffset, uint64(len(b.Payloads)))
			continue
		}
		m, err := wire.ParseMessage(body)
		if err != nil {
			a.TB.Fatal(err)
		}
		a.last = m.(wire.EventNotice)
		a.advance(a.last.Offset, 0)
	}
	a.Uni.CancelRead(0)
}

func (a *accountant) advance(offset, msgs uint64) {
	a.holes += offset - a.next
	if offset < a.next || a.holes > a.last.DroppedQueue+a.last.DroppedWriter {
		a.TB.Fatalf("offset %d follows %d, after the notice %+v", offset, a.next, a.last)
	}
	a.next = offset + msgs
	a.got += msgs
}

func TestDropsAreTold(t *testing.T) {
	for _, tt := range []struct {
		name   string
		cfg    broker.Config
		logged string
	}{
		{"ingress", stalling(broker.Config{PubQueueDepth: 1}), "checkpoint=4 setting=pub_queue_depth"},
		{"queue, new", shallow(broker.Config{SubscriberQueueCapacity: 2}), "checkpoint=5 setting=subscriber_queue_capacity"},
		{"queue, old", shallow(broker.Config{SubscriberQueueMaxBytes: 50_000, SubscriberQueuePolicy: broker.PolicyDropOld}),
			"checkpoint=5 setting=subscriber_queue_max_bytes"},
		{"writer, new", broker.Config{}, "checkpoint=6 setting=subscriber_lane_queue_depth"},
		{"writer, old", broker.Config{SubscriberLaneQueuePolicy: broker.PolicyDropOld}, "checkpoint=6 setting=subscriber_lane_queue_depth"},
	} {
		var log strings.Builder
		tt.cfg.Logger = slog.New(slog.NewTextHandler(&log, nil))
		run(t, tt.name, tt.cfg, func(t *testing.T, n *Net) {
			const sent = 80
			a, p := n.accountant(narrow, nil), n.Control(n.Dial())
			for range sent {
				p.Publish(Demo, strings.Repeat("x", 17_000))
				wait(20)
			}
			a.read()
			missed := a.holes + a.last.DroppedIngress
			if missed == 0 || a.got+missed != sent {
				t.Errorf("got %d and missed %d of %d", a.got, missed, sent)
			}
			n.Close()
			line := "count=%d stream=t1/default/demo " + tt.logged
			want := []string{fmt.Sprintf(line, 1), fmt.Sprintf(line, missed-1)}
			if diff := cmp.Diff(want, regexp.MustCompile(`count=.*`).FindAllString(log.String(), -1)); diff != "" {
				t.Errorf("log (-want +got):\n%s", diff)
			}
		})
	}
}

func TestUnansweredRefusalsAreLogged(t *testing.T) {
	var log strings.Builder
	run(t, "unknown stream", broker.Config{LogRepeats: 1, Logger: slog.New(slog.NewTextHandler(&log, nil))}, func(t *testing.T, n *Net) {
		p := n.Control(n.Dial())
		for range 50 {
			p.Publish(scope(7), "x")
		}
		settle()
		n.Close()
		if got := log.String(); strings.Count(got, "stream=t1/default/s7") != 2 || !strings.Contains(got, "repeated=49") {
			t.Errorf("want the first refusal and the sum of the others, got:\n%s", got)
		}
	})
}

// A burst outruns the writer, but the client's window has room for it.
func TestBurstWaitsInTheQueue(t *testing.T) {
	run(t, "fits", broker.Config{SubscriberLaneQueueDepth: 1, EventBatchMaxEvents: 1}, func(t *testing.T, n *Net) {
		const sent = 500
		a := n.accountant(transport.Config{}, nil)
		n.Control(n.Dial()).Raw([]byte(strings.Repeat(string(Batch(Demo, strings.Repeat("x", 200))), sent)))
		if a.read(); a.got != sent {
			t.Errorf("got %d of %d; %+v", a.got, sent, a.last)
		}
	})
}

func TestOffsetOfAnotherLife(t *testing.T) {
	earlier := "unknown"
	for _, name := range []string{"first start", "second start"} {
		run(t, name, broker.Config{LogCapacity: 2}, func(t *testing.T, n *Net) {
			s := n.Control(n.Dial())
			s.Publish(Demo, "a", "b", "c")
			settle()
			life := n.accountant(narrow, nil).subscribed.Life
			s.Message(wire.Subscribe{Scope: Demo, Start: offsetStart(2), Notices: true, Life: earlier})
			s.Want(wire.SubscribeCursorError{Reason: wire.CursorRestarted, Requested: 2, Available: 1, Life: life})
			s.Message(wire.Subscribe{Scope: Demo, Start: offsetStart(2), Notices: true, Life: life})
			s.Want(wire.Subscribed{SubscriptionID: 2, Life: life, Offset: 2, Replayed: 1})
			s.Message(wire.Subscribe{Scope: Demo, Start: earliest, Notices: true, Life: earlier})
			s.Want(wire.Subscribed{SubscriptionID: 3, Life: life, Offset: 1, Replayed: 2})
			earlier = life
		})
	}
}

// beginShutdown starts a shutdown. The channel gets its error.
func (n *Net) beginShutdown(timeout time.Duration) <-chan error {
	done := make(chan error, 1)
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), timeout)
		defer cancel()
		_, err := n.Broker.Shutdown(ctx)
		done <- err
	}()
	return done
}

func TestShutdownWaitsForReaders(t *testing.T) {
	const timeout = 8 * time.Second
	for kind, subscribe := range map[string]func(*Net) (readAll func()){
		"with notices": func(n *Net) func() { return n.accountant(narrow, nil).read },
		"without": func(n *Net) func() {
			c := n.Dial()
			_, ev := n.Subscribe(c, n.Control(c), Demo, nil)
			return func() { ev.WantEvents(nil, "a", "b"); ev.WantEnd() }
		},
	} {
		for _, pause := range []time.Duration{0, 5 * time.Second, timeout} {
			run(t, fmt.Sprint(kind, "/", pause), broker.Config{}, func(t *testing.T, n *Net) {
				readAll := subscribe(n)
				n.Control(n.Dial()).Publish(Demo, "a", "b")
				settle()
				subscribe(n) // is owed nothing, and never reads
				began, done := time.Now(), n.beginShutdown(timeout)
				want, wantErr := broker.Unconfirmed{Subscriptions: 1, Written: 2}, broker.ErrUnconfirmed
				if pause < timeout {
					pass(pause)
					readAll()
					want, wantErr = broker.Unconfirmed{}, nil
				}
				if err := <-done; !errors.Is(err, wantErr) || time.Since(began).Round(time.Second) != pause {
					t.Errorf("%v after %v, want %v", err, time.Since(began), wantErr)
				}
				if diff := cmp.Diff(want, n.Broker.Stats().Unconfirmed); diff != "" {
					t.Errorf("(-want +got):\n%s", diff)
				}
			})
		}
	}
}

// With a quic-go whose credit and acks cannot be read, only a subscriber's own word confirms the end.
func TestShutdownWithUntestedQUIC(t *testing.T) {
	defer func(version string) { transport.QUICVersion = version }(transport.QUICVersion)
	transport.QUICVersion = "v0.1.0"
	run(t, "three subscribers", broker.Config{}, func(t *testing.T, n *Net) {
		confirms, c := n.accountant(narrow, nil), n.Dial()
		_, onlyReads := n.Subscribe(c, n.Control(c), Demo, nil)
		n.accountant(narrow, nil) // never reads
		n.Control(n.Dial()).Publish(Demo, "a", "b")
		settle()
		done := n.beginShutdown(8 * time.Second)
		confirms.read()
		onlyReads.WantEvents(nil, "a", "b")
		onlyReads.WantEnd()
		if err := <-done; !errors.Is(err, broker.ErrUnconfirmed) {
			t.Errorf("Shutdown: %v, want %v", err, broker.ErrUnconfirmed)
		}
		if diff := cmp.Diff(broker.Unconfirmed{Subscriptions: 2, Written: 4}, n.Broker.Stats().Unconfirmed); diff != "" {
			t.Errorf("(-want +got):\n%s", diff)
		}
	})
}

// One subscriber holds up acked publishes until the shutdown abandons them. The other must be told.
func TestAbandonedPublishesAreTold(t *testing.T) {
	everywhere(t, "acked", stalling(broker.Config{PubIngressWait: true}), func(t *testing.T, n *Net) {
		const sent = 5
		p := n.Control(n.Dial())
		stall(t, n, p, Demo)
		a := n.accountant(narrow, nil)
		for i := range uint64(sent) {
			p.PublishAcked(i, Demo, "x")
			p.Want(wire.PublishAck{RequestID: i, OK: true})
		}
		done := n.beginShutdown(4 * time.Second)
		a.read()
		if err := <-done; !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("Shutdown: %v, want that its time ran out", err)
		}
		if diff := cmp.Diff(wire.EventNotice{Offset: a.subscribed.Offset, DroppedIngress: sent, End: true}, a.last); diff != "" {
			t.Errorf("(-want +got):\n%s", diff)
		}
	})
}

// With AckOnCommit the publisher is told instead, and may send them again.
func TestRefusedPublishesAreNotMissed(t *testing.T) {
	cfg := stalling(broker.Config{PubIngressWait: true, AckOnCommit: true, AckWait: time.Minute})
	everywhere(t, "abandoned", cfg, func(t *testing.T, n *Net) {
		p := n.Control(n.Dial())
		stall(t, n, p, Demo)
		a := n.accountant(narrow, nil)
		p.PublishAcked(1, Demo, "x")
		wait(20)
		done := n.beginShutdown(4 * time.Second)
		a.read()
		if err := <-done; !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("Shutdown: %v, want that its time ran out", err)
		}
		if diff := cmp.Diff(wire.EventNotice{Offset: a.subscribed.Offset, End: true}, a.last); diff != "" {
			t.Errorf("(-want +got):\n%s", diff)
		}
	})
}
