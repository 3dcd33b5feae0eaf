package chart

import (
	"image/color"
	"strings"

	"slices"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// frame is the plot of a figure, with the legend and the texts that explain it.
type frame struct {
	caveat       string // how to read the figures for this kind of load
	strongCaveat bool   // whether to emphasise the caveat
	legend       []legendItem
	notes        []string
	n            string            // number of trials or messages behind the figures
	height       vg.Length         // of the plot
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
	margin    = vg.Length(12)
	lineSpan  = vg.Length(20) // length of a line in the legend
	legendGap = vg.Length(14)
)

// block is some text in one style, broken into lines.
type block struct {
	words textStyle
	lines []string
	after vg.Length // space below the block
}

func (b block) size() vg.Length {
	if len(b.lines) == 0 {
		return 0
	}
	return vg.Length(len(b.lines))*b.words.lineHeight() + b.after
}

// laidOut is a figure with its text broken into lines, so that its height is known.
type laidOut struct {
	frame
	About
	width        vg.Length
	above, below []block // texts above and below the plot
	legendRows   [][]legendItem
}

// layOut lays out a figure for a width, with source below it. If there is nothing to draw, it returns an *EmptyError.
func layOut(figure Figure, width vg.Length, source string) (*laidOut, error) {
	f, empty := figure.frame(width)
	if empty != "" {
		return nil, &EmptyError{empty}
	}
	inner := width - 2*margin
	caveatStyle := caveatWords
	if f.strongCaveat {
		caveatStyle = strongWords
	}
	l := &laidOut{frame: f, About: figure.about(), width: width}
	l.above = []block{
		{titleWords, titleWords.wrap(l.Title, inner), 1},
		{captionWords, captionWords.wrap(l.Caption, inner), 1},
		{caveatStyle, caveatStyle.wrap(f.caveat, inner), 3},
	}
	var row []legendItem
	var used vg.Length // by the items of the row
	for _, item := range f.legend {
		if len(row) > 0 && used+item.width() > inner {
			l.legendRows = append(l.legendRows, row)
			row, used = nil, 0
		}
		row = append(row, item)
		used += item.width() + legendGap
	}
	if len(row) > 0 {
		l.legendRows = append(l.legendRows, row)
	}
	for _, note := range slices.Concat(f.notes, l.Notes) {
		l.below = append(l.below, block{noteWords, noteWords.wrap(note, inner), 0})
	}
	source = strings.TrimPrefix(source+" · "+f.n, " · ") // a picture in a page has no source
	l.below = append(l.below, block{smallWords.in(black), smallWords.wrap(source, inner), 0})
	return l, nil
}

// markWidth returns the width of the mark on the left of the text.
func (i legendItem) markWidth() vg.Length {
	switch {
	case i.style.Width > 0:
		return lineSpan
	case i.glyph != nil || i.fill:
		return 10
	}
	return 0
}

func (i legendItem) width() vg.Length { return legendWords.width(i.text) + 5 + i.markWidth() }

// Gaps between legend and plot, and between plot and notes.
const (
	aboveGap = vg.Length(5)
	belowGap = vg.Length(7)
)

// size returns the height of the whole picture.
func (l *laidOut) size() vg.Length {
	h := 2*margin + l.height + aboveGap + belowGap + vg.Length(len(l.legendRows))*(legendWords.lineHeight()+2)
	for _, b := range l.above {
		h += b.size()
	}
	for _, b := range l.below {
		h += b.size()
	}
	return h
}

// drawOn draws the whole picture. The canvas must have the size of the layout.
func (l *laidOut) drawOn(c draw.Canvas) {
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
			item.draw(c, x, y-legendWords.face.Font.Size)
			x += item.width() + legendGap
		}
		y -= legendWords.lineHeight() + 2
	}
	y -= aboveGap
	area := c // of the plot
	area.Min.X, area.Max.X = c.Min.X+margin, c.Max.X-margin
	area.Max.Y, area.Min.Y = y, y-l.height
	l.draw(area)
	y -= l.height + belowGap
	for _, b := range l.below {
		y = b.draw(c, y)
	}
}

// draw draws the lines below y and returns the y at which the next block begins.
func (b block) draw(c draw.Canvas, y vg.Length) vg.Length {
	for i, line := range b.lines {
		b.words.draw(c, c.Min.X+margin, y-b.words.face.Font.Size-vg.Length(i)*b.words.lineHeight(), left, line)
	}
	return y - b.size()
}

// draw draws one item with its baseline at y.
func (i legendItem) draw(c draw.Canvas, x, y vg.Length) {
	mid := y + legendWords.middle()
	switch {
	case i.style.Width > 0:
		c.StrokeLine2(i.style, x, mid, x+lineSpan, mid)
		if i.glyph != nil {
			drawGlyph(c, i.glyph, i.style.Color, 2.8, x+lineSpan/2, mid)
		}
	case i.fill:
		fillRect(c, i.style.Color, x, mid-4, x+8, mid+4)
	case i.glyph != nil:
		drawGlyph(c, i.glyph, i.style.Color, 2.8, x+4, mid)
	}
	legendWords.draw(c, x+i.markWidth()+5, y, left, i.text)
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
		a.Tick.Label = labelWords.forAxis(a.Tick.Label)
		a.Label.TextStyle = labelWords.in(grey).forAxis(a.Label.TextStyle)
		a.Label.Padding = 3
		a.Tick.Marker = plot.ConstantTicks(nil)
	}
	return p
}

// axisLabel returns the first text that fits below the data area of a picture.
func axisLabel(width vg.Length, texts ...string) string {
	for _, text := range texts {
		if labelWords.width(text) <= width-2*margin-yAxisRoom {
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
