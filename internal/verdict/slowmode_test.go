package verdict_test

import (
	"testing"

	"felix/internal/runrecord"
	"felix/internal/verdict"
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
		// P is C(30,6)/C(60,6) = 0.0119 for six slow trials, and 0.0261 for five. The level is 0.0167.
		{"six of thirty, none in base", throughputCase, 30, 0, 6, true, verdict.Fail},
		{"five of thirty", throughputCase, 30, 0, 5, true, verdict.Pass},
		{"in base", throughputCase, 30, 6, 0, true, verdict.Pass},
		{"latency", latencyCase, 30, 0, 6, true, verdict.Fail},
		{"too few to judge", throughputCase, 7, 0, 2, false, verdict.Continue},
	} {
		g := shifted(tt.pairs, 0, tt.c)
		g.each(func(i int, p *verdict.Pair) {
			if i <= tt.base {
				set(p.Base, 1.7, 0)
			}
			if i > tt.pairs-tt.head {
				set(p.Head, 1.7, 0)
			}
		})
		v := verdict.Judge(verdict.Spec{Looks: []int{1, 2, tt.pairs}, Alpha: 0.05}, g.cells, 2)
		if tt.pairs < 8 {
			v = verdict.Judge(verdict.Spec{Looks: []int{1, tt.pairs, 30}}, g.cells, 1)
		}
		if len(v.Modes) != 1 {
			t.Fatalf("%s: %d modes, want 1; %q", tt.name, len(v.Modes), v.Reasons)
		}
		if m := v.Modes[0]; m.Base != tt.base || m.Head != tt.head || m.Judged != tt.judged || m.Regression != (tt.want == verdict.Fail) || m.N != tt.pairs {
			t.Errorf("%s: %s", tt.name, jsonOf(t, &m))
		}
		if tt.want == verdict.Fail {
			outcome(t, v, tt.want)
			mentions(t, v.Reasons, "a new slow mode", "head 6 of 30")
		}
	}
}
