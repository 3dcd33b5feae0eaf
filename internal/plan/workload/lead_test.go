package workload

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestLead(t *testing.T) {
	for _, tt := range []struct {
		load       Load
		lead, want string // the end of the key, or the error
	}{
		{LoadSaturate, "auto", "load=saturate acks=none"},
		{LoadSaturate, "4194304", "load=saturate acks=none lead=4MiB"},
		{LoadSaturate, "4 MiB", "load=saturate acks=none lead=4MiB"},
		{LoadSaturate, "1KiB", "want at least one batch, 16KiB"},
		{LoadSaturate, "0", "or auto"},
		{LoadAuto, "auto", "load=flood acks=none"},
		{LoadAuto, "4MiB", "only with --load saturate"},
	} {
		c := Case{Payload: 256, Batch: 64, Load: tt.load}
		err := c.Lead.Set(tt.lead)
		if err == nil {
			c, err = c.Resolve()
		}
		got := c.Key()
		if err != nil {
			got = err.Error()
		}
		if !strings.HasSuffix(got, tt.want) {
			t.Errorf("--load %s --lead %s: %q, want %q at the end", tt.load, tt.lead, got, tt.want)
		}
	}
}

// Batches were flooded into JetStream, which stores faster than it delivers, so the run could only be invalid. The arguments
// must name the load wherever releases differ in it.
func TestAutoLoadSaturatesWithoutBackpressure(t *testing.T) {
	type outcome struct {
		Load  Load
		Named bool
	}
	saturates, floods := outcome{LoadSaturate, true}, outcome{LoadFlood, false}
	for name, tt := range map[string]struct {
		c    Case
		want outcome
	}{
		"JetStream":            {Case{System: SystemJetStream, Payload: 4096, Batch: 64}, saturates},
		"MQTT without acks":    {Case{System: SystemMQTT, Acks: AcksNone}, saturates},
		"Redis":                {Case{System: SystemRedis, Batch: 64}, saturates},
		"NATS, large messages": {Case{System: SystemNATS, Payload: 4 << 20, Acks: AcksNone}, saturates},
		"NATS":                 {Case{System: SystemNATS, Payload: 4096, Batch: 64}, floods},
		"Felix":                {Case{Payload: 4096, Batch: 64}, floods},
		"no subscribers":       {Case{System: SystemJetStream, Batch: 64, NoSubscribers: true}, floods},
		"overload on purpose":  {Case{System: SystemRedis, Batch: 64, Overload: true}, floods},
		"a stored flood":       {Case{System: SystemJetStream, Batch: 64, Load: LoadFlood}, outcome{LoadFlood, true}},
	} {
		c, err := tt.c.Resolve()
		if diff := cmp.Diff(tt.want, outcome{c.Load, slices.Contains(c.Args(), "--load")}); diff != "" || err != nil {
			t.Errorf("%s: %v (-want +got):\n%s", name, err, diff)
		}
	}
}
