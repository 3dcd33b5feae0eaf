package verdicts_test

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/gate"
	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
	"felix/internal/show/display"
	"felix/internal/show/verdicts"
)

func TestScoutedIsNotProved(t *testing.T) {
	scouted := func(caseName string, m runrecord.Metric) verdict.MetricResult {
		r := metric(caseName, m, 1e5, 1.15, verdict.Pass)
		r.Scouted = true
		return r
	}
	result := gate.TwoArms{Verdict: &verdict.Verdict{
		Outcome: verdict.Pass, Covered: []string{"latency"},
		Metrics: []verdict.MetricResult{metric("fanout=1", runrecord.P50, 1e5, 1, verdict.Pass), scouted("fanout=1", runrecord.P99)},
		Scouts: []verdict.Scout{
			{Name: "scout=wide", Case: "fanout=200", State: verdict.ScoutClear, Unseen: []runrecord.Metric{runrecord.P50},
				Metrics: []verdict.MetricResult{scouted("fanout=200", runrecord.ServerCPUPerMessage)}},
			{Name: "scout=large", State: verdict.ScoutLeftOut, Why: "base refuses it"},
		},
	}}
	want := []display.Remark{
		{Label: "proved", Text: "1 case: latency"},
		{Label: "changes", Text: "p50 0.0 % [-3.0, +3.0]"},
		{Label: "scouted", Text: "not proved, but no sign of a regression: wide, p99 of fanout=1"},
		{Label: "left out", Text: "large"},
		{Label: "not seen", Text: "p50 of wide"},
		{Label: "left out", Text: "large: base refuses it", Detail: true},
	}
	if diff := cmp.Diff(want, verdicts.Scope(result)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	report := verdicts.Of(result)
	if text := report.Screen.Text(true); strings.Count(text, "  pass\n") != 1 || strings.Count(text, "  scouted\n") != 2 {
		t.Errorf("want one row that passes, and two that are scouted:\n%s", text)
	}
	if !strings.Contains(report.Comment, want[2].Text) {
		t.Errorf("the comment lacks the scouts:\n%s", report.Comment)
	}
}

// A metric that looked worse, or had failed, was also listed as showing no sign of a regression.
func TestOnlyClearMetricsShowNoSign(t *testing.T) {
	for _, outcome := range []verdict.Outcome{verdict.Inconclusive, verdict.Fail} {
		v := &verdict.Verdict{Outcome: outcome, Metrics: []verdict.MetricResult{
			metric("fanout=1", runrecord.SustainedBytesPerSec, 1e8, 1, verdict.Pass),
			metric("fanout=10", runrecord.SustainedBytesPerSec, 1e8, 0.7, outcome),
			metric("fanout=10", runrecord.P99, 1e5, 2, outcome),
		}}
		for i := range v.Metrics {
			v.Metrics[i].Scouted = true
		}
		want := []display.Remark{{Label: "scouted", Text: "not proved, but no sign of a regression: sustained of fanout=1", Detail: true}}
		if diff := cmp.Diff(want, verdicts.Scope(gate.TwoArms{Verdict: v})); diff != "" {
			t.Errorf("%v (-want +got):\n%s", outcome, diff)
		}
	}
}

func TestPassSaysWhatTheLongCaseCouldSee(t *testing.T) {
	stalls := metric("rate=1000", runrecord.Stalls, 0, 1, verdict.Pass)
	stalls.Scouted, stalls.Denominator, stalls.FailMargin, stalls.PassMargin = true, 200e6, 1, 2
	result := gate.TwoArms{Verdict: &verdict.Verdict{
		Outcome: verdict.Pass,
		Notes:   []verdict.Reason{verdict.Reason{Code: verdict.CodeNotJudged, Metric: runrecord.RSSGrowth}.Saying("unknown")},
		Scouts: []verdict.Scout{{
			Name: "long", Case: "rate=1000", State: verdict.ScoutClear, Pairs: 1, Lasts: 4 * time.Minute,
			Metrics: []verdict.MetricResult{stalls}, Unseen: []runrecord.Metric{runrecord.RSSGrowth},
		}},
	}}
	want := []display.Remark{
		{Label: "scouted", Text: "not proved, but no sign of a regression: long"},
		{Label: "long", Text: "1 pair of 4m would have suspected 300.0 ms/min more stalls"},
		{Label: "not seen", Text: "rss-growth of long"},
	}
	if diff := cmp.Diff(want, verdicts.Scope(result)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	if headline := verdicts.Of(result).Headline; !strings.Contains(headline, "memory NOT JUDGED") {
		t.Errorf("the headline is %q", headline)
	}
}

func TestPassWithoutTheLongCaseSaysSo(t *testing.T) {
	result := gate.TwoArms{Verdict: &verdict.Verdict{
		Outcome: verdict.Pass, Scouts: []verdict.Scout{{Name: "long", State: verdict.ScoutLeftOut, Why: "base: too slow", Lasts: 4 * time.Minute}},
	}}
	if diff := cmp.Diff([]display.Remark{{Label: "left out", Text: "long: base: too slow"}}, verdicts.Scope(result)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	if headline := verdicts.Of(result).Headline; !strings.Contains(headline, "drift and stalls NOT JUDGED") {
		t.Errorf("the headline is %q", headline)
	}
}
