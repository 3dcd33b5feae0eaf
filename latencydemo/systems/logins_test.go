package systems_test

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"felix/broker/service"
	"felix/internal/felix/settings"
	"felix/internal/felix/transport"
	"felix/internal/felix/wire"
	"felix/internal/plan/workload"
	"felix/internal/testkit/racetest"
	"felix/internal/testkit/servertest"
	"felix/latencydemo/driver/drivertest"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/trialtest"
	"felix/latencydemo/systems/internal/systemtest"
)

func TestLoginThatIsRefusedTwiceEndsTheRun(t *testing.T) {
	racetest.Only(t, racetest.Clusters)
	for _, tt := range []struct {
		name, system, server string
		fault                workload.Fault
	}{
		{name: "nats", system: "nats", server: "nats"},
		{name: "jetstream", system: "jetstream", server: "jetstream"},
		{name: "library reconnects", system: "jetstream", server: "jetstream", fault: workload.Fault{At: time.Second, Run: "sleep 3"}},
		{name: "mqtt", system: "mqtt", server: "mqtt"},
		{name: "redis", system: "redis", server: "redis"},
		{name: "redis-streams", system: "redis-streams", server: "redis"},
		{name: "rabbitmq", system: "rabbitmq"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			const many = 70 // which connect side by side
			c := workload.Case{Publishers: many, PubConns: many, Fanout: many, SubConns: many, Fault: tt.fault}
			var err error
			if c.System, err = workload.ParseSystem(tt.system); err != nil {
				t.Fatal(err)
			}
			var addr, token string
			if tt.server == "" {
				needServer(t, "rabbitmq-server")
				addr, token = drivertest.ShareServer(t, tt.system).Addr, "guest:guest"
			} else {
				addr, token = servertest.Start(t, tt.server, servertest.Options{NoTLS: true}).Addr, servertest.User+":"+servertest.Password
			}
			systemtest.StartLoginProxy(t, addr, token).SparesTheAccount(t, c)
		})
	}
}

// The broker comes back with another key, and so refuses the token.
func TestTokenThatIsRefusedTwiceEndsTheRun(t *testing.T) {
	racetest.Only(t, racetest.Clusters)
	must := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	scope := wire.Scope{Tenant: runplan.OwnTenant, Namespace: runplan.OwnNamespace, Stream: runplan.OwnStream}
	addr := fmt.Sprintf("127.0.0.1:%d", servertest.FreePort(t))
	certPEM, keyPEM, err := transport.DevelopmentCertificate(time.Now(), net.IPv4(127, 0, 0, 1))
	must(err)
	start := func() (_ *service.Service, token string) {
		creds, err := service.NewDevCredentials(time.Now(), time.Hour, scope)
		must(err)
		o := service.Options{Broker: new(settings.Broker), Transport: new(settings.Transport), JWKS: creds.JWKS, CertPEM: certPEM, KeyPEM: keyPEM}
		sets := []string{"quic_bind=" + addr, "metrics_bind=127.0.0.1:0", "streams=" + scope.String(), "shutdown_drain_timeout_ms=0"}
		_, err = settings.LoadAll(settings.Layers{Sets: sets}, o.Broker, o.Transport)
		must(err)
		broker, err := service.New(o)
		must(err)
		_, err = broker.Start(t.Context())
		must(err)
		return broker, creds.Tokens[scope.Tenant]
	}
	broker, token := start()
	stop := func() {
		_, err := broker.Stop(context.Background())
		must(err)
	}
	defer stop()
	restart := sync.OnceFunc(func() {
		stop()
		broker, _ = start()
	})
	ctx, interrupt := context.WithTimeout(t.Context(), time.Minute)
	defer interrupt()
	c := workload.Case{Rate: 50, Publishers: 8, PubConns: 8, Fanout: 8, SubConns: 8, Topology: workload.TopologyExternal}
	r, err := trialtest.Try(ctx, c, func(s *runplan.Spec) {
		s.External = &runplan.External{Addr: addr, Tenant: scope.Tenant, Namespace: scope.Namespace, Stream: scope.Stream}
		s.Login = runplan.Login{Token: token, CAPEM: certPEM}
		s.Sizes.Total, s.Sizes.Duration, s.Sizes.IdleTimeout = 0, 2*time.Minute, 0
		s.Progress = func(p runplan.Progress) {
			if p.Measured > time.Second {
				restart()
			}
		}
	})
	must(err)
	refused := broker.Stats().AuthFailures
	t.Logf("%d refused logins: %s", refused, r.MainFinding().Text)
	if !strings.Contains(r.MainFinding().Text, "refused twice") || refused > 4 { // both sides may have one under way each time
		t.Errorf("%d refused logins, reasons %q", refused, r.Reasons)
	}
}
