package chart

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"

	"felix/internal/judge/bycase"
	"felix/internal/plan/workload"
)

// Load shows how a system behaves as the offered message rate rises. It stacks several panels, in
// one of two forms:
//
//   - A load curve plots the latency twice: against the offered and against the delivered rate.
//   - A plateau is meant for rates that may overload the system. It plots the delivered rate, the
//     latency and the drops against the offered rate.
type Load struct {
	About
	IsLoadCurve bool                   // true for a load curve, false for a plateau
	Cells       []*bycase.MeasuredCase // one result per offered rate, all other parameters being equal
}

const (
	offeredAxisLabel   = "offered (msg/s, log scale)"
	deliveredAxisLabel = "delivered to all subscribers (msg/s, log scale)"
)

// frame implements Figure.
func (f *Load) frame(width vg.Length) (frame, string) {
	if f.measuredRateCount() < 2 {
		return frame{}, "fewer than two rates were measured"
	}
	var delivered []Value
	for _, c := range f.Cells {
		delivered = append(delivered, valueOf(c, c.Rate))
	}
	panels := slices.DeleteFunc(f.panels(), func(p loadPanel) bool { return !p.hasValues() })
	fr := frame{
		notes:      loadFootnotes(delivered),
		sampleSize: trialsText(delivered, "per point"),
		height:     f.plotHeight(panels, width),
		draw:       func(c draw.Canvas) { drawLoad(c, panels) },
	}
	fr.caveat, fr.strongCaveat = f.Shape.caveat(withTimes)
	return fr, ""
}

// measuredRateCount returns the number of distinct offered rates at which messages were delivered.
func (f *Load) measuredRateCount() int {
	return distinctRateCount(slices.DeleteFunc(slices.Clone(f.Cells), func(c *bycase.MeasuredCase) bool { return !valueOf(c, c.Rate).plottable() }))
}

func loadFootnotes(values []Value) []string {
	notes := []string{
		"Points: median of the valid trials at one rate, with its interval. " +
			"Latencies cover only delivered messages.",
	}
	if slices.ContainsFunc(values, func(v Value) bool { return v.Doubtful }) {
		notes = append(notes, "Hollow: uncertain (too few trials, noise or spread).")
	}
	return notes
}

// plotHeight returns the height of all panels in a picture of the given width.
func (f *Load) plotHeight(panels []loadPanel, width vg.Length) vg.Length {
	const (
		xAxisHeight       = 24
		heightWithoutHead = panelHeight + xAxisHeight - shortHead
		extraCurveHeight  = 60 // a load curve has fewer panels, so they can be taller
	)
	heightPerPanel := heightWithoutHead + headRoom(plainPanels(panels), width-2*margin)
	height := vg.Length(len(panels)) * heightPerPanel
	if f.IsLoadCurve {
		height += extraCurveHeight
	}
	return height
}

// panels returns the plots from top to bottom.
func (f *Load) panels() []loadPanel {
	if f.IsLoadCurve {
		return f.curvePanels()
	}
	return f.plateauPanels()
}

func (f *Load) curvePanels() []loadPanel {
	byOffered := f.latencyPanel(offeredRateOf)
	byOffered.Name += " against the offered rate"
	byOffered.xLabel = offeredAxisLabel

	byDelivered := f.latencyPanel(deliveredRateOf)
	byDelivered.Name += " against the delivered rate"
	byDelivered.xLabel = deliveredAxisLabel

	return []loadPanel{byOffered, byDelivered}
}

func (f *Load) plateauPanels() []loadPanel {
	drops := f.dropsPanel()
	drops.xLabel = offeredAxisLabel // only the bottom panel labels the x axis
	return []loadPanel{f.throughputPanel(), f.latencyPanel(offeredRateOf), drops}
}

// offeredRateOf returns the messages per second that the publishers were asked to send.
func offeredRateOf(c *bycase.MeasuredCase) float64 { return c.Case.Rate }

// deliveredRateOf returns the messages per second that all subscribers together received.
func deliveredRateOf(c *bycase.MeasuredCase) float64 { return c.Rate.Median }

// latencyPanel plots the p50 and p99 latency of each cell against the rate that rateOf returns.
func (f *Load) latencyPanel(rateOf func(*bycase.MeasuredCase) float64) loadPanel {
	var p99, p50 []loadPoint
	for _, c := range f.Cells {
		p99 = append(p99, loadPoint{rate: rateOf(c), value: valueOf(c, c.P99)})
		p50 = append(p50, loadPoint{rate: rateOf(c), value: valueOf(c, c.P50)})
	}
	p := loadPanel{Panel: Panel{Name: f.Shape.quantity(), Unit: Nanoseconds, Log: true}}
	p.addLine("p99", p99)
	p.addLine("p50", p50)
	return p
}

