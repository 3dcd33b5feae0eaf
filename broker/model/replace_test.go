package model_test

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/broker"
	"felix/client"
	"felix/client/endpoint"
	"felix/internal/testkit/racetest"
)

func TestReplacingAConnectionIsFree(t *testing.T) {
	racetest.HeavyButRaced(t)
	runReplacements(t, 12)
}

func TestReplacingAConnectionIsFreeAtLength(t *testing.T) {
	racetest.Only(t, racetest.Simulations)
	runReplacements(t, 400)
}

func runReplacements(t *testing.T, seeds uint64) {
	var ran uint64
	met := map[string]int{}
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			racetest.FewSeeds(t, seed)
			ran++
			synctest.Test(t, func(t *testing.T) { playReplacements(t, seed).check(met) })
		})
	}
	t.Log(met)
	for _, situation := range []string{delivery, miss, "replacements", "replacements in a drain", "overloads", "unknown streams"} {
		if ran == seeds && met[situation] == 0 {
			t.Errorf("no seed has led to %s", situation)
		}
	}
}

// A churn has clients with Reconnect whose connections are ended at random moments, while one broker lives.
type churn struct {
	*world
	lossless  bool
	monitor   *endpoint.Monitor // of the clients
	clients   []*client.Client
	offers    []*offer // by the number of the message
	followers []*follower
	closeErr  error // of the publisher
	stats     broker.Stats

	replaced, replacedInDrain int
}

// An offer is one publish.
type offer struct {
	scope      client.Scope
	mode       client.AckMode
	beforeStop bool // the broker had it before it began to stop
	ack        *client.Ack
}

// A follower is a subscriber that is owed every message of the broker's life.
type follower struct {
	policy client.Policy
	got    []int
	missed uint64
	end    error
}

var nowhere = client.Scope{Tenant: orders.Tenant, Namespace: orders.Namespace, Stream: "nowhere"}

func playReplacements(t *testing.T, seed uint64) *churn {
	r := rand.New(rand.NewPCG(seed, 3))
	c := &churn{lossless: seed%2 == 0, monitor: endpoint.NewMonitor(-1)}
	config := brokerConfig(r, c.lossless)
	config.LogCapacity = 100_000
	if seed%4 == 1 { // a subscriber blocks until the ingress refuses and drops
		config.SubscriberQueuePolicy, config.SubscriberLaneQueuePolicy = broker.PolicyBlock, broker.PolicyBlock
		config.PubIngressWait, config.PubQueueDepth, config.SubscriberQueueCapacity = false, 1, 2
	}
	c.world = newWorld(t, config)
	c.idleTimeout = defaultIdleTimeout
	c.start()

	var reading, replacing sync.WaitGroup
	c.follow(&reading, fork(r), client.PolicyBlock, client.Start{})
	c.follow(&reading, fork(r), pick(r, client.PolicyBlock, client.PolicyDropNew, client.PolicyDropOld), client.Start{})
	p, err := c.connect(client.Config{Encoding: pick(r, client.EncodingBinary, client.EncodingBinary, client.EncodingJSON)}).NewPublisher(t.Context())
	c.must(err)
	late := c.connect(client.Config{SubQueuePolicy: client.PolicyBlock})

	chaos, stopChaos := context.WithCancel(t.Context())
	draining, replacer := make(chan struct{}), fork(r)
	replacing.Go(func() { c.replaceAtRandom(chaos, replacer, draining) })
	for burst := range 30 {
		if burst == 10 && c.lossless {
			c.followOn(late, &reading, fork(r), client.PolicyBlock, client.Start{Kind: client.StartEarliest})
		}
		c.publishBurst(p, r, pick(r, 1, 5, 40))
		time.Sleep(pick(r, 0, latency, 30*latency))
	}
	last, err := p.Publish(t.Context(), nowhere, [][]byte{nil}, client.AckPerBatch) // its answer follows all that was read
	c.must(err)
	c.offers = append(c.offers, &offer{scope: nowhere, mode: client.AckPerBatch, ack: last})
	<-last.Done()
	for _, o := range c.offers {
		o.beforeStop = true
	}
	if stopsAmidPublishes := r.IntN(2) == 0; stopsAmidPublishes {
		c.publishBurst(p, r, 20)
		time.Sleep(pick(r, 0, latency, 2*latency, 3*latency))
	}

	close(draining)
	c.stop(10 * time.Minute)
	c.stats = c.broker.Stats()
	stopChaos()
	replacing.Wait()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	c.closeErr = p.Close(ctx)
	reading.Wait()
	for _, connected := range c.clients {
		connected.Close(ctx)
	}
	return c
}

