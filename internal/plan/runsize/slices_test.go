package runsize_test

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/runsize"
	"felix/internal/plan/workload"
)

func TestCrowdsAreNeverSliced(t *testing.T) {
	for _, given := range []workload.Case{{IdleConns: 1}, {Churn: 1}, {ConnectRate: 1}, {Churn: 1, Load: workload.LoadSaturate}} {
		if c, err := given.Resolve(); err != nil || runsize.CanSlice(&c) {
			t.Errorf("%s: error %v, slices %t", c.Key(), err, runsize.CanSlice(&c))
		}
	}
}

func TestLongSlice(t *testing.T) {
	const ms = time.Millisecond
	for name, tt := range map[string]struct {
		duration     time.Duration
		thorough     bool
		warmup, want time.Duration
	}{
		"the usual one":             {0, false, 125 * ms, 200 * ms},
		"of a short trial":          {150 * ms, false, 0, 75 * ms},
		"of a long trial":           {10_000 * ms, false, 0, 1000 * ms},
		"the warm-up fills buffers": {0, true, 1500 * ms, 500 * ms},
		"after a long warm-up":      {0, true, 9000 * ms, 200 * ms},
	} {
		if diff := cmp.Diff(tt.want, runsize.LongSlice(tt.duration, tt.thorough, tt.warmup)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}
