package explain_test

import (
	"strings"
	"testing"

	"felix/internal/judge/compare"
	"felix/internal/judge/contrast"
	"felix/internal/judge/explain"
	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
)

// Further pairs can establish a change that the gate has left open, but they give it no second interval.
func TestFurtherPairsKeepTheIntervalOfTheGate(t *testing.T) {
	for _, tt := range []struct {
		ratio       float64
		established bool
		want        string
	}{
		{1.5, true, "p50 is 50.0 % higher [20.0 lower, 100 higher]: 170.0 -> 255.0 us, n=7; further pairs, which the verdict does not count, confirm it (20 in all)"},
		{0.9, false, "not significant: p50 10.0 % lower [20.0 lower, 100 higher]: 170.0 -> 153.0 us"},
	} {
		m := newMachine(1)
		trials := pairs(20, func() *runrecord.Record { return m.latency(nil) },
			func() *runrecord.Record { return m.latency(map[string]float64{"broker ingress": 200}) })
		gated := contrast.Change{Base: 170e3, Head: 170e3 * tt.ratio, Unit: "ns", Ratio: tt.ratio, Low: 0.8, High: 2}
		trials.Judged = []verdict.MetricResult{{Metric: runrecord.P50, Cell: compare.Cell{Change: gated, Pairs: 7}}}
		x := explain.Explain("base", "head", []explain.Trials{trials})
		if e := x.Cases[0].Effects[0]; e.JSON() != gated.JSON() || e.N != 7 || e.Established != tt.established {
			t.Errorf("ratio %v: the effect is %+v, n=%d, established %t", tt.ratio, e.JSON(), e.N, e.Established)
		}
		if got := text(t, x); !strings.Contains(got, tt.want) {
			t.Errorf("want %q in:\n%s", tt.want, got)
		}
	}
}
