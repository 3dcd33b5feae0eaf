package chart

import (
	"cmp"
	"math"
	"slices"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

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
	line := style.line(lineWidth)
	var segment []vg.Point // points since the last gap
	for _, pt := range points {
		if !p.visible(pt) {
			strokeLine(c, line, segment)
			segment = nil
			continue
		}
		segment = append(segment, vg.Point{X: c.X(x.at(pt.rate)), Y: clampedY(c, y, pt.value.Median)})
	}
	strokeLine(c, line, segment)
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
