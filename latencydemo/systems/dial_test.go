package systems_test

import (
	"os/exec"
	"runtime"
	"testing"

	"felix/internal/racetest"
	"felix/internal/workload"
	"felix/latencydemo/internal/trial/plan"
	"felix/latencydemo/internal/trial/trialtest"
)

// With so many clients, connections are opened concurrently, and the record has the server's memory for each.
func TestManyConnections(t *testing.T) {
	racetest.Heavy(t)
	const clients = 70
	for system, server := range map[workload.System]string{
		workload.SystemNATS: "nats-server", workload.SystemJetStream: "nats-server",
		workload.SystemMQTT: "mosquitto", workload.SystemRedis: "redis-server",
	} {
		t.Run(system.String(), func(t *testing.T) {
			if _, err := exec.LookPath(server); err != nil {
				racetest.Missing(t, server)
			}
			c := workload.Case{System: system, Publishers: clients, PubConns: clients, Streams: 2, Fanout: clients / 2, Rate: 1000}
			r := trialtest.Run(t, c, func(s *plan.Spec) { s.Sizes.Total = 2 * clients })
			trialtest.MustBeComplete(t, r)
			if runtime.GOOS != "linux" {
				return // nothing tells the memory of another process
			}
			m := r.ServerMemory
			if m == nil || m.Conns != 2*clients || m.BytesPerConn != (m.ConnectedBytes-m.BeforeBytes)/(2*clients) {
				t.Fatalf("server memory %+v, want that of %d connections", m, 2*clients)
			}
			if m.BytesPerConn < 1<<10 || m.BytesPerConn > 1<<20 { // a TLS connection has buffers of some KiB
				t.Errorf("server memory %+v, want 1 KiB to 1 MiB for a connection", m)
			}
		})
	}
}
