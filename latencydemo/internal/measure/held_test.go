package measure

import (
	"testing"

	"felix/latencydemo/internal/measure/hist"
)

// The messages that nothing explains are under 1 % of all, but over 1 % of those that were not held.
func TestHeldMessagesKeepTheirPlaceInTheCount(t *testing.T) {
	h := hist.New()
	h.RecordN(1e6, 300)
	h.RecordN(50e6, 695)
	h.RecordN(400e6, 5)
	u := WithoutHeldAtAnyTime(h, []Held{{Count: 1000, MinExtra: 1e6, MaxLatency: 150e6}})
	if p99, most := u.ShareOf(990), u.ShareOf(1000); p99 < 0.97 || p99 > 0.99 || most != 0 {
		t.Errorf("shares %v of p99 and %v of the maximum, want 0.98 and 0", p99, most)
	}
}
