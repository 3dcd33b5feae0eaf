package table

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/bycase"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/casetest"
)

func TestCasesThatOnlyReorderShareALine(t *testing.T) {
	trial := func(payload int, lost int64) *runrecord.Record {
		return casetest.Latency(workload.Case{Payload: payload}, 100, func(r *runrecord.Record) {
			r.Counts.Reordered, r.Counts.Lost = 500, lost
		})
	}
	got := Table{Cases: bycase.Group([]*runrecord.Record{trial(64, 0), trial(128, 0), trial(512, 100)})}.allowedAnomalies()
	want := []string{
		"in valid trials of lone messages, 512 B: lost 100 of 1000 (10 %), reordered 500 of 1000 (50 %)",
		"in valid trials of 2 cases: reordered 1000 of 2000 (50 %)",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
