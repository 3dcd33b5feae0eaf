package measure

import (
	"math"
	"slices"
	"time"
)

// Points returns the run in at most limit intervals, for a chart. Unlike Series, it gives each the highest backlog of its time, and
// fills in the joined percentiles. If the load repeats in a short cycle, each is as near to whole cycles as can be, so that their
// figures do not beat against it.
func (m *Merged) Points(limit int, cycle time.Duration) []Interval {
	t := &m.timeline
	n := t.numIntervals()
	if n == 0 {
		return nil
	}
	size := nearWholeCycles((n-1)/limit+1, float64(cycle)/float64(m.IntervalNs()))
	var points []Interval
	var grouped timeline
	scratch := noBinCounts
	for first := 0; first < n; first += size {
		end := min(first+size, n)
		point := t.joinIntervals(first, end-1)
		point.BacklogBytes = slices.Max(t.backlog[first:end])
		var latencies packedSum
		for _, part := range t.latencies[first:end] {
			latencies.add(part, &scratch)
		}
		points = append(points, point)
		grouped.latencies, grouped.delivered = append(grouped.latencies, latencies), append(grouped.delivered, point.Delivered)
	}
	grouped.addJoinedPercentiles(points)
	return points
}

// nearWholeCycles returns the number from least to three times least that is nearest to a multiple of cycle, for its size. It
// returns least if the cycle is longer than that.
func nearWholeCycles(least int, cycle float64) int {
	const mostTimes, closeEnough = 3, 0.005
	if cycle <= 0 || cycle > float64(mostTimes*least) {
		return least
	}
	best, bestMiss := least, math.Inf(1)
	for size := least; size <= mostTimes*least && bestMiss > closeEnough; size++ {
		if miss := math.Abs(math.Remainder(float64(size), cycle)) / float64(size); miss < bestMiss {
			best, bestMiss = size, miss
		}
	}
	return best
}
