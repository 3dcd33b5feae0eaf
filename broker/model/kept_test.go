package model_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/broker"
	"felix/client"
	"felix/client/endpoint"
	"felix/internal/felix/wire"
)

// These tests show how long the broker keeps what a new connection needs, and what that costs.

var (
	invoices  = client.Scope{Tenant: orders.Tenant, Namespace: orders.Namespace, Stream: "invoices"}
	forbidden = client.Scope{Tenant: orders.Tenant, Namespace: "secret", Stream: "orders"}
)

// onBroker runs f with the default times, and a ring that is too small to make up for anything.
func onBroker(t *testing.T, config broker.Config, f func(*churn)) {
	synctest.Test(t, func(t *testing.T) {
		config.LogCapacity, config.Streams = 1, []broker.Scope{invoices}
		c := &churn{world: newWorld(t, config), monitor: endpoint.NewMonitor(-1)}
		c.idleTimeout, c.streamWindow, c.connWindow = defaultIdleTimeout, 4<<20, 16<<20
		c.start()
		f(c)
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		for _, connected := range c.clients {
			connected.Close(ended)
		}
		if c.life().stopped.IsZero() {
			time.Sleep(3 * defaultIdleTimeout)
			if left := c.broker.Clients(); left.ResumeBytes+int64(left.Connections+left.Subscriptions) > 0 {
				t.Errorf("the broker still has %+v", left)
			}
			c.kill()
		}
	})
}

var blocking = broker.Config{SubscriberQueuePolicy: broker.PolicyBlock, SubscriberLaneQueuePolicy: broker.PolicyBlock, PubIngressWait: true}

func (c *churn) subscribeAs(owner string) *client.Subscription {
	connected := c.connect(client.Config{SubQueuePolicy: client.PolicyBlock, Transport: endpoint.Config{Role: owner}})
	sub, err := connected.Subscribe(c.t.Context(), orders, client.SubscribeOptions{})
	c.must(err)
	return sub
}

func (c *churn) publisherAs(owner string, config client.Config) *client.Publisher {
	config.Transport.Role = owner
	p, err := c.connect(config).NewPublisher(c.t.Context())
	c.must(err)
	return p
}

func (c *churn) send(p *client.Publisher, scope client.Scope, mode client.AckMode, count, size int) (last *client.Ack) {
	ctx, cancel := context.WithTimeout(c.t.Context(), time.Second)
	defer cancel()
	for range count {
		var err error
		last, err = p.Publish(ctx, scope, [][]byte{make([]byte, size)}, mode)
		c.must(err)
	}
	return last
}

// A reading is what a subscription has returned until it fell silent.
type reading struct{ Got, Missed, Disconnects int }

func (c *churn) readAll(sub *client.Subscription) (r reading) {
	for {
		ctx, cancel := context.WithTimeout(c.t.Context(), 5*time.Second)
		events, err := sub.Next(ctx)
		if cancel(); err != nil {
			return r
		}
		r.Got, r.Missed = r.Got+len(events.Payloads), r.Missed+int(events.Missed)
		if events.Disconnected != nil {
			r.Disconnects++
		}
	}
}

func TestStateIsKeptForTheIdleTimeout(t *testing.T) {
	type outcome struct {
		reading
		PublishFails bool
	}
	for length, want := range map[time.Duration]outcome{
		defaultIdleTimeout / 2:           {reading{Got: 101}, false},
		defaultIdleTimeout - time.Second: {reading{Got: 101}, false},
		3 * defaultIdleTimeout:           {reading{Got: 1, Missed: 99, Disconnects: 1}, true},
	} {
		t.Run(fmt.Sprint(length), func(t *testing.T) {
			onBroker(t, blocking, func(c *churn) {
				sub, away, other := c.subscribeAs("away"), c.publisherAs("away", client.Config{}), c.publisherAs("", client.Config{})
				c.router.isolate("away")
				c.router.unplug("away")
				ack := c.send(away, orders, client.AckPerBatch, 1, 10)
				c.send(other, orders, client.AckPerBatch, 100, 5000)
				time.Sleep(length)
				c.router.isolate("")
				got := outcome{c.readAll(sub), ack.Wait(c.t.Context()) != nil}
				if length < defaultIdleTimeout && length > defaultIdleTimeout/2 { // the connection may just have ended
					got.Disconnects = 0
				}
				if diff := cmp.Diff(want, got, cmp.AllowUnexported(outcome{})); diff != "" {
					c.t.Errorf("(-want +got):\n%s", diff)
				}
			})
		})
	}
}

