package verdict_test

import (
	"testing"

	"felix/internal/judge/pairing"
	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/pairtest"
)

// The server's CPU time is a result of consuming alone, and also a metric that a gate adds to other cases.
func TestGateOfConsumingAlone(t *testing.T) {
	consuming := pairtest.ThroughputCase
	consuming.Backlog = 20e6
	for worse, want := range map[float64]verdict.Outcome{0: verdict.Pass, 0.5: verdict.Fail} {
		g := pairtest.Shifted(20, worse, consuming).Each(func(_ int, p *pairing.Pair) {
			for _, r := range []*runrecord.Record{p.Base, p.Head} {
				read := &runrecord.BacklogRead{Deliveries: 5000, ServerCPUNs: r.Processes[0].UserNs}
				r.Backlog = &runrecord.Backlog{Read: read, DrainBytesPerSec: r.Rates.DeliveredBytesPerSec}
			}
		})
		outcome(t, verdict.Gate(verdict.Spec{ServerCPU: true}, g.Cases), want)
	}
}
