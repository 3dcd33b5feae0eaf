package engine

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
	"felix/internal/session"
	_ "felix/internal/testkit/hermetic"
)

func TestScoutsOfARunningServerOutlastItsBuffers(t *testing.T) {
	const short = 400 * time.Millisecond
	for _, tt := range []struct {
		why            string
		scout          bool
		load           workload.Load
		duration, want time.Duration
	}{
		{"a saturating scout", true, workload.LoadSaturate, short, 2 * time.Second},
		{"one that is long enough", true, workload.LoadSaturate, time.Minute, time.Minute},
		{"one that ends by its size", true, workload.LoadSaturate, 0, 0},
		{"one at a fixed rate", true, workload.LoadOpen, short, short},
		{"no scout", false, workload.LoadSaturate, short, short},
	} {
		c := workload.PlannedCase{Scout: tt.scout, Case: workload.Case{Load: tt.load}, Sizes: workload.Sizes{Duration: tt.duration}}
		if diff := cmp.Diff(tt.want, LengthenScouts([]workload.PlannedCase{c})[0].Sizes.Duration); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.why, diff)
		}
	}
}

func TestProgressNamesACaseBriefly(t *testing.T) {
	const fromFlags = "system=nats payload=90 batch=1 fanout=1 load=open rate=300 arrival=constant acks=none"
	for _, tt := range []struct {
		names []string
		want  string
	}{
		{[]string{"ci-crowded"}, "ci-crowded"},
		{[]string{fromFlags}, "the case"},
		{[]string{fromFlags, "ci-crowded"}, fromFlags},
	} {
		cases := &grid.Grid{}
		for _, name := range tt.names {
			cases.Cells = append(cases.Cells, workload.PlannedCase{Name: name})
		}
		if diff := cmp.Diff(tt.want, Arms{{Arm: session.Arm{Grid: cases}}}.briefCaseName(0)); diff != "" {
			t.Errorf("%q (-want +got):\n%s", tt.names, diff)
		}
	}
}
