package mqtt_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"felix/internal/plan/levels"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/racetest"
	"felix/internal/testkit/servertest"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/trial"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/target"
	"felix/latencydemo/internal/trial/trialtest"
	"felix/latencydemo/systems/internal/systemtest"
)

// crossed returns h for the crossing. A case that the server has announced it cannot run must be refused.
func (h habits) crossed(name, qos string) systemtest.Habit {
	return systemtest.Habit{
		Name: name, Start: h.addr,
		Edit: func(c *workload.Case) { c.SystemSet["qos"] = qos },
		Refuses: func(c *workload.Case) bool {
			return c.GroupSize > 1 && (h.noShared || h.only311) || c.Subjects > 0 && h.noWildcards ||
				c.Backlog > 0 && (qos == "0" || h.noSessions)
		},
	}
}

func TestMQTTHabits(t *testing.T) {
	racetest.Heavy(t)
	all := habits{
		resend: true, resendAnew: true, retained: true, chatty: true, split: true, lateAcks: true, lag: 30 * time.Millisecond,
		receiveMaximum: 2, packetSize: 1 << 17, keepAlive: 1,
	}
	old := habits{only311: true, resend: true, beforeAck: true, retained: true, split: true, lateAcks: true}
	sparse := habits{onlyQoS0: true, noWildcards: true, noShared: true, lag: 2 * time.Millisecond}
	systemtest.Cross(t, workload.SystemMQTT, all.crossed("hosted", "1"), old.crossed("3.1.1", "2"), sparse.crossed("sparse", "0"),
		systemtest.BehindWebSocket(habits{resend: true, chatty: true}.crossed("resends", "1")))
}

// One habit may hide another: beforeAck spares a subscriber the wait for lag.
func TestMQTTHabitsOneByOne(t *testing.T) {
	racetest.Heavy(t)
	var each []systemtest.Habit
	for name, h := range map[string]habits{
		"lag of 2 ms": {lag: 2 * time.Millisecond}, "lag of 200 ms": {lag: 200 * time.Millisecond},
		"resends": {resend: true, resendAnew: true}, "PUBLISH before SUBACK": {beforeAck: true},
		"retained in 3.1.1": {only311: true, retained: true}, "properties": {chatty: true}, "segments": {split: true},
		"Receive Maximum": {receiveMaximum: 1, lateAcks: true}, "no sessions": {noSessions: true},
	} {
		each = append(each, h.crossed(name, "1"))
	}
	systemtest.Cross(t, workload.SystemMQTT, each...)
}

func specOn(addr string, c workload.Case) runplan.Spec {
	c.System, c.Topology, c.SystemSet = workload.SystemMQTT, workload.TopologyExternal, runplan.WithTLSOff(c.SystemSet)
	return runplan.Spec{
		Case: c, External: &runplan.External{Addr: addr, Stream: runplan.OwnStream}, AllowUnchecked: true, // as in trialtest.Try
		Sizes: runplan.Sizes{Total: 30, AllowUndersized: true, IdleTimeout: time.Minute},
	}
}

func runOn(t *testing.T, addr string, c workload.Case, edit func(*runplan.Sizes)) *runrecord.Record {
	t.Helper()
	return trialtest.Run(t, c, func(spec *runplan.Spec) {
		if *spec = specOn(addr, c); edit != nil {
			edit(&spec.Sizes)
		}
	})
}

func checkOn(t *testing.T, addr string, c workload.Case) (trial.Checked, error) {
	t.Helper()
	p, err := target.Resolve(specOn(addr, c))
	if err != nil {
		t.Fatal(err)
	}
	return trial.Check(t.Context(), p)
}

