package verdicts_test

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/absolute"
	"felix/internal/judge/contrast"
	"felix/internal/judge/gate"
	"felix/internal/judge/pairing"
	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
	"felix/internal/show/doc"
	"felix/internal/show/verdicts"
	"felix/internal/small/phrase"
	"felix/internal/testkit/displaytest"
)

const (
	lone    = "payload=256 batch=1 fanout=1 load=closed acks=per_message waits=delivery"
	streams = "payload=256 batch=1 fanout=1 load=saturate acks=none streams=200"
)

type results = []verdict.MetricResult

func changed(m verdict.MetricResult) verdict.MetricResult {
	m.Significant = true
	return m
}

func unjudged(m verdict.MetricResult) verdict.MetricResult {
	m.FailMargin, m.Outcome = 0, verdict.CannotJudge
	return m
}

func sampled(m verdict.MetricResult) verdict.MetricResult {
	m.Scouted = true
	return m
}

func TestHeadlineAnswers(t *testing.T) {
	const pass, fail, open = verdict.Pass, verdict.Fail, verdict.Inconclusive
	p50 := func(ratio float64, o verdict.Outcome) verdict.MetricResult {
		return metric(lone, runrecord.P50, 1e5, ratio, o)
	}
	rate := func(ratio float64, o verdict.Outcome) verdict.MetricResult {
		return metric(streams, runrecord.DeliveredBytesPerSec, 1e8, ratio, o)
	}
	notJudged := func(m runrecord.Metric) verdict.Reason {
		return verdict.Reason{Code: verdict.CodeNotJudged, Metric: m}.Saying("unknown")
	}
	const unchanged = ": no change found; the figures are at most 3 % worse"
	for want, v := range map[string]verdict.Verdict{
		"PASS" + unchanged: {Outcome: pass, Metrics: results{p50(1, pass), rate(1, pass), sampled(metric(lone, runrecord.P99, 1e6, 1.5, pass))}},
		"PASS: no change found; the main figures are at most 3 % worse, the others at most 14 %": {
			Outcome: pass, Metrics: results{p50(1, pass), metric(lone, runrecord.P99, 1e6, 1.1, pass)}},
		"PASS: the median latency is 17.0 % lower with lone messages": {Outcome: pass, Metrics: results{rate(1, pass), changed(p50(0.83, pass))},
			Shown: results{unjudged(changed(metric(lone, runrecord.P90, 1e5, 0.5, pass)))}},
		"PASS: the delivered rate is 3.6 % lower, which the gate allows": {Outcome: pass, Metrics: results{changed(rate(0.964, pass))}},
		"PASS: the median latency is 10.0 % lower with lone messages, but the delivered rate is 4.0 % lower with 200 streams": {
			Outcome: pass, Metrics: results{changed(p50(0.9, pass)), changed(rate(0.96, pass))}},
		"PASS, with CPU time and memory NOT JUDGED" + unchanged: {Outcome: pass, Metrics: results{p50(1, pass)},
			Notes: []verdict.Reason{notJudged(runrecord.P99), notJudged(runrecord.PeakRSSBytes), notJudged(runrecord.ServerCPUPerMessage)}},
		"PASS, with memory NOT JUDGED" + unchanged: {Outcome: pass, Metrics: results{p50(1, pass)}, Notes: []verdict.Reason{notJudged(runrecord.RSSGrowth)}},
		"PASS, with drift and stalls NOT JUDGED" + unchanged: {Outcome: pass, Metrics: results{p50(1, pass)},
			Scouts: []verdict.Scout{{Name: "long", State: verdict.ScoutLeftOut, Why: "base: too slow", Lasts: 4 * time.Minute}}},
		"FAIL: the delivered rate is 21.0 % lower with 200 streams": {Outcome: fail, Metrics: results{changed(p50(0.5, pass)), rate(0.79, fail)},
			Faults: verdict.Faults{{Case: lone, Trials: 5, Head: 1, Base: 1}}},
		"FAIL: the median latency is 100 % higher with lone messages; 1 more figure fails": {Outcome: fail, Metrics: results{p50(2, fail), rate(0.5, fail)}},
		"FAIL: head breaks the limit p50 < 50us: it has 100.0 us": {Outcome: fail, Metrics: results{p50(1, pass)},
			Limits: []verdict.LimitResult{{Limit: absolute.Limit{Text: "p50 < 50us"}, Case: lone, Unit: "ns", Head: 1e5, Outcome: fail}}},
		"FAIL: 6 of 20 trials of head are slow, and 0 of base": {Outcome: fail, Metrics: results{p50(1, pass)},
			Modes: []verdict.SlowModeResult{{Case: lone, SlowTrials: pairing.SlowTrials{N: 20, Head: 6}, Regression: true}}},
		"INCONCLUSIVE: no regression so far; still open: the delivered rate with 200 streams": {Outcome: open, Metrics: results{p50(1, pass), rate(0.95, open)}},
		"INCONCLUSIVE: the peak RSS of the server is 25.0 % lower; still open: the median latency": {Outcome: open, Metrics: results{p50(1.05, open)},
			Shown: results{unjudged(changed(metric(lone, runrecord.PeakRSSBytes, 1e7, 0.75, pass)))}},
		"INCONCLUSIVE: no regression so far; the client was not compared": {Outcome: open, Metrics: results{p50(1, pass)},
			Reasons: about("", "the client was not compared")},
		"INCONCLUSIVE: faults in 1 trial of head, 1 of base": {Outcome: open, Faults: verdict.Faults{{Trials: 5, Head: 1, Base: 1}}},
		"CANNOT JUDGE: no records":                           {Outcome: verdict.CannotJudge, Reasons: about("", "no records")},
	} {
		if diff := cmp.Diff(want, verdicts.Of(gate.TwoArms{Verdict: &v}).Headline().Text); diff != "" {
			t.Errorf("(-want +got):\n%s", diff)
		}
	}
}

