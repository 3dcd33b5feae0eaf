package chart

import (
	"gonum.org/v1/plot"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// This file stacks the panels of a picture, and draws a heading above each:
//
//	round trip (unit, log scale)  --- smoothed  - - minimum
//	|                    plot                             |
//
// A heading that is too wide wraps. All panels then get the room of the tallest heading.

const (
	panelHeight = vg.Length(84)      // height of a panel with a one-line heading
	headLine    = vg.Length(12)      // height of one line of a heading
	headGap     = vg.Length(4)       // space above a heading
	shortHead   = headLine + headGap // height of a one-line heading
)

// drawPanels stacks the plots vertically and draws the heading of panels[i] above plots[i].
func drawPanels(c draw.Canvas, panels []Panel, plots []*plot.Plot) {
	const panelGap, rightPadding = 2, 14
	rows := make([][]*plot.Plot, len(plots)) // a grid with one column
	for i, p := range plots {
		rows[i] = []*plot.Plot{p}
	}
	headHeight := headRoom(panels, c.Max.X-c.Min.X)
	tiles := draw.Tiles{
		Rows:     len(plots),
		Cols:     1,
		PadTop:   headHeight,
		PadY:     headHeight + panelGap,
		PadRight: rightPadding,
	}
	for i, row := range plot.Align(rows, tiles, c) {
		tile := row[0]
		plots[i].Draw(tile)
		panels[i].drawHeading(c, plots[i].DataCanvas(tile))
	}
}

// headRoom returns the height of the tallest heading among the panels.
func headRoom(panels []Panel, width vg.Length) vg.Length {
	maxLines := 1
	for _, p := range panels {
		lines := wrapHeading(p.headingParts(), width-yAxisRoom)
		maxLines = max(maxLines, len(lines))
	}
	return vg.Length(maxLines)*headLine + headGap
}

// drawHeading draws the heading above the panel's data area.
func (p Panel) drawHeading(c, dataArea draw.Canvas) {
	const lastBaselineRise = 4.5 // above the data area
	lines := wrapHeading(p.headingParts(), c.Max.X-c.Min.X-yAxisRoom)
	baseline := dataArea.Max.Y + lastBaselineRise + vg.Length(len(lines)-1)*headLine
	for _, line := range lines {
		x := dataArea.Min.X // clear of the topmost tick label, which is further left
		for _, part := range line {
			part.draw(c, x, baseline)
			x += part.width
		}
		baseline -= headLine
	}
}

// headPart is one element of a panel's heading: the name, the unit, or the legend item of a line.
type headPart struct {
	width vg.Length // includes the gap to the next part
	draw  func(c draw.Canvas, x, baseline vg.Length)
}

// headingParts returns the name, the unit and, if the panel has several lines, their legend.
func (p Panel) headingParts() []headPart {
	const gapAfterName, gapAfterUnit = 5, 14
	const legendLineWidth = 1.5
	parts := []headPart{
		textHeadPart(p.Name, boldStyle, gapAfterName),
		textHeadPart("("+p.axisDescription()+")", smallStyle, gapAfterUnit),
	}
	if len(p.Lines) <= 1 {
		return parts
	}
	for i, line := range p.Lines {
		if !p.lineHasValues(line) { // for example, a p99 with too few samples
			continue
		}
		item := legendItem{text: line.Name, style: styleOf(i).line(legendLineWidth)}
		parts = append(parts, headPart{width: item.width() + legendGap, draw: item.draw})
	}
	return parts
}

func textHeadPart(text string, style textStyle, gapAfter vg.Length) headPart {
	return headPart{
		width: style.width(text) + gapAfter,
		draw:  func(c draw.Canvas, x, baseline vg.Length) { style.draw(c, x, baseline, left, text) },
	}
}

// wrapHeading distributes the parts over lines no wider than maxWidth.
func wrapHeading(parts []headPart, maxWidth vg.Length) [][]headPart {
	var lines [][]headPart
	var line []headPart
	var lineWidth vg.Length
	for _, part := range parts {
		if len(line) > 0 && lineWidth+part.width > maxWidth {
			lines = append(lines, line)
			line = nil
			lineWidth = 0
		}
		line = append(line, part)
		lineWidth += part.width
	}
	return append(lines, line)
}
