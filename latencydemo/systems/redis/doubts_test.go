package redis_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/driver"
	"felix/latencydemo/driver/drivertest"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/trialtest"
	"felix/latencydemo/systems/internal/systemtest"
	"felix/latencydemo/systems/redis/resp"
)

// The rights that the manual lists for channels: those that a run needs, and those with which it asks.
const (
	needed = "&orders* +publish +subscribe"
	asking = "+info +pubsub +client|list +config|get"
)

// subscribeOther adds a subscriber of others, which reads nothing unless it keeps up. It returns whether that is still connected.
func subscribeOther(t *testing.T, s *driver.Server, pattern string, keepsUp bool) (connected func(*testing.T) bool) {
	admin := redisAdmin(t, s)
	sub, err := net.Dial("tcp", s.Addr)
	must(t, err)
	t.Cleanup(func() { sub.Close() })
	do(t, &resp.Client{Dial: func(context.Context) (net.Conn, error) { return sub, nil }}, "PSUBSCRIBE", pattern)
	if keepsUp {
		go io.Copy(io.Discard, sub)
	}
	return func(t *testing.T) bool { return do(t, admin, "PUBSUB", "NUMPAT").Text == "1" }
}

func onChannels(total int64) func(*runplan.Spec) {
	return func(spec *runplan.Spec) {
		systemtest.WithStream("orders")(spec)
		spec.Case.System, spec.Sizes.Total = workload.SystemRedis, total
	}
}

func TestChannelsNameTheirDoubts(t *testing.T) {
	racetest.Only(t, racetest.Inhabited)
	drivertest.NamesItsDoubts(t, "redis", drivertest.Rights{
		Each: strings.Fields(asking), TooMany: 6000,
		Without: func(t *testing.T, right string) drivertest.Endangered {
			s := startRedis(t, "user bench on >pw "+needed+" "+strings.Replace(asking, right, "", 1))
			return drivertest.Endangered{Addr: s.Addr, Token: "bench:pw", Stream: "orders", Intact: subscribeOther(t, s, "orders*", false)}
		},
	})
}

func TestStreamsNameTheirDoubts(t *testing.T) {
	racetest.Only(t, racetest.Inhabited)
	drivertest.NamesItsDoubts(t, "redis-streams", drivertest.Rights{
		Each: []string{"info", "config|get", "xinfo|groups", "xinfo|stream", "type"}, TooMany: 1200,
		Without: func(t *testing.T, right string) drivertest.Endangered {
			s, admin, _ := inhabit(t, "allkeys-lru")
			do(t, admin, strings.Fields("ACL SETUSER bench on >pw ~orders* +@stream +type +del +info +config|get")...)
			if right != "" {
				do(t, admin, "ACL", "SETUSER", "bench", "-"+right)
			}
			intact := func(t *testing.T) bool { return evicted(t, admin) == "0" }
			return drivertest.Endangered{Addr: s.Addr, Token: "bench:pw", Stream: "orders", Intact: intact}
		},
	})
}

func TestRefusedCheckPublishesNothing(t *testing.T) {
	racetest.Heavy(t)
	s := startRedis(t, "user bench on >pw &* +publish +subscribe")
	err := systemtest.Check(t, s.Addr, "bench:pw", workload.Case{System: workload.SystemRedis}, trialtest.Checked)
	systemtest.WantUsageError(t, err, "may not call INFO", "+info")
	if calls := do(t, redisAdmin(t, s), "INFO", "commandstats").Text; strings.Contains(calls, "cmdstat_publish") {
		t.Errorf("it has published:\n%s", calls)
	}
}

func evicted(t *testing.T, admin *resp.Client) string {
	return infoField(t, admin, "evicted_keys")
}

