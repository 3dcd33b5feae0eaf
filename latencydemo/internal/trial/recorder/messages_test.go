package recorder

import (
	"slices"
	"testing"

	"felix/internal/record/runrecord"
	"felix/latencydemo/internal/measure"
)

// In a run without a fault all these counts are 0, and nobody would notice if two were swapped. Here each has a value
// of its own.
func TestFaultsHaveTheirOwnCounts(t *testing.T) {
	n := func(v int64) *int64 { return &v }
	ledger := measure.Account(
		[]measure.SenderResult{{Streams: []measure.SentStream{{Offered: 25}}}},
		[]measure.ReceiverResult{{ID: "0.0", Duplicate: 9, Reordered: 10, Foreign: 11, Corrupt: 12, LateWarmup: 13}},
		measure.Reported{
			Ingress:     map[uint32]uint64{0: 1},
			Subscribers: map[string]runrecord.Dropped{"0.0": {Subscriber: n(2), Writer: n(3), Client: n(4)}},
			Discarded:   map[string]uint64{"0.0": 7},
		})
	c := countsRecord(measure.Merged{Failed: map[string]int64{"ack timeout": 5}, Refused: map[string]int64{"overloaded": 6}}, ledger)
	got := []int64{*c.Dropped.Ingress, *c.Dropped.Subscriber, *c.Dropped.Writer, *c.Dropped.Client, c.Failed["ack timeout"], c.Refused["overloaded"],
		*c.DiscardedOnClose, c.Unaccounted, c.Duplicate, c.Reordered, c.Foreign, c.Corrupt, c.LateWarmup}
	if want := []int64{1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13}; !slices.Equal(got, want) {
		t.Errorf("counts %v, want %v", got, want)
	}
	s := subscriberRecords(ledger, true)[0]
	if s.Lost != 25 || s.Duplicate != 9 || s.Unaccounted != 8 || *s.Dropped.Client != 4 {
		t.Errorf("subscriber %+v, want 25 lost, 9 duplicate, 8 unaccounted, 4 dropped by the client", s)
	}
}
