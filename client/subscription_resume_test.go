package client

import (
	stdcmp "cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/quic-go/quic-go"

	"felix/broker"
	"felix/internal/felix/transport"
	"felix/internal/felix/wire"
)

// story returns all that Next says, until the subscription ends or is silent for a minute.
func story(t *testing.T, s *Subscription) string {
	ending := func(err error) string {
		if err == io.EOF {
			return "end"
		}
		return "cut"
	}
	var words []string
	for {
		ev, err := s.Next(within(t, time.Minute))
		if ev.Restarted {
			words = append(words, "restarted")
		}
		if ev.Missed > 0 {
			words = append(words, fmt.Sprint("missed:", ev.Missed))
		}
		switch {
		case errors.Is(err, context.DeadlineExceeded):
			return strings.Join(words, " ")
		case err != nil:
			return strings.Join(append(words, ending(err)), " ")
		case ev.Disconnected != nil:
			words = append(words, "("+ending(ev.Disconnected)+")")
		}
		for _, p := range ev.Payloads {
			words = append(words, string(p))
		}
	}
}

func wantStory(t *testing.T, s *Subscription, want string) {
	t.Helper()
	if diff := cmp.Diff(want, story(t, s)); diff != "" {
		t.Errorf("Next (-want +got):\n%s", diff)
	}
}

// site is an address at which one broker follows another. Each keeps four messages for replay.
type site struct {
	t         *testing.T
	n         *network
	listener  *transport.Listener
	broker    *broker.Broker
	unlisten  context.CancelFunc
	client    *Client
	sub       *Subscription
	published int

	maxFrameBytes int // of the next broker
}

func onSite(t *testing.T, change func(*Config), f func(*testing.T, *site)) {
	bubble(t, 10*time.Millisecond, func(t *testing.T, n *network) {
		s := &site{t: t, n: n, listener: n.listen(t, transport.Config{})}
		defer s.listener.Close()
		s.start()
		defer s.crash()
		cfg := n.config()
		change(&cfg)
		s.client = n.dial(t, cfg)
		defer s.client.Close(within(t, time.Hour))
		s.sub = subscribe(t, s.client)
		f(t, s)
	})
}

func (s *site) start() {
	b := must(broker.New(broker.Config{Verifier: tokens{}, Streams: []Scope{demo}, LogCapacity: 4, AckOnCommit: true, MaxFrameBytes: s.maxFrameBytes}))
	ctx, cancel := context.WithCancel(context.Background())
	var serving sync.WaitGroup
	serving.Go(func() { _ = b.Serve(ctx, s.listener) }) // the tests end it in every way
	s.broker, s.unlisten = b, func() { cancel(); serving.Wait() }
}

func (s *site) crash() {
	s.unlisten()
	s.broker.Close()
	pass(time.Second)
}

func (s *site) stop() {
	s.unlisten()
	begin := time.Now()
	if _, err := s.broker.Shutdown(within(s.t, time.Minute)); err != nil || time.Since(begin) >= time.Second {
		s.t.Errorf("Shutdown = %v after %v, want no wait for a call of Next", err, time.Since(begin))
	}
	pass(time.Second)
}

func (s *site) disconnect() { s.sub.source.Load().conn.quicConn.Close(transport.CodeNoProgress, "") }

// publish sends the next numbers, each in a frame of its own.
func (s *site) publish(count int) {
	ctx := within(s.t, time.Minute)
	c := s.n.dial(s.t, s.n.config())
	defer c.Close(ctx)
	p := must(c.NewPublisher(ctx))
	for range count {
		must(p.Publish(ctx, demo, payloads(strconv.Itoa(s.published)), AckPerBatch))
		s.published++
		pass(100 * time.Millisecond)
	}
}

