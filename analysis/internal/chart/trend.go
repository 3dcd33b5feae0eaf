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

// Trend plots the history of one metric of one benchmark case, with a point per measurement session, from oldest to
// newest. A vertical line marks each lasting change, and horizontal lines show the metric's level between the changes. The
// y axis is logarithmic.
type Trend struct {
	About          // Source describes the newest session
	Measure string // such as "delivered" or "p99"
	Unit    Unit
	Points  []TrendPoint
	Changes []TrendChange
}

// TrendPoint is the result of one session.
type TrendPoint struct {
	Label string // date and commit below the point, such as "03-01 0941600"
	Value
}

// TrendChange is a shift of the metric to a new level.
type TrendChange struct {
	At            int     // index of the first point at the new level
	Before, After float64 // levels before and after the change; each extends to the neighbouring change
	Text          string  // label, such as "x1.13 worse"
	Worse         bool
}

// trendPlot is a Trend together with its computed y axis.
type trendPlot struct {
	*Trend
	y         valueAxis
	dataWidth vg.Length // approximate width of the data area
}

// frame implements Figure.
func (f *Trend) frame(width vg.Length) (frame, string) {
	var values []Value
	missing := 0
	for _, p := range f.Points {
		values = append(values, p.Value)
		if p.absence() != present {
			missing++
		}
	}
	if missing == len(values) {
		return frame{}, cmp.Or(whyEmpty(values, "session"), "no sessions")
	}
	absentRows := min(missing, 1) // one row of marks below the plot if any value is missing
	t := trendPlot{Trend: f, y: newValueAxis(values, absentRows), dataWidth: width - nonDataWidth}
	measure := f.Measure + ", higher is worse"
	if f.Unit.higherIsBetter() {
		measure = f.Measure + ", higher is better"
	}
	p := axes()
	p.X.Label.Text = axisLabel(width,
		"sessions, oldest first, evenly spaced (not to the scale of time)", "sessions, oldest first")
	p.Y.Label.Text = fmt.Sprintf("%s (%s)", measure, f.Unit.axis("log scale"))
	p.X.Tick.Marker = plot.ConstantTicks(t.xTicks(p.X.Tick.Label))
	p.Y.Tick.Marker = plot.ConstantTicks(t.y.ticks(f.Unit.tick, maxPlotLabels))
	p.Add(grid(p), onPlot(t.drawAbsent), onPlot(t.drawChanges), onPlot(t.drawPoints))
	fr := frame{
		height:     t.y.height(),
		draw:       p.Draw,
		sampleSize: trialsText(values, "a session"),
	}
	fr.caveat, fr.strongCaveat = f.Shape.caveat(f.Unit == Nanoseconds)
	fr.legend = []legendItem{{text: "median of a session", style: styleOf(0).line(1.2), glyph: styleOf(0).glyph(false)}}
	if len(f.Changes) > 0 {
		fr.legend = append(fr.legend,
			legendItem{text: "level between changes", style: levelLine()},
			legendItem{text: "change for the worse", style: changeLine(true)},
			legendItem{text: "for the better", style: changeLine(false)})
	}
	fr.notes = slices.Concat(explainMarks(values), clippedNote(t.clipped()))
	return fr, ""
}

// clipped describes the values that lie beyond the axis.
func (t *trendPlot) clipped() (out []string) {
	for _, p := range t.Points {
		if p.absence() == present && t.y.beyond(p.Median) {
			out = append(out, fmt.Sprintf("%s is %s", p.Label, t.Unit.text(p.Median)))
		}
	}
	return out
}

// xAt returns the position of the i-th session on the x axis, from 0 to 1. A fractional i, such as 2.5, lies between two
// sessions.
func (t *trendPlot) xAt(i float64) float64 {
	if len(t.Points) == 1 {
		return 0.5
	}
	const firstAt, usedShare = 0.04, 0.92 // leaves a margin at both ends of the axis
	return firstAt + usedShare*i/float64(len(t.Points)-1)
}

