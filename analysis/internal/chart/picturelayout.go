package chart

import (
	"slices"
	"strings"

	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// frame is the content that a Figure supplies for its picture: a plot, a legend and explanatory
// text. layOut adds the texts of the figure's About, and arranges everything from top to bottom:
//
//	title
//	caption
//	caveat
//	legend
//	plot
//	notes
//	source and sample size
//
// Lengths are in points. The y coordinate grows upwards, so drawing moves down the picture by
// subtracting from it.
type frame struct {
	// caveat says how to read the numbers, such as "queueing delay (NOT per-message latency)".
	caveat       string
	strongCaveat bool // whether to emphasise the caveat

	legend     []legendItem
	notes      []string
	sampleSize string // such as "n = 5 valid trials per row"

	height vg.Length         // height of the plot alone
	draw   func(draw.Canvas) // draws the plot
}

// Spacing between the parts of a picture.
const (
	margin          = vg.Length(12) // on all four sides
	gapBelowTitle   = vg.Length(1)
	gapBelowCaption = vg.Length(1)
	gapBelowCaveat  = vg.Length(3)
	gapAbovePlot    = vg.Length(5)
	gapBelowPlot    = vg.Length(7)
)

// figureLayout is a figure whose text has been wrapped to a given width, so that its height is known.
type figureLayout struct {
	frame
	About
	width      vg.Length
	header     []paragraph // title, caption and caveat
	legendRows [][]legendItem
	footer     []paragraph // notes and source
}

// layOut arranges a figure for the given width. source names the session, commit and host on the
// bottom line, and may be empty. If there is nothing to draw, layOut returns an *EmptyError.
func layOut(figure Figure, width vg.Length, source string) (*figureLayout, error) {
	content, emptyReason := figure.frame(width)
	if emptyReason != "" {
		return nil, &EmptyError{Reason: emptyReason}
	}
	textWidth := width - 2*margin
	l := &figureLayout{frame: content, About: figure.about(), width: width}
	l.header = l.wrapHeader(textWidth)
	l.legendRows = wrapLegend(content.legend, textWidth)
	l.footer = l.wrapFooter(source, textWidth)
	return l, nil
}

func (l *figureLayout) wrapHeader(width vg.Length) []paragraph {
	styleOfCaveat := caveatStyle
	if l.strongCaveat {
		styleOfCaveat = strongStyle
	}
	return []paragraph{
		newParagraph(l.Title, titleStyle, width, gapBelowTitle),
		newParagraph(l.Caption, captionStyle, width, gapBelowCaption),
		newParagraph(l.caveat, styleOfCaveat, width, gapBelowCaveat),
	}
}

func (l *figureLayout) wrapFooter(source string, width vg.Length) []paragraph {
	var footer []paragraph
	for _, note := range slices.Concat(l.frame.notes, l.About.Notes) {
		footer = append(footer, newParagraph(note, noteStyle, width, 0))
	}
	const separator = " · "
	bottomLine := source + separator + l.sampleSize
	bottomLine = strings.TrimPrefix(bottomLine, separator) // if source is empty
	return append(footer, newParagraph(bottomLine, smallStyle.withColor(black), width, 0))
}

// totalHeight returns the height of the whole picture.
func (l *figureLayout) totalHeight() vg.Length {
	legendHeight := vg.Length(len(l.legendRows)) * legendRowHeight()
	height := 2*margin + l.frame.height + gapAbovePlot + gapBelowPlot + legendHeight
	for _, p := range slices.Concat(l.header, l.footer) {
		height += p.totalHeight()
	}
	return height
}

// drawOn draws the whole picture. The canvas must have the size of the layout.
func (l *figureLayout) drawOn(c draw.Canvas) {
	drawBackground(c)

	// Each part is drawn below y, and returns the y at which the next part begins.
	y := c.Max.Y - margin
	y = drawParagraphs(c, y, l.header)
	y = drawLegend(c, y, l.legendRows)
	y = l.drawPlot(c, y)
	drawParagraphs(c, y, l.footer)
}

// drawBackground fills the canvas and gives it a border, which keeps it visible on a white page.
func drawBackground(c draw.Canvas) {
	const borderWidth = 1
	const inset = borderWidth / 2.0 // a line extends to both sides of its path
	c.SetColor(white)
	c.Fill(c.Rectangle.Path())
	c.SetLineStyle(draw.LineStyle{Color: faint, Width: borderWidth})
	c.Stroke(draw.Crop(c, inset, -inset, inset, -inset).Rectangle.Path())
}

func (l *figureLayout) drawPlot(c draw.Canvas, y vg.Length) (nextY vg.Length) {
	top := y - gapAbovePlot
	area := c
	area.Min = vg.Point{X: c.Min.X + margin, Y: top - l.frame.height}
	area.Max = vg.Point{X: c.Max.X - margin, Y: top}
	l.frame.draw(area)
	return top - (l.frame.height + gapBelowPlot)
}

func drawParagraphs(c draw.Canvas, y vg.Length, paragraphs []paragraph) (nextY vg.Length) {
	for _, p := range paragraphs {
		firstBaseline := y - p.style.face.Font.Size
		for i, line := range p.lines {
			baseline := firstBaseline - vg.Length(i)*p.style.lineHeight()
			p.style.draw(c, c.Min.X+margin, baseline, left, line)
		}
		y -= p.totalHeight()
	}
	return y
}

// paragraph is a text in one style, already broken into lines.
type paragraph struct {
	style    textStyle
	lines    []string
	gapBelow vg.Length
}

func newParagraph(text string, style textStyle, width, gapBelow vg.Length) paragraph {
	return paragraph{style: style, lines: style.wrap(text, width), gapBelow: gapBelow}
}

// totalHeight returns the height of the lines and the gap below them. An empty paragraph has no gap.
func (p paragraph) totalHeight() vg.Length {
	if len(p.lines) == 0 {
		return 0
	}
	return vg.Length(len(p.lines))*p.style.lineHeight() + p.gapBelow
}