func TestTwoServersAreNamed(t *testing.T) {
	ofVersions := regexp.MustCompile(`\b(base|head|regression)\b`)
	mixed := results{metric(lone, runrecord.P50, 1e5, 1.5, verdict.Fail), changed(metric(lone, runrecord.PeakRSSBytes, 1e7, 0.75, verdict.Pass))}
	equal := results{metric(lone, runrecord.P50, 1e5, 1, verdict.Pass)}
	for _, tt := range []struct {
		outcome verdict.Outcome
		metrics results
		systems bool
		want    string
	}{
		{verdict.Fail, mixed, true, "redis against nats: the median latency is 50.0 % higher, but the peak RSS of the server is 25.0 % lower"},
		{verdict.Fail, mixed, false, "FAIL: redis against nats: the median latency is 50.0 % higher"},
		{verdict.Pass, equal, true, "redis against nats: no significant difference"},
		{verdict.Pass, equal, false, "PASS: redis against nats: no change found; the figures are at most 3 % worse"},
		{verdict.Fail, equal, true, "FAIL: redis against nats: redis has too many dropped pairs"},
		{verdict.Inconclusive, equal, true, "INCONCLUSIVE: redis against nats: no difference so far; redis has too many dropped pairs"},
		{verdict.CannotJudge, equal, true, "CANNOT JUDGE: redis against nats: redis has too many dropped pairs"},
	} {
		v := &verdict.Verdict{Outcome: tt.outcome, FailMargin: 0.05, Metrics: tt.metrics, Reasons: about("", "%s has too many dropped pairs", verdict.HeadSide)}
		d := verdicts.Of(gate.TwoArms{Verdict: v, Sides: contrast.Sides{Base: "nats", Head: "redis"}, SystemsDiffer: tt.systems})
		if diff := cmp.Diff(tt.want, d.Headline().Text); diff != "" {
			t.Errorf("(-want +got):\n%s", diff)
		}
		text := displaytest.At(t, 80, func() string { return d.Text(true) })
		if ofVersions.MatchString(text+d.Markdown()) || !strings.Contains(text, "← favours redis") || !strings.Contains(text, "nats -> redis") {
			t.Errorf("want the names, and no word about versions:\n%s", text)
		}
	}
}

// The screen has room only for the rates, in which head leads.
func TestManyLoadsOfTwoSystemsHideNoLoss(t *testing.T) {
	v := &verdict.Verdict{Outcome: verdict.Fail, FailMargin: 0.05}
	for _, c := range numbered(12, "payload=%d batch=64") {
		v.Metrics = append(v.Metrics, changed(metric(c, runrecord.DeliveredBytesPerSec, 1e8, 2, verdict.Pass)), metric(c, runrecord.PeakRSSBytes, 1e7, 2, verdict.Fail))
	}
	text := verdicts.Of(gate.TwoArms{Verdict: v, Sides: contrast.Sides{Base: "nats", Head: "felix"}, SystemsDiffer: true}).Text(false)
	wantAll(t, text, "better     delivered in 12 loads\n", "worse      RSS in 12 loads\n", "but the peak RSS of the server is 100 % higher")
}

