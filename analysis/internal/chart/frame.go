package chart

import (
	"image/color"
	"slices"
	"strings"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// frame is the content that a Figure supplies for its picture: a plot, a legend and explanatory text. layOut adds the
// title and the source, and arranges the parts from top to bottom: title, caption, caveat, legend, plot, notes, source.
type frame struct {
	caveat       string // how to interpret the numbers, such as "queueing delay (NOT per-message latency)"
	strongCaveat bool   // whether to emphasise the caveat
	legend       []legendItem
	notes        []string
	sampleSize   string            // such as "n = 5 valid trials a row"
	height       vg.Length         // height of the plot alone
	draw         func(draw.Canvas) // draws the plot
}

// legendItem explains one mark: a line, a glyph, both, or a patch of colour.
type legendItem struct {
	text  string
	style draw.LineStyle // no line if its width is 0
	glyph draw.GlyphDrawer
	fill  bool // whether to draw a patch in the colour of style
}

const (
	margin            = vg.Length(12)
	lineSpan          = vg.Length(20) // length of a line in the legend
	legendGap         = vg.Length(14) // between legend items
	markGap           = vg.Length(5)  // between a legend item's mark and its text
	legendRowGap      = vg.Length(2)
	legendGlyphRadius = vg.Length(2.8)
)

// block is a paragraph of text in one style, already broken into lines.
type block struct {
	style textStyle
	lines []string
	after vg.Length // space below the block
}

func (b block) totalHeight() vg.Length {
	if len(b.lines) == 0 {
		return 0
	}
	return vg.Length(len(b.lines))*b.style.lineHeight() + b.after
}

// figureLayout is a figure whose text has been wrapped to a given width, so that its height is known.
type figureLayout struct {
	frame
	About
	width        vg.Length
	above, below []block // texts above and below the plot
	legendRows   [][]legendItem
}

// layOut arranges a figure for the given width. source is the text for the bottom line (session, commit and host). If
// there is nothing to draw, layOut returns an *EmptyError.
func layOut(figure Figure, width vg.Length, source string) (*figureLayout, error) {
	f, emptyReason := figure.frame(width)
	if emptyReason != "" {
		return nil, &EmptyError{emptyReason}
	}
	textWidth := width - 2*margin
	style := caveatStyle
	if f.strongCaveat {
		style = strongStyle
	}
	l := &figureLayout{frame: f, About: figure.about(), width: width}
	l.above = []block{
		{titleStyle, titleStyle.wrap(l.Title, textWidth), 1},
		{captionStyle, captionStyle.wrap(l.Caption, textWidth), 1},
		{style, style.wrap(f.caveat, textWidth), 3},
	}
	l.legendRows = wrapLegend(f.legend, textWidth)
	for _, note := range slices.Concat(f.notes, l.Notes) {
		l.below = append(l.below, block{noteStyle, noteStyle.wrap(note, textWidth), 0})
	}
	source = strings.TrimPrefix(source+" · "+f.sampleSize, " · ") // source is empty for a picture embedded in a page
	l.below = append(l.below, block{smallStyle.withColor(black), smallStyle.wrap(source, textWidth), 0})
	return l, nil
}

// wrapLegend distributes the items over rows no wider than maxWidth.
func wrapLegend(items []legendItem, maxWidth vg.Length) [][]legendItem {
	var rows [][]legendItem
	var row []legendItem
	var rowWidth vg.Length
	for _, item := range items {
		if len(row) > 0 && rowWidth+item.width() > maxWidth {
			rows = append(rows, row)
			row, rowWidth = nil, 0
		}
		row = append(row, item)
		rowWidth += item.width() + legendGap
	}
	if len(row) > 0 {
		rows = append(rows, row)
	}
	return rows
}

// markWidth returns the width of the mark to the left of the item's text.
func (i legendItem) markWidth() vg.Length {
	switch {
	case i.style.Width > 0:
		return lineSpan
	case i.glyph != nil || i.fill:
		return 10
	}
	return 0
}

func (i legendItem) width() vg.Length { return legendStyle.width(i.text) + markGap + i.markWidth() }

// Gaps between legend and plot, and between plot and notes.
const (
	aboveGap = vg.Length(5)
	belowGap = vg.Length(7)
)

// totalHeight returns the height of the whole picture.
func (l *figureLayout) totalHeight() vg.Length {
	legendHeight := vg.Length(len(l.legendRows)) * (legendStyle.lineHeight() + legendRowGap)
	h := 2*margin + l.height + aboveGap + belowGap + legendHeight
	for _, b := range l.above {
		h += b.totalHeight()
	}
	for _, b := range l.below {
		h += b.totalHeight()
	}
	return h
}

// drawOn draws the whole picture. The canvas must have the size of the layout.
func (l *figureLayout) drawOn(c draw.Canvas) {
	c.SetColor(white)
	c.Fill(c.Rectangle.Path())
	// The border keeps the picture visible on a white page.
	c.SetLineStyle(draw.LineStyle{Color: faint, Width: 1})
	c.Stroke(draw.Crop(c, 0.5, -0.5, 0.5, -0.5).Rectangle.Path())

	y := c.Max.Y - margin
	for _, b := range l.above {
		y = b.draw(c, y)
	}
	for _, row := range l.legendRows {
		x := c.Min.X + margin
		for _, item := range row {
			item.draw(c, x, y-legendStyle.face.Font.Size)
			x += item.width() + legendGap
		}
		y -= legendStyle.lineHeight() + legendRowGap
	}
	y -= aboveGap
	plotArea := c
	plotArea.Min.X, plotArea.Max.X = c.Min.X+margin, c.Max.X-margin
	plotArea.Max.Y, plotArea.Min.Y = y, y-l.height
	l.draw(plotArea)
	y -= l.height + belowGap
	for _, b := range l.below {
		y = b.draw(c, y)
	}
}

// draw draws the lines below y and returns the y at which the next block begins.
func (b block) draw(c draw.Canvas, y vg.Length) vg.Length {
	for i, line := range b.lines {
		b.style.draw(c, c.Min.X+margin, y-b.style.face.Font.Size-vg.Length(i)*b.style.lineHeight(), left, line)
	}
	return y - b.totalHeight()
}

// draw draws one item with its baseline at y.
func (i legendItem) draw(c draw.Canvas, x, y vg.Length) {
	mid := y + legendStyle.middle()
	switch {
	case i.style.Width > 0:
		c.StrokeLine2(i.style, x, mid, x+lineSpan, mid)
		if i.glyph != nil {
			drawGlyph(c, i.glyph, i.style.Color, legendGlyphRadius, x+lineSpan/2, mid)
		}
	case i.fill:
		fillRect(c, i.style.Color, x, mid-4, x+8, mid+4)
	case i.glyph != nil:
		drawGlyph(c, i.glyph, i.style.Color, legendGlyphRadius, x+4, mid)
	}
	legendStyle.draw(c, x+i.markWidth()+markGap, y, left, i.text)
}

// axes returns an empty plot in the common style. Both axes run from 0 to 1.
func axes() *plot.Plot {
	p := plot.New()
	p.BackgroundColor = nil
	p.X.Min, p.X.Max, p.Y.Min, p.Y.Max = 0, 1, 0, 1
	for _, a := range []*plot.Axis{&p.X, &p.Y} {
		a.Padding = 0
		a.Color, a.Width = light, 0.8
		a.Tick.Color, a.Tick.Width, a.Tick.Length = light, 0.8, 5
		a.Tick.Label = labelStyle.forAxis(a.Tick.Label)
		a.Label.TextStyle = labelStyle.withColor(grey).forAxis(a.Label.TextStyle)
		a.Label.Padding = 3
		a.Tick.Marker = plot.ConstantTicks(nil)
	}
	return p
}

// axisLabel returns the first of texts that fits below the plot in a picture of the given width, or the last if none fits.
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

func fillRect(c draw.Canvas, clr color.Color, x1, y1, x2, y2 vg.Length) {
	c.FillPolygon(clr, []vg.Point{{X: x1, Y: y1}, {X: x2, Y: y1}, {X: x2, Y: y2}, {X: x1, Y: y2}})
}
