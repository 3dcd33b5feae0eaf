package target

import (
	"slices"
	"strings"
	"testing"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
	_ "felix/internal/testkit/hermetic"
	"felix/latencydemo/internal/trial/runplan"
)

func TestTraceEvery(t *testing.T) {
	for _, tt := range []struct {
		name  string
		c     workload.Case
		asked int64
		every int64
		dense bool
	}{
		{"a latency has enough for a p99 of 10,000", workload.Case{Payload: 256}, 0, 9, false},
		{"a slow rate is a latency", workload.Case{Payload: 256, Rate: 500}, 0, 9, false},
		{"a fast rate traces a thousand a second", workload.Case{Payload: 256, Rate: 100_000}, 0, 101, false},
		{"a flood", workload.Case{Payload: 256, Acks: workload.AcksNone}, 0, 257, false},
		{"batches are traced by their first message", workload.Case{Payload: 256, Batch: 64}, 0, 5 * 64, false},
		{"and 256 is no multiple of 100", workload.Case{Payload: 256, Batch: 100}, 0, 300, false},
		{"a batch is the least", workload.Case{Payload: 256, Batch: 1000}, 0, 1000, false},
		{"an odd number of batches too", workload.Case{Payload: 256, Batch: 32}, 0, 9 * 32, false},
		{"asked for", workload.Case{Payload: 256, Batch: 64}, 1000, 1024, false},
		{"whoever asks for an even number gets it", workload.Case{Payload: 256}, 8, 8, false},
		{"more than costs nothing", workload.Case{Payload: 256, Batch: 64}, 64, 64, true},
		{"none", workload.Case{Payload: 256}, -1, 0, false},
		{"a probe has no stages", workload.Case{Payload: 256, Probe: workload.ProbeRelay}, 0, 0, false},
	} {
		p, err := Resolve(runplan.Spec{Case: tt.c, Sizes: runplan.Sizes{TraceEvery: tt.asked}})
		if err != nil {
			t.Fatal(err)
		}
		if got, dense := p.TraceEvery(), p.TraceDense(); got != tt.every || dense != tt.dense {
			t.Errorf("%s: 1 of %d, dense %v; want 1 of %d, %v", tt.name, got, dense, tt.every, tt.dense)
		}
	}
	for _, c := range []workload.Case{{Payload: 256, Probe: workload.ProbeRelay}, {Payload: 256, System: workload.SystemNATS}} {
		_, err := Resolve(runplan.Spec{Case: c, Sizes: runplan.Sizes{TraceEvery: 8}})
		if err == nil || !strings.Contains(err.Error(), "only Felix reports its stages") {
			t.Errorf("tracing %s and %s: %v, want that it has no stages", c.Probe, c.System, err)
		}
	}
}

// The policy lossless must really be lossless. If a setting takes away only the waiting at the ingress, the plan must
// warn of it.
func TestPoliciesAreWhatTheyAreCalled(t *testing.T) {
	for _, tt := range []struct {
		why  string
		c    workload.Case
		want runrecord.Lossless
		warn bool
	}{
		{"lossless", workload.Case{Payload: 64}, runrecord.LosslessYes, false},
		{"production", workload.Case{Payload: 64, Policy: workload.PolicyProduction}, runrecord.LosslessNo, false},
		{"lossless with much memory", workload.Case{Payload: 64, Profile: "high_memory"}, runrecord.LosslessYes, false},
		{"lossless, but for the ingress", workload.Case{Payload: 64, BrokerSet: map[string]string{"pub_ingress_wait": "false"}}, runrecord.LosslessAlmost, true},
		{"lossless, but for the writer", workload.Case{Payload: 64, BrokerSet: map[string]string{"subscriber_lane_queue_policy": "drop_new"}}, runrecord.LosslessNo, false},
	} {
		p, err := Resolve(runplan.Spec{Case: tt.c})
		if err != nil {
			t.Fatal(err)
		}
		const text = "not lossless: unacked publishes can be dropped at checkpoint 4; set pub_ingress_wait"
		if p.Lossless != tt.want || slices.Contains(p.Warnings.Texts(), text) != tt.warn {
			t.Errorf("%s: %s, warnings %q, want %s and the warning %v", tt.why, p.Lossless, p.Warnings, tt.want, tt.warn)
		}
		if want := phrase.Either(tt.c.Policy == workload.PolicyProduction, "drop_new", "block"); p.Client.ClientSubQueuePolicy != want {
			t.Errorf("%s: the bench's own queue is %s", tt.why, p.Client.ClientSubQueuePolicy)
		}
	}
}
