package soak_test

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"felix/broker"
	"felix/internal/felix/wire"
	"felix/internal/testkit/racetest"
)

var soakFor = flag.Duration("soak", 2*time.Second, "how long the load of TestSoak lasts")

// heapSlack is how many bytes the heap of an idle broker may grow, without its replay rings. The broker remembers the last
// 1,024 connections with their samples and the last 4,096 subscriptions, about 11 MB in all, and may still be filling that
// memory. The numbers of goroutines and file descriptors must not grow at all.
const heapSlack = 16 << 20

// logCapacity is the default of log_capacity: how many small messages a replay ring keeps.
const logCapacity = 1024

// lossless holds the settings with which a slow subscriber slows its publishers instead of losing messages.
var lossless = []string{"subscriber_queue_policy=block", "subscriber_lane_queue_policy=block", "pub_ingress_wait=true"}

// soakBrokers lists the brokers of TestSoak. They run one after the other at the same address.
var soakBrokers = []struct {
	name string
	sets []string
}{{"first broker, which drops", nil}, {"second, lossless", lossless}, {"third, lossless on shards", append([]string{"core_shards=2"}, lossless...)}}

// TestSoak puts a brokerd under load and then disconnects all clients. Afterwards the broker must be as before: every gauge
// is 0, there are no more goroutines or file descriptors, and the heap is no larger. Then the test restarts the broker, and
// its clients have to reconnect.
func TestSoak(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	began := time.Now()
	out := t.Output()
	say := func(format string, args ...any) {
		fmt.Fprintf(out, "%8v  %s\n", time.Since(began).Round(time.Second/10), fmt.Sprintf(format, args...))
	}
	k := newSoak(t)
	must := func(err error) {
		t.Helper()
		if err = cmp.Or(context.Cause(k.ctx), err); err != nil {
			t.Fatal(err)
		}
	}
	length := *soakFor / time.Duration(len(soakBrokers))
	k.settling = min(length/10, 6*time.Second)
	addr := "127.0.0.1:0"
	for i, kind := range soakBrokers {
		b := k.site.start(t, addr, kind.sets...)
		addr = b.addr
		k.broker.Store(b)
		if i == 0 {
			k.startSteady()
		} // otherwise it still runs and reconnects

		// The first round is a warm-up: the broker creates what it creates once and keeps.
		must(k.crowd(length / 4))
		must(k.stopSteady())
		before, err := k.idle(b)
		must(err)
		say("%s: up, %v", kind.name, before)

		k.startSteady()
		must(k.crowd(length * 3 / 4))
		must(k.stopSteady())
		must(eventually(k.ctx, func() error {
			after, err := k.idle(b)
			if err == nil {
				err = after.compare(before)
			}
			if err == nil {
				say("%s: as before, %v", kind.name, after)
			}
			return err
		}))

		if i < len(soakBrokers)-1 {
			k.startSteady()
			must(eventually(k.ctx, k.connected(b)))
		}
		must(b.stop())
	}
	say("clean: %s", k.ledger())
}

// soak holds the clients of TestSoak. The first client that finds an error ends ctx with it.
type soak struct {
	site *site
	ctx  context.Context
	fail context.CancelCauseFunc
	// settling is how long the number of goroutines must have stopped falling before a broker counts as idle. A handshake
	// that its client gave up keeps some goroutines for 5 s, and no gauge shows them. A short soak does not wait for that.
	settling time.Duration

	broker atomic.Pointer[brokerd]
	steady []*steady
	stop   chan struct{}  // closed by stopSteady
	going  sync.WaitGroup // steady loads
	visits atomic.Int64
}

var (
	crowdScope = wire.Scope{Tenant: guest.Tenant, Namespace: "default", Stream: "crowd"}
	slowScope  = wire.Scope{Tenant: guest.Tenant, Namespace: "default", Stream: "slow"}
)

func newSoak(t *testing.T) *soak {
	k := new(soak)
	k.ctx, k.fail = context.WithCancelCause(t.Context())
	t.Cleanup(func() {
		k.fail(nil)
		k.going.Wait()
	})
	scopes := []wire.Scope{crowdScope, slowScope}
	for _, name := range []string{"steady-1", "steady-2"} {
		scope := wire.Scope{Tenant: guest.Tenant, Namespace: "default", Stream: name}
		scopes = append(scopes, scope)
		k.steady = append(k.steady, &steady{scope: scope})
	}
	k.site = newSite(t, scopes...)
	for _, l := range k.steady {
		l.site = k.site
	}
	return k
}

// try calls f, and ends the soak if f returns an error.
func (k *soak) try(f func() error) {
	if err := f(); err != nil {
		k.fail(err) // only the first error counts, because it may have caused the others
	}
}

func (k *soak) startSteady() {
	k.stop = make(chan struct{})
	for _, l := range k.steady {
		stop := k.stop
		k.going.Go(func() { k.try(func() error { return l.run(k.ctx, k.broker.Load, stop) }) })
	}
}

// stopSteady stops the steady loads. It returns an error if a message was lost without being counted.
func (k *soak) stopSteady() error {
	close(k.stop)
	k.going.Wait()
	return context.Cause(k.ctx)
}