func TestCloseFreesASubscriptionThatTheBrokerCannotHear(t *testing.T) {
	for _, after := range []time.Duration{0, 5 * time.Second} {
		onBroker(t, blocking, func(c *churn) {
			sub := c.subscribeAs("away")
			c.router.isolate("away")
			c.router.unplug("away")
			time.Sleep(after)
			sub.Close()
			c.router.isolate("")
			time.Sleep(backWithin)
			if got := c.broker.Clients().Subscriptions; got != 0 {
				c.t.Errorf("closed %v into a cut: the broker still has %d subscriptions", after, got)
			}
		})
	}
}

func TestAStopSaysWhetherAWaitingSubscriptionHasLost(t *testing.T) {
	for away, wantDrained := range map[time.Duration]bool{5 * time.Second: true, time.Minute: false} {
		onBroker(t, blocking, func(c *churn) {
			sub, p := c.subscribeAs("away"), c.publisherAs("", client.Config{})
			conn := connOf(c, sub)
			conn.CloseWithError(endpoint.CodeSilent, "")
			time.Sleep(latency * 3)
			c.router.isolate("away")
			c.must(c.send(p, orders, client.AckPerBatch, 10, 100).Wait(c.t.Context()))
			back := time.AfterFunc(away, func() { c.router.isolate("") })
			defer back.Stop()
			c.stop(25 * time.Second)
			if got := c.readAll(sub); c.life().drained != wantDrained || (got.Got == 10) != wantDrained {
				c.t.Errorf("away for %v: drained is %v, and the subscriber has %+v", away, c.life().drained, got)
			}
		})
	}
}

func connOf(c *churn, sub *client.Subscription) *endpoint.Conn {
	for _, conn := range c.monitor.Open() {
		if conn.ID() == sub.ConnID() {
			return conn
		}
	}
	c.t.Fatal("the subscription has no connection")
	return nil
}

// The broker's answer to the batch is lost with the connection.
func TestABatchThatHasEndedItsStreamCountsOnce(t *testing.T) {
	for _, lostAfter := range []time.Duration{0, latency, 2*latency + latency/2} {
		onBroker(t, broker.Config{}, func(c *churn) {
			p := c.publisherAs("away", client.Config{TokenFunc: func(context.Context) (string, error) {
				return broker.MintToken(signingKey, keyID, orders.Tenant, []string{broker.ActionPublish.Permission("acme/shop/*")}, time.Now(), time.Hour)
			}, Encoding: client.EncodingJSON})
			good, bad := c.send(p, orders, client.AckPerBatch, 1, 10), c.send(p, forbidden, client.AckPerBatch, 1, 10)
			time.Sleep(lostAfter)
			c.router.unplug("away")
			badErr, goodErr := bad.Wait(c.t.Context()), good.Err()
			time.Sleep(time.Second)
			laterErr := c.send(p, orders, client.AckPerBatch, 1, 10).Wait(c.t.Context())
			flow := c.broker.Stats().Flow
			if goodErr != nil || !errors.As(badErr, new(*client.PublishError)) || laterErr != nil || flow.AcceptedMsgs != 2 || flow.RejectedMsgs != 1 {
				c.t.Errorf("lost after %v: the acks have %v, %v and %v, and the broker counts %+v", lostAfter, goodErr, badErr, laterErr, flow)
			}
		})
	}
}

// What waits in the window of a blocked stream is kept for another connection, and takes nothing of the publisher's budget.
func TestABlockedStreamHoldsUpNoOther(t *testing.T) {
	config := blocking
	config.SubscriberQueueCapacity, config.SubscriberLaneQueueDepth, config.PubQueueDepth = 1, 1, 1
	onBroker(t, config, func(c *churn) {
		const streams, size, count = 2, 10_000, 300
		if client.WorkerFor(orders, streams) == client.WorkerFor(invoices, streams) {
			c.t.Fatal("both streams have the same worker")
		}
		c.streamWindow = 16 << 10
		sub := c.subscribeAs("")
		p := c.publisherAs("away", client.Config{PublishStreamsPerConn: streams, PublishInflightBytes: 10 * size})
		c.send(p, orders, client.AckNone, count, size)
		for range 2 {
			ctx, cancel := context.WithTimeout(c.t.Context(), backWithin)
			c.must(c.send(p, invoices, client.AckPerBatch, 1, size).Wait(ctx))
			cancel()
			c.router.unplug("away")
		}
		if diff := cmp.Diff(reading{Got: count}, c.readAll(sub)); diff != "" {
			c.t.Errorf("(-want +got):\n%s", diff)
		}
	})
}

