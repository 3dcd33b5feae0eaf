package cputime

import (
	"cmp"
	"maps"
	"slices"

	"felix/internal/small/optional"
)

// HeapSuffix is the file name suffix of heap profiles, as in "broker.heap.pprof".
const HeapSuffix = ".heap.pprof"

// Heap is the sum of the heap profiles of one process.
type Heap struct {
	Source
	Profiles int64
	*Allocations
}

// Amount is memory in an average run, because what is in use does not add up over runs.
type Amount struct {
	Samples    int64 `json:"samples"` // of all runs
	Objects    int64 `json:"objects"` // allocated since the process began
	Bytes      int64 `json:"bytes"`   // likewise
	InUseBytes int64 `json:"in_use_bytes"`
}

func (h *Heap) amountOf(functions ...string) (sum Amount) {
	for _, name := range functions {
		sum.Samples += h.Allocated[name].Samples
		sum.Objects += h.Allocated[name].Objects
		sum.Bytes += int64(h.Allocated[name].Bytes)
		sum.InUseBytes += int64(optional.OrZero(h.Live[name]).Bytes)
	}
	return Amount{sum.Samples, sum.Objects / h.Profiles, sum.Bytes / h.Profiles, sum.InUseBytes / h.Profiles}
}

// Total returns the sum of all functions.
func (h *Heap) Total() Amount { return h.amountOf(slices.Collect(maps.Keys(h.Allocated))...) }

// TopSite is a function with much of a process's memory.
type TopSite struct {
	Source
	Function string `json:"function"`
	Line     string `json:"line"`
	Amount
}

// Top returns the n sites with the most bytes allocated, and those with a tenth of the objects or of the bytes in use. The site
// with the most bytes is first. Sites with too few samples for a rank are left out.
func (h *Heap) Top(n int) (top []TopSite) {
	const notable = 10 // one in so many
	total := h.Total()
	byBytes := func(a, b string) int {
		return cmp.Or(cmp.Compare(h.Allocated[b].Bytes, h.Allocated[a].Bytes), cmp.Compare(a, b))
	}
	for _, name := range slices.SortedFunc(maps.Keys(h.Allocated), byBytes) {
		site, amount := h.Allocated[name], h.amountOf(name)
		standsOut := notable*amount.Objects > total.Objects || notable*amount.InUseBytes > total.InUseBytes
		exact := site.Samples == site.Objects // objects far larger than the sampling period are never missed
		if (exact || site.Samples >= RankedSamples) && (len(top) < n || standsOut) {
			top = append(top, TopSite{Source: h.Source, Function: name, Line: site.Line, Amount: amount})
		}
	}
	return top
}
