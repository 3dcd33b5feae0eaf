package chart

import (
	"cmp"
	"fmt"
	"image/color"
	"math"
	"slices"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/text"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// Levels is a line chart of a metric against a benchmark parameter, for example latency against payload size. The
// parameter is called the factor, and the values at which it was measured are its levels. Both axes are logarithmic. A
// line has a gap where a value is missing.
type Levels struct {
	About
	Measure string // y axis label, such as "delivered"; if empty, Shape supplies the name of the latency
	Unit    Unit   // unit of the y axis
	Factor  string // x axis label, such as "payload"
	XUnit   Unit
	Lines   []Line
}

// Line is one line of Levels. Levels that only other lines have are marked as not measured.
type Line struct {
	Name   string
	Points []Point
}

// Point is a value at one level.
type Point struct {
	X float64 // 0 is drawn left of the logarithmic axis
	Value
}

// addPoint adds a point to the named line, creating the line if necessary.
func (f *Levels) addPoint(line string, x float64, v Value) {
	i := slices.IndexFunc(f.Lines, func(l Line) bool { return l.Name == line })
	if i < 0 {
		i = len(f.Lines)
		f.Lines = append(f.Lines, Line{Name: line})
	}
	f.Lines[i].Points = append(f.Lines[i].Points, Point{x, v})
}

// levelsPlot is a Levels together with its computed axes.
type levelsPlot struct {
	*Levels
	xs         []float64 // levels of all lines, ascending
	hasZero    bool      // xs[0] is 0, which is drawn left of the logarithmic scale
	x          scale     // scale of the positive levels
	y          valueAxis
	incomplete []int     // indexes of the lines that lack a value at some level
	dataWidth  vg.Length // approximate width of the data area
}

// frame implements Figure.
func (f *Levels) frame(width vg.Length) (frame, string) {
	l, reason := f.plot(width)
	if reason != "" {
		return frame{}, reason
	}
	quantity := f.Measure
	if quantity == "" {
		quantity = f.Shape.quantity()
	}
	p := axes()
	xScale := "log scale; labels: the levels measured"
	switch {
	case l.onlyZero():
		xScale = "only 0 was measured, which has no place on a log scale"
	case l.hasZero:
		xScale = "log scale with a place for 0; labels: the levels measured"
	}
	p.X.Label.Text = axisLabel(width, fmt.Sprintf("%s (%s)", f.Factor, f.XUnit.axis(xScale)), f.Factor+" (log scale)")
	p.Y.Label.Text = fmt.Sprintf("%s (%s)", quantity, f.Unit.axis("log scale"))
	p.X.Tick.Marker = plot.ConstantTicks(l.xTicks(p.X.Tick.Label))
	p.Y.Tick.Marker = plot.ConstantTicks(l.y.ticks(f.Unit.tick, maxPlotLabels))
	p.Add(grid(p), onPlot(l.drawAbsent), onPlot(l.drawLines))

	fr := frame{height: l.y.height(), draw: p.Draw}
	fr.caveat, fr.strongCaveat = f.Shape.caveat(f.Unit == Nanoseconds)
	var values, counted []Value
	for i, line := range f.Lines {
		st := styleOf(i)
		fr.legend = append(fr.legend, legendItem{text: line.Name, style: st.line(levelsLine), glyph: st.glyph(false)})
		for _, x := range l.xs {
			v := line.at(x)
			values = append(values, v)
			if f.Unit == Nanoseconds && i > 0 {
				v.Invalid = 0 // the other lines are percentiles of the same trials; count invalid trials only once
			}
			counted = append(counted, v)
		}
	}
	fr.sampleSize = trialsText(counted, "a point")
	fr.notes = slices.Concat(explainMarks(values), clippedNote(l.clipped()))
	return fr, ""
}

// at returns the line's value at level x, or a "not measured" value if the line has no point there.
func (l Line) at(x float64) Value {
	for _, p := range l.Points {
		if p.X == x {
			return p.Value
		}
	}
	return Value{Figure: withoutInterval(math.NaN())}
}

// plot collects the levels and computes the axes. If there is nothing to draw, it returns the reason.
func (f *Levels) plot(width vg.Length) (l *levelsPlot, reason string) {
	if len(f.Lines) > MostLines {
		return nil, fmt.Sprintf("%d lines, more than the %d that can be told apart", len(f.Lines), MostLines)
	}
	l = &levelsPlot{Levels: f, dataWidth: width - nonDataWidth}
	var values []Value
	for _, line := range f.Lines {
		for _, p := range line.Points {
			values = append(values, p.Value)
			l.xs = append(l.xs, p.X)
		}
	}
	if !slices.ContainsFunc(values, func(v Value) bool { return v.absence() == present }) {
		return nil, cmp.Or(whyEmpty(values, "value"), "no cells")
	}
	slices.Sort(l.xs)
	l.xs = slices.Compact(l.xs)
	l.hasZero = l.xs[0] <= 0
	l.x = scale{low: 1, high: 10, from: firstLevelAt, to: lastLevelAt, log: true}
	positive := l.xs
	if l.hasZero {
		positive = l.xs[1:]
		l.x.from = firstLevelAfterZero
	}
	switch n := len(positive); n {
	case 0: // keep the placeholder range
	case 1: // centre the only level
		l.x.low, l.x.high = positive[0]/10, positive[0]*10
	default:
		l.x.low, l.x.high = positive[0], positive[n-1]
	}
	for i, line := range f.Lines {
		if slices.ContainsFunc(l.xs, func(x float64) bool { return line.at(x).absence() != present }) {
			l.incomplete = append(l.incomplete, i)
		}
	}
	l.y = newValueAxis(values, len(l.incomplete))
	return l, ""
}

func (l *levelsPlot) onlyZero() bool { return l.hasZero && len(l.xs) == 1 }

// Positions on the x axis, which runs from 0 to 1.
const (
	zeroAt              = 0.05 // level 0
	firstLevelAt        = 0.06 // lowest level, if there is no level 0
	firstLevelAfterZero = 0.15 // lowest positive level, if there is a level 0
	lastLevelAt         = 0.94
)

// xAt returns the position of a level on the x axis, from 0 to 1.
func (l *levelsPlot) xAt(x float64) float64 {
	switch {
	case l.onlyZero():
		return 0.5
	case x <= 0:
		return zeroAt
	}
	return l.x.at(x)
}

// xTicks returns a tick per level, labelled unless the label would overlap the previous one. Further unlabelled ticks mark
// 1 to 9 times each power of ten.
func (l *levelsPlot) xTicks(style text.Style) []plot.Tick {
	const labelPadding, zeroClearance = 0.006, 0.04 // as fractions of the axis
	var ticks []plot.Tick
	labelEnd := math.Inf(-1) // right edge of the previous label
	for _, x := range l.xs {
		label := l.XUnit.tick(x)
		if x <= 0 {
			label = "0"
		}
		at := l.xAt(x)
		halfWidth := float64(style.Width(label)/2/l.dataWidth) + labelPadding
		if at-halfWidth < labelEnd {
			label = ""
		} else {
			labelEnd = at + halfWidth
		}
		ticks = append(ticks, plot.Tick{Value: at, Label: label})
	}
	if l.onlyZero() {
		return ticks
	}
	wider := scale{low: l.x.low / 1.6, high: l.x.high * 1.6, log: true} // the axis extends beyond the levels
	for _, v := range wider.within(everyDigit) {
		at := l.x.at(v)
		clearOfZero := !l.hasZero || at > zeroAt+zeroClearance
		if at > 0 && at < 1 && clearOfZero {
			ticks = append(ticks, plot.Tick{Value: at})
		}
	}
	return ticks
}

// clipped describes the values that lie beyond the y axis.
func (l *levelsPlot) clipped() (out []string) {
	for _, line := range l.Lines {
		for _, x := range l.xs {
			v := line.at(x)
			if v.absence() != present {
				continue
			}
			place := fmt.Sprintf("%s at %s", line.Name, l.XUnit.tick(x))
			if l.y.beyond(v.Median) {
				out = append(out, fmt.Sprintf("%s is %s", place, l.Unit.text(v.Median)))
			} else if l.y.beyond(v.Low) || l.y.beyond(v.High) {
				out = append(out, fmt.Sprintf("the interval of %s is %s to %s", place, l.Unit.text(v.Low), l.Unit.text(v.High)))
			}
		}
	}
	return out
}

// sideShift returns how far to move the i-th line sideways, so that its intervals don't cover those of other lines.
func (l *levelsPlot) sideShift(i int) vg.Length {
	n := vg.Length(len(l.Lines))
	const maxSpacing, maxTotalWidth = 3.2, 16
	spacing := min(maxSpacing, maxTotalWidth/n)
	return (vg.Length(i) - (n-1)/2) * spacing
}

const levelsLine = vg.Length(1.6) // width of a line

func (l *levelsPlot) drawLines(c draw.Canvas) {
	if l.hasZero && !l.onlyZero() { // a dashed line separates 0 from the logarithmic scale
		x := c.X((zeroAt + l.x.from) / 2)
		c.StrokeLine2(draw.LineStyle{Color: light, Width: 0.8, Dashes: []vg.Length{2, 2}}, x, c.Min.Y, x, c.Max.Y)
	}
	for i, line := range l.Lines {
		sty := styleOf(i).line(levelsLine)
		var segment []vg.Point // points since the last gap
		for _, x := range l.xs {
			v := line.at(x)
			if v.absence() != present || x <= 0 || l.y.beyond(v.Median) { // level 0 is off the scale, so no line leads to it
				strokeLine(c, sty, segment)
				segment = nil
			} else {
				segment = append(segment, vg.Point{X: c.X(l.xAt(x)) + l.sideShift(i), Y: c.Y(l.y.clamp(v.Median))})
			}
		}
		strokeLine(c, sty, segment)
	}
	for i, line := range l.Lines { // draw the points last, so that no line covers them
		for _, x := range l.xs {
			if v := line.at(x); v.absence() == present {
				l.drawPoint(c, styleOf(i), c.X(l.xAt(x))+l.sideShift(i), v)
			}
		}
	}
}

// drawPoint draws a median with its confidence interval. A value beyond the axis is drawn as an arrow at the edge.
func (l *levelsPlot) drawPoint(c draw.Canvas, st lineStyle, x vg.Length, v Value) {
	const capHalfWidth = 2.5 // of the cross bars at the ends of the interval
	sty := draw.LineStyle{Color: st.color, Width: 1}
	belowAxis := l.y.beyond(v.Low) && l.y.beyond(v.High) && l.y.at(v.High) < 0.5 // the median's arrow suffices
	if v.hasInterval() && !belowAxis {
		low, high := c.Y(l.y.clamp(v.Low)), c.Y(l.y.clamp(v.High))
		c.StrokeLine2(sty, x, low, x, high)
		if l.y.beyond(v.Low) {
			drawArrow(c, st.color, x, low, arrowDown)
		} else {
			c.StrokeLine2(sty, x-capHalfWidth, low, x+capHalfWidth, low)
		}
		if l.y.beyond(v.High) {
			drawArrow(c, st.color, x, high, arrowUp)
		} else {
			c.StrokeLine2(sty, x-capHalfWidth, high, x+capHalfWidth, high)
		}
	}
	if l.y.beyond(v.Median) {
		direction, y := l.y.arrow(v.Median), c.Y(l.y.clamp(v.Median))
		drawArrow(c, st.color, x, y, direction)
		labelStyle.withColor(st.color).draw(c, x+6, y-direction*7-labelStyle.middle(), left, l.Unit.text(v.Median))
		return
	}
	drawGlyph(c, st.glyph(v.Doubtful), st.color, 3.1, x, c.Y(l.y.at(v.Median)))
}

// Directions for drawArrow.
const (
	arrowUp   = 1
	arrowDown = -1
)

// drawArrow draws a vertical arrowhead with its tip at (x, y).
func drawArrow(c draw.Canvas, clr color.Color, x, y, direction vg.Length) {
	c.FillPolygon(clr, []vg.Point{{X: x, Y: y}, {X: x - 3, Y: y - direction*6}, {X: x + 3, Y: y - direction*6}})
}

// drawAbsent draws a row below the plot for each incomplete line, with a mark per missing value that gives the reason.
func (l *levelsPlot) drawAbsent(c draw.Canvas) {
	firstRow := l.y.drawRows(c)
	for row, i := range l.incomplete {
		st := styleOf(i)
		y := firstRow - absentRow*vg.Length(row)
		drawGlyph(c, st.glyph(false), st.color, 2.4, c.Min.X+5, y)
		for _, x := range l.xs {
			l.Lines[i].at(x).drawAbsence(c, st, c.X(l.xAt(x)), y)
		}
	}
}
