package trial

import (
	"testing"

	"felix/latencydemo/internal/trial/role"
)

// finishedByAll must add up all streams. Earlier, the backlog was what all streams had published minus what one subscriber
// had received. So --total auto did not notice that a run kept up, and went on to the limit of deliveries. Dropped
// messages had the same effect.
func TestFinishedByAllCountsEveryStream(t *testing.T) {
	sub := func(heads ...int64) (s role.SubscriberProgress) {
		for _, head := range heads {
			s.Passed += head
		}
		return s
	}
	for _, tt := range []struct {
		why    string
		subs   []role.SubscriberProgress
		fanout int
		want   int64
	}{
		{"one stream, one subscriber", []role.SubscriberProgress{sub(100)}, 1, 100},
		{"the slowest of a stream counts", []role.SubscriberProgress{sub(100), sub(70), sub(90)}, 3, 70},
		{"every stream has a slowest one", []role.SubscriberProgress{sub(100), sub(70), sub(50), sub(60)}, 2, 120},
		{"publishers of a stream add up", []role.SubscriberProgress{sub(10, 20, 30)}, 1, 60},
		{"dropped messages are done with", []role.SubscriberProgress{{Measured: 1, Passed: 100}}, 1, 100},
		{"nothing known yet", nil, 1, 0},
	} {
		if got := finishedByAll(tt.subs, tt.fanout); got != tt.want {
			t.Errorf("%s: finishedByAll = %d, want %d", tt.why, got, tt.want)
		}
	}
}
