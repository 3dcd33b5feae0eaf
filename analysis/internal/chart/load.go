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

// Load draws how a system behaves at several offered rates, in one of two forms. The load curve shows the latency against the
// offered and the delivered rate. The plateau is for rates that may be too high for the system. It shows delivered rate,
// latency and drops against the offered rate.
type Load struct {
	About
	Curve bool          // true for a load curve, false for a plateau
	Cells []*cells.Cell // open loops that differ only in their rate
}

// loadPanel is one plot of the picture, with its own x axis.
type loadPanel struct {
	Panel  // the points of its lines are those that the y axis must cover
	xLabel string
	points [][]loadPoint // what is drawn, by line
}

type loadPoint struct {
	rate  float64 // on the x axis
	value Value
}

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
	panels := slices.DeleteFunc(f.panels(), func(p loadPanel) bool { return !p.known() })
	const xAxis = 24 // height of the axis that each panel has
	fr := frame{
		height: vg.Length(len(panels)) * (panelHeight + xAxis - shortHead + headRoom(plainPanels(panels), width-2*margin)),
		draw:   func(c draw.Canvas) { drawLoad(c, panels) },
	}
	if f.Curve { // it has fewer panels, so they can be higher
		fr.height += 60
	}
	fr.caveat, fr.strongCaveat = f.Shape.caveat(withTimes)
	fr.n = trialsText(values, "a point")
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
	var offeredRates, deliveredRates []float64 // by cell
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
	var delivered, offered []loadPoint // in deliveries a second
	for _, c := range f.Cells {
		delivered = append(delivered, loadPoint{c.Case.Rate, valueOf(c, c.Rate)})
		asked := Value{Figure: single(c.Offered())}
		asked.N = 1 // what was offered is known, even if no trial was valid
		offered = append(offered, loadPoint{c.Case.Rate, asked})
	}
	throughput := loadPanel{Panel: Panel{Name: "delivered to all subscribers", Unit: MsgsPerSec, Log: true}}
	throughput.addLine("delivered", delivered)
	throughput.addLine("offered", offered)
	drops := loadPanel{Panel: Panel{Name: "dropped", Unit: Percent}, xLabel: offeredLabel}
	for place, name := range cells.DropPlaces {
		var points []loadPoint
		dropped := false
		for _, c := range f.Cells {
			share := c.DroppedAt(place)
			points = append(points, loadPoint{c.Case.Rate, valueOf(c, share)})
			dropped = dropped || share.Median > 0
		}
		if dropped {
			drops.addLine(name, points)
		}
	}
	if len(drops.Lines) == 1 { // a single line has no key
		drops.Name += " at the " + drops.Lines[0].Name
	}
	return []loadPanel{throughput, f.latencyPanel("", "", offeredRates), drops} // drops labels the rates for all
}

// latencyPanel returns the panel of the latencies against the given rates, one for each cell.
func (f *Load) latencyPanel(against, xLabel string, rates []float64) loadPanel {
	var p99, p50 []loadPoint
	for i, c := range f.Cells {
		p99 = append(p99, loadPoint{rates[i], valueOf(c, c.P99)})
		p50 = append(p50, loadPoint{rates[i], valueOf(c, c.P50)})
	}
	p := loadPanel{Panel: Panel{Name: f.Shape.quantity() + against, Unit: Nanoseconds, Log: true}, xLabel: xLabel}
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
		if v := pt.value; p.hasPlace(v) {
			line.Points = append(line.Points, [2]float64{pt.rate, v.Median}, [2]float64{pt.rate, v.Low}, [2]float64{pt.rate, v.High})
		}
	}
	p.Lines = append(p.Lines, line)
}

// hasPlace reports whether the y axis has a place for a value. Zero has one only on a linear axis.
func (p *loadPanel) hasPlace(v Value) bool {
	a := v.absence()
	return a == present || a == isZero && !p.Log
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
		p.X.Tick.Marker = plot.ConstantTicks(x.ticks(MsgsPerSec.tick, 11))
		p.X.Label.Text = l.xLabel
		p.Y.Tick.Marker = plot.ConstantTicks(y.ticks(l.tick, 4))
		p.Add(grid(p), onPlot(func(c draw.Canvas) { l.drawLines(c, x, y) }))
		plots = append(plots, p)
	}
	drawPanels(c, plainPanels(panels), plots)
}

// drawLines draws all lines, and then their points on top of them.
func (p *loadPanel) drawLines(c draw.Canvas, x, y scale) {
	height := func(v float64) vg.Length { return c.Y(min(max(y.at(v), 0), 1)) }
	drawn := func(pt loadPoint) bool { return p.hasPlace(pt.value) && !math.IsNaN(pt.rate) }
	for i, points := range slices.Backward(p.points) { // backwards, so that the first line is on top
		line := styleOf(i).line(1.3)
		var run []vg.Point // since the last gap
		for _, pt := range points {
			if !drawn(pt) {
				strokeLine(c, line, run)
				run = nil
				continue
			}
			run = append(run, vg.Point{X: c.X(x.at(pt.rate)), Y: height(pt.value.Median)})
		}
		strokeLine(c, line, run)
	}
	for i, points := range slices.Backward(p.points) {
		st := styleOf(i)
		for _, pt := range points {
			if !drawn(pt) {
				continue
			}
			at, v := c.X(x.at(pt.rate)), pt.value
			if !math.IsNaN(v.Low) && !math.IsNaN(v.High) {
				c.StrokeLine2(draw.LineStyle{Color: st.color, Width: 1}, at, height(v.Low), at, height(v.High))
			}
			drawGlyph(c, st.glyph(v.Doubtful), st.color, 2.6, at, height(v.Median))
		}
	}
}

// loads adds a picture for every group of open loops that differ only in their rate: a plateau if they are marked as
// overload, else a load curve.
func (s *sorter) loads(g *gallery) {
	isOpen := func(c cell) bool { return c.Case.Load == workload.LoadOpen }
	form := func(c cell) string { return fmt.Sprint(c.Case.Overload, c.shape.Queueing) } // the same for all cells of a picture
	for _, alike := range s.groups(isOpen, form, rateFactor) {
		first := alike.cells[0]
		f := &Load{About: About{Caption: alike.caption, Source: first.source, Shape: Shape{first.shape.Queueing, "open loops"}}}
		f.Notes = promiseNotes(alike.cells)
		rates := map[float64]bool{}
		offered, delivered := 0.0, 0.0 // the highest ones
		for _, c := range alike.cells {
			f.Cells = append(f.Cells, c.Cell)
			rates[c.Case.Rate] = true
			offered = max(offered, c.Offered())
			if c.Rate.N > 0 {
				delivered = max(delivered, c.Rate.Median)
			}
		}
		switch {
		case len(rates) < leastLevels: // the overview shows as much
		case first.Case.Overload:
			f.Title = fmt.Sprintf("Offered up to %s, delivered at most %s", MsgsPerSec.text(offered), MsgsPerSec.text(delivered))
			g.add("overload", f)
		default:
			f.Title, f.Curve = "Load curve: latency against offered and delivered rate", true
			g.add("load", f)
		}
	}
}
