package chart

import (
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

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

// wrapLegend distributes the items over rows no wider than maxWidth.
func wrapLegend(items []legendItem, maxWidth vg.Length) [][]legendItem {
	var rows [][]legendItem
	var row []legendItem
	var rowWidth vg.Length
	for _, item := range items {
		if len(row) > 0 && rowWidth+item.width() > maxWidth {
			rows = append(rows, row)
			row = nil
			rowWidth = 0
		}
		row = append(row, item)
		rowWidth += item.width() + legendGap
	}
	if len(row) > 0 {
		rows = append(rows, row)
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
