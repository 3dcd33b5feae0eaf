// Package lag follows how far an open loop is behind its schedule, and tells a system that catches up from one that does not.
//
// The lag at a moment is the age of the oldest message that is due and still on its way. A stall raises it in one jump, after which
// it comes back. A rate that is too high raises it little by little, or from stall to stall. Neither shape depends on where the run
// ends, because the lag is followed until the last delivery. Nor does it matter whether the messages wait before or in the server.
package lag

import (
	"cmp"
	"slices"
	"time"

	"felix/internal/plan/workload"
	"felix/latencydemo/internal/measure"
)

// Course is the lag of one run. Its times count from the first measured publish, or from the start of a profile.
type Course struct {
	Deliveries Series // until the slowest subscriber has a message
	Publishes  Series // until the client has it

	load *workload.Case
	sent []point // all that is known of the publishers' lateness
}

// Series is a lag over time.
type Series struct {
	points    []point       // in the order of time
	lastDue   time.Duration // of any message
	loadEnd   time.Duration // the last publish
	patience  time.Duration // the idle timeout, which no stall exceeds
	burst     time.Duration // the length of the highest step of a profile
	cycle     time.Duration // that of all its steps
	shortest  time.Duration // of a growth that the intervals can show
	excessEnd time.Duration // by how much the last message took longer than the quickest
}

// point says that a message which was due at one time was still on its way at another.
type point struct {
	due, at time.Duration
	lag     time.Duration // at - due, unless evened has replaced it
}

func newPoint(due, at time.Duration) point { return point{due: due, at: at, lag: at - due} }

// The intervals of a time series get longer in a run of hours.
const finestInterval, fewestCoarseIntervals = 100 * time.Millisecond, 10

// Follow returns the course of an open loop without a ramp.
func Follow(m *measure.Merged, c *workload.Case, idleTimeout time.Duration) *Course {
	w := m.Window
	since := func(ns int64) time.Duration { return time.Duration(ns - w.FirstPublishAt) }
	empty := Series{lastDue: since(w.LastDueAt), loadEnd: since(w.LastPublishAt), patience: idleTimeout}
	course := &Course{load: c}
	if workload.Has(c, workload.CyclingRate) {
		empty.burst, empty.cycle = c.RateProfile[c.RateProfile.Highest()].Length, c.RateProfile.Cycle()
	}
	// The slowest message of a long interval may hide that the lag has come back within it.
	interval := time.Duration(m.IntervalNs())
	coarse := interval > finestInterval
	if coarse {
		empty.shortest = fewestCoarseIntervals * interval
	}
	var delivered []point
	for _, s := range slowestOfEachInterval(m, c.Batch) {
		if s.silence > 0 { // the lag before it
			delivered = append(delivered, newPoint(s.due, max(s.due, s.at-s.silence)))
		}
		if delivered = append(delivered, s.point); coarse {
			delivered = append(delivered, s.byLot)
		}
		course.sent = append(course.sent, newPoint(s.due, s.due+s.sentLate))
	}
	if last := since(w.LastDeliveryAt); last >= empty.lastDue { // otherwise the last messages are lost
		delivered = append(delivered, newPoint(empty.lastDue, last))
	}
	course.sent = append(course.sent, newPoint(empty.lastDue, empty.loadEnd))
	course.Deliveries, course.Publishes = course.series(empty, delivered), course.series(empty, course.sent)
	return course
}

// sample is the slowest delivery of an interval.
type sample struct {
	point
	sentLate time.Duration
	silence  time.Duration // the longest time without a delivery to its subscriber that ended in the interval
	byLot    point         // the lag of that subscriber at a random moment of a long interval, taken for its middle
}

func slowestOfEachInterval(m *measure.Merged, batch int) []sample {
	slowest := make([]sample, len(m.Intervals))
	for _, intervals := range m.Subscribers() {
		for i := range intervals {
			a := &intervals[i]
			if i > 0 && isStraggler(a, &intervals[i-1], batch) || a.MaxNs < int64(slowest[a.Index].lag) {
				continue
			}
			due := time.Duration(a.Slowest.DueNs)
			if a.Slowest.LatencyNs == 0 { // too quick for its moment to be kept, so take the earliest that it can have
				due = time.Duration(a.StartNs - a.MaxNs)
			}
			at := due + max(1, time.Duration(a.MaxNs))
			middle := time.Duration(min((a.StartNs+a.EndNs)/2, m.Window.LastDueAt-m.Window.FirstPublishAt))
			slowest[a.Index] = sample{
				point: newPoint(due, at), sentLate: time.Duration(a.Slowest.SentLateNs), silence: time.Duration(a.SilenceNs),
				byLot: newPoint(middle-time.Duration(max(0, a.SampleMaxNs-a.SampleSilenceNs)), middle),
			}
		}
	}
	return slices.DeleteFunc(slowest, func(s sample) bool { return s.lag == 0 })
}

// isStraggler reports whether a single batch was far slower than the messages that kept coming before and beside it, as one that is
// sent again. It tells nothing about a queue.
func isStraggler(a, before *measure.Arrivals, batch int) bool {
	half := a.Slowest.LatencyNs / 2
	return before.MaxNs < half && a.SilenceNs < half && a.Above(half) <= int64(batch)
}

// series fills s with those of the points that were the oldest message of their moment.
func (c *Course) series(s Series, points []point) Series {
	points = slices.Clone(points)
	slices.SortStableFunc(points, func(a, b point) int { return cmp.Compare(a.at, b.at) })
	for _, p := range slices.Backward(points) {
		if n := len(s.points); n == 0 || p.due <= s.points[n-1].due {
			s.points = append(s.points, p)
		}
	}
	if len(s.points) == 0 {
		return s
	}
	slices.Reverse(s.points)
	first, last, usual := s.points[0], s.points[len(s.points)-1], lowest(s.points)
	if first.lag > usual+MinGrowth && last.lag < usual+level { // the run has ended in its recovery from a stall at the start
		usual = 0
	}
	s.excessEnd = last.at - max(s.lastDue, last.due) - usual
	if workload.Has(c.load, workload.CyclingRate) {
		c.even(s.points, usual)
	}
	return s
}

// even replaces each lag by the part of it that the system would also have at the profile's mean rate. A system that works off its
// queue at that rate or faster has caught up when the same step comes again, however high the step is. A slower one carries a
// backlog from cycle to cycle, and shows that in the first.
func (c *Course) even(points []point, usual time.Duration) {
	points[0].lag -= usual
	for i := 1; i < len(points); i++ {
		before, p := points[i-1], &points[i]
		messages := c.load.OfferedBetween(before.due, p.due)
		atMeanRate := time.Duration(messages / c.load.Rate * float64(time.Second))
		p.lag = max(0, min(before.lag+p.at-before.at-atMeanRate, p.lag-usual))
	}
}
