package mqtt_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/racetest"
	"felix/internal/testkit/servertest"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/trialtest"
	"felix/latencydemo/systems/internal/systemtest"
	"felix/latencydemo/systems/mqtt"
)

// offline returns a case whose subscribers miss so many messages, in half a second.
func offline(messages int, version, qos string) workload.Case {
	const payload = 100
	return workload.Case{
		Rate: float64(2 * messages), Payload: payload, Backlog: workload.Backlog(messages * payload), Awake: workload.AwakeOff,
		SystemSet: map[string]string{"version": version, "qos": qos},
	}
}

func briefly(s *runplan.Sizes) { s.Total, s.Duration = 0, 200*time.Millisecond }

// together runs subtests that mostly sleep at once, which t.Parallel would not on a small machine.
func together[Row any](t *testing.T, rows map[string]Row, test func(*testing.T, Row)) {
	var running sync.WaitGroup
	defer running.Wait()
	for name, row := range rows {
		running.Go(func() { t.Run(name, func(t *testing.T) { test(t, row) }) })
	}
}

func eachProtocol(messages int) map[string]workload.Case {
	cases := map[string]workload.Case{}
	for _, version := range []string{"5", "3.1.1"} {
		for _, qos := range []string{"1", "2"} {
			cases[version+" with QoS "+qos] = offline(messages, version, qos)
		}
	}
	return cases
}

func mustCatchUp(t *testing.T, r *runrecord.Record) {
	t.Helper()
	trialtest.MustBeComplete(t, r)
	if r.Backlog.CatchUpNs == nil || r.Backlog.MissingBytes > 0 || r.Counts.Duplicate > 0 || r.Has(finding.CodePrefetched, finding.CodeCleanUp) {
		t.Errorf("backlog %+v, %d duplicates, warnings %q; want it drained, without any", r.Backlog, r.Counts.Duplicate, r.Warnings)
	}
}

func TestMQTTOfflineBeyondTheQueue(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	const queue, backlog = 1000, 5000
	cases := map[string]workload.Case{"5": offline(backlog, "5", "1"), "3.1.1": offline(backlog, "3.1.1", "1")}
	together(t, cases, func(t *testing.T, c workload.Case) {
		c.Rate, c.Batch = 2500, 10
		r := runOn(t, mqtt.StartMosquitto(t, "sys_interval 10", "").Addr, c, briefly) // the default
		missing := r.Counts.Expected - r.Counts.Delivered
		t.Logf("%d of %d messages are missing", missing, r.Counts.Expected)
		if dropped := r.Counts.Dropped.Subscriber; missing < backlog-2*queue || dropped == nil || *dropped != missing {
			t.Errorf("%d messages are missing, and the server has dropped %v: want the same, about %d", missing, dropped, backlog-queue)
		}
		if r.Has(finding.CodeUnaccounted, finding.CodeLost, finding.CodeBacklogNotDrained) || r.Backlog.CatchUpNs == nil || r.Backlog.MissingBytes == 0 {
			t.Errorf("backlog %+v, reasons %q: want that the subscriber caught up with the rest", r.Backlog, r.Reasons)
		}
		const limit = "max_queued_messages 1000"
		if !strings.Contains(strings.Join(r.Warnings, "\n"), limit) || !slices.Equal(r.Backlog.Limits, []string{limit + " (assumed)"}) {
			t.Errorf("limits %q, warnings %q: want %s in both", r.Backlog.Limits, r.Warnings, limit)
		}
	})
}

// Messages are under way when the subscribers leave, and none of them may be lost or come twice.
func TestMQTTOfflineGetsEachMessageOnce(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	cases := eachProtocol(50)
	shared := offline(50, "5", "1")
	shared.GroupSize, shared.Subjects = 2, 3
	cases["group"] = shared
	together(t, cases, func(t *testing.T, c workload.Case) {
		c.Fanout, c.SystemSet["max_queued_messages"] = 2, "0"
		a := habits{deliveryLag: 3 * time.Millisecond, staysOpen: c.GroupSize > 0}.start(t)
		servers := map[string]string{"awkward": a.addr, "mosquitto": mqtt.StartMosquitto(t, "max_queued_messages 0", "").Addr}
		together(t, servers, func(t *testing.T, addr string) { mustCatchUp(t, runOn(t, addr, c, briefly)) })
		if n := a.sessions(); n > 0 {
			t.Errorf("%d sessions are left", n)
		}
	})
}

// The case has no rate, so nothing is under way when the subscriber leaves. nats-server would resend that only after its ack_wait.
func TestMQTTOfflineOnNATS(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	addr := fmt.Sprintf("127.0.0.1:%d", servertest.FreePort(t))
	conf := fmt.Sprintf("server_name: one\nmqtt { listen: %q }", addr)
	servertest.Start(t, "jetstream", servertest.Options{NoTLS: true, NoLogin: true, Config: conf})
	servertest.WaitFor(t, addr)
	c := offline(50, "auto", "1")
	c.Rate = 0
	mustCatchUp(t, runOn(t, addr, c, func(s *runplan.Sizes) { s.Total = 0 }))
}

