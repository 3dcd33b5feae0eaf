package chart

import (
	"math"
	"slices"
	"strings"
	"time"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"

	"felix/internal/optional"
	"felix/internal/runrecord"
)

// Timeline plots one benchmark run over time, as stacked panels with a common time axis: rates, latency, subscriber
// backlog, and the state of the busiest QUIC connection (congestion window, round-trip time, MTU, packet loss). Time 0 is
// the end of the warm-up, when measuring starts.
type Timeline struct {
	About
	Trial string // describes the run: "trial 3, valid"
	Unit  Unit   // unit of the rates: BytesPerSec, or MsgsPerSec at payload 0
	Conn  string // name of the busiest connection; "" if unknown

	Intervals []Interval   // consecutive, starting at the end of the warm-up
	Samples   []ConnSample // states of the busiest connection; the first is at the end of the warm-up
}

// Interval holds the statistics of one time slice of the run, as stored in intervals.json. It adds the backlog to the
// fields that the run's record has.
type Interval struct {
	runrecord.Interval
	BacklogBytes *int64 `json:"backlog_bytes"` // backlog of the slowest subscriber at the end of the interval
}

// ConnSample is the state of a connection at one moment, with the fields of connections.jsonl that are drawn.
type ConnSample struct {
	At            time.Time `json:"at"`
	MTUBytes      *int64    `json:"mtu_bytes"`
	CwndBytes     int64     `json:"cwnd_bytes"`
	RTTMinNs      int64     `json:"rtt_min_ns"`
	RTTSmoothedNs int64     `json:"rtt_smoothed_ns"`
	PacketsLost   int64     `json:"packets_lost"` // cumulative
}

// frame implements Figure.
func (f *Timeline) frame(width vg.Length) (frame, string) {
	var shown []Panel
	var constant, missing []string // panels that are not drawn, only mentioned in a footnote
	for _, p := range f.panels() {
		value, isConstant := p.constant()
		switch {
		case isConstant:
			constant = append(constant, p.Name+" "+p.tick(value))
		case p.hasValues():
			shown = append(shown, p)
		default:
			missing = append(missing, p.Name)
		}
	}
	if len(shown) == 0 {
		return frame{}, "no time series was recorded"
	}
	end := f.end()
	if end == 0 {
		return frame{}, "the time series covers no time"
	}
	const timeAxisHeight = 30 // below the lowest panel
	heightPerPanel := panelHeight - shortHead + headRoom(shown, width-2*margin)
	fr := frame{
		sampleSize: "n = 1 trial",
		height:     vg.Length(len(shown))*heightPerPanel + timeAxisHeight,
		draw:       func(c draw.Canvas) { drawOverTime(c, shown, end) },
	}
	fr.caveat, fr.strongCaveat = f.Shape.caveat(withTimes)
	if f.Trial != "" {
		fr.sampleSize += ": " + f.Trial
	}
	if f.Conn != "" {
		fr.notes = append(fr.notes,
			"Congestion window, round trip, MTU and loss are those of the busiest connection end, "+f.Conn+".")
	}
	fr.notes = append(fr.notes, "Time counts from the first measured message. "+
		"A gap in a line is an interval with too few samples, or none.")
	if len(constant) > 0 {
		fr.notes = append(fr.notes, "The same all the time: "+strings.Join(constant, ", ")+".")
	}
	if len(missing) > 0 {
		fr.notes = append(fr.notes, "Not recorded in this run: "+strings.Join(missing, ", ")+".")
	}
	if f.lossDecreased() {
		fr.notes = append(fr.notes, "Loss below 0: packets that were counted as lost arrived after all.")
	}
	return fr, ""
}

