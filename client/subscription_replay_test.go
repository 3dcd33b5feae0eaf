package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/broker"
	"felix/internal/felix/wire"
	"felix/internal/testkit/racetest"
)

var (
	fromEarliest = SubscribeOptions{Start: Start{Kind: StartEarliest}, Notices: true}
	otherStream  = Scope{Tenant: "t1", Namespace: "default", Stream: "other"}
	otherTenant  = Scope{Tenant: "t2", Namespace: "default", Stream: "demo"}
)

// A source publishes to demo, and waits for the acks.
type source struct {
	t *testing.T
	p *Publisher
}

func newSource(t *testing.T, c *Client) source {
	return source{t, must(c.NewPublisher(within(t, time.Minute)))}
}

func (s source) send(batches, batch, size int) {
	s.t.Helper()
	messages := make([][]byte, batch)
	for i := range messages {
		messages[i] = make([]byte, size)
	}
	ctx := within(s.t, time.Minute)
	for range batches {
		if err := must(s.p.Publish(ctx, demo, messages, AckPerBatch)).Wait(ctx); err != nil {
			s.t.Fatal(err)
		}
	}
}

// A reading is what a subscriber was told.
type reading struct{ Got, Missed int }

// readUpTo reads until the subscription is at an offset or has ended, and works on each message.
func readUpTo(t *testing.T, s *Subscription, offset int, work time.Duration) (sum reading) {
	ctx := within(t, 10*time.Minute)
	for s.Position().Offset < uint64(offset) {
		ev, err := s.Next(ctx)
		sum.Got += len(ev.Payloads)
		sum.Missed += int(ev.Missed)
		if err != nil {
			t.Errorf("Next = %v after %+v", err, sum)
			break
		}
		pass(time.Duration(len(ev.Payloads)) * work)
	}
	return sum
}

func wantReading(t *testing.T, got, want reading) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("messages (-want +got):\n%s", diff)
	}
}

// Each client's replay would take an eighth of the tenant's memory, if it were queued.
func TestManyGoOnFromOnePosition(t *testing.T) {
	racetest.Heavy(t)
	const clients, messages = 24, 40
	cfg := broker.Config{AckOnCommit: true, SubscriberQueueMaxBytesTotal: 20 << 20, Streams: []Scope{otherTenant}}
	brokered(t, 20*time.Millisecond, cfg, func(c *Config) { c.EventConnPool = clients }, func(t *testing.T, _ *broker.Broker, c *Client) {
		first := subscribe(t, c)
		first.Close()
		newSource(t, c).send(messages, 1, 50_000)
		var readers sync.WaitGroup
		for range clients {
			readers.Go(func() {
				s := must(c.Subscribe(within(t, time.Minute), demo, SubscribeOptions{From: first.Position(), Notices: true}))
				wantReading(t, readUpTo(t, s, messages, 0), reading{Got: messages})
			})
		}
		readers.Wait()
	})
}

func TestReplayTakesRoomFromAStalledSubscriber(t *testing.T) {
	const messages = 40
	cfg := broker.Config{AckOnCommit: true, SubscriberQueueMaxBytesTotal: 1 << 20}
	change := func(c *Config) { c.SubQueuePolicy, c.Transport.StreamRecvWindow = PolicyBlock, 32<<10 }
	brokered(t, time.Millisecond, cfg, change, func(t *testing.T, _ *broker.Broker, c *Client) {
		subscribe(t, c)
		newSource(t, c).send(messages, 1, 50_000)
		s := must(c.Subscribe(within(t, time.Minute), demo, fromEarliest))
		wantReading(t, readUpTo(t, s, messages, 0), reading{Got: messages})
	})
}

// The reader is ten times as fast as the live stream. Once it has caught up, the policies hold again.
func TestReplayCatchesUp(t *testing.T) {
	racetest.Heavy(t)
	const old, live, size = 40_000, 6000, 1000
	for _, policy := range []Policy{PolicyDropNew, PolicyDropOld, PolicyBlock} {
		t.Run(policy.String(), func(t *testing.T) {
			cfg := broker.Config{AckOnCommit: true, LogCapacity: 100_000}
			brokered(t, time.Millisecond, cfg, func(c *Config) { c.SubQueuePolicy = policy }, func(t *testing.T, _ *broker.Broker, c *Client) {
				from := newSource(t, c)
				from.send(old/50, 50, size)
				s := must(c.Subscribe(within(t, time.Minute), demo, fromEarliest))
				var publishing sync.WaitGroup
				publishing.Go(func() { from.send(live, 1, size) }) // one in each round trip
				wantReading(t, readUpTo(t, s, old+live, 100*time.Microsecond), reading{Got: old + live})
				publishing.Wait()

				const unread = 300
				from.send(unread, 1, size)
				pass(time.Second)
				want := reading{Got: defaultSubQueueCapacity, Missed: unread - defaultSubQueueCapacity}
				if policy == PolicyBlock {
					want = reading{Got: unread}
				}
				wantReading(t, readUpTo(t, s, old+live+unread, 0), want)
			})
		})
	}
}

