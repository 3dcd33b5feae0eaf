package suspect_test

import (
	"strings"
	"testing"

	"felix/internal/judge/suspect"
	"felix/internal/plan/grid"
	"felix/internal/record/runrecord"
	_ "felix/internal/testkit/hermetic"
)

func TestCounter(t *testing.T) {
	const queue, window = "broker.subscriber_queue_capacity=4096", "transport.stream_recv_window=64MiB"
	type record = runrecord.Record
	for name, tt := range map[string]struct {
		change string
		edit   func(*record) // of the second of two trials
		want   string
	}{
		"an idle queue":              {queue, func(*record) {}, "used at most 3 places of 512 places"},
		"a queue that was full once": {queue, func(r *record) { *r.Checkpoints[0].HighWater = 512 }, ""},
		"a queue that has blocked":   {queue, func(r *record) { r.Checkpoints[0].BlockedNs = new(int64(1)) }, ""},
		"a queue that has dropped":   {queue, func(r *record) { r.Checkpoints[0].Dropped = new(int64(1)) }, ""},
		"a queue that is not seen":   {queue, func(r *record) { r.Checkpoints = nil }, ""},
		"a queue that would be full": {"broker.subscriber_queue_capacity=2", func(*record) {}, ""},
		"an idle window":             {window, func(*record) {}, "blocked none of 200 packets"},
		"a window that has blocked":  {window, func(r *record) { r.Conns[0].Held.StreamDataBlocked = 1 }, ""},
		"a trial without --diagnose": {window, func(r *record) { r.Conns[0].Held = nil }, "blocked none of 100 packets"},
		"a smaller window":           {"transport.stream_recv_window=1MiB", func(*record) {}, ""},
		"a change without a counter": {queue + " procs=2", func(*record) {}, ""},
	} {
		trial := func() *record {
			return &record{
				Checkpoints: []runrecord.Checkpoint{{Number: 5, HighWater: new(int64(3)), BoundItems: new(int64(512))}},
				Conns:       []runrecord.Conn{{Peer: new("b"), PacketsSent: 100, Held: &runrecord.Held{}}},
				Config:      runrecord.Config{Transport: map[string]runrecord.Setting{"stream_recv_window": {Value: float64(16 << 20)}}},
			}
		}
		trials := []*record{trial(), trial()}
		tt.edit(trials[1])
		if got := suspect.Counter(grid.Suspect{Change: strings.Fields(tt.change)}, trials); got != tt.want {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}