func TestMQTTOfflineDefects(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	// The start of a queue may have reached the subscriber before it left, and the run may be over as soon as the end has arrived.
	const fromEnd = 10
	spoils := func(spoil func(tail []*queued)) habits {
		return habits{spoilsQueue: func(q []*queued) []*queued { spoil(q[len(q)-fromEnd:]); return q }}
	}
	type row struct {
		server       habits
		version, qos string
		want         finding.Code
	}
	together(t, map[string]row{
		"forgets the session":          {habits{forgets: wholeSession}, "5", "1", finding.CodeSessionForgotten},
		"forgets the session in 3.1.1": {habits{forgets: wholeSession}, "3.1.1", "1", finding.CodeSessionForgotten},
		"forgets the subscription":     {habits{forgets: subscriptions}, "5", "1", finding.CodeUnaccounted},
		"forgets the queue":            {habits{spoilsQueue: func([]*queued) []*queued { return nil }}, "5", "1", finding.CodeUnaccounted},
		"drops without counting":       {habits{keepsLatest: 10}, "5", "1", finding.CodeUnaccounted},
		"loses":                        {habits{losesEvery: 20}, "5", "1", finding.CodeUnaccounted},
		"doubles": {habits{spoilsQueue: func(q []*queued) []*queued {
			again := *q[len(q)-fromEnd]
			again.id++
			return slices.Insert(q, len(q)-1, &again)
		}}, "5", "2", finding.CodeDoubled},
		"reorders":     {spoils(slices.Reverse), "5", "1", finding.CodeReordered},
		"corrupts":     {spoils(func(tail []*queued) { tail[0].payload[len(tail[0].payload)-1] ^= 1 }), "5", "1", finding.CodeCorrupt},
		"misaddresses": {spoils(func(tail []*queued) { tail[0].topic = "elsewhere" }), "5", "1", finding.CodeForeign},
	}, func(t *testing.T, tt row) {
		a := tt.server.start(t)
		r := runOn(t, a.addr, offline(50, tt.version, tt.qos), func(s *runplan.Sizes) { briefly(s); s.IdleTimeout = time.Second })
		if !r.HasFault() || !r.Has(tt.want) || a.sessions() > 0 {
			t.Errorf("reasons %q, %d sessions left; want %v, and none", r.Reasons, a.sessions(), tt.want)
		}
	})
}

// A server may end a session after the time that it has announced, and no sooner.
func TestMQTTOfflineBeyondTheExpiry(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	together(t, map[string]byte{"expired": 1, "forgotten": 250}, func(t *testing.T, seconds byte) {
		c := offline(50, "5", "1")
		c.Rate = 0
		server := habits{sessionSeconds: seconds, forgets: wholeSession, staysOpen: true} // for which the client waits a second
		r := runOn(t, server.addr(t), c, func(s *runplan.Sizes) { s.Total = 0 })
		if early := seconds > 1; r.HasFault() != early || r.Has(finding.CodeSessionForgotten) != early || r.Has(finding.CodeSessionExpired) == early {
			t.Errorf("findings %v", r.AllFindings().Reasons())
		}
	})
}

func TestMQTTInterruptLeavesNoSession(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	together(t, eachProtocol(50), func(t *testing.T, c workload.Case) {
		c.Fanout, c.Backlog = 3, 1000*c.Backlog
		a := habits{}.start(t)
		ctx, interrupt := context.WithCancel(t.Context())
		defer interrupt()
		r, err := trialtest.Try(ctx, c, func(s *runplan.Spec) {
			*s = specOn(a.addr, c)
			briefly(&s.Sizes)
			s.Progress = func(p runplan.Progress) {
				if p.Measured > 2*s.Sizes.Duration && a.sessions() == c.Fanout {
					interrupt()
				}
			}
		})
		if err != nil || !r.Interrupted || r.HasFault() || a.sessions() > 0 {
			t.Fatalf("%d sessions are left; error %v, record %+v", a.sessions(), err, r)
		}
	})
}

func TestMQTTOfflineRefusals(t *testing.T) {
	try := func(server habits, c workload.Case) error {
		_, err := trialtest.Try(t.Context(), c, func(s *runplan.Spec) {
			*s = specOn(server.addr(t), c)
			briefly(&s.Sizes)
		})
		return err
	}
	systemtest.WantUsageError(t, try(habits{noSessions: true}, offline(50, "5", "1")), "keeps a session for 0s", "Session Expiry Interval")
	systemtest.WantUsageError(t, try(habits{}, offline(50, "5", "0")), "needs acks", "systems.md")
}
