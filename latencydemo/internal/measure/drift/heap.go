package drift

import (
	"cmp"
	"math"

	"felix/internal/machine/serverstats"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/latencydemo/driver"
)

// Heap is what a node has reported about a heap that it takes up bit by bit, as a JVM does.
type Heap struct {
	driver.Heap // at the end
	Series      serverstats.Series
}

// fullHeapBytes returns the memory up to which a rise may only be a heap that fills.
func (r *Run) fullHeapBytes() (bytes float64) {
	for _, h := range r.Heaps {
		bytes += withRuntime(cmp.Or(h.Max, math.MaxInt64))
	}
	switch {
	case bytes > 0:
		return bytes
	case r.Store.HeapBytes > 0:
		return withRuntime(r.Store.HeapBytes)
	case r.Store.FillsHeap:
		return math.Inf(1)
	}
	return 0
}

// withRuntime returns the memory of a JVM that has used all of a heap.
func withRuntime(heapBytes int64) float64 {
	const collectorsShare, codeAndStacks = 1.1, 250e6
	return collectorsShare*float64(heapBytes) + codeAndStacks
}

// judgeHeaps lets the heaps after their collections decide what the RSS cannot. One node can prove a leak, whose rise it then returns.
// They cannot bound the RSS: a leak outside the heap looks the same as pages of the heap that are touched for the first time.
func (r *Run) judgeHeaps(bins []span, g *runrecord.Growth) rise {
	calm := len(r.Heaps) > 0 && g.Memory.Doubt == runrecord.DoubtHeap
	for _, h := range r.Heaps {
		survived, leak := r.judgeHeap(bins, h.Series, func(s *serverstats.Sample) int64 { return s.SurvivedBytes })
		retained, _ := r.judgeHeap(bins, h.Series, func(s *serverstats.Sample) int64 { return s.RetainedBytes })
		if survived.Course == runrecord.CourseGrows {
			survived.Slope.Most = max(survived.Slope.Most, optional.OrZero(retained.Slope).Most, optional.OrZero(g.Memory.Slope).Most)
			if g.Memory.Doubt == runrecord.DoubtUnseen {
				survived.Doubt = runrecord.DoubtUnseen
			}
			g.Memory = survived
			return leak
		}
		calm = calm && retained.Doubt == "" && retained.Course != runrecord.CourseGrows
	}
	if calm {
		g.Memory.Doubt = runrecord.DoubtNative
	}
	return rise{}
}

// judgeHeap returns the trend of one figure of a heap. It is not judged if the collections are too few.
func (r *Run) judgeHeap(bins []span, series serverstats.Series, figure func(*serverstats.Sample) int64) (runrecord.Trend, rise) {
	points := r.curveOf(bins, func(bin span) float64 {
		lowest := math.Inf(1)
		for rest := series.After(bin.From); len(rest) > 0 && rest[0].End <= bin.To; rest = rest[1:] {
			if bytes := figure(&rest[0]); bytes != serverstats.Unknown {
				lowest = min(lowest, float64(bytes))
			}
		}
		return lowest
	})
	if doubt := r.obstacle(bins, points, false); doubt != "" {
		return runrecord.Trend{Course: runrecord.CourseNotJudged, Doubt: doubt}, rise{}
	}
	var g runrecord.Growth
	found := r.judgeWithoutStore(points, 0, &g)
	g.Memory.OfHeap = true
	return r.asFarAsSeen(g.Memory, bins, points), found
}
