package mqtt

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/workload"
	"felix/latencydemo/driver"
)

func TestRaisedPacketSizeIsTold(t *testing.T) {
	const largest = 1_999_992 // with a fixed header of 4 bytes, the topic "t" and no properties, it fills the default packet
	told := []string{"an ordinary server would refuse messages of 1999993 bytes: the run has raised max_packet_size from 2000000"}
	for _, tt := range []struct {
		server  string
		users   bool
		payload int
		want    []string
	}{
		{"mosquitto 2.1.2", false, largest, nil},
		{"mosquitto 2.1.2", false, largest + 1, told},
		{"mosquitto 3.0.0", false, largest + 1, told},
		{"mosquitto 2.0.11", false, largest + 1, nil},
		{"mosquitto 2.1.2", true, largest + 1, nil},
		{"", false, largest + 1, nil},
	} {
		trial := &driver.Trial{Case: workload.Case{Payload: tt.payload, Acks: workload.AcksNone}, UsersServer: tt.users}
		if diff := cmp.Diff(tt.want, sizeWarnings(trial, tt.server, "t")); diff != "" {
			t.Errorf("%q, the user's: %t, %d bytes (-want +got):\n%s", tt.server, tt.users, tt.payload, diff)
		}
	}
}
