package chart

import (
	"fmt"
	"slices"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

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
	quantity := l.Measure
	if quantity == "" {
		quantity = l.Shape.quantity()
	}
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
		style := styleOf(i).line(levelsLineWidth)
		var segment []vg.Point // points since the last gap
		for _, level := range l.x.levels {
			v := line.at(level)
			isGap := !v.plottable() || level <= 0 || l.y.beyond(v.Median)
			if isGap {
				strokeLine(c, style, segment)
				segment = nil
				continue
			}
			segment = append(segment, vg.Point{X: l.canvasX(c, i, level), Y: c.Y(l.y.clamp(v.Median))})
		}
		strokeLine(c, style, segment)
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
