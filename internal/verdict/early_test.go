package verdict_test

import (
	"math"
	"slices"
	"testing"

	"felix/internal/runrecord"
	"felix/internal/verdict"
	"felix/internal/workload"
)

func TestEarlyLook(t *testing.T) {
	for _, tt := range []struct {
		name   string
		effect ratios
		want   verdict.Outcome
		pairs  []int
	}{
		{"equal", ratios{}, verdict.Pass, []int{8, 8, 8, 8}},
		{"one case over half its fail margin", ratios{2: {1.035}}, verdict.Pass, []int{8, 8, 12, 8}},
		{"one case faster", ratios{2: {0.8}}, verdict.Pass, []int{8, 8, 12, 8}},
		{"one case slower", ratios{2: {1.15}}, verdict.Fail, []int{8, 8, 12, 8}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			v, pairs := drive(t, builtInSpec(t), quiet(tt.effect).cells)
			outcome(t, v, tt.want)
			if !slices.Equal(pairs, tt.pairs) {
				t.Errorf("pairs %v, want %v", pairs, tt.pairs)
			}
			if len(v.Reasons) != 1 {
				t.Errorf("reasons %q, want one", v.Reasons)
			}
			if covered := len(v.Covered) > 0; covered != (tt.want == verdict.Pass) {
				t.Errorf("%v, and covered %q", v.Outcome, v.Covered)
			}
		})
	}
}

func TestEarlyLookMustComeFirst(t *testing.T) {
	for _, spec := range []verdict.Spec{{Early: 12, Retire: true}, {Early: -1, Retire: true}, {Early: 8}} {
		if _, err := spec.Resolve(); err == nil {
			t.Errorf("early look %d with retire %v is accepted", spec.Early, spec.Retire)
		}
	}
}

// A server that needs twice the CPU time, at the same latency, fails only in a case that is judged on its cost.
func TestCostCase(t *testing.T) {
	crowded := resolved(workload.Case{Payload: 256, Batch: 1, Load: workload.LoadOpen, Rate: 2000, IdleConns: 1000, Churn: 100})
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
		g := newSimulated(20, crowded).each(func(i int, p *verdict.Pair) {
			noise := 0.001 * float64(i%5)
			set(p.Head, noise, noise)
			for r, ns := range map[*runrecord.Record]float64{p.Base: 1e8, p.Head: 1e8 * tt.ratio * math.Exp(noise)} {
				setMemory(r, noise, noise)
				r.Counts.Published = 2000
				r.Processes[0].UserNs, r.Processes[0].SystemNs = ptr(int64(ns)), ptr(int64(0))
			}
		})
		v := verdict.Gate(spec, g.cells)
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