// A slow subscriber of a pattern was cut off by a valid run.
func TestOtherSubscribersStayConnected(t *testing.T) {
	racetest.Only(t, racetest.Inhabited)
	const all = "&* +@all"
	for name, tt := range map[string]struct {
		rights, pattern string
		keepsUp         bool
		c               workload.Case
		want            systemtest.Outcome
	}{
		"slow":                  {rights: all, pattern: "orders*", c: workload.Case{Rate: 1000}, want: systemtest.Stopped},
		"flooded":               {rights: all, pattern: "*", c: workload.Case{Load: workload.LoadFlood}, want: systemtest.Stopped},
		"of the second stream":  {rights: all, pattern: "orders-1", c: workload.Case{Streams: 2}, want: systemtest.Stopped},
		"of the later subjects": {rights: all, pattern: "orders.[2-9]?", c: workload.Case{Subjects: 100}, want: systemtest.Stopped},
		"unseen":                {rights: needed, pattern: "orders*", want: systemtest.Refused},
		"keeping up":            {rights: all, pattern: "orders*", keepsUp: true, c: workload.Case{Rate: 1000}, want: systemtest.Complete},
		"slow, without acks":    {rights: all, pattern: "orders*", c: workload.Case{Rate: 2000, Acks: workload.AcksNone}, want: systemtest.Stopped},
		"with a small buffer": {
			rights: all + "\nclient-output-buffer-limit pubsub 1mb 0 0", pattern: "*", c: workload.Case{Load: workload.LoadSaturate}, want: systemtest.Stopped,
		},
		"keeping up below maxmemory-clients": {
			rights: all + "\nmaxmemory-clients 8mb", pattern: "orders*", keepsUp: true, c: workload.Case{Rate: 1000}, want: systemtest.Complete,
		},
		"of other channels":         {rights: all, pattern: "invoices*", want: systemtest.Complete},
		"unseen, of other channels": {rights: needed, pattern: "invoices*", want: systemtest.Doubted},
	} {
		t.Run(name, func(t *testing.T) {
			s := startRedis(t, "user bench on >pw "+tt.rights)
			connected := subscribeOther(t, s, tt.pattern, tt.keepsUp)
			tt.c.Payload = 16 << 10
			r, err := tryStreams(t, s, tt.c, asBench, onChannels(3000))
			if systemtest.WantOutcome(t, r, err, tt.want); !connected(t) {
				t.Error("the subscriber was cut off")
			}
		})
	}
}

// Only the first node was asked, and the subscribers evicted the keys of the second.
func TestEveryNodeKeepsItsKeys(t *testing.T) {
	racetest.Only(t, racetest.Inhabited)
	const conf, lastSlot = "cluster-enabled yes\ncluster-port %d\nmaxmemory 16mb\nmaxmemory-policy allkeys-lru", 16383
	bus := drivertest.FreePort(t)
	roomy, tight := startRedis(t, fmt.Sprintf(conf, bus)), startRedis(t, fmt.Sprintf(conf, drivertest.FreePort(t)))
	admin := redisAdmin(t, tight)
	host, port, _ := strings.Cut(roomy.Addr, ":")
	do(t, admin, "CLUSTER", "ADDSLOTSRANGE", "0", fmt.Sprint(lastSlot))
	do(t, admin, "CLUSTER", "MEET", host, port, fmt.Sprint(bus))
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for _, node := range []*resp.Client{admin, redisAdmin(t, roomy)} {
		for !strings.Contains(node.Do(ctx, "CLUSTER", "INFO").Text, "cluster_state:ok") {
			role.Sleep(ctx, role.PollEvery)
			must(t, ctx.Err())
		}
	}
	for i := range 1350 { // which leave about 1 MB
		do(t, admin, "SET", fmt.Sprint("key", i), strings.Repeat("x", 10_000))
	}
	for name, tt := range map[string]struct {
		from, to *driver.Server
		c        workload.Case
		want     systemtest.Outcome
	}{
		"many subscribers":      {roomy, tight, workload.Case{Fanout: 100}, systemtest.Refused},
		"one subscriber":        {roomy, tight, workload.Case{}, systemtest.Complete},
		"only the publisher":    {tight, roomy, workload.Case{Fanout: 100}, systemtest.Complete},
		"the publisher's crowd": {tight, roomy, workload.Case{IdleConns: 100}, systemtest.Refused},
		"not named":             {roomy, roomy, workload.Case{}, systemtest.Doubted},
	} {
		t.Run(name, func(t *testing.T) {
			tt.c.Rate = 100
			r, err := tryStreams(t, tt.from, tt.c, onChannels(20), func(spec *runplan.Spec) {
				spec.External.Nodes = &runplan.Nodes{Publishers: []string{tt.from.Addr}, Subscribers: []string{tt.to.Addr}}
			})
			if systemtest.WantOutcome(t, r, err, tt.want); evicted(t, admin) != "0" {
				t.Errorf("the node has evicted %s keys", evicted(t, admin))
			}
		})
	}
}
