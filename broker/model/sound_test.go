package model_test

import (
	"context"
	"crypto/ed25519"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/broker"
	"felix/client"
	"felix/internal/testkit/racetest"
)

// The oracle of this file has one rule: a sound client that uses the defaults ends or loses messages only for a reason that the
// manual gives. No ordeal is such a reason, so every subscriber gets every message in order, and every publish succeeds. An ordeal
// also says for how long the manual lets it hold up messages.

func TestSoundClientsLoseNothing(t *testing.T) {
	racetest.HeavyButRaced(t)
	runOrdeals(t, 2*len(ordeals), 0)
}

func TestSoundClientsLoseNothingAtLength(t *testing.T) {
	racetest.Only(t, racetest.Simulations)
	runOrdeals(t, 12*len(ordeals), 2)
}

// runOrdeals lets each seed begin with the next of the ordeals, and draw some more. The rounds take turns in having Reconnect.
func runOrdeals(t *testing.T, seeds, more int) {
	for seed := range seeds {
		r, round := rand.New(rand.NewPCG(uint64(seed), 5)), seed/len(ordeals)
		plan := []ordeal{ordeals[seed%len(ordeals)]}
		reconnects := round%2 == 0 || plan[0].reconnects
		for len(plan) <= more {
			if next := pick(r, ordeals...); reconnects || !next.reconnects {
				plan = append(plan, next)
			}
		}
		t.Run(fmt.Sprint(seed, " ", plan[0].name, " reconnects ", reconnects), func(t *testing.T) {
			racetest.FewSeeds(t, uint64(seed))
			synctest.Test(t, func(t *testing.T) {
				s := startSound(t, r, reconnects)
				for _, o := range plan {
					s.undergo(o)
				}
				s.finish()
			})
		})
	}
}

// An ordeal returns when it is over, with the longest time for which it may have held up messages.
type ordeal struct {
	name       string
	reconnects bool // the clients need Reconnect
	happen     func(*sound) time.Duration
}

const (
	soundTokenLife = 70 * time.Second // a token of 10 s, and the broker's minute of grace
	soundEvery     = 200 * time.Millisecond
	soundBytes     = 3000
	soundStreams   = 4 // of the publisher, and the subscriptions of the reader: their windows fill that of a connection
	soundConns     = 12
	blockerWaits   = 27 * time.Second
	readingClient  = "reads"
)

var ordeals = []ordeal{
	{"a key is added, and the old one retired", false, func(s *sound) time.Duration {
		old := s.key.Load()
		s.trust(old, old+1)
		time.Sleep(s.seconds(0, 2))
		s.key.Store(old + 1)
		time.Sleep(soundTokenLife + s.seconds(1, 30))
		s.trust(old + 1)
		return 0
	}},
	{"a subscriber with Reconnect dies", false, func(s *sound) time.Duration { return s.die(true) }},
	{"a subscriber without it dies", false, func(s *sound) time.Duration { return s.die(false) }},
	{"a cut of many subscriptions", true, func(s *sound) time.Duration {
		quiet := make([]*client.Subscription, pick(s.random, 500, 1000)-soundStreams)
		var subscribing sync.WaitGroup
		for i := range quiet {
			subscribing.Go(func() { quiet[i] = s.subscribe(s.reader, invoices) })
		}
		subscribing.Wait()
		time.Sleep(s.seconds(0, 2))
		s.router.unplug(readingClient)
		time.Sleep(10 * time.Second)
		for _, sub := range quiet {
			sub.Close()
		}
		return backWithin + time.Second
	}},
	{"subscriptions pause for longer than a token lasts", false, func(s *sound) time.Duration {
		s.acks.Store(false) // they would time out, as the manual says
		time.Sleep(time.Second)
		s.pause(2 * soundTokenLife)
		s.acks.Store(true)
		return 2*soundTokenLife + time.Second
	}},
	{"a publisher is blocked for longer than a token lasts", false, func(s *sound) time.Duration {
		s.acks.Store(false)
		time.Sleep(time.Second)
		blocker := s.dialSound("", false)
		for _, scope := range s.scopes {
			s.subscribe(blocker, scope)
		}
		time.Sleep(2 * soundTokenLife)
		s.must(blocker.Close(s.t.Context()))
		time.Sleep(caughtUpWithin)
		s.acks.Store(true)
		return 2 * soundTokenLife
	}},
	{"a cut of the subscriber that blocks its streams", true, func(s *sound) time.Duration {
		length := s.seconds(15, 23)
		s.router.isolate(readingClient)
		time.Sleep(length)
		s.router.isolate("")
		return length + backWithin
	}},
	{"the sockets of a paused subscriber vanish", true, func(s *sound) time.Duration {
		s.acks.Store(false)
		time.Sleep(time.Second)
		time.AfterFunc(s.seconds(0, 10), func() { s.router.unplug(readingClient) })
		s.pause(3 * defaultIdleTimeout)
		s.acks.Store(true)
		return 3*defaultIdleTimeout + time.Second
	}},
	{"sockets vanish while no connection is to be had", true, func(s *sound) time.Duration {
		var others []*client.Client
		for s.broker.Clients().Connections < soundConns {
			others = append(others, s.dialSound("", false))
		}
		s.router.unplug(pick(s.random, readingClient, publishingClient))
		time.Sleep(10 * time.Second)
		for _, other := range others {
			s.must(other.Close(s.t.Context()))
		}
		time.Sleep(defaultIdleTimeout) // until the broker has given up the old connections
		return 2 * backWithin
	}},
}

