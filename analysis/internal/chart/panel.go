package chart

import (
	"math"
	"slices"

	"felix/internal/optional"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// Panel is one of several plots that lie below each other in a picture. Its heading names its lines.
type Panel struct {
	Name   string
	Unit   Unit // of the y axis
	Log    bool // whether the y axis is logarithmic; a linear one starts at 0
	zoomed bool // whether the linear y axis shows only the range of the values
	Steps  bool // whether each value holds until the next one
	Lines  []PanelLine
}

// PanelLine is one line of a Panel.
type PanelLine struct {
	Name   string       // stands in the heading if the panel has several lines
	Points [][2]float64 // x and y; NaN interrupts the line
	area   bool         // whether to fill the area below the line
}

// onAxis reports whether the y axis has a place for v.
func (p Panel) onAxis(v float64) bool {
	return optional.Finite(v) && (v > 0 || !p.Log)
}

// known reports whether the panel has any value to show.
func (p Panel) known() bool { return slices.ContainsFunc(p.Lines, p.knows) }

// knows reports whether a line of the panel has any value to show.
func (p Panel) knows(l PanelLine) bool {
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

// scale returns the y axis.
func (p Panel) scale() scale {
	if p.Log {
		return logScale(p.values(), 0, 1)
	}
	s := linearScale(p.values(), 0, 1)
	if p.zoomed {
		lowest, highest := math.Inf(1), s.high/linearSpace
		for _, v := range p.values() {
			if !math.IsNaN(v) {
				lowest = min(lowest, v)
			}
		}
		space := max(0.02*highest, 20) // at both ends
		s.low, s.high = lowest-space, highest+space
		return s
	}
	for _, v := range p.values() { // linearScale leaves out negative ones
		if v < s.low && !math.IsInf(v, 0) {
			s.low = v * linearSpace
		}
	}
	return s
}

// tick returns the text of a value beside the y axis, or "" if the value needs none.
func (p Panel) tick(v float64) string {
	switch {
	case p.Unit == Bytes && (math.Abs(v) < 1e3 || p.zoomed):
		return allDigits(int64(math.Round(v))) + " B"
	case p.Unit == Bytes:
		return withPrefix(v) + "B" // "12.5 kB"
	case p.Unit == Count && v != math.Trunc(v): // there are no half packets
		return ""
	}
	return p.Unit.tick(v)
}

// draw draws the lines on the data area.
func (p Panel) draw(c draw.Canvas, x, y scale) {
	if y.low < 0 { // a line marks 0
		c.StrokeLine2(draw.LineStyle{Color: light, Width: 0.8}, c.Min.X, c.Y(y.at(0)), c.Max.X, c.Y(y.at(0)))
	}
	for i, l := range p.Lines {
		st := styleOf(i)
		for _, run := range p.runs(l, c, x, y) {
			if l.area && len(run) > 1 {
				base := c.Y(y.at(max(0, y.low)))
				area := append([]vg.Point{{X: run[0].X, Y: base}}, run...)
				c.FillPolygon(areaFill, append(area, vg.Point{X: run[len(run)-1].X, Y: base}))
			}
			if len(run) == 1 {
				drawGlyph(c, st.glyph(false), st.color, 1.8, run[0].X, run[0].Y)
			}
			strokeLine(c, st.line(1.3), run)
		}
	}
}

// runs returns the points of a line, as they lie on the canvas. A new run begins after each gap.
func (p Panel) runs(l PanelLine, c draw.Canvas, x, y scale) [][]vg.Point {
	var runs [][]vg.Point
	var run []vg.Point
	for _, pt := range l.Points {
		if !p.onAxis(pt[1]) || pt[0] < x.low {
			runs = append(runs, run)
			run = nil
			continue
		}
		at := vg.Point{X: c.X(min(x.at(pt[0]), 1)), Y: c.Y(min(max(y.at(pt[1]), 0), 1))}
		if p.Steps && len(run) > 0 { // the value before holds until here
			run = append(run, vg.Point{X: at.X, Y: run[len(run)-1].Y})
		}
		if x.at(pt[0]) > 1 { // beyond the end of the axis
			break
		}
		run = append(run, at)
	}
	return append(runs, run)
}

const (
	panelHeight = vg.Length(84)      // of a panel, with a heading of one line
	headLine    = vg.Length(12)      // height of a line of a heading
	headGap     = vg.Length(4)       // space above a heading
	shortHead   = headLine + headGap // height of a heading of one line
	yAxisRoom   = vg.Length(50)      // what the y axis takes, roughly
)

// headPart is a part of a panel's heading: its name, its unit, or the name of a line with its colour.
type headPart struct {
	width vg.Length
	draw  func(c draw.Canvas, x, y vg.Length)
}

// heading returns the parts of the heading, in as many lines as they need.
func (p Panel) heading(width vg.Length) (lines [][]headPart) {
	unit := "(" + p.axis() + ")"
	parts := []headPart{
		{boldWords.width(p.Name) + 5, func(c draw.Canvas, x, y vg.Length) { boldWords.draw(c, x, y, left, p.Name) }},
		{smallWords.width(unit) + 14, func(c draw.Canvas, x, y vg.Length) { smallWords.draw(c, x, y, left, unit) }},
	}
	if len(p.Lines) > 1 {
		for i, l := range p.Lines {
			if !p.knows(l) { // such as a p99 of too few samples
				continue
			}
			item := legendItem{text: l.Name, style: styleOf(i).line(1.5)}
			parts = append(parts, headPart{item.width() + legendGap, item.draw})
		}
	}
	var used vg.Length // by the parts of the last line
	for _, part := range parts {
		if len(lines) == 0 || used+part.width > width {
			lines, used = append(lines, nil), 0
		}
		lines[len(lines)-1] = append(lines[len(lines)-1], part)
		used += part.width
	}
	return lines
}

// axis describes the unit and the scale of the y axis.
func (p Panel) axis() string {
	how := "linear scale"
	switch {
	case p.Log:
		how = "log scale"
	case p.zoomed:
		how = "linear scale, not from 0"
	}
	if p.Unit == Count {
		how = "packets, " + how
	}
	return p.Unit.axis(how)
}

// headRoom returns the height of the highest heading.
func headRoom(panels []Panel, width vg.Length) vg.Length {
	most := 1 // lines
	for _, p := range panels {
		most = max(most, len(p.heading(width-yAxisRoom)))
	}
	return vg.Length(most)*headLine + headGap
}

// drawPanels draws the plots of the panels below each other, with their headings.
func drawPanels(c draw.Canvas, panels []Panel, plots []*plot.Plot) {
	rows := make([][]*plot.Plot, len(plots)) // each has one plot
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
		x := data.Min.X // the topmost axis label lies further left
		for _, part := range line {
			part.draw(c, x, y)
			x += part.width
		}
		y -= headLine
	}
}
