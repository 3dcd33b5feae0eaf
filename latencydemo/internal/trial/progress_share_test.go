package trial

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/runsize"
)

// A flood that seems done while it goes on has no forecast, and announces its limit of many hours.
func TestShareOfAFlood(t *testing.T) {
	unlimited := runsize.Sizing{WindowBytes: 1 << 20, MessageBytes: 4096}
	capped := unlimited
	capped.MaxDeliveries = 1000
	need := unlimited.NeedBytes()
	for name, tt := range map[string]struct {
		sizing  runsize.Sizing
		reached runsize.RunProgress
		want    float64
	}{
		"no limit of deliveries":      {unlimited, runsize.RunProgress{RunBytes: need / 2}, 0.5},
		"a backlog to outweigh":       {capped, runsize.RunProgress{RunBytes: need, PeakBacklog: need / 2}, 0.5},
		"queues to flush at the cap":  {capped, runsize.RunProgress{RunBytes: 400, Backlog: 300, PeakBacklog: 300, Deliveries: 1000}, 0.25},
		"large enough, and delivered": {capped, runsize.RunProgress{RunBytes: need, PeakBacklog: need / 8}, 1},
	} {
		tt.reached.Elapsed = time.Minute
		if diff := cmp.Diff(tt.want, throughputShareDone(tt.sizing, tt.reached)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}
