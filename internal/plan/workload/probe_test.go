package workload_test

import (
	"encoding/json"
	"strings"
	"testing"

	"felix/internal/plan/workload"
)

// Resolving a resolved probe changes nothing. A probe has its own key and survives JSON.
func TestProbeResolves(t *testing.T) {
	keys := map[string]bool{}
	for _, probe := range []workload.Probe{workload.ProbeNone, workload.ProbeRaw, workload.ProbeRelay, workload.ProbeEcho, workload.ProbeEchoRelay} {
		for _, transport := range []workload.Transport{workload.TransportQUIC, workload.TransportTLS, workload.TransportTCP} {
			if probe == workload.ProbeNone && transport != workload.TransportQUIC {
				continue
			}
			c, err := workload.Case{Probe: probe, Transport: transport, Payload: 256, Publishers: 2, Streams: 2}.Resolve()
			if err != nil {
				t.Fatal(err)
			}
			again, err := c.Resolve()
			if err != nil || again.Key() != c.Key() {
				t.Errorf("resolved again: %v, %s, want %s", err, again.Key(), c.Key())
			}
			if keys[c.Key()] {
				t.Errorf("two cases of the key %s", c.Key())
			}
			keys[c.Key()] = true
			text, err := json.Marshal(c)
			if err != nil {
				t.Fatal(err)
			}
			var back workload.Case
			if err := json.Unmarshal(text, &back); err != nil || back.Key() != c.Key() || back.PubConns != c.PubConns {
				t.Errorf("from JSON: %v, %s, want %s", err, back.Key(), c.Key())
			}
			if probe == workload.ProbeNone && strings.Contains(string(text), "probe") {
				t.Errorf("a case without a probe speaks of one: %s", text)
			}
			if kind := c.Kind(); kind != map[string]string{"none": "case", "raw": "raw", "relay": "relay", "echo": "echo", "echo-relay": "echo"}[probe.String()] {
				t.Errorf("%s: kind %s", probe, kind)
			}
			if (c.LatencyKind() == workload.KindLatency) != (probe.Echo() || probe == workload.ProbeNone) || c.MeasuresThroughput() != (probe == workload.ProbeRaw || probe == workload.ProbeRelay) {
				t.Errorf("%s: %s, throughput %v", c.Key(), c.LatencyKind(), c.MeasuresThroughput())
			}
		}
	}
}
