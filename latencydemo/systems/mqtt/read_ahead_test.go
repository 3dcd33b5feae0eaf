package mqtt

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/workload"
	"felix/latencydemo/driver"
)

func TestReadAhead(t *testing.T) {
	for _, tt := range []struct {
		version, server string
		want            driver.ReadAhead
	}{
		{"5", "mosquitto 2.0.11", driver.ReadAhead{Name: "Receive Maximum", Setting: setMaxInflight, Messages: 5000, Usual: 20, ServerQueue: 1000}},
		{"3.1.1", "mosquitto 2.0.11", driver.ReadAhead{}},
		{"5", "", driver.ReadAhead{}},
	} {
		trial := &driver.Trial{
			Case: workload.Case{Acks: workload.AcksPerMessage}, UsersServer: true, Facts: &driver.Facts{Server: tt.server},
			Set: map[string]string{setVersion: tt.version, setMaxInflight: "5000", setMaxQueued: "1000"},
		}
		if diff := cmp.Diff(tt.want, system{}.ReadAhead(trial)); diff != "" {
			t.Errorf("MQTT %s with %q (-want +got):\n%s", tt.version, tt.server, diff)
		}
	}
}