func TestMQTTReportsLateSubscriptions(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	const lag = 600 * time.Millisecond // so long that a busy machine sends the first copy earlier
	wantLate := func(who string, d *runrecord.SubscriptionDelay) {
		t.Helper()
		if d == nil || d.Late == 0 || d.Late > d.Checked || time.Duration(d.WithinNs) < lag/2 {
			t.Errorf("%s: %+v, want a delay of about %v", who, d, lag)
		}
	}
	c, late := workload.Case{Rate: 100, Fanout: 2, Churn: 20}, habits{lag: lag}
	checked, err := checkOn(t, late.addr(t), c)
	if err != nil {
		t.Fatal(err)
	}
	wantLate("check", &checked.SubscriptionDelay)
	r := runOn(t, late.addr(t), c, nil)
	wantLate("load", r.SubscriptionDelay)
	wantLate("churn", r.Crowd.SubscriptionDelay)
	if r.HasFault() || r.Counts.Delivered != 60 || !r.Has(finding.CodeLateSubscription) {
		t.Errorf("delivered %d of 60; reasons %q, warnings %q", r.Counts.Delivered, r.Reasons, r.Warnings)
	}

	// Here copies are repeated too, because the acks are slow, but the first one arrives.
	r = runOn(t, habits{lateAcks: true, split: true}.addr(t), c, nil)
	if d := r.SubscriptionDelay; d == nil || d.Checked != 2 || r.Has(finding.CodeLateSubscription) {
		t.Errorf("a prompt server has the delay %+v, and the warnings %q", d, r.Warnings)
	}
}

// Neither the repeated markers nor the right to resend excuse a missing message.
func TestMQTTLossesStayFaults(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	const secondOfTheLoad = 5 // after the choice of a topic, the inspection, the check and the first
	for name, h := range map[string]habits{
		"late and lossy": {lag: 20 * time.Millisecond, resend: true, losesEvery: 10}, "never in effect": {deafFrom: secondOfTheLoad},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := runOn(t, h.addr(t), workload.Case{Rate: 100, Fanout: 2}, func(s *runplan.Sizes) { s.IdleTimeout = time.Second })
			if !r.HasFault() || r.Counts.Lost == 0 {
				t.Errorf("lost %d, reasons %q: want a fault", r.Counts.Lost, r.Reasons)
			}
		})
	}
}

func TestMQTTResends(t *testing.T) {
	for qos, allowed := range map[string]bool{"0": false, "1": true, "2": false} {
		r := runOn(t, habits{doubles: true}.addr(t), workload.Case{SystemSet: map[string]string{"qos": qos}}, nil)
		if r.Counts.Duplicate != 10 || r.Has(finding.CodeDoubled) == allowed || r.Promise.MayResend != allowed {
			t.Errorf("QoS %s: %d duplicates, reasons %q; want 10, allowed: %t", qos, r.Counts.Duplicate, r.Reasons, allowed)
		}
	}
}

func TestMQTTResendsOfNATS(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	addr := fmt.Sprintf("127.0.0.1:%d", servertest.FreePort(t))
	conf := fmt.Sprintf("server_name: one\nmqtt { listen: %q, ack_wait: \"1s\" }", addr)
	servertest.Start(t, "jetstream", servertest.Options{NoTLS: true, NoLogin: true, Config: conf})
	servertest.WaitFor(t, addr)
	c := workload.Case{Rate: 100, Overload: true, Stall: levels.Stalls{{At: 200 * time.Millisecond, For: 2500 * time.Millisecond}}}
	r := runOn(t, addr, c, func(s *runplan.Sizes) { s.Total = 350 })
	if trialtest.MustBeComplete(t, r); r.Counts.Duplicate == 0 {
		t.Error("no resent message was counted")
	}
}