func (c *churn) connect(config client.Config) *client.Client {
	config.Addr, config.TLS, config.Tenant, config.Logger = brokerAddr.String(), c.clientTLS, orders.Tenant, slog.New(slog.DiscardHandler)
	if config.TokenFunc == nil {
		config.TokenFunc = func(context.Context) (string, error) { return token(orders.Tenant, time.Hour) }
	}
	config.PublishConnPool, config.PublishStreamsPerConn, config.SubQueueCapacity = 1, max(1, config.PublishStreamsPerConn), 4
	config.Reconnect, config.AckTimeout = &client.Reconnect{}, time.Hour
	if owner := config.Transport.Role; config.Transport.ListenPacket == nil {
		config.Transport = c.transport(func() *net.UDPAddr { return c.router.newAddr(owner) })
	}
	config.Transport.Monitor = c.monitor
	connected, err := client.Dial(c.t.Context(), config)
	c.must(err)
	c.clients = append(c.clients, connected)
	return connected
}

func (c *churn) follow(reading *sync.WaitGroup, r *rand.Rand, policy client.Policy, start client.Start) {
	c.followOn(c.connect(client.Config{SubQueuePolicy: policy}), reading, r, policy, start)
}

func (c *churn) followOn(connected *client.Client, reading *sync.WaitGroup, r *rand.Rand, policy client.Policy, start client.Start) {
	ctx, cancel := context.WithTimeout(c.t.Context(), time.Hour)
	sub, err := connected.Subscribe(ctx, orders, client.SubscribeOptions{Start: start})
	for errors.Is(err, client.ErrConnectionLost) || errors.Is(err, client.ErrUnreachable) && ctx.Err() == nil { // it tries only once
		sub, err = connected.Subscribe(ctx, orders, client.SubscribeOptions{Start: start})
	}
	c.must(err)
	f, pace := &follower{policy: policy}, pick(r, 0, latency, 5*latency)
	c.followers = append(c.followers, f)
	reading.Go(func() {
		defer cancel()
		for f.end == nil {
			events, err := sub.Next(ctx)
			for _, p := range events.Payloads {
				f.got = append(f.got, int(binary.BigEndian.Uint64(p)))
			}
			if f.missed, f.end = f.missed+events.Missed, err; errors.Is(events.Disconnected, io.EOF) {
				f.end = io.EOF
			}
			time.Sleep(time.Duration(len(events.Payloads)) * pace)
		}
	})
}

func (c *churn) publishBurst(p *client.Publisher, r *rand.Rand, batches int) {
	for range batches {
		o := &offer{scope: pick(r, orders, orders, orders, orders, nowhere), mode: pick(r, client.AckPerBatch, client.AckNone)}
		payloads := make([][]byte, pick(r, 1, 1, 1, 3))
		for i := range payloads {
			payloads[i] = make([]byte, pick(r, 8, 8, 100, 1000, 8000))
			binary.BigEndian.PutUint64(payloads[i], uint64(len(c.offers)+i))
		}
		var err error
		o.ack, err = p.Publish(c.t.Context(), o.scope, payloads, o.mode)
		c.must(err)
		for range payloads {
			c.offers = append(c.offers, o)
		}
	}
}

