package drive

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/workload"
)

func TestUsualLeadBoundsOnlyTheFormula(t *testing.T) {
	const mb = 1_000_000
	for name, tt := range map[string]struct{ usual, floor, want int64 }{
		"without one":               {0, 0, 12 * mb},
		"with one":                  {5 * mb, 0, 5 * mb},
		"a larger one adds nothing": {50 * mb, 0, 12 * mb},
		"what the search has found": {5 * mb, 8 * mb, 8 * mb},
	} {
		l := newLeadLimit(&workload.Case{Batch: 1, Payload: 4096}, 0)
		l.usual, l.floor = tt.usual, tt.floor
		l.observe(0, time.Millisecond, 6*mb) // the rate counts over half of the horizon at least
		if diff := cmp.Diff(tt.want, l.bytes); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}
