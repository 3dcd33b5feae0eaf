package systems_test

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"felix/broker/service"
	"felix/internal/felix/settings"
	"felix/internal/felix/wire"
	"felix/internal/plan/workload"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/systems/internal/systemtest"
)

// felixHabit returns a broker in this process with these settings. It drops nothing, and the trial does not know its admin page.
func felixHabit(name string, sets ...string) systemtest.Habit {
	var logins sync.Map // runplan.Login by *testing.T
	first := wire.Scope{Tenant: runplan.OwnTenant, Namespace: runplan.OwnNamespace, Stream: runplan.OwnStream}
	idle, churn := runplan.CrowdScopes(first)
	scopes := []wire.Scope{idle, churn}
	for _, suffix := range []string{"", "-1", "-reply-0", "-reply-1"} {
		scopes = append(scopes, wire.Scope{Tenant: first.Tenant, Namespace: first.Namespace, Stream: first.Stream + suffix})
	}
	var names []string
	for _, scope := range scopes {
		names = append(names, scope.String())
	}
	streams := strings.Join(names, ",")
	sets = append([]string{
		"quic_bind=127.0.0.1:0", "metrics_bind=127.0.0.1:0", "streams=" + streams, "shutdown_drain_timeout_ms=0",
		"subscriber_queue_policy=block", "subscriber_lane_queue_policy=block", "pub_ingress_wait=true",
	}, sets...)
	start := func(t *testing.T) string {
		must := func(err error) {
			if err != nil {
				t.Fatal(err)
			}
		}
		creds, err := service.NewDevCredentials(time.Now(), time.Hour, scopes...)
		must(err)
		o := service.Options{Broker: new(settings.Broker), Transport: new(settings.Transport), JWKS: creds.JWKS}
		_, err = settings.LoadAll(settings.Layers{Sets: sets}, o.Broker, o.Transport)
		must(err)
		broker, err := service.New(o)
		must(err)
		ready, err := broker.Start(t.Context())
		must(err)
		t.Cleanup(func() {
			_, err := broker.Stop(context.Background())
			must(err)
		})
		logins.Store(t, runplan.Login{Token: creds.Tokens[first.Tenant], CAPEM: broker.CertPEM()})
		return ready.Addr
	}
	return systemtest.Habit{
		Name: name, Start: start,
		Edit: func(c *workload.Case) { c.SystemSet = nil },
		Spec: func(t *testing.T, s *runplan.Spec) {
			login, _ := logins.Load(t)
			s.Login, s.External.Tenant, s.External.Namespace = login.(runplan.Login), first.Tenant, first.Namespace
		},
	}
}

func TestAwkwardFelix(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	// One habit at a time: under the race detector, the handshakes of all their runs would outlast the timeouts.
	for _, habit := range []systemtest.Habit{
		felixHabit("wary of new clients", "unverified_handshakes_per_s=0", "max_subscriptions_per_conn=1"),
		felixHabit("late acks and tiny queues", "ack_on_commit=true", "pub_queue_depth=1", "pub_workers_per_conn=1", "pub_conn_inflight_bytes=1",
			"subscriber_queue_capacity=1", "subscriber_lane_queue_depth=1", "log_capacity=1"),
		felixHabit("small and late frames", "max_frame_bytes=4KiB", "conn_recv_window=64KiB", "stream_recv_window=64KiB",
			"event_batch_max_delay_us=20000", "idle_timeout_ms=5000", "keep_alive_ms=0"),
	} {
		systemtest.Cross(t, workload.SystemFelix, habit)
	}
}