// xTicks returns a tick per session, and labels as many as fit without overlap. Sessions with a change have priority, then
// the newest session, then the others from oldest to newest.
func (t *trendPlot) xTicks(style text.Style) []plot.Tick {
	var ticks []plot.Tick
	for i := range t.Points {
		ticks = append(ticks, plot.Tick{Value: t.xAt(float64(i))})
	}
	var order []int // indexes of the points, by priority
	for _, c := range t.Changes {
		order = append(order, c.At)
	}
	order = append(order, len(t.Points)-1)
	for i := range t.Points {
		order = append(order, i)
	}
	const labelPadding = 0.008 // as a fraction of the axis
	type span struct{ from, to float64 }
	var occupied []span // parts of the axis covered by labels
	for _, i := range order {
		at, label := ticks[i].Value, t.Points[i].Label
		halfWidth := float64(style.Width(label)/2/t.dataWidth) + labelPadding
		overlaps := func(s span) bool { return at-halfWidth < s.to && at+halfWidth > s.from }
		if slices.ContainsFunc(occupied, overlaps) {
			continue
		}
		occupied = append(occupied, span{at - halfWidth, at + halfWidth})
		ticks[i].Label = label
	}
	return ticks
}

func levelLine() draw.LineStyle {
	return draw.LineStyle{Color: black, Width: 1.1, Dashes: []vg.Length{5, 3}}
}

func changeLine(worse bool) draw.LineStyle {
	if worse {
		return draw.LineStyle{Color: vermillion, Width: 1.4}
	}
	return draw.LineStyle{Color: green, Width: 1.4, Dashes: []vg.Length{2, 2}}
}

// drawChanges draws a labelled vertical line for each change, and a horizontal line for each level.
func (t *trendPlot) drawChanges(c draw.Canvas) {
	from := 0.0 // session index at which the current level begins
	for i, ch := range t.Changes {
		at := float64(ch.At) - 0.5 // between two sessions
		x := c.X(t.xAt(at))
		sty := changeLine(ch.Worse)
		c.StrokeLine2(sty, x, c.Y(t.y.floor), x, c.Max.Y)
		// Neighbouring labels alternate between two heights, so that they don't overlap.
		y := c.Max.Y - labelStyle.lineHeight()*vg.Length(1+i%2)
		align, dx := float64(left), vg.Length(3)
		if nearRightEdge := t.xAt(at) > 0.75; nearRightEdge {
			align, dx = right, -3
		}
		boldStyle.withColor(sty.Color).draw(c, x+dx, y, align, ch.Text)
		t.drawLevel(c, from, at, ch.Before)
		from = at
	}
	if n := len(t.Changes); n > 0 {
		t.drawLevel(c, from, float64(len(t.Points)-1), t.Changes[n-1].After)
	}
}

// drawLevel draws a horizontal line at the value v between two session indexes, unless v is NaN or beyond the axis.
func (t *trendPlot) drawLevel(c draw.Canvas, from, to, v float64) {
	if !math.IsNaN(v) && !t.y.beyond(v) {
		c.StrokeLine2(levelLine(), c.X(t.xAt(from)), c.Y(t.y.at(v)), c.X(t.xAt(to)), c.Y(t.y.at(v)))
	}
}

// drawPoints draws each session's median and confidence interval, and a line through the medians. The line has a gap where
// a value is missing or beyond the axis.
func (t *trendPlot) drawPoints(c draw.Canvas) {
	st := styleOf(0)
	var segment []vg.Point // points since the last gap
	for i, p := range t.Points {
		if p.absence() != present || t.y.beyond(p.Median) {
			strokeLine(c, st.line(1.2), segment)
			segment = nil
			continue
		}
		segment = append(segment, vg.Point{X: c.X(t.xAt(float64(i))), Y: c.Y(t.y.at(p.Median))})
	}
	strokeLine(c, st.line(1.2), segment)
	for i, p := range t.Points {
		if p.absence() != present {
			continue
		}
		x := c.X(t.xAt(float64(i)))
		if p.hasInterval() {
			c.StrokeLine2(draw.LineStyle{Color: st.color, Width: 1}, x, c.Y(t.y.clamp(p.Low)), x, c.Y(t.y.clamp(p.High)))
		}
		if t.y.beyond(p.Median) {
			drawArrow(c, st.color, x, c.Y(t.y.clamp(p.Median)), t.y.arrow(p.Median))
			continue
		}
		drawGlyph(c, st.glyph(p.Doubtful), st.color, 2.8, x, c.Y(t.y.at(p.Median)))
	}
}

// drawAbsent draws a mark below the plot for each session without a value. The mark gives the reason.
func (t *trendPlot) drawAbsent(c draw.Canvas) {
	mid := t.y.drawRows(c)
	for i, p := range t.Points {
		p.drawAbsence(c, styleOf(0), c.X(t.xAt(float64(i))), mid)
	}
}
