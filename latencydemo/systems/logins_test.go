package systems_test

import (
	"testing"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/testkit/racetest"
	"felix/internal/testkit/servertest"
	"felix/latencydemo/driver/drivertest"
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
