package explain_test

import (
	"strings"
	"testing"
	"time"

	"felix/internal/judge/compare"
	"felix/internal/judge/contrast"
	"felix/internal/judge/explain"
	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
)

// After a gate had failed on a leak, the memory was said to have "changed too little to matter".
func TestAFailureOfTheSoakIsNotContradicted(t *testing.T) {
	for _, tt := range []struct {
		metric runrecord.Metric
		head   float64
		want   []string
	}{
		{runrecord.RSSGrowth, 1e6, []string{"rss-growth is higher: ", "MB/min", "--pprof heap"}},
		{runrecord.P50Growth, 30e3, []string{"p50-growth is higher: ", "us/min"}},
		{runrecord.Stalls, 1.8e9, []string{"stalls is higher: ", "1.80 s/min"}},
	} {
		m := newMachine(1)
		trial := func(rss, perMinute float64) func() *runrecord.Record {
			return func() *runrecord.Record {
				r := m.latency(nil)
				r.Processes[1].MaxRSSBytes = m.vary(rss, 0.01)
				trend := runrecord.Trend{Slope: &runrecord.Slope{PerMinute: perMinute}}
				r.Growth = &runrecord.Growth{Memory: trend, Latency: &trend}
				r.Rates.WindowNs, r.EpisodeTotals = int64(time.Minute), &runrecord.EpisodeTotals{StallNs: int64(perMinute)}
				return r
			}
		}
		trials := pairs(20, trial(10.2e6, 0), trial(12.8e6, tt.head))
		trials.KnownWorse = []runrecord.Metric{tt.metric}
		trials.Judged = []verdict.MetricResult{{
			Metric: tt.metric, Outcome: verdict.Fail, Denominator: tt.head / 4,
			Cell: compare.Cell{Change: contrast.Change{Head: tt.head, Ratio: 5, Unit: tt.metric.UnitForPeople(), AsMeasured: true, Significant: true}},
		}}
		got := text(t, explain.Explain("base", "head", []explain.Trials{trials}))
		for _, want := range tt.want {
			if !strings.Contains(got, want) || strings.Contains(got, "too little to matter") {
				t.Errorf("%s: want %q, and nothing that is too little to matter, in:\n%s", tt.metric, want, got)
			}
		}
	}
}
