package chart

import (
	"cmp"
	"fmt"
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

	// RepeatsTrials is set if an earlier line shows the same trials, as p50 does for p99. The chart
	// then leaves this line out of its count of invalid trials.
	RepeatsTrials bool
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
	f.Lines[i].Points = append(f.Lines[i].Points, Point{X: x, Value: v})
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

// frame implements Figure.
func (f *Levels) frame(width vg.Length) (frame, string) {
	if len(f.Lines) > MostLines {
		return frame{}, fmt.Sprintf("%d lines, more than the %d that can be told apart", len(f.Lines), MostLines)
	}
	values := f.values()
	if len(values) == 0 {
		return frame{}, "no cases"
	}
	if !slices.ContainsFunc(values, Value.plottable) {
		return frame{}, whyEmpty(values, "value")
	}
	l := newLevelsPlot(f, width)
	fr := frame{
		legend:     f.legend(),
		notes:      l.footnotes(),
		sampleSize: l.sampleSize(),
		height:     l.y.height(),
		draw:       l.draw,
	}
	showsTimes := f.Unit == Nanoseconds
	fr.caveat, fr.strongCaveat = f.Shape.caveat(showsTimes)
	return fr, ""
}

// values returns the values of all points.
func (f *Levels) values() []Value {
	var values []Value
	for _, line := range f.Lines {
		for _, p := range line.Points {
			values = append(values, p.Value)
		}
	}
	return values
}

// distinctLevels returns the levels at which any line has a point, in ascending order.
func (f *Levels) distinctLevels() []float64 {
	var levels []float64
	for _, line := range f.Lines {
		for _, p := range line.Points {
			levels = append(levels, p.X)
		}
	}
	slices.Sort(levels)
	return slices.Compact(levels)
}

func (f *Levels) legend() []legendItem {
	var items []legendItem
	for i, line := range f.Lines {
		style := styleOf(i)
		items = append(items, legendItem{
			text:  line.Name,
			style: style.line(levelsLineWidth),
			glyph: style.glyph(false),
		})
	}
	return items
}

// sampleSize says how many trials stand behind each point, and how many were invalid.
func (l *levelsPlot) sampleSize() string {
	var values []Value
	for _, line := range l.Lines {
		for _, level := range l.x.levels {
			v := line.at(level)
			if line.RepeatsTrials {
				v.Invalid = 0
			}
			values = append(values, v)
		}
	}
	return trialsText(values, "per point")
}

// footnotes explains the marks in the plot, and lists the values that lie beyond the y axis.
func (l *levelsPlot) footnotes() []string {
	var values []Value
	var clipped []string
	for _, line := range l.Lines {
		for _, level := range l.x.levels {
			values = append(values, line.at(level))
			if description := l.describeIfClipped(line, level); description != "" {
				clipped = append(clipped, description)
			}
		}
	}
	return slices.Concat(explainMarks(values), clippedNote(clipped))
}

// describeIfClipped describes a point whose median or interval lies beyond the y axis. It returns ""
// for any other point.
func (l *levelsPlot) describeIfClipped(line Line, level float64) string {
	v := line.at(level)
	if !v.plottable() {
		return ""
	}
	point := fmt.Sprintf("%s at %s", line.Name, l.XUnit.tick(level))
	switch {
	case l.y.beyond(v.Median):
		return fmt.Sprintf("%s is %s", point, l.Unit.text(v.Median))
	case l.y.beyond(v.Low) || l.y.beyond(v.High):
		return fmt.Sprintf("the interval of %s is %s to %s", point, l.Unit.text(v.Low), l.Unit.text(v.High))
	}
	return ""
}

// levelsPlot draws a Levels chart: lines through the medians, a marker with a confidence interval per
// point, and below the plot a row of marks for each line that lacks a value.
type levelsPlot struct {
	*Levels
	width      vg.Length // of the whole picture
	x          levelAxis
	y          valueAxis
	incomplete []int // indexes of the lines that lack a value at some level
}

const levelsLineWidth = vg.Length(1.6)

// newLevelsPlot computes the axes of f, which must have at least one point.
func newLevelsPlot(f *Levels, width vg.Length) *levelsPlot {
	l := &levelsPlot{Levels: f, width: width, x: newLevelAxis(f.distinctLevels())}
	for i, line := range f.Lines {
		lacksValue := func(level float64) bool { return !line.at(level).plottable() }
		if slices.ContainsFunc(l.x.levels, lacksValue) {
			l.incomplete = append(l.incomplete, i)
		}
	}
	l.y = newValueAxis(f.values(), len(l.incomplete))
	return l
}

func (l *levelsPlot) draw(c draw.Canvas) {
	p := axes()
	p.X.Label.Text = l.xLabel()
	p.Y.Label.Text = l.yLabel()
	p.X.Tick.Marker = plot.ConstantTicks(l.x.ticks(l.XUnit, p.X.Tick.Label, l.width-nonDataWidth))
	p.Y.Tick.Marker = plot.ConstantTicks(l.y.ticks(l.Unit.tick, maxPlotLabels))
	p.Add(
		grid(p),
		onPlot(l.drawAbsent),
		onPlot(l.x.drawZeroSeparator),
		onPlot(l.drawLines),
		onPlot(l.drawPoints), // last, so that no line covers them
	)
	p.Draw(c)
}

func (l *levelsPlot) xLabel() string {
	long := fmt.Sprintf("%s (%s)", l.Factor, l.XUnit.axis(l.x.description()))
	short := l.Factor + " (log scale)"
	return axisLabel(l.width, long, short)
}

func (l *levelsPlot) yLabel() string {
	quantity := cmp.Or(l.Measure, l.Shape.quantity())
	return fmt.Sprintf("%s (%s)", quantity, l.Unit.axis("log scale"))
}

// drawAbsent draws a row below the plot for each incomplete line. The row starts with the line's
// marker, and has a mark per missing value that gives the reason.
func (l *levelsPlot) drawAbsent(c draw.Canvas) {
	const markerRadius, markerIndent = 2.4, 5
	firstRowY := l.y.drawRows(c)
	for row, i := range l.incomplete {
		style := styleOf(i)
		y := firstRowY - absentRow*vg.Length(row)
		drawGlyph(c, style.glyph(false), style.color, markerRadius, c.Min.X+markerIndent, y)
		for _, level := range l.x.levels {
			l.Lines[i].at(level).drawAbsence(c, style, c.X(l.x.at(level)), y)
		}
	}
}

// drawLines joins the medians of each line. A line has a gap at a missing value, at a value beyond
// the y axis, and at level 0, which is off the scale.
func (l *levelsPlot) drawLines(c draw.Canvas) {
	for i, line := range l.Lines {
		strokeWithGaps(c, styleOf(i).line(levelsLineWidth), l.x.levels, func(_ int, level float64) (vg.Point, bool) {
			v := line.at(level)
			return vg.Point{X: l.canvasX(c, i, level), Y: c.Y(l.y.clamp(v.Median))}, v.plottable() && level > 0 && !l.y.beyond(v.Median)
		})
	}
}

func (l *levelsPlot) drawPoints(c draw.Canvas) {
	for i, line := range l.Lines {
		for _, level := range l.x.levels {
			if v := line.at(level); v.plottable() {
				x := l.canvasX(c, i, level)
				l.drawInterval(c, styleOf(i), x, v)
				l.drawMedian(c, styleOf(i), x, v)
			}
		}
	}
}

// canvasX returns the x coordinate of a line's point at the given level. The lines are spread a
// little around the level, so that their intervals don't cover each other.
func (l *levelsPlot) canvasX(c draw.Canvas, lineIndex int, level float64) vg.Length {
	const maxSpacing, maxTotalWidth = 3.2, 16
	lineCount := vg.Length(len(l.Lines))
	spacing := min(maxSpacing, maxTotalWidth/lineCount)
	middleIndex := (lineCount - 1) / 2
	shift := (vg.Length(lineIndex) - middleIndex) * spacing
	return c.X(l.x.at(level)) + shift
}

// drawInterval draws the confidence interval of v, if it has one. Each end gets a cross bar, or an
// arrow if it lies beyond the axis.
func (l *levelsPlot) drawInterval(c draw.Canvas, style lineStyle, x vg.Length, v Value) {
	const crossBarHalfWidth = 2.5
	if !v.hasInterval() {
		return
	}
	bothEndsBeyond := l.y.beyond(v.Low) && l.y.beyond(v.High)
	endsInLowerHalf := l.y.at(v.High) < 0.5
	if bothEndsBeyond && endsInLowerHalf {
		return // entirely below the axis, so the median's arrow suffices
	}
	line := draw.LineStyle{Color: style.color, Width: 1}
	drawEnd := func(value float64, direction vg.Length) {
		y := c.Y(l.y.clamp(value))
		if l.y.beyond(value) {
			drawArrow(c, style.color, x, y, direction)
		} else {
			c.StrokeLine2(line, x-crossBarHalfWidth, y, x+crossBarHalfWidth, y)
		}
	}
	c.StrokeLine2(line, x, c.Y(l.y.clamp(v.Low)), x, c.Y(l.y.clamp(v.High)))
	drawEnd(v.Low, arrowDown)
	drawEnd(v.High, arrowUp)
}

// drawMedian draws the marker of v. A median beyond the axis becomes an arrow at the edge, labelled
// with its value.
func (l *levelsPlot) drawMedian(c draw.Canvas, style lineStyle, x vg.Length, v Value) {
	const markerRadius = 3.1
	if !l.y.beyond(v.Median) {
		drawGlyph(c, style.glyph(v.Doubtful), style.color, markerRadius, x, c.Y(l.y.at(v.Median)))
		return
	}
	edgeY := c.Y(l.y.clamp(v.Median))
	direction := l.y.arrow(v.Median)
	drawArrow(c, style.color, x, edgeY, direction)

	const labelGap, labelInset = 6, 7 // right of the arrow, and inwards from the edge
	baseline := edgeY - direction*labelInset - labelStyle.middle()
	labelStyle.withColor(style.color).draw(c, x+labelGap, baseline, left, l.Unit.text(v.Median))
}

// levelAxis is the x axis of a Levels chart. It is logarithmic, and labelled at the levels that were
// measured. A logarithmic scale has no 0, so level 0 gets a place of its own at the left:
//
//	0  :  16     256     4096
type levelAxis struct {
	levels   []float64 // ascending
	hasZero  bool      // levels[0] is 0
	positive scale     // scale of the other levels
}

// Positions on the axis, which runs from 0 to 1.
const (
	zeroAt              = 0.05 // level 0
	firstLevelAt        = 0.06 // lowest level, if there is no level 0
	firstLevelAfterZero = 0.15 // lowest positive level, if there is a level 0
	lastLevelAt         = 0.94
	axisCentre          = 0.5
)

// newLevelAxis returns the axis for the given levels, which must be distinct, ascending and not empty.
func newLevelAxis(levels []float64) levelAxis {
	s := scale{low: 1, high: 10, from: firstLevelAt, to: lastLevelAt, log: true}
	hasZero := levels[0] <= 0
	positiveLevels := levels
	if hasZero {
		positiveLevels = levels[1:]
		s.from = firstLevelAfterZero
	}
	switch n := len(positiveLevels); n {
	case 0: // keep the placeholder range
	case 1: // centre the only level
		s.low = positiveLevels[0] / 10
		s.high = positiveLevels[0] * 10
	default:
		s.low = positiveLevels[0]
		s.high = positiveLevels[n-1]
	}
	return levelAxis{levels: levels, hasZero: hasZero, positive: s}
}

func (a levelAxis) onlyZero() bool { return a.hasZero && len(a.levels) == 1 }

// at returns the position of a level.
func (a levelAxis) at(level float64) float64 {
	switch {
	case a.onlyZero():
		return axisCentre
	case level <= 0:
		return zeroAt
	}
	return a.positive.at(level)
}

// description explains the scale, for the label of the axis.
func (a levelAxis) description() string {
	switch {
	case a.onlyZero():
		return "only 0 was measured, which has no place on a log scale"
	case a.hasZero:
		return "log scale with a place for 0; labels: the levels measured"
	}
	return "log scale; labels: the levels measured"
}

// ticks returns a tick per level, followed by the minor ticks. A level has no label if that would
// overlap the previous label on an axis of the given length.
func (a levelAxis) ticks(unit Unit, style text.Style, length vg.Length) []plot.Tick {
	const labelPadding = 0.006 // on each side of a label, as a fraction of the axis
	var ticks []plot.Tick
	previousLabelEnd := math.Inf(-1)
	for _, level := range a.levels {
		label := unit.tick(level)
		tick := plot.Tick{Value: a.at(level), Label: label}
		halfWidth := float64(style.Width(label)/2/length) + labelPadding
		if tick.Value-halfWidth < previousLabelEnd {
			tick.Label = ""
		} else {
			previousLabelEnd = tick.Value + halfWidth
		}
		ticks = append(ticks, tick)
	}
	return append(ticks, a.minorTicks()...)
}

// minorTicks returns unlabelled ticks at 1 to 9 times each power of ten.
func (a levelAxis) minorTicks() []plot.Tick {
	const (
		overhang      = 1.6  // factor by which the ticks may extend beyond the outermost levels
		zeroClearance = 0.04 // free space right of level 0, as a fraction of the axis
	)
	if a.onlyZero() {
		return nil
	}
	extended := scale{low: a.positive.low / overhang, high: a.positive.high * overhang, log: true}
	var ticks []plot.Tick
	for _, v := range extended.within(everyDigit) {
		position := a.positive.at(v)
		clearOfZero := !a.hasZero || position > zeroAt+zeroClearance
		if position > 0 && position < 1 && clearOfZero {
			ticks = append(ticks, plot.Tick{Value: position})
		}
	}
	return ticks
}

// drawZeroSeparator draws a dashed line between level 0 and the logarithmic scale, if there are both.
func (a levelAxis) drawZeroSeparator(c draw.Canvas) {
	if !a.hasZero || a.onlyZero() {
		return
	}
	x := c.X((zeroAt + a.positive.from) / 2)
	dashed := draw.LineStyle{Color: light, Width: 0.8, Dashes: []vg.Length{2, 2}}
	c.StrokeLine2(dashed, x, c.Min.Y, x, c.Max.Y)
}