func wantAll(t *testing.T, text string, wants ...string) {
	t.Helper()
	for _, want := range wants {
		if !strings.Contains(text, want) && !strings.Contains(strings.Join(strings.Fields(text), " "), want) {
			t.Errorf("no %q in:\n%s", want, text)
		}
	}
}

func TestSampledIsNotProved(t *testing.T) {
	stalls := sampled(metric("rate=1000", runrecord.Stalls, 0, 1, verdict.Pass))
	stalls.Denominator, stalls.FailMargin, stalls.PassMargin = 200e6, 1, 2
	d := verdicts.Of(gate.TwoArms{Verdict: &verdict.Verdict{
		Outcome: verdict.Pass, Pairs: 6, Covered: []string{"latency"}, ServerCPUs: []int{1, 4},
		Metrics:   results{metric(lone, runrecord.P50, 1e5, 1, verdict.Pass), sampled(metric(lone, runrecord.P99, 1e5, 1.15, verdict.Pass))},
		Unwatched: []verdict.Unwatched{{Case: lone, Metric: runrecord.P999}, {Case: streams, Metric: runrecord.P999}},
		Scouts: []verdict.Scout{
			{Name: "scout=wide", Case: streams, State: verdict.ScoutClear, Unseen: []runrecord.Metric{runrecord.P50},
				Metrics: results{sampled(metric(streams, runrecord.ServerCPUPerMessage, 1e5, 1.15, verdict.Pass))}},
			{Name: "scout=large", State: verdict.ScoutLeftOut, Why: "base refuses it"},
			{Name: "long", Case: "rate=1000", State: verdict.ScoutClear, Pairs: 1, Lasts: 4 * time.Minute, Metrics: results{stalls}},
		},
	}})
	for _, text := range []string{d.Text(false), verdicts.Comment(d).Markdown()} {
		wantAll(t, text, "- left out large: base refuses it", "2 more loads were only sampled, with no sign of a regression")
	}
	wantAll(t, d.Text(true), "proved 1 load with the server on 1 or 4 CPUs: latency", "not seen p50 of wide", "most pairs lack p99.9",
		"sampled not proved, but no sign of a regression: wide, long, p99 (lone messages)", "1 pair of 4m would have suspected 300.0 ms/min more stalls")
	if got := strings.Count(d.Text(true), "  only sampled\n"); got != 3 {
		t.Errorf("%d rows are only sampled, want 3:\n%s", got, d.Text(true))
	}
}

// A metric that looked worse, or had failed, was also listed as showing no sign of a regression.
func TestOnlyClearMetricsShowNoSign(t *testing.T) {
	for _, outcome := range []verdict.Outcome{verdict.Inconclusive, verdict.Fail} {
		v := &verdict.Verdict{Outcome: outcome, Metrics: results{
			sampled(metric(lone, runrecord.SustainedBytesPerSec, 1e8, 1, verdict.Pass)),
			sampled(metric(streams, runrecord.SustainedBytesPerSec, 1e8, 0.7, outcome)),
		}}
		wantAll(t, verdicts.Of(gate.TwoArms{Verdict: v}).Text(true), "no sign of a regression: sustained (lone messages)\n")
	}
}

func TestWaiversMayNotBeEnough(t *testing.T) {
	for other, want := range map[verdict.Outcome]bool{verdict.Pass: false, verdict.Inconclusive: true} {
		v := &verdict.Verdict{Outcome: verdict.Fail, Metrics: results{
			metric(lone, runrecord.P50, 1e5, 2, verdict.Fail), metric(streams, runrecord.DeliveredBytesPerSec, 1e8, 1, other),
		}}
		text := verdicts.Of(gate.TwoArms{Verdict: v, Proposed: []verdict.Waiver{{Metric: runrecord.P50, Ceiling: 1.1}}}).Text(true)
		if got := strings.Contains(text, "# may not be enough: 1 load is still open"); got != want || !strings.Contains(text, "to accept  waivers: [") {
			t.Errorf("the other load is %s:\n%s", other, text)
		}
	}
}

