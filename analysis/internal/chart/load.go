package chart

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"

	"felix/internal/cells"
	"felix/internal/workload"
)

// Load shows how a system behaves as the offered message rate rises. It has two forms. The load curve plots latency
// against both the offered and the delivered rate. The plateau is meant for rates that may overload the system: it plots
// delivered rate, latency and drops against the offered rate.
type Load struct {
	About
	Curve bool          // true for a load curve, false for a plateau
	Cells []*cells.Cell // one result per offered rate, all other parameters being equal
}

// loadPanel is one plot of the picture, with its own x axis.
type loadPanel struct {
	Panel  // supplies heading and y axis; its Lines serve only to size the axis and name the lines
	xLabel string
	points [][]loadPoint // the points to draw, one slice per line
}

type loadPoint struct {
	rate  float64 // on the x axis
	value Value
}

// frame implements Figure.
func (f *Load) frame(width vg.Length) (frame, string) {
	rates := map[float64]bool{}
	var values []Value
	for _, c := range f.Cells {
		v := valueOf(c, c.Rate)
		values = append(values, v)
		if v.absence() == present {
			rates[c.Case.Rate] = true
		}
	}
	if len(rates) < 2 {
		return frame{}, "fewer than two rates were measured"
	}
	panels := slices.DeleteFunc(f.panels(), func(p loadPanel) bool { return !p.hasValues() })
	const xAxisHeight, extraCurveHeight = 24, 60
	heightPerPanel := panelHeight + xAxisHeight - shortHead + headRoom(plainPanels(panels), width-2*margin)
	fr := frame{
		height: vg.Length(len(panels)) * heightPerPanel,
		draw:   func(c draw.Canvas) { drawLoad(c, panels) },
	}
	if f.Curve { // a load curve has fewer panels, so they can be taller
		fr.height += extraCurveHeight
	}
	fr.caveat, fr.strongCaveat = f.Shape.caveat(withTimes)
	fr.sampleSize = trialsText(values, "a point")
	fr.notes = append(fr.notes, "Points: median of the valid trials at one rate, with its interval. "+
		"Latencies cover only delivered messages.")
	if slices.ContainsFunc(values, func(v Value) bool { return v.Doubtful }) {
		fr.notes = append(fr.notes, "Hollow: not publishable (too few trials, noise or spread).")
	}
	return fr, ""
}

// panels returns the plots from top to bottom.
func (f *Load) panels() []loadPanel {
	const offeredLabel = "offered (msg/s, log scale)"
	var offeredRates, deliveredRates []float64 // indexed like f.Cells
	for _, c := range f.Cells {
		offeredRates = append(offeredRates, c.Case.Rate)
		deliveredRates = append(deliveredRates, c.Rate.Median)
	}
	if f.Curve {
		return []loadPanel{
			f.latencyPanel(" against the offered rate", offeredLabel, offeredRates),
			f.latencyPanel(" against the delivered rate", "delivered to all subscribers (msg/s, log scale)", deliveredRates),
		}
	}
	var delivered, offered []loadPoint // in deliveries per second
	for _, c := range f.Cells {
		delivered = append(delivered, loadPoint{c.Case.Rate, valueOf(c, c.Rate)})
		offeredRate := Value{Figure: withoutInterval(c.Offered())}
		offeredRate.N = 1 // the offered rate is known even if no trial was valid
		offered = append(offered, loadPoint{c.Case.Rate, offeredRate})
	}
	throughput := loadPanel{Panel: Panel{Name: "delivered to all subscribers", Unit: MsgsPerSec, Log: true}}
	throughput.addLine("delivered", delivered)
	throughput.addLine("offered", offered)
	drops := loadPanel{Panel: Panel{Name: "dropped", Unit: Percent}, xLabel: offeredLabel}
	for place, name := range cells.DropPlaces {
		var points []loadPoint
		anyDropped := false
		for _, c := range f.Cells {
			share := c.DroppedAt(place)
			points = append(points, loadPoint{c.Case.Rate, valueOf(c, share)})
			anyDropped = anyDropped || share.Median > 0
		}
		if anyDropped {
			drops.addLine(name, points)
		}
	}
	if len(drops.Lines) == 1 { // a single line has no legend, so name it in the heading
		drops.Name += " at the " + drops.Lines[0].Name
	}
	return []loadPanel{throughput, f.latencyPanel("", "", offeredRates), drops} // only the bottom panel labels the x axis
}

// latencyPanel returns a panel that plots the p50 and p99 latency of f.Cells[i] at rates[i].
func (f *Load) latencyPanel(nameSuffix, xLabel string, rates []float64) loadPanel {
	var p99, p50 []loadPoint
	for i, c := range f.Cells {
		p99 = append(p99, loadPoint{rates[i], valueOf(c, c.P99)})
		p50 = append(p50, loadPoint{rates[i], valueOf(c, c.P50)})
	}
	p := loadPanel{Panel: Panel{Name: f.Shape.quantity() + nameSuffix, Unit: Nanoseconds, Log: true}, xLabel: xLabel}
	p.addLine("p99", p99)
	p.addLine("p50", p50)
	return p
}