// A subscriber that does not read has a whole window of messages that it has not confirmed.
func TestUnconfirmedMessagesStayWithinTheBudget(t *testing.T) {
	const budget, subscribers, count = 1 << 20, 4, 300
	for _, config := range []broker.Config{{}, blocking} {
		config.SubscriberQueueMaxBytesTotal = budget
		onBroker(t, config, func(c *churn) {
			var subs []*client.Subscription
			for range subscribers {
				subs = append(subs, c.subscribeAs(""))
			}
			p := c.publisherAs("", client.Config{})
			for range count {
				c.send(p, orders, client.AckNone, 1, 10_000)
				time.Sleep(5 * latency)
			}
			if got, most := c.broker.Clients().ResumeBytes, int64(budget+subscribers*(200<<10)); got > most || got < budget/2 {
				c.t.Errorf("%v: %d bytes are kept, want much, but at most %d", config.SubscriberQueuePolicy, got, most)
			}
			readings := make(chan reading)
			for _, sub := range subs {
				go func() { readings <- c.readAll(sub) }()
			}
			for range subs {
				if diff := cmp.Diff(reading{Got: count}, <-readings); diff != "" {
					c.t.Errorf("%v (-want +got):\n%s", config.SubscriberQueuePolicy, diff)
				}
			}
		})
	}
}

func TestReconnectNeedsNoSecondSocket(t *testing.T) {
	onBroker(t, broker.Config{}, func(c *churn) {
		shared, opened := new(endpoint.SharedSocket), 0
		for range 5 {
			config := client.Config{Transport: c.transport(func() *net.UDPAddr { opened++; return c.router.newAddr("") })}
			config.Transport.Shared = shared
			c.publisherAs("", config)
		}
		if c.partition(5 * time.Second); opened != 1 {
			c.t.Errorf("%d sockets were opened, want 1", opened)
		}
	})
}

// Requests that go together each get their own answer, although a refusal may end the stream on which the others wait.
func TestRefusalsAmongManySubscribes(t *testing.T) {
	for seed := range uint64(4) {
		onBroker(t, broker.Config{}, func(c *churn) {
			r := rand.New(rand.NewPCG(seed, 6))
			c.streamWindow = 2 << 10
			connected := c.connect(client.Config{EventConnPool: 1, TokenFunc: func(context.Context) (string, error) {
				return broker.MintToken(signingKey, keyID, orders.Tenant, []string{broker.ActionSubscribe.Permission("acme/shop/*")}, time.Now(), time.Hour)
			}})
			type outcome struct{ Subscribed, Unknown, Forbidden bool }
			want, got := make([]outcome, 200), make([]outcome, 200)
			var subscribing sync.WaitGroup
			subscribed := 0
			for i := range want {
				scope := pick(r, orders, orders, invoices, invoices, nowhere, forbidden)
				if want[i] = (outcome{scope == orders || scope == invoices, scope == nowhere, scope == forbidden}); want[i].Subscribed {
					subscribed++
				}
				subscribing.Go(func() {
					_, err := connected.Subscribe(c.t.Context(), scope, client.SubscribeOptions{})
					refusal, _ := errors.AsType[*client.BrokerError](err)
					got[i] = outcome{err == nil, errors.Is(err, client.ErrUnknownStream), refusal != nil && refusal.Message == wire.MessageForbidden}
				})
			}
			subscribing.Wait()
			if diff := cmp.Diff(want, got); diff != "" || c.broker.Clients().Subscriptions != subscribed {
				c.t.Errorf("the broker has %+v, want %d subscriptions (-want +got):\n%s", c.broker.Clients(), subscribed, diff)
			}
		})
	}
}

// The queue of a dead subscriber has room, but what it holds leaves none for the subscriber of another stream.
func TestADeadSubscriberFreesTheBudgetInTime(t *testing.T) {
	config := blocking
	config.SubscriberQueueMaxBytesTotal, config.AckOnCommit, config.AckWait = 1<<20, true, time.Hour
	onBroker(t, config, func(c *churn) {
		c.streamWindow = 16 << 10
		c.subscribeAs("dies")
		_, err := c.connect(client.Config{}).Subscribe(c.t.Context(), invoices, client.SubscribeOptions{})
		c.must(err)
		p := c.publisherAs("", client.Config{})
		c.router.isolate("dies")
		died := time.Now()
		c.must(c.send(p, orders, client.AckPerBatch, 3, 200_000).Wait(c.t.Context()))
		c.must(c.send(p, invoices, client.AckPerBatch, 1, 500_000).Wait(c.t.Context()))
		if waited := time.Since(died); (waited - blockerWaits).Abs() > 2*time.Second {
			c.t.Errorf("the publish has waited for %v, want about %v", waited, blockerWaits)
		}
	})
}
