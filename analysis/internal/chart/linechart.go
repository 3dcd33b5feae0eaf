package chart

import (
	"fmt"
	"math"
	"slices"

	"gonum.org/v1/plot/vg"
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
		return frame{}, "no cells"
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