func TestScreenTellsWhatAUserFeels(t *testing.T) {
	const pass, fail = verdict.Pass, verdict.Fail
	rate := func(load string, ratio float64, o verdict.Outcome) verdict.MetricResult {
		m := metric(load, runrecord.DeliveredBytesPerSec, 1e8, ratio, o)
		m.Main = true
		return m
	}
	sustained := func(ratio float64, o verdict.Outcome) verdict.MetricResult {
		return metric(streams, runrecord.SustainedBytesPerSec, 1e8, ratio, o)
	}
	allocated := metric(streams, runrecord.AllocBytesPerDelivery, 100, 3, fail)
	unproved := rate(streams, 1.167, pass)
	unproved.Significant = false
	for _, tt := range []struct {
		v        verdict.Verdict
		headline string
		figures  []string // of the table
	}{
		{verdict.Verdict{Outcome: fail, Metrics: results{changed(rate(streams, 0.943, pass)), allocated}},
			"FAIL: the allocation per delivery is 200 % higher, where the delivered rate is 5.7 % lower", []string{"allocated", "delivered"}},
		{verdict.Verdict{Outcome: fail, Metrics: results{rate(streams, 1.0001, pass), allocated}},
			"FAIL: the allocation per delivery is 200 % higher, where the delivered rate looks the same", []string{"allocated", "delivered"}},
		{verdict.Verdict{Outcome: fail, Metrics: results{allocated, rate(streams, 0.7, fail), sustained(0.7, fail)}},
			"FAIL: the delivered rate is 30.0 % lower; 1 more figure fails", []string{"allocated", "delivered"}},
		{verdict.Verdict{Outcome: fail, Metrics: results{rate(streams, 1, pass), sustained(0.7, fail)}},
			"FAIL: the sustained rate is 30.0 % lower", []string{"sustained", "delivered"}},
		{verdict.Verdict{Outcome: pass, Metrics: results{changed(rate(streams, 1.2, pass)), changed(sustained(1.3, pass))}},
			"PASS: the delivered rate is 20.0 % higher", []string{"delivered"}},
		{verdict.Verdict{Outcome: pass, Metrics: results{
			changed(rate(streams, 1.35, pass)), changed(metric(streams, runrecord.PeakRSSBytes, 1e8, 1.24, pass)), rate(lone, 1, pass)}},
			"PASS: the delivered rate is 35.0 % higher with 200 streams, but the peak RSS of the server is 24.0 % higher",
			[]string{"delivered", "RSS", "delivered"}},
		{verdict.Verdict{Outcome: pass, Metrics: results{unproved}, UnprovedGain: &unproved},
			"PASS: the delivered rate looks 16.7 % higher, which --within 5% would settle", []string{"delivered"}},
		{verdict.Verdict{Outcome: pass, Metrics: results{changed(rate(lone, 1.06, pass))},
			Scouts: []verdict.Scout{{Case: streams, State: verdict.ScoutClear, Metrics: results{sampled(changed(rate(streams, 1.4, pass)))}}}},
			"PASS: the delivered rate is 40.0 % higher with 200 streams", []string{"delivered", "delivered"}},
	} {
		d := verdicts.Of(gate.TwoArms{Verdict: &tt.v})
		var figures []string
		for _, b := range d {
			if table, ok := b.(doc.Table); ok {
				figures = phrase.Each(table.Rows, func(row []string) string { return row[1] })
			}
		}
		if diff := cmp.Diff(append([]string{tt.headline}, tt.figures...), append([]string{d.Headline().Text}, figures...)); diff != "" {
			t.Errorf("(-want +got):\n%s", diff)
		}
	}
}

func TestWaiversStayOffTheScreen(t *testing.T) {
	v := &verdict.Verdict{Outcome: verdict.Fail, Metrics: results{metric(lone, runrecord.P50, 1e5, 2, verdict.Fail)}}
	d := verdicts.Of(gate.TwoArms{Verdict: v, Proposed: []verdict.Waiver{{Metric: runrecord.P50, Ceiling: 1.1}}})
	has := func(text string) [2]bool {
		return [2]bool{strings.Contains(text, "--accept"), strings.Contains(text, "ceiling")}
	}
	got := [][2]bool{has(d.Text(false)), has(d.Text(true)), has(verdicts.Comment(d).Markdown())}
	if diff := cmp.Diff([][2]bool{{true, false}, {false, true}, {false, true}}, got); diff != "" {
		t.Errorf("the flag and the waivers on a screen, with -v and in a comment (-want +got):\n%s", diff)
	}
}
