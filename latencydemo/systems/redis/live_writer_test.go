package redis_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/systems/internal/systemtest"
)

// cappedOrders has a writer that trims, and a worker. A worker that deletes what it has handled leaves the stream empty, so that
// nothing but a live message shows the user.
func cappedOrders(t *testing.T, readEvery time.Duration, deletes bool) systemtest.UsersStream {
	s := startRedis(t, "")
	admin := redisAdmin(t, s)
	do(t, admin, "XGROUP", "CREATE", "orders", "billing", "0", "MKSTREAM")
	ctx, stop := context.WithCancel(t.Context())
	var working sync.WaitGroup
	var kept []string
	working.Go(func() {
		for ; ctx.Err() == nil; role.Sleep(ctx, readEvery) {
			read := admin.Do(t.Context(), "XREADGROUP", "GROUP", "billing", "a", "COUNT", "1", "NOACK", "STREAMS", "orders", ">")
			if len(read.Items) > 0 && deletes {
				entry := read.At(0).At(1).At(0)
				kept = append(kept, entry.At(1).Field("item").Text)
				admin.Do(t.Context(), "XDEL", "orders", entry.At(0).Text)
			}
		}
	})
	return systemtest.UsersStream{
		Addr: s.Addr,
		Write: func(payload string) error {
			return admin.Do(t.Context(), "XADD", "orders", "MAXLEN", "~", "1000", "*", "item", payload).Err
		},
		Kept: func() []string {
			stop()
			working.Wait()
			for _, entry := range do(t, admin, "XRANGE", "orders", "-", "+").Items {
				kept = append(kept, entry.At(1).Field("item").Text)
			}
			return kept
		},
	}
}

// The entries of the load counted towards the writer's MAXLEN, and a valid run cost the worker two thirds of its own.
func TestStreamsSpareALiveWriter(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	d := systemtest.Traffic{Earlier: true, WriteEvery: time.Second / 20, ReadEvery: time.Second / 100, Load: workload.Case{Rate: 1000}}
	for _, deletes := range []bool{false, true} {
		d.MustSpare(t, redisStreams, cappedOrders(t, d.ReadEvery, deletes))
	}
	tryDrawnWriters(t, 4)
}

func TestStreamsSpareDrawnWriters(t *testing.T) {
	racetest.Only(t, racetest.Inhabited)
	tryDrawnWriters(t, 40)
}

func tryDrawnWriters(t *testing.T, seeds uint64) {
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			d := systemtest.DrawTraffic(seed)
			d.MustSpare(t, redisStreams, cappedOrders(t, d.ReadEvery, d.Earlier && seed%2 == 0))
		})
	}
}
