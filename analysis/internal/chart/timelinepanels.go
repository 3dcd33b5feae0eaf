package chart

import (
	"math"

	"felix/internal/optional"
)

// This file converts the intervals and connection samples of a Timeline into panels. The x of every
// point is in seconds since the end of the warm-up.

const nsPerSecond = 1e9

// allPanels returns every panel, from top to bottom, including empty and constant ones.
func (f *Timeline) allPanels() []Panel {
	return append(f.intervalPanels(), f.connPanels()...)
}

// intervalPanels returns the panels of rate, latency and backlog, with a point in the middle of each
// interval.
func (f *Timeline) intervalPanels() []Panel {
	delivered := PanelLine{Name: "delivered (all subscribers)"}
	published := PanelLine{Name: "published"}
	p99 := PanelLine{Name: "p99"}
	p50 := PanelLine{Name: "p50"}
	backlog := PanelLine{area: true}

	var startNs int64
	for _, interval := range f.Intervals {
		endNs := interval.AtNs
		seconds := float64(endNs-startNs) / nsPerSecond
		middle := float64(startNs+endNs) / (2 * nsPerSecond)
		delivered.add(middle, f.rate(interval.Delivered, interval.DeliveredBytes, seconds))
		published.add(middle, f.rate(interval.Published, interval.PublishedBytes, seconds))
		p99.add(middle, optional.OrNaN(interval.P99Ns))
		p50.add(middle, optional.OrNaN(interval.P50Ns))
		backlog.add(middle, optional.OrNaN(interval.BacklogBytes))
		startNs = endNs
	}
	return []Panel{
		{Name: "rate", Unit: f.Unit, Lines: []PanelLine{delivered, published}},
		{Name: f.Shape.quantity(), Unit: Nanoseconds, Log: true, Lines: []PanelLine{p99, p50}},
		{Name: "backlog of the slowest subscriber", Unit: Bytes, Lines: []PanelLine{backlog}},
	}
}

// rate returns messages or bytes per second, depending on f.Unit, or NaN if seconds is not positive.
func (f *Timeline) rate(messages, bytes int64, seconds float64) float64 {
	switch {
	case seconds <= 0:
		return math.NaN()
	case f.Unit == MsgsPerSec:
		return float64(messages) / seconds
	}
	return float64(bytes) / seconds
}

// connPanels returns the panels of the busiest connection, with a point at each sample.
func (f *Timeline) connPanels() []Panel {
	var cwnd, mtu PanelLine
	smoothedRTT := PanelLine{Name: "smoothed"}
	minRTT := PanelLine{Name: "minimum"}
	for _, s := range f.Samples {
		at := f.secondsOf(s)
		cwnd.add(at, float64(s.CwndBytes))
		smoothedRTT.add(at, float64(s.RTTSmoothedNs))
		minRTT.add(at, float64(s.RTTMinNs))
		mtu.add(at, optional.OrNaN(s.MTUBytes))
	}
	return []Panel{
		{Name: "congestion window", Unit: Bytes, Lines: []PanelLine{cwnd}},
		{Name: "round trip", Unit: Nanoseconds, Log: true, Lines: []PanelLine{smoothedRTT, minRTT}},
		{Name: "MTU", Unit: Bytes, Steps: true, zoomed: true, Lines: []PanelLine{mtu}},
		{Name: "packets lost between samples", Unit: Count, Steps: true, Lines: []PanelLine{f.lossLine()}},
	}
}

// lossLine returns a step from each sample to the next, as high as the number of packets lost between
// the two.
func (f *Timeline) lossLine() PanelLine {
	line := PanelLine{area: true}
	for i := 1; i < len(f.Samples); i++ {
		from, to := f.Samples[i-1], f.Samples[i]
		lost := float64(to.PacketsLost - from.PacketsLost)
		line.add(f.secondsOf(from), lost)
		if i == len(f.Samples)-1 { // the last step has no successor that would end it
			line.add(f.secondsOf(to), lost)
		}
	}
	return line
}

// secondsOf returns the time of a sample since the end of the warm-up.
func (f *Timeline) secondsOf(s ConnSample) float64 { return s.At.Sub(f.Samples[0].At).Seconds() }

func (l *PanelLine) add(x, y float64) { l.Points = append(l.Points, [2]float64{x, y}) }