// throughputPanel compares the deliveries per second with those that the offered rate demands.
func (f *Load) throughputPanel() loadPanel {
	var delivered, offered []loadPoint
	for _, c := range f.Cells {
		demanded := Value{Figure: withoutInterval(c.Offered())}
		demanded.N = 1 // counts as measured, because it is known even if no trial was valid
		offered = append(offered, loadPoint{rate: offeredRateOf(c), value: demanded})
		delivered = append(delivered, loadPoint{rate: offeredRateOf(c), value: valueOf(c, c.Rate)})
	}
	p := loadPanel{Panel: Panel{Name: "delivered to all subscribers", Unit: MsgsPerSec, Log: true}}
	p.addLine("delivered", delivered)
	p.addLine("offered", offered)
	return p
}

// dropsPanel plots the share of dropped messages, with a line for each place that dropped any.
func (f *Load) dropsPanel() loadPanel {
	p := loadPanel{Panel: Panel{Name: "dropped", Unit: Percent}}
	for place, name := range bycase.DropPlaces {
		var points []loadPoint
		for _, c := range f.Cells {
			points = append(points, loadPoint{rate: offeredRateOf(c), value: valueOf(c, c.DroppedAt(place))})
		}
		if slices.ContainsFunc(points, func(pt loadPoint) bool { return pt.value.Median > 0 }) {
			p.addLine(name, points)
		}
	}
	if len(p.Lines) == 1 { // a single line has no legend, so name it in the heading
		p.Name += " at the " + p.Lines[0].Name
	}
	return p
}

// loads adds a Load picture for every group of fixed-rate (open loop) cells that differ only in their
// rate. The picture is a plateau if the benchmark overloads the system on purpose, and a load curve
// otherwise.
func (s *cellSet) loads(g *gallery) {
	isOpenLoop := func(c cell) bool {
		return c.Case.Load == workload.LoadOpen && !workload.Has(&c.Case.Case, workload.CyclingRate)
	}
	formKey := func(c cell) string { return fmt.Sprint(c.Case.Overload, c.shape.Queueing) }
	for _, grp := range s.groups(isOpenLoop, formKey, rateFactor) {
		f := newLoad(grp)
		if distinctRateCount(f.Cells) < minLevels {
			continue // the overview picture is enough
		}
		if grp.cells[0].Case.Overload {
			f.Title = plateauTitle(grp.cells)
			g.add("overload", f)
		} else {
			f.Title = "Load curve: latency against offered and delivered rate"
			f.IsLoadCurve = true
			g.add("load", f)
		}
	}
}

func distinctRateCount(list []*bycase.MeasuredCase) int {
	rates := map[float64]bool{}
	for _, c := range list {
		rates[c.Case.Rate] = true
	}
	return len(rates)
}

// newLoad returns a picture of the group's cells, without a title.
func newLoad(grp *group) *Load {
	first := grp.cells[0]
	f := &Load{About: About{
		Caption: grp.caption,
		Source:  first.source,
		Shape:   Shape{Queueing: first.shape.Queueing, Load: severalRatesLoad},
		Notes:   promiseNotes(grp.cells),
	}}
	for _, c := range grp.cells {
		f.Cells = append(f.Cells, c.MeasuredCase)
	}
	return f
}

// plateauTitle returns a title that states the highest offered and the highest delivered rate.
func plateauTitle(list []cell) string {
	var maxOffered, maxDelivered float64
	for _, c := range list {
		maxOffered = max(maxOffered, c.Offered())
		if c.Rate.N > 0 { // some trial measured the delivered rate
			maxDelivered = max(maxDelivered, c.Rate.Median)
		}
	}
	return fmt.Sprintf("Offered up to %s, delivered at most %s",
		MsgsPerSec.text(maxOffered), MsgsPerSec.text(maxDelivered))
}

// loadPanel is one plot of a Load picture: lines of values with confidence intervals, against a
// logarithmic axis of message rates.
//
// The embedded Panel supplies the heading and the y axis. A PanelLine cannot hold intervals, so the
// Panel's Lines only name the lines and size the axis, and points holds what is drawn. addLine fills
// both.
type loadPanel struct {
	Panel
	xLabel string
	points [][]loadPoint // indexed like Panel.Lines
}

