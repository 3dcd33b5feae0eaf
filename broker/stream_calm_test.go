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
	for _, tt := range []struct {
		name        string
		subscribers int
		gap         time.Duration // since the stream's last publish
		others      uint64        // publishes to other streams in that time
		interrupted bool          // one more comes during the fan-out
		want        bool
	}{
		{"calm", 100, 10 * time.Millisecond, 0, false, true},
		{"beside a quiet stream", 100, 10 * time.Millisecond, 9, false, true},
		{"few subscribers", offersPerTurn, time.Second, 0, false, false},
		{"a busy stream", 100, 900 * time.Microsecond, 0, false, false},
		{"beside a busy stream", 100, 10 * time.Millisecond, 10, false, false},
		{"another publish has come", 100, time.Second, 0, true, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			var w calmWatch
			var publishes atomic.Uint64
			publishes.Add(1)
			w.note(&publishes, tt.subscribers)
			time.Sleep(tt.gap)
			publishes.Add(tt.others + 1)
			c := w.note(&publishes, tt.subscribers)
			if tt.interrupted {
				publishes.Add(1)
			}
			if diff := cmp.Diff(tt.want, c.lasts()); diff != "" {
				t.Errorf("%s (-want +got):\n%s", tt.name, diff)
			}
		})
	}
}
