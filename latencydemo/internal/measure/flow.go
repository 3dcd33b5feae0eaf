package measure

import (
	"slices"
	"sort"
	"time"

	"felix/internal/judge/stat"
)

// Flow is the progress of a throughput run while its publishers send, in the order of time. The drain is no part of it.
//
// Publishes and deliveries often share the CPUs. While buffers fill, a server thus delivers less than it can keep up, and while
// they empty it delivers more. That happens at the start, but also later. So a change of the delivery rate counts only if the
// carried bytes show it too, among which a byte in a buffer counts as half. With a level backlog, the two rates are the same.
type Flow []FlowPoint

// FlowPoint is the state of a Flow at one moment.
type FlowPoint struct {
	At        time.Duration // since the first publish
	Delivered int64         // bytes so far
	Backlog   int64         // bytes
}

func (p FlowPoint) delivered() float64 { return float64(p.Delivered) }
func (p FlowPoint) carried() float64   { return float64(p.Delivered) + float64(p.Backlog)/2 }

// SteadyTolerance is the share by which the rates of a steady Flow may differ.
const SteadyTolerance = 0.10

// LevelTolerance is the share by which a level backlog may still grow. One that grows all the time gains a half.
const LevelTolerance = 0.15

// RateChange has an earlier and a later delivery rate, in bytes/s.
type RateChange struct{ From, To float64 }

// Flow returns the flow of the run, with a point for each interval.
func (m *Merged) Flow() Flow {
	f := Flow{{}}
	for _, in := range m.Intervals {
		if in.AtNs <= m.Window.LastPublishAt-m.Window.FirstPublishAt {
			f = append(f, FlowPoint{time.Duration(in.AtNs), f[len(f)-1].Delivered + int64(in.DeliveredBytes), in.BacklogBytes})
		}
	}
	return f
}

// Unsteady returns the rates of the two halves, if that of the second differs from their mean by more than the tolerance.
//
// It judges the time after the buffers have filled. But they also fill when a server slows down, so a fall counts at any time.
func (f Flow) Unsteady(tolerance float64) (RateChange, bool) {
	if len(f) <= minSteadyIntervals {
		return RateChange{}, false
	}
	rises := func(halves []float64) bool { return halves[1] > (1+tolerance)*(halves[0]+halves[1])/2 }
	falls := func(halves []float64) bool { return (1+tolerance)*halves[1] < (halves[0]+halves[1])/2 }
	if c, found := f.shows(2, falls); found {
		return c, true
	}
	if c, found := f.filled().shows(2, falls); found {
		return c, true
	}
	return f.filled().shows(2, rises)
}

// Climb returns the first and the last rate, if the rate has kept rising by more than the tolerance after the buffers had filled.
func (f Flow) Climb(tolerance float64) (RateChange, bool) {
	if len(f) <= TrendSlices {
		return RateChange{}, false
	}
	return f.filled().shows(TrendSlices, func(rates []float64) bool { return Climbs(rates, 1+tolerance) })
}

// Level reports whether the backlog has risen by at most the tolerance in the last third of f, which counts as a second at least.
// margin makes that time longer.
func (f Flow) Level(tolerance float64, margin time.Duration) bool {
	end := f[len(f)-1].At
	from := end - max(end/3, time.Second) - margin
	var peak, peakBefore int64
	for _, p := range f {
		if peak = max(peak, p.Backlog); p.At <= from {
			peakBefore = peak
		}
	}
	return from > 0 && float64(peak) <= (1+tolerance)*float64(peakBefore)
}

// filled leaves out the start, in which the backlog grew to its median. At least half of the flow remains.
func (f Flow) filled() Flow {
	const nearly = 0.9
	backlogs := make([]float64, len(f))
	for i, p := range f {
		backlogs[i] = float64(max(0, p.Backlog))
	}
	full := nearly * stat.UpperMedian(backlogs)
	return f[slices.IndexFunc(backlogs, func(bytes float64) bool { return bytes >= full }):]
}

// shows divides f into equal parts, and reports whether both their delivered and their carried rates have a pattern.
func (f Flow) shows(parts int, pattern func(rates []float64) bool) (RateChange, bool) {
	delivered := f.rates(parts, FlowPoint.delivered)
	return RateChange{delivered[0], delivered[parts-1]}, pattern(delivered) && pattern(f.rates(parts, FlowPoint.carried))
}

func (f Flow) rates(parts int, bytes func(FlowPoint) float64) []float64 {
	width := (f[len(f)-1].At - f[0].At) / time.Duration(parts)
	rates := make([]float64, parts)
	for i := range rates {
		from := f[0].At + time.Duration(i)*width
		rates[i] = (f.interpolate(from+width, bytes) - f.interpolate(from, bytes)) / width.Seconds()
	}
	return rates
}

func (f Flow) interpolate(at time.Duration, bytes func(FlowPoint) float64) float64 {
	i := max(1, sort.Search(len(f), func(i int) bool { return f[i].At >= at }))
	before, after := f[i-1], f[i]
	share := float64(at-before.At) / float64(max(1, after.At-before.At))
	return bytes(before) + share*(bytes(after)-bytes(before))
}