// replaceAtRandom ends connections so that the broker hears of it or not, or lets their heartbeats fail.
func (c *churn) replaceAtRandom(ctx context.Context, r *rand.Rand, draining <-chan struct{}) {
	for {
		select {
		case <-time.After(time.Duration(r.Int64N(int64(pick(r, 3*latency, 20*latency, 100*latency))))):
		case <-ctx.Done():
			return
		}
		conns := c.monitor.Open()
		if len(conns) == 0 {
			continue
		}
		slices.SortFunc(conns, func(x, y *endpoint.Conn) int { return portOf(x) - portOf(y) })
		conn := pick(r, conns...)
		select {
		case <-draining: // which waits only briefly for a client that it cannot hear
			c.replacedInDrain++
			conn.CloseWithError(endpoint.CodeReplaced, "")
			continue
		default:
			c.replaced++
		}
		switch r.IntN(20) {
		case 0:
			c.router.unplugPort(portOf(conn))
			select {
			case <-conn.Context().Done():
			case <-draining:
				conn.CloseWithError(endpoint.CodeReplaced, "")
			}
		case 1, 2, 3:
			conn.CloseWithError(endpoint.CodeSilent, "")
		case 4, 5, 6, 7:
			c.router.unplugPort(portOf(conn))
			time.Sleep(time.Duration(r.Int64N(int64(5 * latency))))
			fallthrough
		default:
			conn.CloseWithError(endpoint.CodeReplaced, "")
		}
	}
}

func portOf(conn *endpoint.Conn) int { return conn.LocalAddr().(*net.UDPAddr).Port }

func (c *churn) check(met map[string]int) {
	t := c.t
	met["replacements"] += c.replaced
	met["replacements in a drain"] += c.replacedInDrain
	if !c.life().drained {
		t.Error("the stop was not complete")
	}

	// What the publisher knows, apart from what has met the stop.
	var owed []int
	var known, refused, inDoubt uint64
	for n, o := range c.offers {
		err := o.ack.Err()
		switch {
		case !o.beforeStop && (o.mode == client.AckNone || errors.As(err, new(*client.WorkerError))):
			inDoubt++
			continue
		case errors.Is(err, client.ErrOverloaded):
			met["overloads"]++
			refused++
		case o.scope == nowhere:
			met["unknown streams"]++
			refused++
			if o.mode != client.AckNone && !errors.Is(err, client.ErrUnknownStream) {
				t.Errorf("message %d to a stream that does not exist has ended with %v", n, err)
			}
		case err != nil:
			t.Errorf("message %d has failed: %v", n, err)
		case c.lossless || o.mode != client.AckNone:
			owed = append(owed, n)
		}
		known++
	}
	unconfirmed, _ := errors.AsType[*client.UnconfirmedError](c.closeErr)
	if unconfirmed != nil && unconfirmed.Messages > inDoubt {
		t.Errorf("Close = %v, although only %d messages have met the stop", c.closeErr, inDoubt)
	}
	flow := c.stats.Flow
	if flow.ReceivedMsgs < known || flow.ReceivedMsgs > known+inDoubt || flow.RejectedMsgs < refused || flow.RejectedMsgs > refused+inDoubt {
		t.Errorf("the broker counts %d messages and %d refused, want %d and %d, with at most %d more",
			flow.ReceivedMsgs, flow.RejectedMsgs, known, refused, inDoubt)
	}

	dropsNothing := c.config.SubscriberQueuePolicy == broker.PolicyBlock && c.config.SubscriberLaneQueuePolicy == broker.PolicyBlock
	for i, f := range c.followers {
		type account struct {
			InOrder, Complete bool
			Told              uint64
			Lacks, Refused    []int
		}
		got := account{
			InOrder:  slices.IsSorted(f.got) && len(slices.Compact(slices.Clone(f.got))) == len(f.got),
			Complete: errors.Is(f.end, io.EOF),
			Told:     uint64(len(f.got)) + f.missed,
		}
		for _, n := range f.got {
			if errors.As(c.offers[n].ack.Err(), new(*client.PublishError)) {
				got.Refused = append(got.Refused, n)
			}
		}
		for _, n := range owed {
			if _, has := slices.BinarySearch(f.got, n); !has && dropsNothing && f.policy == client.PolicyBlock {
				got.Lacks = append(got.Lacks, n)
			}
		}
		want := account{InOrder: true, Complete: true, Told: c.life().published + flow.IngressDroppedMsgs}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("subscriber %d with %v, ended by %v (-want +got):\n%s", i, f.policy, f.end, diff)
		}
		met[delivery] += len(f.got)
		met[miss] += int(f.missed)
	}
}
