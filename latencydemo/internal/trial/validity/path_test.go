package validity

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/latencydemo/internal/trial/control"
	"felix/latencydemo/internal/trial/observe"
	"felix/latencydemo/internal/trial/runplan"
)

func TestFaultOnAPathExcusesOnlyWhatIsLost(t *testing.T) {
	for _, tt := range []struct {
		name    string
		counts  runrecord.Counts
		invalid bool
	}{
		{"the far end stores nothing", runrecord.Counts{Lost: 3}, false},
		{"it lacks the messages", runrecord.Counts{Lost: 3, FinalRead: &runrecord.FinalRead{}}, false},
		{"it holds them", runrecord.Counts{FinalRead: &runrecord.FinalRead{Stored: 3}}, true},
		{"it could not be read", runrecord.Counts{FinalRead: &runrecord.FinalRead{Unknown: 3}}, true},
	} {
		j := &judgement{Plan: &runplan.Plan{}, Observed: observe.Observed{Timeline: observe.Timeline{MeasureStart: 1}, Load: observe.Load{Watched: control.Watched{Fault: &control.FaultWatch{StruckAt: 2}}}}}
		j.judgePath(&runrecord.Record{Counts: tt.counts, Path: &runrecord.Path{}})
		if diff := cmp.Diff(tt.invalid, j.verdict.Findings.Has(finding.CodePathMissing)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.name, diff)
		}
	}
}
