package explain_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/explain"
	"felix/internal/machine/cputime"
	"felix/internal/machine/waitfor"
	"felix/internal/record/runrecord"
	"felix/internal/show/explained"
)

// heap describes the memory of a server that delivers 1000 messages.
type heap struct {
	server
	allocated map[string]float64 // bytes for each delivery, in objects of 100
	liveMB    map[string]float64
}

func (h heap) record() *runrecord.Record {
	r, sum := h.server.record(), 0.0
	for _, n := range h.allocated {
		sum += n
	}
	r.Processes[1].AllocBytes, r.Processes[1].Allocs = new(int64(1000*sum)), new(int64(10*sum))
	return r
}

func (h heap) profiles() []explain.Profile {
	a := &cputime.Allocations{Allocated: map[string]*cputime.Site{}, Live: map[string]*cputime.Site{}}
	for name, n := range h.allocated {
		a.Allocated[name] = &cputime.Site{Bytes: 1000 * n, Objects: int64(10 * n), Line: name + ".go:7"}
		a.Live[name] = &cputime.Site{Bytes: 1e6 * h.liveMB[name], Line: name + ".go:7"}
	}
	all := h.server.profiles()
	for i := range all {
		all[i].Heap, all[i].Deliveries = a, 1000
	}
	return all
}

func TestSiteOfMemory(t *testing.T) {
	type by = map[string]float64
	type metrics = []runrecord.Metric
	const allocated, rss = runrecord.AllocBytesPerDelivery, runrecord.PeakRSSBytes
	base := heap{allocated: by{"read": 5000, "get": 100}, liveMB: by{"get": 2}}
	for _, tt := range []struct {
		name        string
		head        heap
		failed      metrics
		cause, next string
	}{
		{"no pool", heap{allocated: by{"read": 5000, "get": 4100}}, metrics{allocated},
			"the server allocates more in get (get.go:7): 100 % of the 4000 B by which the allocation per delivery rose",
			"go tool pprof -alloc_space -peek '^get$' broker.heap.pprof"},
		{"more objects", heap{allocated: by{"read": 5000, "get": 4100}}, metrics{runrecord.AllocsPerDelivery},
			"the server allocates more in get (get.go:7): 100 % of the 40 more allocations for each delivery", "-alloc_objects -peek"},
		{"beside a renamed function", heap{allocated: by{"receive": 5000, "get": 2100}}, metrics{allocated},
			"the server allocates more in get (get.go:7): 100 % of the 2000 B by which the allocation per delivery rose", "'^get$'"},
		{"a little everywhere", heap{allocated: by{"read": 6000, "get": 1100, "a": 1000, "b": 1000}}, metrics{allocated},
			"the cause is unknown: no single function in the heap profiles has much of the change", "-top -alloc_space -diff_base"},
		{"a leak", heap{server{mb: 60}, base.allocated, by{"get": 32}}, metrics{rss},
			"the server keeps more of the memory that is allocated in get (get.go:7): 2.00 MB -> 32.0 MB in use, " +
				"and the peak RSS of the server rose by 60.0 MB", "-inuse_space -peek '^get$'"},
		{"memory outside the heap", heap{server{mb: 60}, base.allocated, by{"get": 3}}, metrics{rss},
			"the cause is unknown: no single function in the heap profiles has much of the change", "-top -inuse_space"},
		{"work for the collector", heap{server{p50: 200, cpu: 90}, by{"read": 5000, "get": 4100}, nil}, metrics{runrecord.P50, allocated},
			"the server allocates more in get (get.go:7): 100 % of the 4000 B by which the allocation per delivery rose", "'^get$'"},
		{"a sleep that fills the queues", heap{server{p50: 424, waits: []wait{{"nap", waitfor.Sleep, 1000, 260}}}, by{"read": 5000, "get": 4100}, nil},
			metrics{runrecord.P50, allocated}, "the server sleeps in nap: 260 us of the 324 us by which the median latency rose", "'^nap$'"},
	} {
		all := pairs(4, base.record, tt.head.record)
		all.BaseProfiles, all.HeadProfiles, all.KnownWorse = base.profiles(), tt.head.profiles(), tt.failed
		c := &explain.Explain("base", "head", []explain.Trials{all}).Cases[0]
		if diff := cmp.Diff(tt.cause, explained.CauseSentence(c)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.name, diff)
		}
		if next := explained.NextStep(c); !strings.Contains(next, tt.next) {
			t.Errorf("%s: next step %q, want %q in it", tt.name, next, tt.next)
		}
	}
}
