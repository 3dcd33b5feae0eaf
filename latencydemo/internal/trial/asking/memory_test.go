package asking_test

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/machine/serverstats"
	"felix/internal/small/optional"
	"felix/latencydemo/driver"
)

// A heap would beat the resident memory of any other server in a ranking.
func TestNodeThatTellsOnlyItsMemory(t *testing.T) {
	type figures struct {
		Peak, PeakOfNode, Sampled int64
		Doubts                    int
	}
	for heapOnly, want := range map[bool]figures{false: {memory, memory, memory, 0}, true: {Sampled: memory}} {
		r := trial(t, 5*time.Second, 1, &node{edit: func(_ time.Duration, r *driver.SelfReport) error {
			r.CPU, r.HeapOnly = nil, heapOnly
			return nil
		}})
		got := figures{optional.OrZero(r.Usage.MaxRSSBytes), r.Nodes[0].MaxRSSBytes, r.Samples[0].ServerRSSBytes, len(r.Doubts)}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("only the heap: %t (-want +got):\n%s", heapOnly, diff)
		}
	}
}

func TestHeapCountsOnlyAfterACollection(t *testing.T) {
	r := trial(t, 10*time.Second, 1, &node{edit: func(at time.Duration, r *driver.SelfReport) error {
		n := int64(at / (4 * time.Second))
		r.Heap = &driver.Heap{Collections: n, Survived: n, Retained: 10 + n}
		return nil
	}})
	var got [][2]int64
	for _, s := range r.Reports[0] {
		if s.SurvivedBytes != serverstats.Unknown {
			got = append(got, [2]int64{s.SurvivedBytes, s.RetainedBytes})
		}
	}
	if diff := cmp.Diff([][2]int64{{1, 11}, {2, 12}}, got); diff != "" || len(r.Heaps) != 1 {
		t.Errorf("%d heaps (-want +got):\n%s", len(r.Heaps), diff)
	}
}