// A sound has a lossless broker with small queues and windows. One client publishes to several streams, and another reads them.
// Their tokens expire, and all times are the defaults.
type sound struct {
	*world
	random     *rand.Rand
	scopes     []client.Scope // one for each QUIC stream of the publisher
	key        atomic.Int64   // with which tokens are signed
	acks       atomic.Bool    // the publisher asks for them
	paused     atomic.Pointer[chan struct{}]
	reader     *client.Client
	clients    []*client.Client
	publisher  *client.Publisher
	publishing sync.WaitGroup
	reading    sync.WaitGroup

	stopPublishing, stopReading context.CancelFunc

	mu      sync.Mutex
	sent    [soundStreams]uint64
	got     [soundStreams]uint64 // in order
	gotAt   [soundStreams]time.Time
	gap     time.Duration // the longest since the ordeal began
	trouble map[string]int
}

func startSound(t *testing.T, r *rand.Rand, reconnects bool) *sound {
	s := &sound{random: r, scopes: make([]client.Scope, soundStreams), trouble: map[string]int{}}
	for i := range 100 {
		scope := client.Scope{Tenant: orders.Tenant, Namespace: orders.Namespace, Stream: fmt.Sprint("s", i)}
		s.scopes[client.WorkerFor(scope, soundStreams)] = scope
	}
	config := blocking
	config.SubscriberQueueCapacity, config.SubscriberLaneQueueDepth, config.PubQueueDepth, config.LogCapacity = 2, 1, 1, 1
	config.PubConnInflightBytes, config.Streams = 16<<10, append([]broker.Scope{invoices}, s.scopes...)
	*pick(r, &config.MaxConns, &config.MaxConnsPerAddr) = soundConns
	s.world = newWorld(t, config)
	s.idleTimeout, s.streamWindow, s.connWindow, s.latency = defaultIdleTimeout, 16<<10, 64<<10, pick(r, 5*latency, 10*latency)
	s.start()
	s.trust(0)
	s.acks.Store(true)

	var readCtx, publishCtx context.Context
	readCtx, s.stopReading = context.WithCancel(t.Context())
	publishCtx, s.stopPublishing = context.WithCancel(t.Context())
	s.reader = s.dialSound(readingClient, reconnects)
	var err error
	s.publisher, err = s.dialSound(publishingClient, reconnects).NewPublisher(publishCtx)
	s.must(err)
	for i, scope := range s.scopes {
		sub := s.subscribe(s.reader, scope)
		s.reading.Go(func() { s.read(readCtx, i, sub) })
		s.publishing.Go(func() { s.publish(publishCtx, i) })
	}
	return s
}

func (s *sound) seconds(least, most float64) time.Duration {
	return time.Duration((least + s.random.Float64()*(most-least)) * float64(time.Second))
}

func numberedKey(n int64) ed25519.PrivateKey {
	return ed25519.NewKeyFromSeed(fmt.Appendf(nil, "%0*d", ed25519.SeedSize, n))
}

// trust gives the broker these keys, as SIGHUP does.
func (s *sound) trust(keys ...int64) {
	type set struct {
		Keys []json.RawMessage `json:"keys"`
	}
	var all set
	for _, n := range keys {
		var one set
		jwks, err := broker.JWKS(numberedKey(n).Public().(ed25519.PublicKey), fmt.Sprint(n))
		s.must(err)
		s.must(json.Unmarshal(jwks, &one))
		all.Keys = append(all.Keys, one.Keys...)
	}
	jwks, err := json.Marshal(all)
	s.must(err)
	keyring, err := broker.NewKeyring(map[string][]byte{orders.Tenant: jwks})
	s.must(err)
	s.broker.SetVerifier(keyring)
}

func (s *sound) dialSound(owner string, reconnects bool) *client.Client {
	perms := []string{broker.ActionPublish.Permission("*"), broker.ActionSubscribe.Permission("*")}
	for i := range pick(s.random, 0, 100) { // a token of several datagrams
		perms = append(perms, broker.ActionCacheRead.Permission(fmt.Sprint("acme/shop/", i)))
	}
	config := client.Config{Addr: brokerAddr.String(), TLS: s.clientTLS, Tenant: orders.Tenant, Logger: slog.New(slog.DiscardHandler),
		SubQueuePolicy: client.PolicyBlock, SubQueueCapacity: 2, EventConnPool: 1, PublishConnPool: 1, PublishStreamsPerConn: soundStreams,
		Transport: s.transport(func() *net.UDPAddr { return s.router.newAddr(owner) }),
		TokenFunc: func(context.Context) (string, error) {
			key := s.key.Load()
			return broker.MintToken(numberedKey(key), fmt.Sprint(key), orders.Tenant, perms, time.Now(), soundTokenLife-time.Minute)
		}}
	if reconnects {
		config.Reconnect = &client.Reconnect{}
	}
	connected, err := client.Dial(s.t.Context(), config)
	s.must(err)
	s.clients = append(s.clients, connected)
	return connected
}

