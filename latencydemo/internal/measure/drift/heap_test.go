package drift_test

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/machine/serverstats"
	"felix/internal/record/runrecord"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/measure/drift"
)

// heapOf returns a minute of a heap that is collected every so many seconds.
func heapOf(every int64, survived, promoted shape) drift.Heap {
	h := drift.Heap{Heap: driver.Heap{Max: 1000 * mb}}
	for s := every; s <= 60; s += every {
		sample := serverstats.Gap((s-every)*int64(time.Second), s*int64(time.Second))
		sample.SurvivedBytes = int64(20*mb + survived(float64(s)))
		sample.RetainedBytes = sample.SurvivedBytes + int64(promoted(float64(s)))
		h.Series = append(h.Series, sample)
	}
	return h
}

func TestHeapAfterACollectionDecides(t *testing.T) {
	type result struct {
		Course runrecord.Course
		Doubt  runrecord.Doubt
		OfHeap bool
	}
	type heaps = []drift.Heap
	none, fills := flat(0), leak(100*mb)
	sound, leaking, open := heapOf(5, none, none), heapOf(5, leak(30*mb), none), result{undecided, runrecord.DoubtHeap, false}
	for name, tt := range map[string]struct {
		rss   shape
		heaps heaps
		want  result
	}{
		"it fills, or leaks outside":      {fills, heaps{sound}, result{undecided, runrecord.DoubtNative, false}},
		"it is full":                      {none, heaps{sound}, result{level, "", false}},
		"it leaks":                        {fills, heaps{leaking}, result{grows, "", true}},
		"it leaks within a level RSS":     {none, heaps{leaking}, result{grows, "", true}},
		"one node of two leaks":           {fills, heaps{sound, leaking}, result{grows, "", true}},
		"two collections":                 {fills, heaps{heapOf(25, none, none)}, open},
		"one node has had none":           {fills, heaps{sound, heapOf(100, none, none)}, open},
		"old objects that may be garbage": {fills, heaps{heapOf(5, none, leak(30*mb))}, open},
		"more than the heap has taken":    {leak(300 * mb), heaps{sound}, result{undecided, runrecord.DoubtNative, false}},
		"more than it may ever take":      {leak(2000 * mb), heaps{sound}, result{grows, "", false}},
	} {
		g, _ := world{seconds: 60, reported: true, memory: sum(flat(80*mb), tt.rss), heaps: tt.heaps}.judge()
		if diff := cmp.Diff(tt.want, result{g.Memory.Course, g.Memory.Doubt, g.Memory.OfHeap}); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

// A limit on growth holds if Slope.Most is within it.
func TestHeapHidesNoLeakOutsideIt(t *testing.T) {
	const native = 60 * mb
	for name, survived := range map[string]shape{"level heap": flat(0), "smaller leak in the heap": leak(30 * mb)} {
		g, _ := world{seconds: 60, reported: true, memory: sum(flat(80*mb), leak(native)), heaps: []drift.Heap{heapOf(5, survived, flat(0))}}.judge()
		if most := g.Memory.Slope.Most; most < 0.99*native {
			t.Errorf("%s: at most %.0f bytes a minute, but %v leak", name, most, native)
		}
	}
}
