package verdict_test

import (
	"math"
	"slices"
	"testing"

	"felix/internal/judge/pairing"
	"felix/internal/judge/verdict"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/pairtest"
)

// A server that needs twice the CPU time, at the same latency, fails only in a case that is judged on its cost.
func TestCostCase(t *testing.T) {
	crowded := pairtest.Resolved(workload.Case{Payload: 256, Batch: 1, Load: workload.LoadOpen, Rate: 2000, IdleConns: 1000, Churn: 100})
	for _, tt := range []struct {
		cost  []string
		ratio float64
		want  verdict.Outcome
	}{
		{nil, 2, verdict.Pass},
		{[]string{crowded.Key}, 2, verdict.Fail},
		{[]string{crowded.Key}, 1.08, verdict.Pass},
	} {
		spec := builtInSpec(t)
		spec.Cost = tt.cost
		g := pairtest.NewSimulated(20, crowded).Each(func(i int, p *pairing.Pair) {
			noise := 0.001 * float64(i%5)
			pairtest.Set(p.Head, noise, noise)
			for r, ns := range map[*runrecord.Record]float64{p.Base: 1e8, p.Head: 1e8 * tt.ratio * math.Exp(noise)} {
				setMemory(r, noise, noise)
				r.Counts.Published = 2000
				r.Processes[0].UserNs, r.Processes[0].SystemNs = new(int64(ns)), new(int64(0))
			}
		})
		v := verdict.Gate(spec, g.Cases)
		outcome(t, v, tt.want)
		for _, m := range v.Metrics {
			if m.Outcome == verdict.Fail && m.Metric != runrecord.ServerCPUPerMessage {
				t.Errorf("%s has failed", m.Metric)
			}
		}
		if tt.want == verdict.Pass && (!slices.Contains(v.Covered, "1000 idle clients") || !slices.Contains(v.Covered, "churn")) {
			t.Errorf("covered %q, want the idle clients and the churn", v.Covered)
		}
	}
}

func TestServerCPUAtAFixedRate(t *testing.T) {
	for _, tt := range []struct {
		spec verdict.Spec
		rate float64
		want bool
	}{
		{verdict.Spec{ServerCPU: true}, 1000, true},
		{verdict.Spec{ServerCPU: true}, 0, false},
		{verdict.Spec{ServerCPU: true, Metrics: []runrecord.Metric{runrecord.P50}}, 1000, false},
		{verdict.Spec{}, 1000, false},
	} {
		c := pairtest.Shifted(1, 0, pairtest.LatencyCase).Cases[0].Case
		c.Rate = tt.rate
		if gated := tt.spec.Gated(&c); slices.Contains(gated, runrecord.ServerCPUPerMessage) != tt.want {
			t.Errorf("%+v: judges %v", tt, gated)
		}
	}
}
