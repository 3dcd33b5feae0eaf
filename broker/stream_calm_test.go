package broker

import (
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
)

func TestOnlyACalmFanoutGivesWay(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	const ms = time.Millisecond
	for _, tt := range []struct {
		name                  string
		messages, subscribers int
		gaps                  []time.Duration // before each publish to the stream
		others                uint64          // publishes to other streams in each gap
		interrupted           bool            // one more comes during the last fan-out
		want                  bool
	}{
		{"calm", 1, 100, []time.Duration{10 * ms, 10 * ms}, 0, false, true},
		{"beside a quiet stream", 1, 100, []time.Duration{10 * ms, 10 * ms}, 9, false, true},
		{"few subscribers", 1, offersPerTurn, []time.Duration{10 * ms, 10 * ms}, 0, false, false},
		{"a busy stream", 1, 100, []time.Duration{10 * ms, ms - 1}, 0, false, false},
		{"a flood of batches", 500, 100, []time.Duration{10 * ms, 10 * ms}, 0, false, false},
		{"a flood that has paused", 1, 100, []time.Duration{10 * ms, 0, 10 * ms}, 0, false, false},
		{"beside a busy stream", 1, 100, []time.Duration{10 * ms, 10 * ms}, 10, false, false},
		{"another publish has come", 1, 100, []time.Duration{10 * ms, 10 * ms}, 0, true, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			var w calmWatch
			var publishes atomic.Uint64
			var c calm
			for _, gap := range tt.gaps {
				time.Sleep(gap)
				publishes.Add(tt.others + 1)
				c = w.note(&publishes, tt.messages, tt.subscribers)
			}
			if tt.interrupted {
				publishes.Add(1)
			}
			if diff := cmp.Diff(tt.want, c.lasts()); diff != "" {
				t.Errorf("%s (-want +got):\n%s", tt.name, diff)
			}
		})
	}
}