func (s *sound) subscribe(c *client.Client, scope client.Scope) *client.Subscription {
	sub, err := c.Subscribe(s.t.Context(), scope, client.SubscribeOptions{Notices: true})
	s.must(err)
	return sub
}

// note counts what must not happen. The caller holds s.mu.
func (s *sound) note(what string, err error) {
	if err != nil {
		s.trouble[fmt.Sprintf("%s: %.120v", what, err)]++
	}
}

func (s *sound) publish(ctx context.Context, stream int) {
	for n := uint64(0); ctx.Err() == nil; n++ {
		message, mode := make([]byte, soundBytes), client.AckNone
		if binary.BigEndian.PutUint64(message, n); s.acks.Load() {
			mode = client.AckPerBatch
		}
		ack, err := s.publisher.Publish(ctx, s.scopes[stream], [][]byte{message}, mode)
		if err != nil && ctx.Err() != nil {
			return
		}
		s.publishing.Go(func() {
			if err == nil {
				err = ack.Wait(s.t.Context())
			}
			s.mu.Lock()
			defer s.mu.Unlock()
			s.sent[stream]++
			s.note("a publish fails", err)
		})
		time.Sleep(soundEvery)
	}
}

func (s *sound) read(ctx context.Context, stream int, sub *client.Subscription) {
	for {
		if over := s.paused.Load(); over != nil {
			<-*over
		}
		events, err := sub.Next(ctx)
		if ctx.Err() != nil {
			return
		}
		s.mu.Lock()
		s.note("a subscription ends", err)
		for _, p := range events.Payloads {
			if binary.BigEndian.Uint64(p) == s.got[stream] {
				s.got[stream]++
			} else {
				s.trouble["a message is out of turn"]++
			}
			if last := s.gotAt[stream]; !last.IsZero() {
				s.gap = max(s.gap, time.Since(last))
			}
			s.gotAt[stream] = time.Now()
		}
		if events.Missed > 0 || events.Restarted {
			s.trouble["a subscription reports a loss"]++
		}
		if s.mu.Unlock(); err != nil {
			return
		}
	}
}

func (s *sound) pause(length time.Duration) {
	over := make(chan struct{})
	s.paused.Store(&over)
	time.Sleep(length)
	close(over)
	time.Sleep(caughtUpWithin)
}

// die lets a subscriber of some streams keep up for a while, and then go without a word.
func (s *sound) die(reconnects bool) time.Duration {
	owner := fmt.Sprint("dies", len(s.clients))
	ctx, cancel := context.WithTimeout(s.t.Context(), s.seconds(1, 12))
	defer cancel()
	dying := s.dialSound(owner, reconnects)
	for _, scope := range s.scopes[:1+s.random.IntN(soundStreams)] {
		sub := s.subscribe(dying, scope)
		s.reading.Go(func() {
			for _, err := sub.Next(ctx); err == nil; _, err = sub.Next(ctx) {
			}
		})
	}
	<-ctx.Done()
	s.router.unplug(owner)
	s.router.isolate(owner)
	dying.Close(ctx)
	time.Sleep(2*defaultIdleTimeout + caughtUpWithin)
	s.router.isolate("")
	return blockerWaits + time.Second
}

func (s *sound) undergo(o ordeal) {
	time.Sleep(s.seconds(1, 40))
	most := o.happen(s) + 2*soundEvery
	time.Sleep(caughtUpWithin)
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, last := range s.gotAt {
		s.gap = max(s.gap, time.Since(last))
	}
	if s.t.Logf("%s: a gap of %v", o.name, s.gap); s.gap > most {
		s.t.Errorf("%s: messages have stood for %v, want at most %v", o.name, s.gap, most)
	}
	s.gap = 0
}

func (s *sound) finish() {
	s.stopPublishing()
	ctx, cancel := context.WithTimeout(s.t.Context(), time.Minute)
	defer cancel()
	closeErr := s.publisher.Close(ctx)
	s.publishing.Wait()
	time.Sleep(time.Second)
	s.stopReading()
	s.reading.Wait()
	s.note("Close", closeErr)
	type account struct {
		Messages [soundStreams]uint64
		Trouble  map[string]int
	}
	if diff := cmp.Diff(account{s.sent, map[string]int{}}, account{s.got, s.trouble}); diff != "" {
		s.t.Errorf("(-want +got):\n%s", diff)
	}
	for _, c := range s.clients {
		c.Close(ctx)
	}
	s.kill()
}
