package redis_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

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
	must(t, admin.XGroupCreateMkStream(t.Context(), "orders", "billing", "0").Err())
	ctx, stop := context.WithCancel(t.Context())
	var working sync.WaitGroup
	var kept []string
	working.Go(func() {
		const noWait = -1
		for ; ctx.Err() == nil; role.Sleep(ctx, readEvery) {
			args := &redis.XReadGroupArgs{Group: "billing", Consumer: "a", Streams: []string{"orders", ">"}, Count: 1, Block: noWait, NoAck: true}
			if read := admin.XReadGroup(t.Context(), args).Val(); len(read) > 0 && deletes {
				entry := read[0].Messages[0]
				kept = append(kept, fmt.Sprint(entry.Values["item"]))
				admin.XDel(t.Context(), "orders", entry.ID)
			}
		}
	})
	return systemtest.UsersStream{
		Addr: s.Addr,
		Write: func(payload string) error {
			return admin.XAdd(t.Context(), &redis.XAddArgs{Stream: "orders", MaxLen: 1000, Approx: true, Values: []string{"item", payload}}).Err()
		},
		Kept: func() []string {
			stop()
			working.Wait()
			for _, entry := range admin.XRange(t.Context(), "orders", "-", "+").Val() {
				kept = append(kept, fmt.Sprint(entry.Values["item"]))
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