func TestUnreadReplaysLeaveRoom(t *testing.T) {
	const replays, messages, size = 4, 120, 50_000
	change := func(c *Config) {
		c.SubQueueCapacity, c.Transport.StreamRecvWindow, c.Transport.ConnRecvWindow = 4, 256<<10, 1<<20
	}
	cfg := broker.Config{AckOnCommit: true, Streams: []Scope{otherStream}}
	brokered(t, time.Millisecond, cfg, change, func(t *testing.T, b *broker.Broker, c *Client) {
		from := newSource(t, c)
		from.send(messages, 1, size)
		live := must(c.Subscribe(within(t, time.Minute), otherStream, SubscribeOptions{}))
		var slow []*Subscription
		for range replays {
			slow = append(slow, must(c.Subscribe(within(t, time.Second), demo, fromEarliest)))
		}
		pass(2 * time.Second)

		ctx := within(t, time.Second)
		must(from.p.Publish(ctx, otherStream, [][]byte{make([]byte, size)}, AckPerBatch))
		_, nextErr := live.Next(ctx)
		_, subscribeErr := c.Subscribe(ctx, otherStream, SubscribeOptions{})
		_, _, cacheErr := c.CacheGet(ctx, demo, "k")
		if err := errors.Join(nextErr, subscribeErr, cacheErr); err != nil {
			t.Errorf("beside the replays: %v", err)
		}
		pass(time.Minute)
		if held, queued := b.Stats().SubscriberHeld, slow[0].Stats().QueuedMsgs; held != 0 || queued*size > 5<<20 {
			t.Errorf("outside the ring, the broker holds %d bytes and the client %d messages", held, queued)
		}
		wantReading(t, readUpTo(t, slow[0], messages, time.Millisecond), reading{Got: messages})
	})
}

// The reader begins after the ring has been replaced twice.
func TestUnreadReplayAndPublishers(t *testing.T) {
	racetest.HeavyButRaced(t)
	const ring, size = 100, 50_000
	for _, tt := range []struct {
		name                   string
		broker                 broker.Policy
		client                 Policy
		narrow, wantPublishing bool
		want                   reading
	}{
		{"a dropping broker", broker.PolicyDropNew, PolicyDropNew, false, true, reading{Got: 3 * ring}},
		{"a dropping broker and a blocking client", broker.PolicyDropNew, PolicyBlock, false, true, reading{Got: 3 * ring}},
		{"a lossless broker", broker.PolicyBlock, PolicyDropNew, false, true, reading{Got: 3 * ring}},
		{"a dropping broker and little room", broker.PolicyDropNew, PolicyDropNew, true, true, reading{Got: 2 * ring, Missed: ring}},
		{"a lossless broker and little room", broker.PolicyBlock, PolicyDropNew, true, true, reading{Got: 2 * ring, Missed: ring}},
		{"lossless at both ends", broker.PolicyBlock, PolicyBlock, true, false, reading{Got: 3 * ring}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			cfg := broker.Config{
				AckOnCommit: true, AckWait: time.Hour, LogCapacity: ring, SubscriberQueueCapacity: 8,
				SubscriberQueuePolicy: tt.broker, SubscriberLaneQueuePolicy: tt.broker,
			}
			change := func(c *Config) {
				c.SubQueuePolicy, c.SubQueueCapacity = tt.client, 4
				if tt.narrow {
					c.Transport.StreamRecvWindow, c.Transport.ConnRecvWindow = 256<<10, 1<<20
				}
			}
			brokered(t, time.Millisecond, cfg, change, func(t *testing.T, b *broker.Broker, c *Client) {
				from := newSource(t, c)
				from.send(ring, 1, size)
				s := must(c.Subscribe(within(t, time.Minute), demo, fromEarliest))
				pass(time.Second)
				var publishing sync.WaitGroup
				publishing.Go(func() { from.send(2*ring, 1, size) })
				pass(10 * time.Second)
				if published := b.Stats().Streams[0].NextOffset; (published == 3*ring) != tt.wantPublishing {
					t.Errorf("%d of %d messages are published", published, 3*ring)
				}
				wantReading(t, readUpTo(t, s, 3*ring, 0), tt.want)
				publishing.Wait()
				pass(time.Second)
				st := b.Stats().Subscriptions[0]
				wantReading(t, reading{int(st.Written), int(st.DroppedQueue)}, tt.want)
				if st.Published != 3*ring || st.Queued != 0 {
					t.Errorf("the broker counts %+v", st)
				}
			})
		})
	}
}