// connected returns a function that returns an error until every steady load publishes and has its subscriptions.
func (k *soak) connected(b *brokerd) func() error {
	published := map[string]uint64{} // by scope, at the previous call
	return func() error {
		doc, err := b.stats(k.ctx, "")
		if err != nil {
			return err
		}
		for _, s := range doc.Broker.Streams {
			before, seen := published[s.Scope]
			published[s.Scope] = s.PublishedMsgs
			if isSteady(s.Scope) && (s.Subscriptions != steadyReaders || !seen || s.PublishedMsgs == before) {
				err = fmt.Errorf("the steady load of %s has not begun: %d subscriptions, %d messages", s.Scope, s.Subscriptions, s.PublishedMsgs)
			}
		}
		return err
	}
}

func isSteady(scope string) bool { return strings.Contains(scope, "/steady-") }

// ledger says how many messages of the steady loads were delivered, dropped or cut off.
func (k *soak) ledger() string {
	var delivered, dropped, cut, unconfirmed int64
	for _, l := range k.steady {
		delivered += l.delivered.Load()
		dropped += l.dropped.Load()
		cut += l.cut.Load()
		unconfirmed += l.unconfirmed.Load()
	}
	return fmt.Sprintf("%d steady deliveries, %d dropped and counted, %d cut off by a restart, %d messages unconfirmed at one, 0 lost; %d visits",
		delivered, dropped, cut, unconfirmed, k.visits.Load())
}

// exact checks that the broker's counters add up. They must do so at any time.
func exact(st *broker.Stats) error {
	if f := st.Flow; f.ReceivedMsgs != f.AcceptedMsgs+f.RejectedMsgs+f.IngressDroppedMsgs {
		return fmt.Errorf("ingress: received %d, but accepted %d + rejected %d + dropped %d", f.ReceivedMsgs, f.AcceptedMsgs, f.RejectedMsgs, f.IngressDroppedMsgs)
	}
	for _, s := range st.Subscriptions {
		if s.Published != s.Written+s.DroppedQueue+s.DroppedWriter+s.DiscardedClosed+s.Queued+s.QueuedWriter {
			return fmt.Errorf("a subscription's account does not add up: %+v", s)
		}
	}
	return nil
}

// idleBroker holds what a broker uses without clients.
type idleBroker struct {
	goroutines, descriptors int
	heap                    int64 // bytes, without the replay rings
}

func (i idleBroker) String() string {
	return fmt.Sprintf("idle with %d goroutines, %d descriptors, a heap of %.1f MiB", i.goroutines, i.descriptors, float64(i.heap)/(1<<20))
}

func (i idleBroker) compare(before idleBroker) error {
	if i.goroutines > before.goroutines || i.descriptors > before.descriptors || i.heap > before.heap+heapSlack {
		return fmt.Errorf("the broker does not come back to where it was: %v; before: %v", i, before)
	}
	return nil
}

var (
	gaugeType  = regexp.MustCompile(`(?m)^# TYPE (felix_\w+) gauge$`)
	openFiles  = regexp.MustCompile(`(?m)^process_open_fds (\S+)$`)
	keepsValue = []string{"felix_broker_ring_bytes", "felix_cache_bytes", "felix_conn_packets_lost"} // gauges that may be above 0 without clients
)

// idle waits until the broker has released everything that clients used. It returns what the broker still uses.
func (k *soak) idle(b *brokerd) (i idleBroker, err error) {
	err = eventually(k.ctx, func() error {
		metrics, err := b.page(k.ctx, "/metrics")
		if err != nil {
			return err
		}
		for _, m := range gaugeType.FindAllSubmatch(metrics, -1) {
			values := regexp.MustCompile(`(?m)^`+string(m[1])+`(\{.*\})? .*$`).FindAllString(string(metrics), -1)
			for _, v := range values {
				if !slices.Contains(keepsValue, string(m[1])) && !strings.HasSuffix(v, " 0") {
					return fmt.Errorf("all clients are gone, and /metrics says %s, want 0", v)
				}
			}
		}
		if m := openFiles.FindSubmatch(metrics); m != nil { // some systems do not report it
			i.descriptors, _ = strconv.Atoi(string(m[1]))
		}
		return nil
	})
	if err != nil {
		return i, err
	}
	least, since := math.MaxInt, time.Now()
	if err := eventually(k.ctx, func() error {
		doc, err := b.stats(k.ctx, "")
		if err != nil {
			return err
		}
		if n := doc.Process.Goroutines; n < least {
			least, since = n, time.Now()
		}
		if time.Since(since) < k.settling {
			return fmt.Errorf("the broker is idle, and its goroutines have just become %d", least)
		}
		return nil
	}); err != nil {
		return i, err
	}
	doc, err := b.stats(k.ctx, "?gc")
	if err != nil {
		return i, err
	}
	i.goroutines, i.heap = doc.Process.Goroutines, int64(doc.Process.HeapBytes)-doc.Broker.RingBytes
	for _, s := range doc.Broker.Streams {
		if kept := s.NextOffset - s.FirstOffset; isSteady(s.Scope) && kept != min(s.NextOffset, logCapacity) {
			return i, fmt.Errorf("the replay ring of %s keeps %d of %d messages, want the last %d", s.Scope, kept, s.NextOffset, logCapacity)
		}
	}
	return i, exact(&doc.Broker)
}
