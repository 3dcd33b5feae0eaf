package settings_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/felix/settings"
)

func TestVariablesOfOtherPrograms(t *testing.T) {
	for _, tt := range []struct{ environ, changes, refusal string }{
		{environ: "FELIX_SERVICE_HOST=10.0.0.1 FELIX_SERVICE_PORT=5000 FELIX_SERVICE_PORT_ADMIN_HTTP=8080 FELIX_PORT=udp://10.0.0.1:5000"},
		{environ: "FELIX_PORT_5000_UDP=udp://10.0.0.1:5000 FELIX_PORT_5000_UDP_PROTO=udp FELIX_PORT_80_TCP_PORT=80 FELIX_PORT_80_TCP_ADDR=::1"},
		{environ: "FELIX_BROKER_0_SERVICE_HOST=10.0.0.1 FELIX_BROKER_0_PORT=tcp://10.0.0.1:80 FELIX_CORE_SHARDS=2", changes: "core_shards"},
		{environ: "FELIX_PORT=5000", refusal: "unknown variable"}, // somebody wants to choose the port
		{environ: "FELIX_DEMO_LOG_CAPACITY=9", changes: "log_capacity"},
		{environ: "FELIX_SUB_QUEUE_BOUND=9", changes: "subscriber_lane_queue_depth"},
		{environ: "FELIX_SUB_QUEUE_CAPACITY=9", changes: "subscriber_queue_capacity"},
		{environ: "FELIX_DEMO_LOG_CAPACITY=9 FELIX_LOG_CAPACITY=8", refusal: "the same setting"},
		{environ: "FELIX_MAX_UDP_PAYLOAD=9", refusal: "packet_size"},
		{environ: "FELIX_SUB_DIRECT_WRITER=1", refusal: "its own writer"},
		{environ: "FELIX_SUB_MAX_BYTES_PER_WRITE=9", refusal: "event_batch_max_bytes"},
		{environ: "FELIX_DISABLE_TIMINGS=1", refusal: "--trace-every 0"},
	} {
		loaded, err := settings.LoadAll(settings.Layers{Environ: strings.Fields(tt.environ)}, new(settings.Broker))
		if err != nil || tt.refusal != "" {
			if err == nil || tt.refusal == "" || !strings.Contains(err.Error(), tt.refusal) {
				t.Errorf("%s: error %v, want %q", tt.environ, err, tt.refusal)
			}
			continue
		}
		changed := []string{}
		for key, origin := range loaded.Origins {
			if origin.From != "default" {
				changed = append(changed, key)
			}
		}
		if diff := cmp.Diff(strings.Fields(tt.changes), changed); diff != "" {
			t.Errorf("%s: changed settings (-want +got):\n%s", tt.environ, diff)
		}
	}
}