// New messages are held for the replay, which nobody reads. Neither it nor the publisher may wait for ever for that memory.
func TestHeldMessagesGiveWay(t *testing.T) {
	const old, held, size = 100, 30, 50_000
	for _, policy := range []broker.Policy{broker.PolicyDropNew, broker.PolicyDropOld, broker.PolicyBlock} {
		t.Run(policy.String(), func(t *testing.T) {
			cfg := broker.Config{AckOnCommit: true, SubscriberQueueMaxBytesTotal: 1 << 20, SubscriberQueuePolicy: policy, Streams: []Scope{otherStream}}
			change := func(c *Config) {
				c.SubQueueCapacity, c.Transport.StreamRecvWindow, c.Transport.ConnRecvWindow = 4, 256<<10, 1<<20
			}
			brokered(t, time.Millisecond, cfg, change, func(t *testing.T, b *broker.Broker, c *Client) {
				ctx, from := within(t, time.Minute), newSource(t, c)
				from.send(old, 1, size)
				replay, live := must(c.Subscribe(ctx, demo, fromEarliest)), must(c.Subscribe(ctx, otherStream, SubscribeOptions{}))
				pass(time.Second)
				from.send(held, 1, size)
				if bytes := b.Stats().SubscriberHeld; bytes < 900_000 {
					t.Errorf("only %d bytes are held", bytes)
				}
				must(from.p.Publish(ctx, otherStream, [][]byte{make([]byte, 4*size)}, AckPerBatch))
				wantReading(t, readUpTo(t, live, 1, 0), reading{Got: 1})
				from.send(held, 1, size)
				wantReading(t, readUpTo(t, replay, old+2*held, 0), reading{Got: old + 2*held})
			})
		})
	}
}

// A refusal costs the connection its control stream, on which the client sees a stop and reports its progress.
func TestPausedReplayAfterARefusal(t *testing.T) {
	const messages = 120
	for _, then := range []string{"stop", "read", "read with an expired token"} {
		t.Run(then, func(t *testing.T) {
			var expired atomic.Bool
			change := func(c *Config) {
				c.SubQueueCapacity, c.Transport.StreamRecvWindow = 4, 256<<10
				c.TokenFunc = func(context.Context) (string, error) {
					return map[bool]string{false: "secret", true: "expired"}[expired.Load()], nil
				}
			}
			brokered(t, time.Millisecond, broker.Config{AckOnCommit: true}, change, func(t *testing.T, b *broker.Broker, c *Client) {
				newSource(t, c).send(messages, 1, 50_000)
				ctx := within(t, time.Minute)
				s := must(c.Subscribe(ctx, demo, fromEarliest))
				pass(1100 * time.Millisecond)
				if _, err := c.Subscribe(ctx, Scope{Tenant: "t2", Namespace: "n", Stream: "s"}, SubscribeOptions{}); err == nil {
					t.Fatal("no refusal")
				}
				want := io.EOF
				switch then {
				case "stop":
					if discarded, err := b.Shutdown(within(t, 10*time.Second)); discarded > 0 || err != nil {
						t.Errorf("Shutdown = %d, %v", discarded, err)
					}
					wantReading(t, readUpTo(t, s, messages, 0), reading{Got: messages})
				case "read":
					wantReading(t, readUpTo(t, s, messages, 0), reading{Got: messages})
					want = context.DeadlineExceeded
				default:
					expired.Store(true)
					want = ErrAuth
				}
				var err error
				for err == nil {
					_, err = s.Next(ctx)
				}
				if !errors.Is(err, want) {
					t.Errorf("Next = %v, want %v", err, want)
				}
			})
		})
	}
}

