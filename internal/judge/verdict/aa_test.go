package verdict_test

import (
	"math"
	"math/rand/v2"
	"testing"

	"felix/internal/judge/pairing"
	"felix/internal/judge/verdict"
	_ "felix/internal/testkit/hermetic"
	"felix/internal/testkit/pairtest"
)

func TestAA(t *testing.T) {
	g := pairtest.NewSimulated(75, pairtest.ThroughputCase, pairtest.LatencyCase)
	w := pairtest.World{SD: 0.05}
	g.Fill(&w, rand.New(rand.NewPCG(1, 6)), 1)
	r := verdict.AA(verdict.Spec{NoiseFloor: verdict.NoiseFloor{"p50_ns": 9}, Looks: []int{30}}, g.Cases, true)
	if len(r.Gates) != 2 || r.Judged != 2 || r.FalseFails != 0 || r.Outcome != verdict.Pass {
		t.Fatalf("%d gates, %d judged, %d failed, %v %q, want 2, 2, 0, pass", len(r.Gates), r.Judged, r.FalseFails, r.Outcome, r.Reasons)
	}
	// The upper Clopper-Pearson limit of 0 of 2 is 1 - sqrt(0.025).
	if want := 1 - math.Sqrt(0.025); math.Abs(float64(r.Rate.High)-want) > 1e-9 || r.Rate.Low != 0 {
		t.Errorf("rate [%v, %v], want [0, %v]", r.Rate.Low, r.Rate.High, want)
	}
	if len(r.Floors) != 4 {
		t.Fatalf("%d floors, want 4", len(r.Floors))
	}
	for _, f := range r.Floors {
		if f.Pairs != 75 || f.SD < 0.03 || f.SD > 0.07 || !(f.Low < 1 && f.High > 1) {
			t.Errorf("floor %s, want an sd of about 0.05 of 75 pairs, and a ratio of 1", jsonOf(t, &f))
		}
		if got := r.NoiseFloor.At(f.Case, f.Metric); got != float64(f.SD) {
			t.Errorf("NoiseFloor.At = %v, want %v", got, f.SD)
		}
		if got := r.NoiseFloor.At("another cell", f.Metric); got != float64(f.SD) { // the metric has only one case here
			t.Errorf("NoiseFloor.At of another cell = %v, want %v", got, f.SD)
		}
	}
	if got := r.NoiseFloor.At("", "unknown"); got != 0 {
		t.Errorf("NoiseFloor.At of an unknown metric = %v, want 0", got)
	}
}

func TestAAOutcomes(t *testing.T) {
	for _, tt := range []struct {
		name   string
		cases  []pairing.PairedCase
		gates  int
		judged int
		want   verdict.Outcome
	}{
		{"one gate", pairtest.Shifted(11, 0, pairtest.ThroughputCase).Cases, 1, 1, verdict.Pass},
		{"two gates", pairtest.Shifted(20, 0, pairtest.ThroughputCase).Cases, 2, 2, verdict.Pass},
		{"not even that", pairtest.Shifted(5, 0, pairtest.ThroughputCase).Cases, 1, 1, verdict.Inconclusive},
		{"nothing", nil, 1, 0, verdict.CannotJudge},
		{"a crash as base", pairtest.Shifted(11, 0, pairtest.ThroughputCase).Each(func(i int, p *pairing.Pair) {
			if i == 7 {
				pairtest.Crash(p.Base)
			}
		}).Cases, 1, 1, verdict.Inconclusive},
		{"not equal at all", pairtest.Shifted(8, 0.3, pairtest.ThroughputCase).Cases, 2, 2, verdict.Fail},
	} {
		r := verdict.AA(verdict.Spec{}, tt.cases, true)
		if len(r.Gates) != tt.gates || r.Judged != tt.judged || r.Outcome != tt.want {
			t.Errorf("%s: %d gates, %d judged, %v %q, want %d, %d, %v", tt.name, len(r.Gates), r.Judged, r.Outcome, r.Reasons, tt.gates, tt.judged, tt.want)
		}
		if r.Outcome != verdict.Pass && len(r.Reasons) == 0 {
			t.Errorf("%s: %v without a reason", tt.name, r.Outcome)
		}
		jsonOf(t, &r)
	}
}

// An advantage of the second trial cancels in head/base, because the order is balanced. It must still be seen.
func TestAASlotEffect(t *testing.T) {
	cases := pairtest.Shifted(12, 0, pairtest.LatencyCase).Each(func(i int, p *pairing.Pair) {
		first, second := p.Base, p.Head
		if i%2 == 1 {
			first, second = second, first
		}
		first.Order, second.Order = new(2*i), new(2*i+1)
		first.Latency.EndToEnd.P50Ns, second.Latency.EndToEnd.P50Ns = new(int64(100_000)), new(int64(103_000+i))
	}).Cases
	r := verdict.AA(verdict.Spec{Looks: []int{12}}, cases, false)
	if p50, slot := r.Floors[0], r.Slots[0]; p50.Change != r.Gates[0].Metrics[0].Change || slot.Pairs != 12 || slot.Low < 1.0299 || slot.High > 1.031 || p50.Low > 1 || p50.High < 1 {
		t.Errorf("%s with slot %v to %v, want the gate's interval, no effect of the arm and 3 %% of the slot", &p50, slot.Low, slot.High)
	}
}
