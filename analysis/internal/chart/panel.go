package chart

import (
	"math"
	"slices"

	"felix/internal/optional"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// Panel is one of several line plots stacked vertically in a picture, such as the rate above the latency in a Timeline. A
// heading above the plot gives its name and unit, and serves as its legend.
type Panel struct {
	Name   string
	Unit   Unit // unit of the y axis
	Log    bool // logarithmic y axis; by default the axis is linear and includes 0
	zoomed bool // fit the linear y axis to the values instead of including 0
	Steps  bool // draw a step function: each value holds until the next point
	Lines  []PanelLine
}

// PanelLine is one line of a Panel.
type PanelLine struct {
	Name   string       // shown in the heading if the panel has several lines
	Points [][2]float64 // x and y; NaN interrupts the line
	area   bool         // whether to fill the area below the line
}

// onAxis reports whether v can be plotted: it must be finite and, on a logarithmic axis, positive.
func (p Panel) onAxis(v float64) bool {
	return optional.Finite(v) && (v > 0 || !p.Log)
}

// hasValues reports whether any line has a value that can be plotted.
func (p Panel) hasValues() bool { return slices.ContainsFunc(p.Lines, p.lineHasValues) }

// lineHasValues reports whether l has a value that can be plotted.
func (p Panel) lineHasValues(l PanelLine) bool {
	return slices.ContainsFunc(l.Points, func(pt [2]float64) bool { return p.onAxis(pt[1]) })
}

// values returns the y values of all lines.
func (p Panel) values() []float64 {
	var ys []float64
	for _, l := range p.Lines {
		for _, pt := range l.Points {
			ys = append(ys, pt[1])
		}
	}
	return ys
}

// scale returns the scale of the y axis.
func (p Panel) scale() scale {
	if p.Log {
		return logScale(p.values(), 0, 1)
	}
	s := linearScale(p.values(), 0, 1)
	if p.zoomed {
		lowest, highest := math.Inf(1), s.high/linearHeadroom
		for _, v := range p.values() {
			if !math.IsNaN(v) {
				lowest = min(lowest, v)
			}
		}
		const relativePadding, minPadding = 0.02, 20
		padding := max(relativePadding*highest, minPadding)
		s.low, s.high = lowest-padding, highest+padding
		return s
	}
	for _, v := range p.values() { // linearScale ignores negative values
		if v < s.low && !math.IsInf(v, 0) {
			s.low = v * linearHeadroom
		}
	}
	return s
}

// tick returns the y axis label for v, or "" to leave the tick unlabelled.
func (p Panel) tick(v float64) string {
	switch {
	case p.Unit == Bytes && (math.Abs(v) < 1e3 || p.zoomed):
		return allDigits(int64(math.Round(v))) + " B"
	case p.Unit == Bytes:
		return withPrefix(v) + "B" // "12.5 kB"
	case p.Unit == Count && v != math.Trunc(v): // packet counts are whole numbers
		return ""
	}
	return p.Unit.tick(v)
}

// draw draws the lines on the data area.
func (p Panel) draw(c draw.Canvas, x, y scale) {
	if y.low < 0 { // mark 0 with a horizontal line
		c.StrokeLine2(draw.LineStyle{Color: light, Width: 0.8}, c.Min.X, c.Y(y.at(0)), c.Max.X, c.Y(y.at(0)))
	}
	for i, l := range p.Lines {
		st := styleOf(i)
		for _, segment := range p.segments(l, c, x, y) {
			if l.area && len(segment) > 1 {
				base := c.Y(y.at(max(0, y.low)))
				area := append([]vg.Point{{X: segment[0].X, Y: base}}, segment...)
				c.FillPolygon(areaFill, append(area, vg.Point{X: segment[len(segment)-1].X, Y: base}))
			}
			if len(segment) == 1 {
				drawGlyph(c, st.glyph(false), st.color, 1.8, segment[0].X, segment[0].Y)
			}
			strokeLine(c, st.line(1.3), segment)
		}
	}
}

// segments converts l to canvas coordinates and splits it at every gap. Some segments may be empty.
func (p Panel) segments(l PanelLine, c draw.Canvas, x, y scale) [][]vg.Point {
	var segments [][]vg.Point
	var segment []vg.Point
	for _, pt := range l.Points {
		if !p.onAxis(pt[1]) || pt[0] < x.low {
			segments = append(segments, segment)
			segment = nil
			continue
		}
		at := vg.Point{X: c.X(min(x.at(pt[0]), 1)), Y: c.Y(min(max(y.at(pt[1]), 0), 1))}
		if p.Steps && len(segment) > 0 { // the previous value holds up to this x
			segment = append(segment, vg.Point{X: at.X, Y: segment[len(segment)-1].Y})
		}
		if x.at(pt[0]) > 1 { // beyond the end of the axis
			break
		}
		segment = append(segment, at)
	}
	return append(segments, segment)
}

const (
	panelHeight = vg.Length(84)      // height of a panel with a one-line heading
	headLine    = vg.Length(12)      // height of one line of a heading
	headGap     = vg.Length(4)       // space above a heading
	shortHead   = headLine + headGap // height of a one-line heading
	yAxisRoom   = vg.Length(50)      // approximate width of the y axis with its labels
)

// headPart is one element of a panel's heading: the name, the unit, or the legend item of a line.
type headPart struct {
	width vg.Length
	draw  func(c draw.Canvas, x, y vg.Length)
}

// heading returns the parts of the heading, wrapped into lines of the given width.
func (p Panel) heading(width vg.Length) (lines [][]headPart) {
	unit := "(" + p.axis() + ")"
	parts := []headPart{
		{boldStyle.width(p.Name) + 5, func(c draw.Canvas, x, y vg.Length) { boldStyle.draw(c, x, y, left, p.Name) }},
		{smallStyle.width(unit) + 14, func(c draw.Canvas, x, y vg.Length) { smallStyle.draw(c, x, y, left, unit) }},
	}
	if len(p.Lines) > 1 {
		for i, l := range p.Lines {
			if !p.lineHasValues(l) { // for example, a p99 with too few samples
				continue
			}
			item := legendItem{text: l.Name, style: styleOf(i).line(1.5)}
			parts = append(parts, headPart{item.width() + legendGap, item.draw})
		}
	}
	var lineWidth vg.Length
	for _, part := range parts {
		if len(lines) == 0 || lineWidth+part.width > width {
			lines, lineWidth = append(lines, nil), 0
		}
		lines[len(lines)-1] = append(lines[len(lines)-1], part)
		lineWidth += part.width
	}
	return lines
}

// axis describes the unit and the scale of the y axis.
func (p Panel) axis() string {
	description := "linear scale"
	switch {
	case p.Log:
		description = "log scale"
	case p.zoomed:
		description = "linear scale, not from 0"
	}
	if p.Unit == Count {
		description = "packets, " + description
	}
	return p.Unit.axis(description)
}

// headRoom returns the height of the tallest heading among the panels.
func headRoom(panels []Panel, width vg.Length) vg.Length {
	maxLines := 1
	for _, p := range panels {
		maxLines = max(maxLines, len(p.heading(width-yAxisRoom)))
	}
	return vg.Length(maxLines)*headLine + headGap
}

// drawPanels stacks the plots vertically and draws the heading of panels[i] above plots[i].
func drawPanels(c draw.Canvas, panels []Panel, plots []*plot.Plot) {
	rows := make([][]*plot.Plot, len(plots)) // a grid with one column
	for i, p := range plots {
		rows[i] = []*plot.Plot{p}
	}
	head := headRoom(panels, c.Max.X-c.Min.X)
	tiles := draw.Tiles{Rows: len(plots), Cols: 1, PadY: head + 2, PadTop: head, PadRight: 14}
	for i, row := range plot.Align(rows, tiles, c) {
		plots[i].Draw(row[0])
		panels[i].drawHeading(c, plots[i].DataCanvas(row[0]))
	}
}

// drawHeading draws the heading above the panel's data area.
func (p Panel) drawHeading(c, data draw.Canvas) {
	lines := p.heading(c.Max.X - c.Min.X - yAxisRoom)
	y := data.Max.Y + 4.5 + vg.Length(len(lines)-1)*headLine
	for _, line := range lines {
		x := data.Min.X // clear of the topmost tick label, which is further left
		for _, part := range line {
			part.draw(c, x, y)
			x += part.width
		}
		y -= headLine
	}
}
