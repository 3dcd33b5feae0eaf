package capacity

import (
	"strings"
	"testing"

	"felix/internal/runrecord"
	"felix/internal/workload"
)

func TestPromiseBesideTheCapacity(t *testing.T) {
	var out strings.Builder
	printCapacity(&out, workload.SystemJetStream, &runrecord.Capacity{Metric: runrecord.P99, SystemPromise: &runrecord.Promise{Ack: runrecord.AckStored}})
	if n := strings.Count(out.String(), "jetstream: ack stored"); n != 1 {
		t.Errorf("%d promises, want one beside the capacity:\n%s", n, &out)
	}
}
