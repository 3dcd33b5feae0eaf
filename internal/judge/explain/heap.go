package explain

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"felix/internal/judge/stat"
	"felix/internal/machine/cputime"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
)

// ProfileKinds returns the value of --pprof that an explanation needs. Sampling the heap makes allocations slower.
func ProfileKinds(memoryChanged bool) string {
	if memoryChanged {
		return "cpu,block,heap"
	}
	return "cpu,block"
}

// MemoryChanged reports whether the comparison has found a change in memory.
func (s *Sessions) MemoryChanged() bool { return slices.ContainsFunc(s.changedResults(), isOfMemory) }

// Site is the function whose allocations account for a change in memory.
type Site struct {
	Metric   runrecord.Metric `json:"metric"` // the result that has changed
	Function string           `json:"function"`
	Line     string           `json:"line"`

	// These are empty if only CPU profiles show the site.
	Value HeapValue `json:"value,omitempty"` // of Base and Head
	Base  float64   `json:"base,omitempty"`
	Head  float64   `json:"head,omitempty"`
	Share float64   `json:"share,omitempty"` // its part of the change of all functions together

	Change float64 `json:"-"` // of Metric
	File   string  `json:"-"` // a profile of the side that has more
}

// MemoryEffects returns the changes in memory whose site is looked for: the leading effect if it is one, and the allocations that
// have changed with it. Memory that is held beside another change may only be that of full queues.
func (c *Case) MemoryEffects() (effects []*Effect) {
	leading := c.LeadingEffect()
	if leading == nil {
		return nil
	}
	if leading.OfMemory() && !leading.OfSoak() {
		effects = append(effects, leading)
	}
	for i := range c.Effects {
		if e := &c.Effects[i]; e != leading && e.Established && e.OfAllocations() && e.LooksWorse() == leading.LooksWorse() {
			effects = append(effects, e)
		}
	}
	return effects
}

// HeapValue is a value of a heap profile, as pprof calls it.
type HeapValue string

const (
	InUseSpace   HeapValue = "inuse_space"   // bytes at the end of a trial
	AllocSpace   HeapValue = "alloc_space"   // bytes for each delivery, with those of the warm-up
	AllocObjects HeapValue = "alloc_objects" // likewise, allocations
)

// HeapValue returns the value that belongs to a metric of memory.
func (e *Effect) HeapValue() HeapValue {
	switch e.Metric {
	case runrecord.AllocBytesPerDelivery, runrecord.ClientAllocBytesPerDelivery:
		return AllocSpace
	case runrecord.AllocsPerDelivery:
		return AllocObjects
	}
	return InUseSpace
}

// OfAllocations reports whether the metric is what is allocated for each delivery.
func (e *Effect) OfAllocations() bool { return e.HeapValue() != InUseSpace }

// of returns the value of a function in a profile, and its line.
func (v HeapValue) of(function string, p *Profile) (value float64, line string) {
	allocated, live := optional.OrZero(p.Heap.Allocated[function]), optional.OrZero(p.Heap.Live[function])
	switch v {
	case AllocSpace:
		return allocated.Bytes / p.Deliveries, allocated.Line
	case AllocObjects:
		return float64(allocated.Objects) / p.Deliveries, allocated.Line
	}
	return live.Bytes, live.Line
}

// processes returns those that the metric measures.
func (e *Effect) processes() []string {
	if e.Metric.Info().OfClients {
		return append(slices.Clip(clientProcesses), "crowd")
	}
	return []string{ServerProcess}
}

// HeapFiles returns a heap profile of each side, of a process that e measures. They are "" if a side has none.
func (c *Case) HeapFiles(e *Effect) (base, head string) {
	for _, process := range e.processes() {
		if b, h := withHeap(c.baseProfiles, process), withHeap(c.headProfiles, process); len(b) > 0 && len(h) > 0 {
			return beside(b[0].File, cputime.HeapSuffix), beside(h[0].File, cputime.HeapSuffix)
		}
	}
	return "", ""
}

// HasHeapProfiles reports whether there are HeapFiles.
func (c *Case) HasHeapProfiles(e *Effect) bool {
	base, _ := c.HeapFiles(e)
	return base != ""
}

