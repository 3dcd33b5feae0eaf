package redis_test

import (
	"net"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/workload"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/systems/internal/systemtest"
)

// addStuckReplica adds a replica that reads nothing.
func addStuckReplica(t *testing.T, s *driver.Server) {
	conn, err := net.Dial("tcp", s.Addr)
	must(t, err)
	t.Cleanup(func() { conn.Close() })
	_, err = conn.Write([]byte("SYNC\r\n"))
	must(t, err)
	for admin := redisAdmin(t, s); infoField(t, admin, "connected_slaves") != "1"; {
		role.Sleep(t.Context(), role.PollEvery)
	}
}

// Valid runs had the server disconnect others at each of these limits.
func TestLimitsOnBuffersDisconnectNobody(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	const fivePercent = "maxmemory 64mb\nmaxmemory-clients 5%"
	subscriber := func(pattern string, keepsUp bool) func(*testing.T, *driver.Server) {
		return func(t *testing.T, s *driver.Server) { subscribeOther(t, s, pattern, keepsUp) }
	}
	large, streams := workload.Case{Payload: 16 << 10}, func(total int64) func(*runplan.Spec) {
		return func(spec *runplan.Spec) { spec.Sizes.Total = total }
	}
	for name, tt := range map[string]struct {
		conf    string
		inhabit func(*testing.T, *driver.Server)
		c       workload.Case
		run     func(*runplan.Spec)
		want    systemtest.Outcome
	}{
		"a stalled subscriber":  {fivePercent, subscriber("orders", false), large, onChannels(1500), systemtest.Stopped},
		"a subscriber keeps up": {fivePercent, subscriber("orders", true), workload.Case{Payload: 1024}, onChannels(400), systemtest.Complete},
		"full speed, alone":     {fivePercent, subscriber("other", true), workload.Case{Payload: 1024, Load: workload.LoadSaturate}, onChannels(30_000), systemtest.Complete},
		"a crowd":               {fivePercent, subscriber("other", true), workload.Case{IdleConns: 200}, onChannels(100), systemtest.Refused},
		"large replies":         {fivePercent, subscriber("other", true), workload.Case{Payload: 16 << 10, Backlog: 5e6}, streams(0), systemtest.Complete},
		"an untold limit":       {"rename-command CONFIG \"\"", subscriber("other", true), workload.Case{}, onChannels(100), systemtest.Doubted},
		"a stuck replica":       {"client-output-buffer-limit replica 4mb 0 0\nrepl-diskless-sync-delay 0", addStuckReplica, large, streams(1500), systemtest.Stopped},
		"keyspace notifications": {
			"notify-keyspace-events KEt\nclient-output-buffer-limit pubsub 1mb 0 0", subscriber("__key*", false),
			workload.Case{Load: workload.LoadSaturate, Batch: 64}, streams(100_000), systemtest.Stopped,
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := startRedis(t, tt.conf)
			tt.inhabit(t, s)
			r, err := tryStreams(t, s, tt.c, tt.run)
			systemtest.WantOutcome(t, r, err, tt.want)
			admin := redisAdmin(t, s)
			stays := infoField(t, admin, "pubsub_patterns") == "1" || infoField(t, admin, "connected_slaves") == "1"
			if diff := cmp.Diff("0", infoField(t, admin, "evicted_clients")); diff != "" || !stays {
				t.Errorf("the other client stays: %t; evicted clients (-want +got):\n%s", stays, diff)
			}
		})
	}
}