func TestMQTTRefusesWhatConnackRulesOut(t *testing.T) {
	// A PUBLISH to "latency" has 15 bytes besides its payload: type 1, length 2, topic 2 + 7, identifier 2, properties 1.
	small := habits{packetSize: 1000}
	qos0 := map[string]string{"qos": "0"}
	for _, tt := range []struct {
		server     habits
		c          workload.Case
		text, hint string
	}{
		{small, workload.Case{Payload: 1000 - 12}, "at most 1000 bytes, and a message needs 1003", "at most 985"},
		{small, workload.Case{Payload: 986}, "needs 1001", "at most 985"},
		{small, workload.Case{Payload: 988, SystemSet: qos0}, "needs 1001", "at most 987"},
		{small, workload.Case{Payload: 985, Subjects: 11}, "needs 1003", "at most 982"},
		{small, workload.Case{Payload: 985, Streams: 11, Publishers: 11}, "needs 1003", "at most 982"},
		{habits{noWildcards: true}, workload.Case{Subjects: 2}, "needs wildcard subscriptions", "--streams"},
		{habits{noShared: true}, workload.Case{GroupSize: 2}, "needs shared subscriptions", "--group-size"},
		{habits{onlyQoS0: true}, workload.Case{}, "grants QoS 0", "--acks none"},
		{habits{onlyQoS0: true, only311: true}, workload.Case{}, "grants QoS 0", "--acks none"}, // in SUBACK
	} {
		_, err := checkOn(t, tt.server.addr(t), tt.c)
		systemtest.WantUsageError(t, err, tt.text, tt.hint)
	}
	for _, fits := range []workload.Case{{Payload: 985}, {Payload: 987, SystemSet: qos0}, {Payload: 982, Subjects: 11}} {
		trialtest.MustBeComplete(t, runOn(t, small.addr(t), fits, nil))
	}
}

// staySilent lets one idle client run until its connection ends, or for the given time.
func staySilent(t *testing.T, a *awkward, keepAlive string, stay time.Duration) error {
	t.Helper()
	system := driver.Find(workload.SystemMQTT)
	set, err := driver.Configure(system, workload.PolicyProduction, map[string]string{"keep_alive": keepAlive, "ping_timeout": "400ms"})
	if err != nil {
		t.Fatal(err)
	}
	s := &driver.Server{Addr: a.addr, Streams: []string{runplan.OwnStream}}
	crowd, err := driver.CrowderOf(system).Crowd(t.Context(), &driver.Trial{Set: set}, s)
	if err != nil {
		t.Fatal(err)
	}
	guest, err := crowd.Idle(t.Context(), 1)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), stay)
	defer cancel()
	return errors.Join(guest.Run(ctx, func([][]byte) {}), guest.Leave(ctx))
}

func TestMQTTKeepAlivePacesIdleClients(t *testing.T) {
	t.Parallel()
	a := habits{}.start(t)
	if err := staySilent(t, a, "20m", 600*time.Millisecond); !errors.Is(err, context.DeadlineExceeded) || a.pings.Load() != 0 {
		t.Errorf("%d pings, and the end %v; want a client that stays in silence", a.pings.Load(), err)
	}
}

func TestMQTTIdleClientsNoticeASilentServer(t *testing.T) {
	t.Parallel()
	a := habits{keepAlive: 1, ignorePings: true}.start(t)
	if err := staySilent(t, a, "20m", time.Minute); !strings.Contains(err.Error(), "ping_timeout=400ms") {
		t.Errorf("the client ended with %v, want ping_timeout after a ping of the server's Keep Alive", err)
	}
}

// A fixed time of 5 s made such clients fail, whatever --idle-timeout said.
func TestMQTTSlowConnack(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	busy := habits{slowConnack: 6 * time.Second, promptConns: 12} // the setup has fewer connections
	r := runOn(t, busy.addr(t), workload.Case{ConnectRate: 20, IdleConns: 12}, func(s *runplan.Sizes) { s.Total = 0 })
	if idle := r.Crowd.Idle; r.HasFault() || idle.Done != 12 || time.Duration(*idle.Latency.MaxNs) < busy.slowConnack {
		t.Errorf("clients %+v, reasons %q", idle, r.Reasons)
	}
}

func TestTricklingServer(t *testing.T) {
	racetest.Only(t, racetest.Simulations)
	t.Parallel()
	systemtest.CrossTrickling(t, workload.SystemMQTT, systemtest.Bottlenecked(habits{}.addr))
}
