package chart

import (
	"image/color"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// axes returns an empty plot in the common style, without ticks.
//
// gonum draws only the axes, ticks and axis labels of a plot, and both of its axes always run from 0
// to 1. A chart converts its data to such positions with a scale, and draws it in an onPlot function.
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

// strokeWithGaps draws a line through the points of the items. It has a gap at each item that is not visible.
func strokeWithGaps[T any](c draw.Canvas, sty draw.LineStyle, items []T, point func(i int, item T) (at vg.Point, visible bool)) {
	var segment []vg.Point // points since the last gap
	for i, item := range items {
		if at, visible := point(i, item); visible {
			segment = append(segment, at)
		} else {
			strokeLine(c, sty, segment)
			segment = nil
		}
	}
	strokeLine(c, sty, segment)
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

// legendItem is one entry of a legend: a mark, followed by the text that explains it. The mark is a
// line, a glyph, a glyph on a line, or a patch of colour.
type legendItem struct {
	text  string
	style draw.LineStyle   // colour of the mark; no line is drawn if its width is 0
	glyph draw.GlyphDrawer // nil for no glyph
	fill  bool             // whether the mark is a patch of colour
}

// Dimensions of a legend.
const (
	legendLineLength  = vg.Length(20)
	legendSymbolSize  = vg.Length(8)  // side of a patch; a glyph is centred in the same square
	legendSymbolRoom  = vg.Length(10) // width reserved for a patch or a glyph without a line
	legendGlyphRadius = vg.Length(2.8)

	markGap      = vg.Length(5)  // between an item's mark and its text
	legendGap    = vg.Length(14) // between items
	legendRowGap = vg.Length(2)
)

// legendRowHeight returns the distance between two rows of a legend.
func legendRowHeight() vg.Length { return legendStyle.lineHeight() + legendRowGap }

// wrapRows distributes the items over rows no wider than maxWidth, with a gap between neighbours.
func wrapRows[T any](items []T, width func(T) vg.Length, gap, maxWidth vg.Length) (rows [][]T) {
	var rowWidth vg.Length
	for _, item := range items {
		if len(rows) == 0 || rowWidth+width(item) > maxWidth {
			rows, rowWidth = append(rows, nil), 0
		}
		rows[len(rows)-1] = append(rows[len(rows)-1], item)
		rowWidth += width(item) + gap
	}
	return rows
}

// drawLegend draws the rows below y, and returns the y at which they end.
func drawLegend(c draw.Canvas, y vg.Length, rows [][]legendItem) (nextY vg.Length) {
	for _, row := range rows {
		x := c.Min.X + margin
		baseline := y - legendStyle.face.Font.Size
		for _, item := range row {
			item.draw(c, x, baseline)
			x += item.width() + legendGap
		}
		y -= legendRowHeight()
	}
	return y
}

// draw draws the mark at x, and the text to the right of it.
func (i legendItem) draw(c draw.Canvas, x, baseline vg.Length) {
	const halfSymbol = legendSymbolSize / 2
	mid := baseline + legendStyle.middle()
	switch {
	case i.hasLine():
		c.StrokeLine2(i.style, x, mid, x+legendLineLength, mid)
		if i.glyph != nil {
			drawGlyph(c, i.glyph, i.style.Color, legendGlyphRadius, x+legendLineLength/2, mid)
		}
	case i.fill:
		fillRect(c, i.style.Color, x, mid-halfSymbol, x+legendSymbolSize, mid+halfSymbol)
	case i.glyph != nil:
		drawGlyph(c, i.glyph, i.style.Color, legendGlyphRadius, x+halfSymbol, mid)
	}
	legendStyle.draw(c, x+i.markWidth()+markGap, baseline, left, i.text)
}

// width returns the width of the mark and the text together.
func (i legendItem) width() vg.Length { return legendStyle.width(i.text) + markGap + i.markWidth() }

func (i legendItem) markWidth() vg.Length {
	switch {
	case i.hasLine():
		return legendLineLength
	case i.glyph != nil || i.fill:
		return legendSymbolRoom
	}
	return 0
}

func (i legendItem) hasLine() bool { return i.style.Width > 0 }