// addLine adds a line through the points, from the lowest rate to the highest.
func (p *loadPanel) addLine(name string, points []loadPoint) {
	slices.SortStableFunc(points, func(a, b loadPoint) int { return cmp.Compare(a.rate, b.rate) })
	p.points = append(p.points, points)
	line := PanelLine{Name: name}
	for _, pt := range points {
		if v := pt.value; p.canPlot(v) {
			for _, y := range []float64{v.Median, v.Low, v.High} { // the y axis must also cover the interval
				line.Points = append(line.Points, [2]float64{pt.rate, y})
			}
		}
	}
	p.Lines = append(p.Lines, line)
}

// canPlot reports whether v can be shown on the y axis. Zero can be shown only on a linear axis.
func (p *loadPanel) canPlot(v Value) bool {
	a := v.absence()
	return a == present || (a == isZero && !p.Log)
}

// xScale returns an x axis that covers all points.
func (p *loadPanel) xScale() scale {
	var rates []float64
	for _, points := range p.points {
		for _, pt := range points {
			rates = append(rates, pt.rate)
		}
	}
	return logScale(rates, 0.03, 0.97)
}

// plainPanels returns the panels without their x axes.
func plainPanels(panels []loadPanel) (out []Panel) {
	for _, p := range panels {
		out = append(out, p.Panel)
	}
	return out
}

func drawLoad(c draw.Canvas, panels []loadPanel) {
	var plots []*plot.Plot
	for i := range panels {
		l := &panels[i]
		p := axes()
		x, y := l.xScale(), l.scale()
		p.X.Tick.Marker = plot.ConstantTicks(x.ticks(MsgsPerSec.tick, maxPlotLabels))
		p.X.Label.Text = l.xLabel
		p.Y.Tick.Marker = plot.ConstantTicks(y.ticks(l.tick, maxPanelLabels))
		p.Add(grid(p), onPlot(func(c draw.Canvas) { l.drawLines(c, x, y) }))
		plots = append(plots, p)
	}
	drawPanels(c, plainPanels(panels), plots)
}

// drawLines draws all lines, and then their points on top of them.
func (p *loadPanel) drawLines(c draw.Canvas, x, y scale) {
	canvasY := func(v float64) vg.Length { return c.Y(min(max(y.at(v), 0), 1)) }
	visible := func(pt loadPoint) bool { return p.canPlot(pt.value) && !math.IsNaN(pt.rate) }
	for i, points := range slices.Backward(p.points) { // backwards, so that the first line is on top
		line := styleOf(i).line(1.3)
		var segment []vg.Point // points since the last gap
		for _, pt := range points {
			if !visible(pt) {
				strokeLine(c, line, segment)
				segment = nil
				continue
			}
			segment = append(segment, vg.Point{X: c.X(x.at(pt.rate)), Y: canvasY(pt.value.Median)})
		}
		strokeLine(c, line, segment)
	}
	for i, points := range slices.Backward(p.points) {
		st := styleOf(i)
		for _, pt := range points {
			if !visible(pt) {
				continue
			}
			at, v := c.X(x.at(pt.rate)), pt.value
			if !math.IsNaN(v.Low) && !math.IsNaN(v.High) {
				c.StrokeLine2(draw.LineStyle{Color: st.color, Width: 1}, at, canvasY(v.Low), at, canvasY(v.High))
			}
			drawGlyph(c, st.glyph(v.Doubtful), st.color, 2.6, at, canvasY(v.Median))
		}
	}
}

// loads adds a Load picture for every group of fixed-rate (open loop) results that differ only in their rate. The picture
// is a plateau if the benchmark overloads the system on purpose, and a load curve otherwise.
func (s *sorter) loads(g *gallery) {
	isOpen := func(c cell) bool { return c.Case.Load == workload.LoadOpen }
	formKey := func(c cell) string { return fmt.Sprint(c.Case.Overload, c.shape.Queueing) }
	for _, grp := range s.groups(isOpen, formKey, rateFactor) {
		first := grp.cells[0]
		f := &Load{About: About{Caption: grp.caption, Source: first.source, Shape: Shape{first.shape.Queueing, "open loops"}}}
		f.Notes = promiseNotes(grp.cells)
		rates := map[float64]bool{}
		maxOffered, maxDelivered := 0.0, 0.0
		for _, c := range grp.cells {
			f.Cells = append(f.Cells, c.Cell)
			rates[c.Case.Rate] = true
			maxOffered = max(maxOffered, c.Offered())
			if c.Rate.N > 0 {
				maxDelivered = max(maxDelivered, c.Rate.Median)
			}
		}
		switch {
		case len(rates) < minLevels: // too few rates: the overview picture is enough
		case first.Case.Overload:
			f.Title = fmt.Sprintf("Offered up to %s, delivered at most %s",
				MsgsPerSec.text(maxOffered), MsgsPerSec.text(maxDelivered))
			g.add("overload", f)
		default:
			f.Title, f.Curve = "Load curve: latency against offered and delivered rate", true
			g.add("load", f)
		}
	}
}