type loadPoint struct {
	rate  float64 // on the x axis
	value Value
}

// addLine adds a line through the points. It sorts them from the lowest rate to the highest.
func (p *loadPanel) addLine(name string, points []loadPoint) {
	slices.SortStableFunc(points, func(a, b loadPoint) int { return cmp.Compare(a.rate, b.rate) })
	p.points = append(p.points, points)

	line := PanelLine{Name: name}
	for _, pt := range points {
		v := pt.value
		if !p.canPlot(v) {
			continue
		}
		for _, y := range []float64{v.Median, v.Low, v.High} { // the y axis must also cover the interval
			line.Points = append(line.Points, [2]float64{pt.rate, y})
		}
	}
	p.Lines = append(p.Lines, line)
}

// canPlot reports whether v can be shown on the y axis. Zero can be shown only on a linear axis.
func (p *loadPanel) canPlot(v Value) bool {
	if v.absence() == medianZero {
		return !p.Log
	}
	return v.plottable()
}

// visible reports whether pt has a place on both axes.
func (p *loadPanel) visible(pt loadPoint) bool { return p.canPlot(pt.value) && !math.IsNaN(pt.rate) }

// drawLoad draws the panels from top to bottom.
func drawLoad(c draw.Canvas, panels []loadPanel) {
	var plots []*plot.Plot
	for i := range panels {
		plots = append(plots, panels[i].newPlot())
	}
	drawPanels(c, plainPanels(panels), plots)
}

// plainPanels returns the embedded Panel of each loadPanel.
func plainPanels(panels []loadPanel) []Panel {
	var plain []Panel
	for _, p := range panels {
		plain = append(plain, p.Panel)
	}
	return plain
}

// newPlot returns the panel's axes, grid, lines and points, without the heading.
func (p *loadPanel) newPlot() *plot.Plot {
	x, y := p.xScale(), p.scale()
	drawData := func(c draw.Canvas) {
		// Backwards, so that the first line is on top. All points are on top of all lines.
		for i, points := range slices.Backward(p.points) {
			p.drawLine(c, x, y, styleOf(i), points)
		}
		for i, points := range slices.Backward(p.points) {
			p.drawPoints(c, x, y, styleOf(i), points)
		}
	}
	out := axes()
	out.X.Label.Text = p.xLabel
	out.X.Tick.Marker = plot.ConstantTicks(x.ticks(MsgsPerSec.tick, maxPlotLabels))
	out.Y.Tick.Marker = plot.ConstantTicks(y.ticks(p.tick, maxPanelLabels))
	out.Add(grid(out), onPlot(drawData))
	return out
}

// xScale returns an x axis that covers all points.
func (p *loadPanel) xScale() scale {
	const from, to = 0.03, 0.97 // the part of the axis that the scale covers
	var rates []float64
	for _, points := range p.points {
		for _, pt := range points {
			rates = append(rates, pt.rate)
		}
	}
	return logScale(rates, from, to)
}

// drawLine joins the medians of the points, with a gap at each point that is not visible.
func (p *loadPanel) drawLine(c draw.Canvas, x, y scale, style lineStyle, points []loadPoint) {
	const lineWidth = 1.3
	strokeWithGaps(c, style.line(lineWidth), points, func(_ int, pt loadPoint) (vg.Point, bool) {
		return vg.Point{X: c.X(x.at(pt.rate)), Y: clampedY(c, y, pt.value.Median)}, p.visible(pt)
	})
}

// drawPoints draws the interval and the marker of each visible point.
func (p *loadPanel) drawPoints(c draw.Canvas, x, y scale, style lineStyle, points []loadPoint) {
	const markerRadius = 2.6
	interval := draw.LineStyle{Color: style.color, Width: 1}
	for _, pt := range points {
		if !p.visible(pt) {
			continue
		}
		v := pt.value
		canvasX := c.X(x.at(pt.rate))
		if !math.IsNaN(v.Low) && !math.IsNaN(v.High) {
			c.StrokeLine2(interval, canvasX, clampedY(c, y, v.Low), canvasX, clampedY(c, y, v.High))
		}
		drawGlyph(c, style.glyph(v.Doubtful), style.color, markerRadius, canvasX, clampedY(c, y, v.Median))
	}
}

// clampedY returns the canvas coordinate of v, or that of the nearer edge if v is beyond the axis.
func clampedY(c draw.Canvas, y scale, v float64) vg.Length { return c.Y(clampToAxis(y.at(v))) }
