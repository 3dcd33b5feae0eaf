package validity

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/latencydemo/internal/measure"
)

func TestBacklogAtTheCapNamesTheCap(t *testing.T) {
	tr := &judgement{Plan: resolved(t, workload.Case{Batch: 64, Publishers: 8, PubConns: 4, PubStreamsPerConn: 2, Sharding: workload.ShardingRR})}
	r := &runrecord.Record{Rates: runrecord.Rates{RunBytes: 96e6, PeakBacklogBytes: 80e6, WindowNs: 3e9}}
	tr.Sizes.MaxDeliveries = workload.DefaultMaxDeliveries
	tr.judgeSize(r, tr.Sizing(nil), workload.DefaultMaxDeliveries, false)
	if len(tr.verdict.Findings.Reasons().Texts()) != 1 || !strings.HasSuffix(tr.verdict.Findings.Reasons().Texts()[0], "after 3000000 deliveries: raise --max-deliveries") {
		t.Errorf("reasons %q, want one that names the cap", tr.verdict.Findings.Reasons().Texts())
	}
}

func TestClimbDuringTheMeasurement(t *testing.T) {
	for want, rates := range map[string][]float64{
		"from 25.0 to 33.0 MB/s": {25e6, 27e6, 26e6, 28e6, 27e6, 30e6, 31e6, 30e6, 34e6, 33e6},
		"":                       {5e6, 30e6, 26e6, 31e6, 27e6, 30e6, 26e6, 30e6, 28e6, 29e6}, // the first deliveries take a while
	} {
		flow := measure.Flow{{}}
		for i, rate := range rates {
			flow = append(flow, measure.FlowPoint{At: flow[i].At + time.Second, Delivered: flow[i].Delivered + int64(rate)})
		}
		x := &judgement{Plan: resolved(t, workload.Case{Batch: 64})}
		x.judgeFlow(flow, 10*time.Second)
		if got := strings.Join(x.verdict.Findings.Warnings().Texts(), ""); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%v: warning %q, want %q", rates, got, want)
		}
	}
}

func TestUndersizedRunDoesNotBlameTheServer(t *testing.T) {
	tr := &judgement{Plan: resolved(t, workload.Case{Batch: 64, Payload: 1024})}
	r := &runrecord.Record{Rates: runrecord.Rates{RunBytes: 2e6, PeakBacklogBytes: 2e6, WindowNs: 1e7}}
	tr.Sizes.Total = 2000
	tr.judgeSize(r, tr.Sizing(nil), 2000, false)
	if hint := tr.verdict.Findings.First(finding.CodeUndersized).Hint; !strings.Contains(hint, "--total 270000;") {
		t.Errorf("hint %q, want a total of four windows", hint)
	}
	if r.SetFindings(tr.verdict.Findings); r.HasFault() || !r.Has(finding.CodeUndersized) {
		t.Errorf("reasons %q, want only that the run is undersized", r.Reasons)
	}
}

// The shortest case of investigate/length was a FAULT of the server.
func TestAllowedUndersizedRunIsOnlyAWarning(t *testing.T) {
	j := &judgement{Plan: resolved(t, workload.Case{Batch: 64, Payload: 4096})}
	r := &runrecord.Record{Rates: runrecord.Rates{RunBytes: 33e6, PeakBacklogBytes: 12e6, WindowNs: 14e7}}
	j.Sizes.Total, j.Sizes.AllowUndersized = 8192, true
	j.judgeSize(r, j.Sizing(nil), 8192, false)
	if r.SetFindings(j.verdict.Findings); len(r.Reasons) > 0 || len(r.Warnings) != 1 {
		t.Errorf("reasons %q and warnings %q, want only the warning that it is undersized", r.Reasons, r.Warnings)
	}
}

// A user who wanted 1000 messages was told only to send a million.
func TestUndersizedRunNamesTheLoadsForFewMessages(t *testing.T) {
	loads := regexp.MustCompile(`--rate|--burst \d+`)
	for acks, want := range map[workload.Acks][]string{
		workload.AcksNone:     {"--rate", "--burst 1000"},
		workload.AcksPerBatch: {"--rate"}, // a burst has no acks
	} {
		j := &judgement{Plan: resolved(t, workload.Case{Batch: 64, Payload: 1024, Acks: acks})}
		j.Sizes.Total = 1000
		j.judgeSize(&runrecord.Record{Rates: runrecord.Rates{RunBytes: 1e6, WindowNs: 1e7}}, j.Sizing(nil), 1000, false)
		if diff := cmp.Diff(want, loads.FindAllString(j.verdict.Findings.First(finding.CodeUndersized).Hint, -1)); diff != "" {
			t.Errorf("acks %s (-want +got):\n%s", acks, diff)
		}
	}
}
