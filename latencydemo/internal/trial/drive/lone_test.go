package drive

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/runsize"
	"felix/internal/plan/workload"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/measure/clock"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
)

const (
	ackTime = 100 * time.Microsecond
	never   = time.Duration(-1)
)

// courier is a server in simulated time. It acks after ackTime, and delivers every message twice. It keeps its own books of what
// is under way.
type courier struct {
	driver.Publishers
	delay    func(message, subscriber int) time.Duration // or never
	counters [][]*loneCounter                            // by stream and subscriber
	timers   sync.WaitGroup

	mu        sync.Mutex
	published int
	underWay  []int // deliveries that will come, by publisher
	crowded   int   // messages that left while one of their publisher was under way
	wakeups   int
}

type courierClient struct {
	*courier
	index int
}

func (c *courier) Publisher(i int) driver.Publisher { return courierClient{c, i} }
func (c *courier) Flush(context.Context) error      { return nil }

func (c courierClient) PublishFunc(_ context.Context, stream int, sizes []int, fill func([][]byte), _ workload.Acks) (driver.Ack, error) {
	payloads := [][]byte{make([]byte, sizes[0])}
	fill(payloads)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.underWay[c.index] > 0 {
		c.crowded++
	}
	for subscriber, counter := range c.counters[stream] {
		delay := c.delay(c.published, subscriber)
		if delay == never {
			continue
		}
		c.underWay[c.index]++
		c.timers.Add(1)
		time.AfterFunc(delay, func() {
			defer c.timers.Done()
			c.mu.Lock()
			defer c.mu.Unlock()
			c.underWay[c.index]--
			counter.count(slices.Concat(payloads, payloads))
		})
	}
	c.published++
	return timedAck(time.Now().Add(ackTime)), nil
}

type timedAck time.Time

func (a timedAck) At() time.Time {
	if time.Now().Before(time.Time(a)) {
		return time.Time{}
	}
	return time.Time(a)
}

func (a timedAck) Wait(context.Context) error {
	time.Sleep(time.Until(time.Time(a)))
	return nil
}

// measureLone runs the measurement of c against a courier, and returns that and the time that it took. Call it in a bubble.
func measureLone(t *testing.T, c workload.Case, total int64, delay func(message, subscriber int) time.Duration) (*courier, time.Duration) {
	t.Helper()
	const tag = 1
	c, err := c.Resolve()
	if err != nil {
		t.Fatal(err)
	}
	plan := &runplan.Plan{Spec: runplan.Spec{Case: c, Sizes: runplan.Sizes{Total: total, IdleTimeout: 5 * time.Second}}}
	server := &courier{delay: delay, underWay: make([]int, c.Publishers), counters: make([][]*loneCounter, c.Streams)}
	pubs := &publishers{plan: plan, clock: clock.New(), system: server, shapes: batchShapes(plan), changed: make(changeFlags, c.Publishers)}
	for i := range c.Publishers {
		if err := pubs.addGenerator(i, tag); err != nil {
			t.Fatal(err)
		}
		pubs.generators[i].sender.Mark()
	}
	tally := newLoneTally(&c, plan.Form, tag, func(p []role.Position) {
		server.wakeups++ // under server.mu, like every delivery
		pubs.Pass(p)
	})
	for i := range c.Groups() {
		server.counters[i/c.Fanout] = append(server.counters[i/c.Fanout], tally.newCounter(i/c.Fanout))
	}
	began := time.Now()
	if _, err := pubs.Measure(t.Context()); err != nil {
		t.Fatal(err)
	}
	took := time.Since(began)
	server.timers.Wait()
	return server, took
}

// The next message once left with the ack, so that the latency of "one message at a time" included a queue.
func TestALoneMessageIsAlone(t *testing.T) {
	const total = 120
	for seed := range uint64(40) {
		synctest.Test(t, func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 0))
			c := workload.Case{Publishers: 1 + rng.IntN(4), Streams: 1 + rng.IntN(3), Fanout: 1 + rng.IntN(12)}
			longest := []time.Duration{ackTime / 2, 3 * ackTime, 40 * time.Millisecond, 900 * time.Millisecond}[rng.IntN(4)]
			server, took := measureLone(t, c, total, func(int, int) time.Duration { return time.Duration(rng.Int64N(int64(longest))) })
			got, want := []int{server.published, server.crowded, server.wakeups}, []int{total, 0, total}
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("seed %d: messages, those that were not alone, and wake-ups of a publisher:\n%s", seed, diff)
			}
			if most := total * max(longest, ackTime); took > most {
				t.Errorf("seed %d: took %v, want at most %v", seed, took, most)
			}
		})
	}
}

func TestLossesHardlyProlongALoneRun(t *testing.T) {
	const total, usualDelay = 5000, 2 * ackTime
	for _, tt := range []struct {
		name string
		lost func(message, subscriber int) bool
	}{
		{"one delivery", func(m, s int) bool { return m == 7 && s == 1 }},
		{"one message in a hundred", func(m, _ int) bool { return m%100 == 0 }},
		{"every tenth of one subscriber", func(m, s int) bool { return m%10 == 0 && s == 2 }},
		{"all", func(int, int) bool { return true }},
	} {
		synctest.Test(t, func(t *testing.T) {
			server, took := measureLone(t, workload.Case{Fanout: 3}, total, func(m, s int) time.Duration {
				if tt.lost(m, s) {
					return never
				}
				return usualDelay
			})
			if diff := cmp.Diff([]int{total, 0}, []int{server.published, server.crowded}); diff != "" {
				t.Errorf("%s: messages, and those that were not alone:\n%s", tt.name, diff)
			}
			if most := 2*total*usualDelay + time.Duration(fullCredit); took > most {
				t.Errorf("%s: took %v, want at most %v", tt.name, took, most)
			}
		})
	}
}

// At 40 ms each, the least number of messages of an automatic run would take 40 s.
func TestLateDeliveriesDoNotProlongAnAutomaticRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const delayedACK = 40 * time.Millisecond
		server, took := measureLone(t, workload.Case{}, 0, func(int, int) time.Duration { return delayedACK })
		if diff := cmp.Diff(runsize.AutoLatencyMeasureTime, took.Round(time.Second)); diff != "" || server.crowded > 0 {
			t.Errorf("%d messages were not alone, want none; the time:\n%s", server.crowded, diff)
		}
	})
}