// Messages that are dropped at the ingress leave no hole in the offsets.
func TestIngressDropsWhileAway(t *testing.T) {
	const burst = 500
	for name, policy := range map[string]Policy{"by hand": PolicyDropNew, "by hand, blocking": PolicyBlock, "by itself": PolicyDropOld} {
		t.Run(name, func(t *testing.T) {
			cfg := broker.Config{
				PubQueueDepth: 1, PubWorkers: 1, SubscriberQueueCapacity: 1, SubscriberLaneQueueDepth: 1,
				SubscriberQueuePolicy: broker.PolicyBlock, SubscriberLaneQueuePolicy: broker.PolicyBlock,
			}
			change := func(c *Config) {
				c.SubQueuePolicy, c.SubQueueCapacity = policy, burst
				if name == "by itself" {
					c.Reconnect = &Reconnect{MinDelay: 20 * time.Second, MaxDelay: 20 * time.Second}
				}
			}
			brokered(t, time.Millisecond, cfg, change, func(t *testing.T, b *broker.Broker, c *Client) {
				ctx := within(t, time.Hour)
				otherConfig := c.cfg
				otherConfig.SubQueuePolicy, otherConfig.Reconnect, otherConfig.Transport.StreamRecvWindow = PolicyBlock, nil, 32<<10
				other := must(Dial(ctx, otherConfig))
				defer other.Close(ctx)
				from := newSource(t, other)
				overload := func() {
					stalled := subscribe(t, other)
					for range burst {
						must(from.p.Publish(ctx, demo, [][]byte{make([]byte, 2000)}, AckNone))
					}
					pass(time.Second)
					stalled.Close()
					pass(time.Second)
				}
				told := func(s *Subscription) (n int) {
					for {
						ev, err := s.Next(within(t, time.Minute))
						if n += len(ev.Payloads) + int(ev.Missed); err != nil {
							return n
						}
					}
				}

				overload() // which is no loss of a later subscriber
				s := must(c.Subscribe(ctx, demo, SubscribeOptions{Notices: true}))
				var got []int
				for _, away := range []bool{true, false, true} {
					switch {
					case away && name == "by itself":
						s.source.Load().conn.quicConn.Close(0, "")
						overload()
					case away:
						s.Close()
						overload()
						var stored Position
						if err := json.Unmarshal(must(json.Marshal(s.Position())), &stored); err != nil {
							t.Fatal(err)
						}
						s = must(c.Subscribe(ctx, demo, SubscribeOptions{From: stored, Notices: true}))
					default:
						overload()
					}
					got = append(got, told(s))
				}
				if published := b.Stats().Streams[0].NextOffset; published > burst {
					t.Errorf("%d messages have offsets, so the ingress has dropped too few", published)
				}
				if diff := cmp.Diff([]int{burst, burst, burst}, got); diff != "" {
					t.Errorf("delivered or missed (-want +got):\n%s", diff)
				}
			})
		})
	}
}

// A broker that knows nothing of wire.ReplayProgress sends its replay at once.
func TestReplayOfAnEarlierRelease(t *testing.T) {
	script := func(f *fakeStream) {
		f.subscribe()
		f.send(wire.Subscribed{SubscriptionID: 1, Life: "a", Replayed: 3})
		s := f.open(1)
		for offset := range uint64(7) {
			if offset == 4 {
				pass(time.Minute + 2*time.Second)
			}
			s.Write(events(offset, fmt.Sprint(offset)))
		}
		if m, err := f.message(); err == nil {
			f.t.Errorf("the client has sent %+v", m)
		}
	}
	subscribing(t, script, func(c *Config) { c.SubQueuePolicy, c.SubQueueCapacity = PolicyDropNew, 1 }, func(t *testing.T, c *Client) {
		s := must(c.Subscribe(within(t, time.Minute), demo, fromEarliest))
		pass(time.Second)
		wantStory(t, s, "0 1 2 3")
		pass(time.Minute)
		wantStory(t, s, "4 missed:2")
	})
}

// Such a broker does not notice that the application is slower than the stream.
func TestSlowReaderGivesUpAnUnpacedReplay(t *testing.T) {
	const replayed, live, every, capacity = 10, 500, 10 * time.Millisecond, 4
	script := func(f *fakeStream) {
		f.subscribe()
		f.send(wire.Subscribed{SubscriptionID: 1, Life: "a", Replayed: replayed})
		s := f.open(1)
		for offset := range uint64(replayed + live) {
			if offset >= replayed {
				pass(every)
			}
			s.Write(events(offset, "m"))
		}
		if m, err := f.message(); err == nil {
			f.t.Errorf("the client has sent %+v", m)
		}
	}
	for _, policy := range []Policy{PolicyDropNew, PolicyDropOld} {
		t.Run(policy.String(), func(t *testing.T) {
			subscribing(t, script, func(c *Config) { c.SubQueuePolicy, c.SubQueueCapacity = policy, capacity }, func(t *testing.T, c *Client) {
				s := must(c.Subscribe(within(t, time.Minute), demo, fromEarliest))
				began := time.Now()
				readUpTo(t, s, replayed+live, 2*every)
				if behind := time.Since(began) - live*every; behind > (capacity+2)*2*every {
					t.Errorf("the reader has ended %v behind the stream", behind)
				}
			})
		})
	}
}