// LacksHeapProfiles reports whether memory has changed, and further trials could take the heap profiles that are missing.
func (c *Case) LacksHeapProfiles() bool {
	effects := c.MemoryEffects()
	return len(effects) > 0 && !c.OnlyServersDiffer && !c.HasHeapProfiles(effects[0])
}

func withHeap(profiles []Profile, process string) []Profile {
	return slices.DeleteFunc(slices.Clone(profiles), func(p Profile) bool { return p.Process != process || p.Heap == nil })
}

// findSite returns the site of the first of the MemoryEffects that has one, or nil.
func (c *Case) findSite() *Site {
	for _, e := range c.MemoryEffects() {
		if s := c.siteOf(e); s != nil {
			return s
		}
	}
	return nil
}

// siteOf returns the function that has most of the change, or nil.
func (c *Case) siteOf(e *Effect) *Site {
	// A function needs this share of the change. The collector lets a heap grow to twice what is in use, so that counts double.
	const leastShare, heapPerLive = 1.0 / 3, 2
	if !c.HasHeapProfiles(e) {
		return c.allocator(e)
	}
	sign, least := math.Copysign(1, float64(e.Delta)), leastShare*math.Abs(float64(e.Delta))
	if e.HeapValue() == InUseSpace {
		least /= heapPerLive
	}
	var sites []Site
	net := 0.0
	for _, process := range e.processes() {
		base, head := withHeap(c.baseProfiles, process), withHeap(c.headProfiles, process)
		if len(base) == 0 || len(head) == 0 {
			continue
		}
		for _, function := range allocators(slices.Concat(base, head)) {
			s, apart := compareSite(function, e.HeapValue(), base, head)
			if net += s.Head - s.Base; apart {
				sites = append(sites, s)
			}
		}
	}
	slices.SortStableFunc(sites, func(a, b Site) int { return cmp.Compare(sign*(b.Head-b.Base), sign*(a.Head-a.Base)) })
	for _, s := range sites {
		const renamedFrom = 1.5 // a function with so much more than the whole change has taken it over from another
		if s.Share = (s.Head - s.Base) / net; sign*(s.Head-s.Base) >= least && s.Share >= leastShare && s.Share < renamedFrom {
			s.Metric, s.Change, s.Share = e.Metric, float64(e.Delta), min(1, s.Share)
			return &s
		}
	}
	return nil
}

func allocators(profiles []Profile) (functions []string) {
	for _, p := range profiles {
		functions = slices.AppendSeq(functions, maps.Keys(p.Heap.Allocated))
	}
	slices.Sort(functions)
	return slices.Compact(functions)
}

// compareSite returns the medians of a function, and whether all profiles of one side have more than any of the other.
func compareSite(function string, v HeapValue, base, head []Profile) (s Site, apart bool) {
	s = Site{Function: function, Value: v}
	most := 0.0
	valuesIn := func(profiles []Profile) (all []float64) {
		for i := range profiles {
			value, line := v.of(function, &profiles[i])
			if all = append(all, value); value > most {
				most, s.Line, s.File = value, line, beside(profiles[i].File, cputime.HeapSuffix)
			}
		}
		return all
	}
	before, after := valuesIn(base), valuesIn(head)
	s.Base, s.Head = stat.Median(before), stat.Median(after)
	return s, slices.Min(after) > slices.Max(before) || slices.Max(after) < slices.Min(before)
}

// allocator returns the function whose CPU time for allocating has changed most in the direction of e, or nil. It stands in for
// the heap profiles if there are none.
func (c *Case) allocator(e *Effect) *Site {
	if c.Code == nil || !e.OfAllocations() {
		return nil
	}
	for _, f := range c.Code.Functions {
		if f.Purpose == cputime.Memory && f.isNewIn(e.processes()) && f.Delta*e.Delta > 0 {
			return &Site{Metric: e.Metric, Function: f.Name, Line: f.Line, Change: float64(e.Delta), File: f.File}
		}
	}
	return nil
}

// SiteIsCause reports whether the Site explains the leading effect. It does so for a time if that goes to the CPUs of its
// processes, and no function has most of it, as when the collector has the work.
func (c *Case) SiteIsCause() bool {
	if c.Site == nil || c.LeadingEffect().OfMemory() {
		return c.Site != nil
	}
	p, kind := c.Cause(), PartCPU
	if c.Site.Metric.Info().OfClients {
		kind = PartClients
	}
	return p != nil && p.Function == "" && p.Kind == kind
}
