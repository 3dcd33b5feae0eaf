package engine

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/workload"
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
