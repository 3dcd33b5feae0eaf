package verdicts_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/contrast"
	"felix/internal/judge/gate"
	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
	"felix/internal/show/display"
	"felix/internal/show/verdicts"
)

// A change that saved a quarter of the memory was only INCONCLUSIVE.
func TestFindingsFollowTheVerdict(t *testing.T) {
	judged := func(m runrecord.Metric, ratio float64, finding contrast.Finding) verdict.MetricResult {
		r := metric("fanout=1", m, 1e5, ratio, verdict.Pass)
		r.Significant = finding.Differs()
		return r
	}
	shown := func(m runrecord.Metric, ratio float64, finding contrast.Finding) verdict.MetricResult {
		r := judged(m, ratio, finding)
		if r.FailMargin, r.Outcome = 0, verdict.CannotJudge; finding == contrast.Unclear {
			r.High = 1
		}
		return r
	}
	same := judged(runrecord.P50, 1, contrast.Unclear)
	for _, tt := range []struct {
		name           string
		metrics, shown []verdict.MetricResult
		want           []display.Remark
	}{
		{"nothing", []verdict.MetricResult{same}, []verdict.MetricResult{shown(runrecord.MaxLatency, 0.5, contrast.Unclear)},
			[]display.Remark{{Label: "found", Text: "no figure is significantly better or worse"}}},
		{"memory that is not judged", []verdict.MetricResult{same}, []verdict.MetricResult{shown(runrecord.PeakRSSBytes, 0.75, contrast.Better)},
			[]display.Remark{{Label: "better", Text: "RSS is 25.0 % lower [22.8, 27.2], n=20"}}},
		{"nearly shown", []verdict.MetricResult{same}, []verdict.MetricResult{shown(runrecord.PeakRSSBytes, 0.8, contrast.Unclear)},
			[]display.Remark{{Label: "unclear", Text: "RSS is 20.0 % lower [0.0, 22.4], n=20"}}},
		{"a trade", []verdict.MetricResult{judged(runrecord.P50, 0.9, contrast.Better), judged(runrecord.ServerCPUPerMessage, 1.04, contrast.Worse)},
			[]verdict.MetricResult{shown(runrecord.P90, 0.5, contrast.Better)}, []display.Remark{
				{Label: "better", Text: "p50 is 10.0 % lower [7.3, 12.7], n=20; -v has 1 more (p90)"},
				{Label: "worse", Text: "server-CPU is 4.0 % higher [0.9, 7.1], n=20, not shown to exceed its margin"},
			}},
	} {
		v := &verdict.Verdict{Outcome: verdict.Inconclusive, FailMargin: 0.05, Metrics: tt.metrics, Shown: tt.shown}
		if diff := cmp.Diff(tt.want, verdicts.Of(gate.TwoArms{Verdict: v}).Screen.Findings); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.name, diff)
		}
	}
}

func TestTwoSystemsHaveFindings(t *testing.T) {
	gain := metric("fanout=1", runrecord.PeakRSSBytes, 1e7, 0.75, verdict.Pass)
	gain.Significant = true
	v := &verdict.Verdict{Outcome: verdict.Fail, FailMargin: 0.05, Metrics: []verdict.MetricResult{metric("fanout=1", runrecord.P50, 1e5, 1.5, verdict.Fail), gain}}
	got := verdicts.Of(gate.TwoArms{Verdict: v, Sides: contrast.Sides{Base: "nats", Head: "redis"}, SystemsDiffer: true}).Screen.Findings
	want := []display.Remark{
		{Label: "better", Text: "RSS of redis is 25.0 % lower [22.8, 27.2], n=20"},
		{Label: "worse", Text: "p50 of redis is 50.0 % higher [45.5, 54.5], n=20"},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