func TestSubscriptionGoesOn(t *testing.T) {
	for name, tt := range map[string]struct {
		happen       func(*site)
		ending, rest string
		handedOver   string // with Reconnect, if that differs from rest
	}{
		"disconnected":    {func(s *site) { s.disconnect(); s.publish(2) }, "cut", "2 3", ""},
		"away too long":   {func(s *site) { s.disconnect(); s.publish(7) }, "cut", "missed:3 5 6 7 8", "2 3 4 5 6 7 8"},
		"crash":           {func(s *site) { s.crash(); s.start(); s.publish(3) }, "cut", "restarted 2 3 4", ""},
		"stop":            {func(s *site) { s.stop(); s.start() }, "end", "restarted", ""},
		"a busy new life": {func(s *site) { s.stop(); s.start(); s.publish(5) }, "end", "restarted missed:1 3 4 5 6", ""},
	} {
		for _, policy := range []Policy{PolicyDropNew, PolicyBlock} {
			for how, reconnect := range map[string]*Reconnect{"by hand": nil, "by itself": {MinDelay: 20 * time.Second}} {
				t.Run(fmt.Sprint(name, "/", policy, "/", how), func(t *testing.T) {
					onSite(t, func(c *Config) { c.SubQueuePolicy, c.Reconnect = policy, reconnect }, func(t *testing.T, s *site) {
						s.publish(2)
						wantStory(t, s.sub, "0 1")
						tt.happen(s)
						if reconnect != nil {
							wantStory(t, s.sub, "("+tt.ending+") "+stdcmp.Or(tt.handedOver, tt.rest))
							return
						}
						wantStory(t, s.sub, tt.ending)
						from := s.sub.Position()
						again := must(s.client.Subscribe(within(t, time.Minute), demo, SubscribeOptions{From: from}))
						if got := again.Position(); got != from {
							t.Errorf("the position has moved from %v to %v before Next has said why", from, got)
						}
						wantStory(t, again, tt.rest)
					})
				})
			}
		}
	}
}

func TestStopAccountsForUnreadMessages(t *testing.T) {
	for policy, want := range map[Policy]string{
		PolicyDropNew: "1 2 missed:3 end",
		PolicyDropOld: "missed:3 4 5 end",
		PolicyBlock:   "1 2 3 4 5 end",
	} {
		t.Run(policy.String(), func(t *testing.T) {
			onSite(t, func(c *Config) { c.SubQueuePolicy, c.SubQueueCapacity = policy, 2 }, func(t *testing.T, s *site) {
				if _, err := s.client.Subscribe(within(t, time.Minute), typo, SubscribeOptions{}); err == nil {
					t.Fatal("no refusal has cost the connection its control stream")
				}
				s.publish(1)
				_, held := next(t, s.sub)
				s.publish(5)
				s.stop()
				if got := string(held.Payloads[0]); got != "0" {
					t.Errorf("a payload has become %q before the next call of Next", got)
				}
				wantStory(t, s.sub, want)
				if got := s.sub.Position().Offset; got != 6 {
					t.Errorf("the position is at %d, want 6", got)
				}
			})
		})
	}
}

func TestStopWhileNextWaits(t *testing.T) {
	script := feed(func(f *fakeStream, _ wire.Subscribe, _ uint64, s *quic.SendStream) {
		pass(time.Second)
		f.s.CancelRead(quic.StreamErrorCode(transport.CodeShutdown))
		pass(time.Second)
		s.Write(events(0, "a"))
		s.Write(events(1, "b"))
		s.Close()
	})
	subscribing(t, script, func(c *Config) { c.SubQueuePolicy = PolicyBlock }, func(t *testing.T, c *Client) {
		s := subscribe(t, c)
		next(t, s)
		pass(time.Second)
		if got := s.Stats().QueuedMsgs; got != 1 {
			t.Errorf("%d messages were read ahead, want 1", got)
		}
		wantStory(t, s, "b end")
	})
}

func TestCloseWhileReconnecting(t *testing.T) {
	onSite(t, func(c *Config) { c.Reconnect = &Reconnect{} }, func(t *testing.T, s *site) {
		ctx := within(t, time.Hour)
		p := must(s.client.NewPublisher(ctx))
		s.crash()
		queued := must(p.Publish(ctx, demo, payloads("a"), AckPerBatch))
		wantStory(t, s.sub, "(cut)")
		closed := make(chan error)
		time.AfterFunc(time.Second, func() { closed <- s.client.Close(context.Background()) })
		if _, err := s.sub.Next(ctx); err != net.ErrClosed {
			t.Errorf("Next = %v, want net.ErrClosed", err)
		}
		if err := <-closed; !errors.As(err, new(*UnconfirmedError)) || queued.Err() == nil {
			t.Errorf("Close = %v and the ack has %v, want both to report the batch", err, queued.Err())
		}
	})
}

