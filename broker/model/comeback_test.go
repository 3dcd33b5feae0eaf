package model_test

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"felix/broker"
	"felix/client"
	"felix/client/endpoint"
	"felix/internal/testkit/racetest"
)

func TestNothingIsLostWithoutNeed(t *testing.T) { runComebacks(t, len(setbacks), 0) }

func TestNothingIsLostWithoutNeedAtLength(t *testing.T) {
	racetest.Only(t, racetest.Simulations)
	runComebacks(t, 100, 2)
}

// runComebacks lets each seed begin with the next of the setbacks, and draw some more.
func runComebacks(t *testing.T, seeds, more int) {
	for seed := range seeds {
		r := rand.New(rand.NewPCG(uint64(seed), 1))
		plan := []setback{setbacks[seed%len(setbacks)]}
		for range more {
			plan = append(plan, pick(r, setbacks...))
		}
		t.Run(fmt.Sprint(seed, " ", plan[0].name), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { playComeback(t, r, plan).check(t) })
		})
	}
}

const (
	backWithin         = 2 * time.Second
	caughtUpWithin     = 5 * time.Second // QUIC sends slowly for a while after it has taken a freeze for a round trip
	defaultIdleTimeout = 30 * time.Second
	outlastsOutages    = 90 * time.Second // as the life of a token, of which half is left at a renewal
	publishEvery       = 100 * time.Millisecond
	publishingClient   = "publishes"
)

// A comeback has a lossless broker, and two clients with the default times.
type comeback struct {
	*world
	random    *rand.Rand
	publisher *publisher
	own       *subscriber // shares the publisher's client
	lone      *subscriber // its client does nothing else
	outages   []outage
}

// A setback returns when nothing keeps messages from flowing any more.
type setback struct {
	name   string
	happen func(*comeback)
}

type outage struct {
	name       string
	begin, end time.Time
}

var setbacks = []setback{
	{"kill", func(c *comeback) { c.kill(); c.startAfter(0, 1) }},
	{"kill and a long wait", func(c *comeback) { c.kill(); c.startAfter(5, 40) }},
	{"two kills", func(c *comeback) {
		c.kill()
		c.startAfter(0, 1)
		time.Sleep(c.seconds(0, 1))
		c.kill()
		c.startAfter(0, 3)
	}},
	{"stop with unread messages", func(c *comeback) {
		const pause = 10 * time.Second
		over := time.After(pause)
		c.own.pause.Store(int64(pause))
		time.Sleep(time.Second)
		c.stop(time.Minute)
		c.startAfter(0, 1)
		<-over
	}},
	{"short freeze", func(c *comeback) { c.freeze(c.seconds(2, 29)) }},
	{"freeze as long as the idle timeout", func(c *comeback) { c.freeze(c.seconds(29, 32)) }},
	{"long freeze", func(c *comeback) { c.freeze(c.seconds(31, 38)) }},
	{"partition", func(c *comeback) { c.partition(c.seconds(2, 40)) }},
	{"a pause beyond the ack timeout", func(c *comeback) {
		const pause = 50 * time.Second
		c.own.pause.Store(int64(pause))
		time.Sleep(pause)
	}},
	{"a subscriber vanishes", func(c *comeback) { c.vanish(); time.Sleep(defaultIdleTimeout) }},
	{"the sockets of a blocked publisher vanish", func(c *comeback) {
		c.lone.pause.Store(int64(20 * time.Second))
		time.Sleep(10 * time.Second)
		c.router.unplug(publishingClient)
		time.Sleep(defaultIdleTimeout * 3 / 2) // until the broker gives up the old subscription
	}},
}

func (c *comeback) seconds(least, most float64) time.Duration {
	return time.Duration((least + c.random.Float64()*(most-least)) * float64(time.Second))
}

func (c *comeback) startAfter(leastSeconds, mostSeconds float64) {
	time.Sleep(c.seconds(leastSeconds, mostSeconds))
	c.start()
}