// panels returns every panel, including empty and constant ones.
func (f *Timeline) panels() []Panel {
	var delivered, published, p99, p50, backlog [][2]float64 // points of (seconds, value)
	var start int64
	for _, i := range f.Intervals {
		seconds := float64(i.AtNs-start) / 1e9 // AtNs is the end of the interval
		middle := float64(start+i.AtNs) / 2e9  // midpoint of the interval, in seconds
		start = i.AtNs
		delivered = append(delivered, [2]float64{middle, f.rate(i.Delivered, i.DeliveredBytes, seconds)})
		published = append(published, [2]float64{middle, f.rate(i.Published, i.PublishedBytes, seconds)})
		p99 = append(p99, [2]float64{middle, optional.OrNaN(i.P99Ns)})
		p50 = append(p50, [2]float64{middle, optional.OrNaN(i.P50Ns)})
		backlog = append(backlog, [2]float64{middle, optional.OrNaN(i.BacklogBytes)})
	}
	var cwnd, smoothedRTT, minRTT, mtu, lost [][2]float64
	for i, s := range f.Samples {
		at := f.seconds(s)
		cwnd = append(cwnd, [2]float64{at, float64(s.CwndBytes)})
		smoothedRTT = append(smoothedRTT, [2]float64{at, float64(s.RTTSmoothedNs)})
		minRTT = append(minRTT, [2]float64{at, float64(s.RTTMinNs)})
		mtu = append(mtu, [2]float64{at, optional.OrNaN(s.MTUBytes)})
		if i > 0 {
			prev := f.Samples[i-1]
			lost = append(lost, [2]float64{f.seconds(prev), float64(s.PacketsLost - prev.PacketsLost)})
		}
	}
	if n := len(lost); n > 0 { // extend the last step to the final sample
		lost = append(lost, [2]float64{f.seconds(f.Samples[n]), lost[n-1][1]})
	}
	return []Panel{
		{Name: "rate", Unit: f.Unit, Lines: []PanelLine{
			{Name: "delivered (all subscribers)", Points: delivered}, {Name: "published", Points: published},
		}},
		{Name: f.Shape.quantity(), Unit: Nanoseconds, Log: true, Lines: []PanelLine{
			{Name: "p99", Points: p99}, {Name: "p50", Points: p50},
		}},
		{Name: "backlog of the slowest subscriber", Unit: Bytes, Lines: []PanelLine{{area: true, Points: backlog}}},
		{Name: "congestion window", Unit: Bytes, Lines: []PanelLine{{Points: cwnd}}},
		{Name: "round trip", Unit: Nanoseconds, Log: true, Lines: []PanelLine{
			{Name: "smoothed", Points: smoothedRTT}, {Name: "minimum", Points: minRTT},
		}},
		{Name: "MTU", Unit: Bytes, Steps: true, zoomed: true, Lines: []PanelLine{{Points: mtu}}},
		{Name: "packets lost between samples", Unit: Count, Steps: true, Lines: []PanelLine{{area: true, Points: lost}}},
	}
}

// rate returns the rate of messages or bytes per second, depending on f.Unit. It returns NaN if seconds is not positive.
func (f *Timeline) rate(messages, bytes int64, seconds float64) float64 {
	switch {
	case seconds <= 0:
		return math.NaN()
	case f.Unit == MsgsPerSec:
		return float64(messages) / seconds
	}
	return float64(bytes) / seconds
}

// seconds returns the time of a sample since the end of the warm-up.
func (f *Timeline) seconds(s ConnSample) float64 { return s.At.Sub(f.Samples[0].At).Seconds() }

// end returns the length of the time axis in seconds: the end of the last interval or, without intervals, the time of the
// last sample.
func (f *Timeline) end() float64 {
	var end float64
	for _, i := range f.Intervals {
		end = max(end, float64(i.AtNs)/1e9)
	}
	if end == 0 {
		for _, s := range f.Samples {
			end = max(end, f.seconds(s))
		}
	}
	return end
}

// lossDecreased reports whether the cumulative count of lost packets ever fell, which happens when a packet that was
// declared lost arrives after all.
func (f *Timeline) lossDecreased() bool {
	for i := 1; i < len(f.Samples); i++ {
		if f.Samples[i].PacketsLost < f.Samples[i-1].PacketsLost {
			return true
		}
	}
	return false
}

// constant reports whether p is a step panel, such as the MTU, whose value never changes. If so, it also returns the
// value.
func (p Panel) constant() (value float64, ok bool) {
	values := slices.DeleteFunc(p.values(), math.IsNaN)
	if !p.Steps || len(values) == 0 || slices.Min(values) != slices.Max(values) {
		return 0, false
	}
	return values[0], true
}

// drawOverTime draws the panels with a common time axis from 0 to endSeconds.
func drawOverTime(c draw.Canvas, panels []Panel, endSeconds float64) {
	x := scale{low: 0, high: endSeconds, to: 1}
	var plots []*plot.Plot
	for i, panel := range panels {
		p := axes()
		p.X.Tick.Marker = plot.ConstantTicks(x.ticks(number, maxPlotLabels))
		// Only the lowest panel shows time labels. The other panels make their labels invisible instead of removing them,
		// because grid draws lines only at labelled ticks.
		if i < len(panels)-1 {
			p.X.Tick.Label.Color = white
			p.X.Tick.Label.Font.Size = 0.1
			p.X.Tick.Length = 2
		} else {
			p.X.Label.Text = "time (s, linear scale)"
		}
		y := panel.scale()
		p.Y.Tick.Marker = plot.ConstantTicks(y.ticks(panel.tick, maxPanelLabels))
		p.Add(grid(p), onPlot(func(c draw.Canvas) { panel.draw(c, x, y) }))
		plots = append(plots, p)
	}
	drawPanels(c, panels, plots)
}

// Panels returns the data of the panels, for web pages that plot the data themselves. It omits panels without values and
// step panels that never change. All lines of a panel have the same x values, in seconds since the first measured message.
func (f *Timeline) Panels() []Panel {
	return slices.DeleteFunc(f.panels(), func(p Panel) bool {
		_, isConstant := p.constant()
		return isConstant || !p.hasValues()
	})
}
