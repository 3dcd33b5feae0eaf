package systems_test

import (
	"testing"

	"felix/internal/plan/workload"
	"felix/internal/testkit/racetest"
	"felix/internal/testkit/servertest"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/trial/trialtest"
	"felix/latencydemo/systems/internal/systemtest"
)

// The check had a connection for each stream, whatever --sub-conns said, and otherwise fewer clients and smaller messages than the run.
func TestCheckAgreesWithTheRun(t *testing.T) {
	racetest.Only(t, racetest.Inhabited)
	for _, tt := range []struct {
		name, system, limit string
		c                   workload.Case
		fits                bool
	}{
		{"shared connections", "nats", "max_connections: 12", workload.Case{Streams: 30, SubConns: 1}, true},
		{"shared by groups", "jetstream", "max_connections: 12", workload.Case{Streams: 10, GroupSize: 3, SubConns: 2}, true},
		{"shared by publishers", "redis", "maxclients 12", workload.Case{Publishers: 30, Streams: 2}, true},
		{"subscriptions", "nats", "max_subscriptions: 10", workload.Case{Streams: 30, SubConns: 1}, false},
		{"subscribers", "redis", "maxclients 12", workload.Case{Fanout: 30}, false},
		{"publishers", "nats", "max_connections: 12", workload.Case{Publishers: 30, PubConns: 30}, false},
		{"members", "mqtt", "max_connections 12", workload.Case{GroupSize: 30}, false},
		{"idle connections", "nats", "max_connections: 12", workload.Case{IdleConns: 30}, false},
		{"large messages", "mqtt", "message_size_limit 1000", workload.Case{Payload: 1001}, false},
		{"messages at the limit", "mqtt", "message_size_limit 1000", workload.Case{Payload: 1000, Batch: 4, Acks: workload.AcksPerBatch, Rate: 1000}, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			start := func() string {
				return servertest.Start(t, tt.system, servertest.Options{NoTLS: true, NoLogin: true, Config: tt.limit}).Addr
			}
			tt.c.System, _ = workload.ParseSystem(tt.system) // Start knows no other
			if err := systemtest.Check(t, start(), "", tt.c); (err == nil) != tt.fits {
				t.Errorf("the check ends with the error %v", err)
			}
			r, err := systemtest.TryOn(t, &driver.Server{Addr: start()}, "", tt.c)
			switch {
			case tt.fits && err != nil:
				t.Errorf("the run ends with the error %v", err)
			case tt.fits:
				trialtest.MustBeComplete(t, r)
			case err == nil && r.Valid && r.Completed() > 0:
				t.Error("the run keeps the limit")
			}
		})
	}
}