func playComeback(t *testing.T, r *rand.Rand, plan []setback) *comeback {
	c := &comeback{random: r, world: newWorld(t, broker.Config{
		SubscriberQueuePolicy: broker.PolicyBlock, SubscriberQueueCapacity: 2,
		SubscriberLaneQueuePolicy: broker.PolicyBlock, SubscriberLaneQueueDepth: 1,
		PubIngressWait: true, PubQueueDepth: 1, AckOnCommit: pick(r, false, true), AckWait: time.Hour,
		LogCapacity: 100, // about 3 s of messages
	})}
	c.idleTimeout, c.tokenLife = defaultIdleTimeout, outlastsOutages
	c.start()

	var reading, publishing sync.WaitGroup
	readCtx, stopReading := context.WithCancel(t.Context())
	subscribe := func(owner string) *subscriber {
		s := &subscriber{world: c.world, random: fork(r), habit: reconnects, config: client.Config{
			Reconnect: &client.Reconnect{}, SubQueuePolicy: client.PolicyBlock, SubQueueCapacity: 4,
			PublishConnPool: 2, EventConnPool: pick(r, 1, 2), Transport: endpoint.Config{Role: owner},
		}}
		c.must(s.connect(readCtx, client.Position{}))
		s.sub.Close() // the second subscription may get another connection than that of Dial
		c.must(s.connect(readCtx, client.Position{}))
		reading.Go(func() { s.run(readCtx) })
		return s
	}
	c.own, c.lone = subscribe(publishingClient), subscribe("")

	p, err := c.own.client.NewPublisher(t.Context())
	c.must(err)
	c.publisher = &publisher{Publisher: p, world: c.world, random: fork(r)}
	publishCtx, stopPublishing := context.WithCancel(t.Context())
	publishing.Go(func() {
		for ; publishCtx.Err() == nil; time.Sleep(publishEvery) {
			c.publisher.burst(publishCtx, 1)
		}
	})
	for _, s := range plan {
		time.Sleep(c.seconds(1, 2))
		begin := time.Now()
		s.happen(c)
		c.outages = append(c.outages, outage{s.name, begin, time.Now()})
		time.Sleep(caughtUpWithin)
	}
	stopPublishing()
	publishing.Wait()
	c.publisher.acks.Wait()
	time.Sleep(time.Second)

	c.kill()
	killed := time.Now()
	if p.Close(t.Context()); time.Since(killed) > time.Second {
		t.Errorf("Close took %v with nothing outstanding", time.Since(killed))
	}
	stopReading()
	reading.Wait()
	return c
}

func (c *comeback) check(t *testing.T) {
	for _, o := range c.outages {
		t.Logf("%s, for %v", o.name, o.end.Sub(o.begin))
	}
	for name, s := range map[string]*subscriber{"the publisher's own": c.own, "the lone": c.lone} {
		for _, o := range c.outages {
			back, caughtUp := c.firstNews(s, o, o.begin.Add(publishEvery)), c.firstNews(s, o, o.end)
			if back > backWithin || caughtUp > caughtUpWithin {
				t.Errorf("after %q, %s subscriber was back in %v and had caught up in %v", o.name, name, back, caughtUp)
			}
		}
		arrived := s.arrived()
		for i := 1; i < len(arrived); i++ {
			if arrived[i] <= arrived[i-1] {
				t.Errorf("%s subscriber got message %d after %d", name, arrived[i], arrived[i-1])
				break
			}
		}
	}
	if lost := c.lostWithoutNeed(); len(lost) > 0 {
		t.Errorf("the client has missed %d of its own acked messages, from %d on", len(lost), lost[0])
	}
}

func (s *subscriber) arrived() (messages []int) {
	for _, seen := range s.seen {
		messages = append(messages, seen.messages...)
	}
	return messages
}

// firstNews returns how long after an outage the first message has arrived that was published since the given time.
func (c *comeback) firstNews(s *subscriber, o outage, since time.Time) time.Duration {
	isNew := func(n int) bool { return c.publisher.sent[n].at.After(since) }
	for _, seen := range s.seen {
		if seen.at.After(o.end) && slices.ContainsFunc(seen.messages, isNew) {
			return seen.at.Sub(o.end)
		}
	}
	return math.MaxInt64
}

// lostWithoutNeed returns the acked messages that the publisher's own subscriber lacks, except those on their way at a kill.
func (c *comeback) lostWithoutNeed() (lost []int) {
	const onTheWay = 20 * latency
	arrived := c.own.arrived()
	for n, b := range c.publisher.sent {
		killed := c.lives[b.lastLife].killed
		if b.fate == acked && !slices.Contains(arrived, n) && (killed.IsZero() || killed.Sub(b.resolved) > onTheWay) {
			lost = append(lost, n)
		}
	}
	return lost
}
