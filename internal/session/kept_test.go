package session

import (
	"encoding/json"
	"os"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/testkit/casetest"
)

func TestOnlyASearchKeepsTimeSeries(t *testing.T) {
	r := casetest.Latency(workload.Case{Payload: 64, Rate: 1000}, 100)
	r.Trial, r.Intervals = new(1), []runrecord.Interval{{Published: 3, Delivered: 2}}
	planned := workload.PlannedCase{Case: r.Case.Case}
	line, err := json.Marshal(r)
	if err != nil {
		t.Fatal(err)
	}
	for name, tt := range map[string]struct {
		atRate func(float64) workload.PlannedCase
		want   []runrecord.Interval
	}{
		"grid":   {},
		"search": {func(float64) workload.PlannedCase { return planned }, r.Intervals},
	} {
		arm := &Arm{Grid: &grid.Grid{Cells: []workload.PlannedCase{planned}}, Plans: make([]runrecord.Plan, 1), AtRate: tt.atRate}
		s := &Session{Config: &Config{Stored: &store.Session{SessionID: "session", Dir: t.TempDir()}, Arms: []*Arm{arm}, Say: func(text string) { t.Log(text) }}}
		if err := os.WriteFile(s.recordsFile(), append(line, '\n'), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := s.ReadDone(nil); err != nil {
			t.Fatal(err)
		}
		s.markDone(&endedTrial{Trial: Trial{Arm: arm}, Ending: &Ending{}}, r, 0)
		var got [][]runrecord.Interval
		for _, d := range s.Done {
			got = append(got, d.Record.Intervals)
		}
		if diff := cmp.Diff([][]runrecord.Interval{tt.want, tt.want}, got); diff != "" {
			t.Errorf("%s, resumed and new trial (-want +got):\n%s", name, diff)
		}
	}
}
