package chart

import (
	"image/color"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// This file holds the drawing helpers that the plots share.
//
// gonum draws only the axes, ticks and axis labels of a plot, and both of its axes always run from 0
// to 1. A chart converts its data to such positions with a scale, and draws it in an onPlot function.

// axes returns an empty plot in the common style, without ticks.
func axes() *plot.Plot {
	p := plot.New()
	p.BackgroundColor = nil
	initAxis(&p.X)
	initAxis(&p.Y)
	return p
}

func initAxis(a *plot.Axis) {
	const lineWidth = 0.8
	a.Min = 0
	a.Max = 1
	a.Padding = 0
	a.Color = light
	a.Width = lineWidth

	a.Tick.Color = light
	a.Tick.Width = lineWidth
	a.Tick.Length = 5
	a.Tick.Label = labelStyle.forAxis(a.Tick.Label)
	a.Tick.Marker = plot.ConstantTicks(nil)

	a.Label.TextStyle = labelStyle.withColor(grey).forAxis(a.Label.TextStyle)
	a.Label.Padding = 3
}

// offAxis reports whether a position lies beyond either end of an axis. It returns false for NaN.
func offAxis(position float64) bool { return position < 0 || position > 1 }

// clampToAxis moves a position that lies beyond an axis to the nearer end.
func clampToAxis(position float64) float64 { return min(max(position, 0), 1) }

// yAxisRoom is the approximate width of a y axis with its labels.
const yAxisRoom = vg.Length(50)

// axisLabel returns the first of texts that fits below the plot in a picture of the given width, or
// the last if none fits.
func axisLabel(width vg.Length, texts ...string) string {
	for _, text := range texts {
		if labelStyle.width(text) <= width-2*margin-yAxisRoom {
			return text
		}
	}
	return texts[len(texts)-1]
}

// onPlot is a function that draws on the data area of a plot.
type onPlot func(c draw.Canvas)

// Plot implements plot.Plotter.
func (f onPlot) Plot(c draw.Canvas, _ *plot.Plot) { f(c) }

// grid returns a plotter that draws a line at every labelled tick of both axes.
func grid(p *plot.Plot) onPlot {
	return func(c draw.Canvas) {
		sty := draw.LineStyle{Color: faint, Width: 0.7}
		for _, t := range p.Y.Tick.Marker.Ticks(0, 1) {
			if !t.IsMinor() {
				c.StrokeLine2(sty, c.Min.X, c.Y(t.Value), c.Max.X, c.Y(t.Value))
			}
		}
		for _, t := range p.X.Tick.Marker.Ticks(0, 1) {
			if !t.IsMinor() {
				c.StrokeLine2(sty, c.X(t.Value), c.Min.Y, c.X(t.Value), c.Max.Y)
			}
		}
	}
}

// strokeLine draws a line through the points. A single point has no line.
func strokeLine(c draw.Canvas, sty draw.LineStyle, pts []vg.Point) {
	if len(pts) > 1 {
		c.StrokeLines(sty, pts)
	}
}

// fillRect fills the rectangle with the opposite corners (x1, y1) and (x2, y2).
func fillRect(c draw.Canvas, clr color.Color, x1, y1, x2, y2 vg.Length) {
	c.FillPolygon(clr, []vg.Point{{X: x1, Y: y1}, {X: x2, Y: y1}, {X: x2, Y: y2}, {X: x1, Y: y2}})
}

// Directions for drawArrow.
const (
	arrowUp   = 1
	arrowDown = -1
)

// drawArrow draws a vertical arrowhead with its tip at (x, y).
func drawArrow(c draw.Canvas, clr color.Color, x, y, direction vg.Length) {
	const length, halfWidth = 6, 3
	baseY := y - direction*length
	c.FillPolygon(clr, []vg.Point{{X: x, Y: y}, {X: x - halfWidth, Y: baseY}, {X: x + halfWidth, Y: baseY}})
}

// drawSideArrow draws a horizontal arrowhead with its tip at (x, y).
func drawSideArrow(c draw.Canvas, clr color.NRGBA, x, y vg.Length, toRight bool) {
	const length, halfWidth = 6, 3
	baseX := x + length
	if toRight {
		baseX = x - length
	}
	c.FillPolygon(clr, []vg.Point{{X: x, Y: y}, {X: baseX, Y: y + halfWidth}, {X: baseX, Y: y - halfWidth}})
}
