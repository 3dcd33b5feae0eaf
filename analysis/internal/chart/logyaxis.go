package chart

import (
	"math"

	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// valueAxis is a logarithmic y axis with room below it for rows of marks that explain missing values:
//
//	1      |   o
//	       |       o       o
//	floor  |___________________
//	0      |           ?          one row of marks
type valueAxis struct {
	scale
	rows  int
	floor float64 // position at which the axis begins, above the rows
}

const (
	bodyHeight   = vg.Length(300) // height of a plot with its axes
	absentRow    = vg.Length(11)  // height of a row of marks for missing values
	nonDataWidth = vg.Length(140) // approximate width of a picture outside its data area
)

// newValueAxis returns an axis that covers the plottable values and their intervals.
func newValueAxis(values []Value, rows int) valueAxis {
	a := valueAxis{rows: rows}
	if rows > 0 {
		const xAxisHeight = 45 // approximate
		const gap = 4          // between the rows and the start of the axis
		rowsHeight := vg.Length(rows) * absentRow
		dataHeight := bodyHeight + rowsHeight - xAxisHeight
		a.floor = float64((rowsHeight + gap) / dataHeight)
	}
	var ys []float64
	for _, v := range values {
		if v.plottable() {
			ys = append(ys, v.Median, v.Low, v.High)
		}
	}
	a.scale = logScale(ys, a.floor, 1)
	return a
}

// height returns the height of the plot with its rows.
func (a valueAxis) height() vg.Length { return bodyHeight + vg.Length(a.rows)*absentRow }

// beyond reports whether v lies outside the axis. It returns false for NaN.
func (a valueAxis) beyond(v float64) bool {
	at := a.at(v)
	return math.IsInf(v, 0) || at < a.floor-epsilon || at > 1+epsilon
}

// clamp returns the position of v, limited to the ends of the axis.
func (a valueAxis) clamp(v float64) float64 { return min(max(a.at(v), a.floor), 1) }

// arrow returns the direction, arrowUp or arrowDown, in which v lies beyond the axis.
func (a valueAxis) arrow(v float64) vg.Length {
	if a.at(v) < a.floor {
		return arrowDown
	}
	return arrowUp
}

// drawRows draws the background of the rows of marks, and returns the y of the first row's middle.
func (a valueAxis) drawRows(c draw.Canvas) (mid vg.Length) {
	const gapBelowAxis = 2
	top := c.Y(a.floor) - gapBelowAxis
	if a.rows > 0 {
		fillRect(c, fainter, c.Min.X, c.Min.Y, c.Max.X, top)
		c.StrokeLine2(draw.LineStyle{Color: light, Width: 0.8}, c.Min.X, top, c.Max.X, top)
	}
	return top - absentRow/2
}

// drawAbsence draws the mark that explains why v is missing. It does nothing if v is present.
func (v Value) drawAbsence(c draw.Canvas, st lineStyle, x, mid vg.Length) {
	if a := v.absence(); a != present {
		boldStyle.withColor(st.color).draw(c, x, mid-boldStyle.middle(), centre, absences[a].mark)
	}
}
