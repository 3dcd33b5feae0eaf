package claim_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/claim"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/casetest"
)

// pairsWithLoops returns pairs of a probe and a broker, each measured by its own method.
func pairsWithLoops(ofProbe, ofBroker runrecord.Method) []*runrecord.Record {
	records := against(workload.Case{Payload: 256}, workload.ProbeRelay, 8, 1)
	for _, r := range records {
		r.Latency.EndToEnd.P99Ns = r.Latency.EndToEnd.P50Ns
		if r.Case.Probe == workload.ProbeNone {
			casetest.WithLoops(r, ofBroker)
		} else {
			casetest.WithLoops(r, ofProbe)
		}
	}
	return records
}

func TestTailOfAnOlderBench(t *testing.T) {
	const old, today = runrecord.MethodGreedyLoops, runrecord.CurrentMethod
	for _, tt := range []struct {
		method runrecord.Method
		metric runrecord.Metric
		want   string
	}{{old, runrecord.P99, runrecord.MeasuringChanged}, {old, runrecord.P50, ""}, {today, runrecord.P99, ""}} {
		choice := claim.Choice{Metric: tt.metric}
		here := claimed(t, pairsWithLoops(today, today), nil, choice)
		if got := claimed(t, pairsWithLoops(tt.method, tt.method), nil, choice).Obstacle(here); got != tt.want {
			t.Errorf("%s of method %d: obstacle %q, want %q", tt.metric, tt.method, got, tt.want)
		}
	}
	_, err := claim.New(pairsWithLoops(old, today), nil, claim.Choice{Metric: runrecord.P99})
	if err == nil || !strings.Contains(err.Error(), runrecord.MeasuringChanged) {
		t.Errorf("sides with different methods: error %v, want a refusal", err)
	}
}

func TestAnOlderClaimIsRepeatedWithItsThreads(t *testing.T) {
	const old, today = runrecord.MethodSparingWatch, runrecord.CurrentMethod
	split := workload.Case{Topology: workload.TopologySplit}
	for _, tt := range []struct {
		name   string
		method runrecord.Method
		side   claim.Side
		want   workload.Procs
	}{
		{"two processes", old, claim.Side{Case: workload.Case{Topology: workload.TopologyProcesses}}, 6},
		{"three", old, claim.Side{Case: split}, 4},
		{"--procs", old, claim.Side{Case: workload.Case{Topology: workload.TopologySplit, Procs: 2}}, 2},
		{"GOMAXPROCS", old, claim.Side{Case: split, Env: map[string]string{"GOMAXPROCS": "2"}}, 0},
		{"a running broker", old, claim.Side{Case: workload.Case{Topology: workload.TopologyExternal}}, 0},
		{"a claim of today", today, claim.Side{Case: split}, 0},
	} {
		c := claim.Claim{Method: tt.method, Host: runrecord.Host{Facts: []byte(`{"cores": 12}`)}}
		if diff := cmp.Diff(tt.want, c.CaseToRepeat(&tt.side).Procs); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.name, diff)
		}
	}
}
