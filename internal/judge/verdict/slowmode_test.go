package verdict_test

import (
	"math"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/pairing"
	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/pairtest"
)

func TestModes(t *testing.T) {
	for _, tt := range []struct {
		name       string
		c          runrecord.Case
		pairs      int
		base, head int // slow trials
		judged     bool
		want       verdict.Outcome
	}{
		// P is C(30,8)/C(60,8) = 0.0023 for eight slow trials, and 0.0053 for seven. The level is a tenth of 0.05.
		{"eight of thirty, none in base", pairtest.ThroughputCase, 30, 0, 8, true, verdict.Fail},
		{"seven of thirty", pairtest.ThroughputCase, 30, 0, 7, true, verdict.Inconclusive},
		{"four of thirty", pairtest.ThroughputCase, 30, 0, 4, true, verdict.Inconclusive},
		{"one of thirty", pairtest.ThroughputCase, 30, 0, 1, true, verdict.Pass},
		{"as many as in base", pairtest.ThroughputCase, 30, 4, 4, true, verdict.Pass},
		{"in base", pairtest.ThroughputCase, 30, 6, 0, true, verdict.Pass},
		{"latency", pairtest.LatencyCase, 30, 0, 8, true, verdict.Fail},
		{"too few to judge", pairtest.ThroughputCase, 7, 0, 2, false, verdict.Inconclusive},
	} {
		g := pairtest.Shifted(tt.pairs, 0, tt.c)
		g.Each(func(i int, p *pairing.Pair) {
			if i <= tt.base {
				pairtest.Set(p.Base, 0.7, 0)
			}
			if i > tt.pairs-tt.head {
				pairtest.Set(p.Head, 0.7, 0)
			}
		})
		v := verdict.Gate(verdict.Spec{Looks: []int{tt.pairs}}, g.Cases)
		if len(v.Modes) != 1 {
			t.Fatalf("%s: %d modes, want 1; %q", tt.name, len(v.Modes), v.Reasons)
		}
		if m := v.Modes[0]; m.Base != tt.base || m.Head != tt.head || m.Judged != tt.judged || m.Regression != (tt.want == verdict.Fail) || m.N != tt.pairs {
			t.Errorf("%s: %s", tt.name, jsonOf(t, &m))
		}
		if outcome(t, v, tt.want); tt.want == verdict.Fail {
			mentions(t, v.Reasons, "a new slow mode", "head 8 of 30")
		}
	}
}

func TestSlowTrialsHoldTheirCaseOpen(t *testing.T) {
	type slowerBy map[int]float64 // by pair
	for _, tt := range []struct {
		name       string
		base, head slowerBy
		want       verdict.Outcome
		pairs      int
		words      string
	}{
		{"none", nil, nil, verdict.Pass, 6, "6 starts can miss a slow mode that comes in less than 39 %"},
		{"one", nil, slowerBy{6: 2}, verdict.Pass, 20, "slow trials: head 1 of 20, base 0 of 20"},
		{"two", nil, slowerBy{6: 2, 15: 2}, verdict.Pass, 40, "head 2 of 40"},
		{"four", nil, slowerBy{6: 2, 15: 2, 30: 2, 45: 2}, verdict.Inconclusive, 60, "head 4 of 60"},
		{"base catches up", slowerBy{9: 2}, slowerBy{6: 2}, verdict.Pass, 9, "can miss"},
		{"the machine slows a pair to about the limit", slowerBy{6: 1.46}, slowerBy{6: 1.54}, verdict.Pass, 6, "can miss"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			g := quiet(ratios{})
			for i, factor := range tt.base {
				pairtest.Set(g.Cases[0].Pairs[i].Base, math.Log(factor), 0)
			}
			for i, factor := range tt.head {
				pairtest.Set(g.Cases[0].Pairs[i].Head, math.Log(factor), 0)
			}
			v, pairs := drive(t, builtInSpec(t), g.Cases)
			outcome(t, v, tt.want)
			mentions(t, slices.Concat(v.Reasons, v.Seen), tt.words)
			if diff := cmp.Diff([]int{tt.pairs, 6, 6, 6}, pairs); diff != "" {
				t.Errorf("pairs (-want +got):\n%s", diff)
			}
		})
	}
}
