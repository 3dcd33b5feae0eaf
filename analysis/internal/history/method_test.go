package history

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/analysis/internal/compare"
	"felix/internal/judge/bycase"
	"felix/internal/judge/evidence"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/testkit/casetest"
)

func TestTailOfAnOlderBenchIsASeriesOfItsOwn(t *testing.T) {
	type results map[string]string
	const same = "no change found"
	old, today, slower := strings.Repeat("o", 12), strings.Repeat("n", 12), strings.Repeat("s", 12)
	watch := strings.Repeat("w", 12)
	for _, tt := range []struct {
		sessions string // by the old bench, by one with a busy watch, by the new one, or by the new one with a slower tail
		verdict  evidence.Outcome
		want     results
	}{
		{old, evidence.Pass, results{"p50": same, "p99": same}},
		{old + today, evidence.Pass, results{"p50": same, "old p99": same + ", ended", "p99": same}},
		{watch + today, evidence.Pass, results{"p50": same, "old p99": same + ", ended", "p99": same}},
		{old + watch, evidence.Pass, results{"p50": same, "old p99": same + ", ended", "p99": same}},
		{today + old + today, evidence.Pass, results{"p50": same, "old p99": same + ", ended", "p99": same}},
		{old + "nnnn", evidence.Inconclusive, results{"p50": same, "old p99": same + ", ended", "p99": "too few sessions"}},
		{old + today + slower, evidence.Fail, results{"p50": same, "old p99": same + ", ended", "p99": "regression"}},
	} {
		var all []compare.Side
		for _, letter := range tt.sessions {
			r, method := casetest.Latency(workload.Case{Payload: 256, Rate: 1000}, 200), runrecord.CurrentMethod
			switch letter {
			case 'o':
				method = runrecord.MethodGreedyLoops
			case 'w':
				method = runrecord.MethodYieldingLoops
				*r.Latency.EndToEnd.P99Ns *= 2
			case 's':
				*r.Latency.EndToEnd.P99Ns *= 2
			}
			casetest.WithLoops(r, method)
			all = append(all, compare.Side{Session: &store.Session{}, Cells: bycase.Group([]*runrecord.Record{r})})
		}
		report, got := Build(all, Options{Level: DefaultLevel, FailOn: 0.1}), results{}
		for _, s := range report.Series {
			if columns := s.columns(); s.Metric == runrecord.P50 || s.Metric == runrecord.P99 {
				got[s.Label()] = columns[len(columns)-1]
			}
		}
		if diff := cmp.Diff(tt.want, got); diff != "" || report.Verdict() != tt.verdict {
			t.Errorf("%s: %q, want %q (-want +got):\n%s", tt.sessions, report.Verdict(), tt.verdict, diff)
		}
	}
}

func TestReportedMemoryIsASeriesOfItsOwn(t *testing.T) {
	const sessions = 24
	var all []compare.Side
	for i := range sessions {
		r := casetest.Latency(workload.Case{Payload: 256, Rate: 1000, Topology: workload.TopologyExternal}, 200)
		r.Processes = []runrecord.Process{{Name: "broker", MaxRSSBytes: new(int64(100e6))}}
		if i >= sessions/2 {
			r.Processes = []runrecord.Process{{Name: "broker", Reported: &runrecord.ReportedUsage{MaxRSSBytes: new(int64(900e6))}}}
		}
		all = append(all, compare.Side{Session: &store.Session{}, Cells: bycase.Group([]*runrecord.Record{r})})
	}
	report, got := Build(all, Options{Level: DefaultLevel, FailOn: 0.1}), map[string]int{}
	for _, s := range report.Series {
		if s.Metric == runrecord.PeakRSSBytes {
			got[s.Label()] = len(s.Points)
		}
	}
	if diff := cmp.Diff(map[string]int{"RSS": sessions / 2, "RSS (reported)": sessions / 2}, got); diff != "" || report.Verdict() == evidence.Fail {
		t.Errorf("%q (-want +got):\n%s", report.Verdict(), diff)
	}
}
