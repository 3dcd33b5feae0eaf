package asking_test

import (
	"math"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/latencydemo/driver"
)

func TestExpiryAndPausesReachTheRecord(t *testing.T) {
	type shares struct {
		Expiry, Paused, CPU float64
		Reader              string
	}
	for name, tt := range map[string]struct {
		edit func(time.Duration, *driver.SelfReport)
		want shares
	}{
		"they rise": {func(at time.Duration, r *driver.SelfReport) {
			r.Expiry, r.Paused, r.SlowReader = new(at/4), new(3*at), "a client"
		}, shares{0.25, 3, 0.5, "a client"}},
		"they rose before": {func(_ time.Duration, r *driver.SelfReport) {
			r.Expiry, r.Paused, r.SlowReader = new(time.Hour), new(time.Hour), "a client"
		}, shares{CPU: 0.5}},
		"somebody resets the statistics": {func(at time.Duration, r *driver.SelfReport) {
			if r.Expiry = new(time.Hour); at > 5*time.Second {
				r.Expiry = new(time.Duration)
			}
		}, shares{CPU: 0.5}},
	} {
		n := trial(t, 10*time.Second, 1, &node{edit: func(at time.Duration, r *driver.SelfReport) error { tt.edit(at, r); return nil }}).Nodes[0]
		share := func(ns int64) float64 { return math.Round(100*float64(ns)/float64(n.Ns)) / 100 }
		if diff := cmp.Diff(tt.want, shares{share(n.ExpiryNs), share(n.PausedNs), share(*n.CPUNs), n.SlowReader}); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}