func TestBrokersDropsAreCounted(t *testing.T) {
	notice := func(n wire.EventNotice) []byte { return wire.AppendMessage(nil, n) }
	for name, tt := range map[string]struct {
		life   string
		frames [][]byte
		want   string
	}{
		"at the start, and no proper end": {"a", [][]byte{events(7, "x")}, "missed:2 x cut"},
		"at the end":                      {"a", [][]byte{events(5, "x"), notice(wire.EventNotice{Offset: 9, DroppedQueue: 3, End: true})}, "x missed:3 end"},
		"before they have offsets": {"a", [][]byte{
			notice(wire.EventNotice{Offset: 5, DroppedIngress: 2}), events(5, "x"),
			notice(wire.EventNotice{Offset: 6, DroppedIngress: 3, End: true}),
		}, "missed:2 x missed:1 end"},
		"a broker without notices": {"", [][]byte{events(7, "x"), events(10, "y")}, "x missed:2 y end"},
	} {
		for _, policy := range []Policy{PolicyDropNew, PolicyBlock} {
			t.Run(fmt.Sprint(name, "/", policy), func(t *testing.T) {
				script := func(f *fakeStream) {
					f.subscribe()
					f.send(wire.Subscribed{SubscriptionID: 1, Life: tt.life, Offset: 5})
					s := f.open(1)
					for _, frame := range tt.frames {
						s.Write(frame)
					}
					s.Close()
				}
				subscribing(t, script, func(c *Config) { c.SubQueuePolicy = policy }, func(t *testing.T, c *Client) {
					wantStory(t, subscribe(t, c), tt.want)
				})
			})
		}
	}
}

func TestBrokerWithoutLifeMayHaveRestarted(t *testing.T) {
	script := feed(func(_ *fakeStream, m wire.Subscribe, _ uint64, s *quic.SendStream) {
		if m.Start == nil {
			s.Write(events(7, "7"))
			s.Close()
			return
		}
		s.Write(events(m.Start.Offset, fmt.Sprint(m.Start.Offset)))
	})
	subscribing(t, script, func(c *Config) { c.Reconnect = &Reconnect{} }, func(t *testing.T, c *Client) {
		wantStory(t, subscribe(t, c), "7 (end) restarted 8")
	})
}

var typo = Scope{Tenant: "t1", Namespace: "default", Stream: "typo"}

func TestLossesAreLoggedSparingly(t *testing.T) {
	var log strings.Builder
	onSite(t, func(c *Config) {
		c.SubQueueCapacity, c.Logger = 1, slog.New(slog.NewTextHandler(&log, nil))
	}, func(t *testing.T, s *site) {
		s.publish(6)
		pass(lossLogPeriod)
		ctx := within(t, time.Minute)
		p := must(s.client.NewPublisher(ctx))
		if must(p.Publish(ctx, typo, payloads("is", "awaited"), AckPerBatch)).Wait(ctx) == nil {
			t.Error("the publish was not refused")
		}
		for range 3 {
			must(p.Publish(ctx, typo, payloads("ignored"), AckPerBatch))
			synctest.Wait() // or they would share a frame, and one refusal
		}
	})
	var got []string
	for line := range strings.Lines(log.String()) {
		_, text, _ := strings.Cut(strings.TrimSpace(line), "level=WARN msg=")
		got = append(got, text)
	}
	const where = ` checkpoint=7 settings="SubQueuePolicy, SubQueueCapacity"`
	const why = ` reason="stream not found: tenant=t1 namespace=default stream=typo"`
	if diff := cmp.Diff([]string{
		`"messages dropped" stream=t1/default/demo messages=1` + where,
		`"messages dropped" stream=t1/default/demo messages=4 repeated=4` + where,
		`"publish refused" messages=1` + why,
		`"publish refused" messages=2 repeated=2` + why,
	}, got); diff != "" {
		t.Errorf("log (-want +got):\n%s", diff)
	}
}

// A program that reads Payloads[0], and knows nothing of losses, must keep working.
func TestEventsWithoutPayloadsAreOptional(t *testing.T) {
	type outcome struct {
		Missed   uint64
		TimedOut bool
	}
	for notices, want := range map[bool]outcome{true: {2, false}, false: {2, true}} {
		onSite(t, func(c *Config) { c.SubQueuePolicy, c.SubQueueCapacity = PolicyDropNew, 1 }, func(t *testing.T, s *site) {
			sub := must(s.client.Subscribe(within(t, time.Minute), demo, SubscribeOptions{Notices: notices}))
			s.publish(3)
			next(t, sub)
			ev, err := sub.Next(within(t, time.Minute))
			if diff := cmp.Diff(want, outcome{ev.Missed, errors.Is(err, context.DeadlineExceeded)}); diff != "" {
				t.Errorf("notices %v (-want +got):\n%s", notices, diff)
			}
		})
	}
}
