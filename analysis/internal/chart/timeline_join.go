package chart

import (
	"math"
	"slices"

	"felix/internal/record/store"
	"felix/internal/small/optional"
)

// An older run has no store.PointsFile, and its intervals have no histograms. This file joins them all the same.

// joinIntervals returns at most store.MaxPoints intervals. Their percentiles are estimates.
func joinIntervals(intervals []Interval) (points []Interval) {
	for group := range slices.Chunk(intervals, (len(intervals)-1)/store.MaxPoints+1) {
		var point Interval
		for _, in := range group {
			point.AtNs = in.AtNs // the end of an interval
			point.Published += in.Published
			point.PublishedBytes += in.PublishedBytes
			point.Delivered += in.Delivered
			point.DeliveredBytes += in.DeliveredBytes
			point.MaxNs = larger(point.MaxNs, in.MaxNs)
			point.BacklogBytes = larger(point.BacklogBytes, in.BacklogBytes)
		}
		var shapes []latencyShape
		for i := range group {
			if shape, ok := group[i].latencyShape(); ok {
				shapes = append(shapes, shape)
			}
		}
		point.P50Ns = percentileOf(shapes, 0.5)
		if slices.ContainsFunc(group, func(in Interval) bool { return in.P99Ns != nil || in.JoinedP99Ns != nil }) {
			point.P99Ns = percentileOf(shapes, 0.99)
		}
		points = append(points, point)
	}
	return points
}

// latencyShape is what an interval tells of its latencies.
type latencyShape struct{ messages, p50, p99, highest float64 }

// latencyShape returns false if i has no median.
func (i *Interval) latencyShape() (s latencyShape, ok bool) {
	s = latencyShape{float64(i.Delivered), i.percentile(i.P50Ns, i.JoinedP50Ns), i.percentile(i.P99Ns, i.JoinedP99Ns), optional.OrNaN(i.MaxNs)}
	if math.IsNaN(s.p99) {
		s.p99 = s.highest
	}
	if math.IsNaN(s.p99) || s.p99 < s.p50 {
		s.p99 = s.p50
	}
	if math.IsNaN(s.highest) {
		s.highest = s.p99
	}
	return s, s.messages > 0 && s.p50 > 0
}

// above estimates how many messages took longer than ns. Their share is exact at the percentiles, and falls by a constant factor
// for each nanosecond between them.
func (s latencyShape) above(ns float64) float64 {
	const aboveP50, aboveP99, atHighest = 0.5, 0.01, 0.001
	between := func(from, to, shareFrom, shareTo float64) float64 {
		return s.messages * shareFrom * math.Pow(shareTo/shareFrom, (ns-from)/(to-from))
	}
	switch {
	case ns < s.p50:
		return s.messages * (1 - aboveP50*math.Pow(ns/s.p50, 2))
	case ns < s.p99:
		return between(s.p50, s.p99, aboveP50, aboveP99)
	case ns < s.highest:
		return between(s.p99, s.highest, aboveP99, atHighest)
	}
	return 0
}

// percentileOf estimates the latency that a share of the messages of all shapes stay within. It returns nil without shapes.
func percentileOf(shapes []latencyShape, share float64) *int64 {
	const precision = 1.0005
	var messages, high float64
	for _, s := range shapes {
		messages, high = messages+s.messages, max(high, s.highest, s.p99)
	}
	if messages == 0 {
		return nil
	}
	for low := 1.0; high > low*precision; {
		middle, above := math.Sqrt(low*high), 0.0
		for _, s := range shapes {
			above += s.above(middle)
		}
		if above > (1-share)*messages {
			low = middle
		} else {
			high = middle
		}
	}
	return new(int64(high))
}

// larger returns the larger of two optional numbers, or nil if both are nil.
func larger(a, b *int64) *int64 {
	if a == nil || (b != nil && *b > *a) {
		return b
	}
	return a
}
