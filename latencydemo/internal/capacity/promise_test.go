package capacity

import (
	"strings"
	"testing"
	"time"

	"felix/internal/experiment/ratesearch"
	"felix/internal/record/runrecord"
	_ "felix/internal/testkit/hermetic"
)

// A full queue also fills those before it, so the last full one limits the capacity.
func TestQueueThatLimitsTheCapacity(t *testing.T) {
	r := &runrecord.Record{Rates: runrecord.Rates{WindowNs: 1e9}, Checkpoints: []runrecord.Checkpoint{
		{Number: 4, Name: "publish queue", BlockedNs: new(int64(9e8))},
		{Number: 5, Name: "subscriber queue", BlockedNs: new(int64(2e8))},
		{Number: 6, Name: "writer queue", BlockedNs: new(int64(1e6))},
	}}
	if text, number := new(promise).causeOf(r); text != "the subscriber queue (5) fills" || number != 5 {
		t.Errorf("got %q, %d; want the subscriber queue", text, number)
	}
}

func TestViolation(t *testing.T) {
	p := ratesearch.Objective{Metric: runrecord.P50, Limit: 500 * time.Millisecond}
	for _, tt := range []struct {
		name string
		edit func(*runrecord.Record)
		want string // "" if the promise is kept
	}{
		{"kept", func(*runrecord.Record) {}, ""},
		{"a lag of 1 % of the trial", func(r *runrecord.Record) { r.Rates.DrainShare = new(0.0599) }, ""},
		{"a queue grows, though the median is low", func(r *runrecord.Record) { r.Rates.DrainShare = new(0.0625) }, "falls behind: by 25"},
		{"too slow", func(r *runrecord.Record) { r.Latency.EndToEnd.P50Ns = new(int64(501e6)) }, "p50 501"},
		{"the bench was late", func(r *runrecord.Record) {
			r.Latency.EndToEnd.P50Ns = new(int64(501e6))
			r.OwnDelays = &runrecord.OwnDelays{EndToEnd: []runrecord.OwnShare{{Percentile: 50, Ns: 501e6, OwnNs: 400e6}}}
		}, "delays in the bench's process"},
		{"no median", func(r *runrecord.Record) { r.Latency.EndToEnd = nil }, "p50 unknown"},
		{"invalid", func(r *runrecord.Record) { r.Valid, r.Reasons = false, []string{"a", "b"} }, "a; b"},
		{"lost", func(r *runrecord.Record) { r.Counts.Lost, r.Counts.Expected = 1, 9 }, "1 of 9 deliveries lost"},
		{"a backlog is drained", func(r *runrecord.Record) { r.Backlog = &runrecord.Backlog{CatchUpNs: new(int64(1e9))} }, ""},
		{"or not", func(r *runrecord.Record) { r.Backlog = &runrecord.Backlog{} }, "the subscribers do not catch up"},
		{"refused", func(r *runrecord.Record) { r.Counts.Failed = map[string]int64{"timeout": 2} }, "2 messages refused"},
		{"the rate was missed", func(r *runrecord.Record) { r.Warnings = []string{"other", "rate-not-achieved: x"} }, "rate-not-achieved: x"},
		{"the backlog grew, and the end looks well", func(r *runrecord.Record) { r.Warnings = []string{"rate-not-sustained: x"} }, "rate-not-sustained: x"},
		{"the bench was too slow", func(r *runrecord.Record) { r.Warnings = []string{"generator-bound: x"} }, "generator-bound: x"},
	} {
		r := &runrecord.Record{Valid: true, Rates: runrecord.Rates{WindowNs: 2e9, DrainShare: new(0.05)}}
		r.Latency.EndToEnd = &runrecord.Distribution{P50Ns: new(int64(100e6))}
		tt.edit(r)
		if got := p.Violation(r); !strings.HasPrefix(got, tt.want) || (got == "") != (tt.want == "") {
			t.Errorf("%s: %q, want %q", tt.name, got, tt.want)
		}
	}
}
