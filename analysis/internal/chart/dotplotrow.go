package chart

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// This file labels and draws one row of a Trials picture.

// trialValues returns each trial's value of the main metric, or NaN where it is unknown.
func (r TrialRow) trialValues() []float64 {
	var values []float64
	for i := range r.Cell.Trials {
		values = append(values, r.Cell.MainOf(&r.Cell.Trials[i]))
	}
	return values
}

// labels returns the texts on both sides of the row. Those that do not apply are empty.
func (r TrialRow) labels(u Unit) rowText {
	return rowText{
		left: []styled{{labelStyle, r.Name}},
		right: []styled{
			{labelStyle, r.medianLabel(u)},
			{smallStyle, r.p99Label(u)},
			{smallStyle.withColor(warning), r.slowLabel()},
			{smallStyle, r.remarks()},
		},
	}
}

func (r TrialRow) medianLabel(u Unit) string {
	v := r.value()
	switch v.absence() {
	case present:
		return fmt.Sprintf("%s  n=%d", u.text(v.Median), v.N)
	case medianZero:
		return fmt.Sprintf("0  n=%d", v.N)
	case medianUnknown:
		return fmt.Sprintf("n/a  n=%d", v.N)
	case allInvalid:
		return fmt.Sprintf("all %d invalid", v.Invalid)
	}
	return "not measured"
}

func (r TrialRow) p99Label(u Unit) string {
	if p99 := r.Cell.P99.Median; u == Nanoseconds && p99 > 0 {
		return "p99 " + u.text(p99)
	}
	return ""
}

// slowLabel says how many trials were much slower than the others, with the interval of their share.
func (r TrialRow) slowLabel() string {
	if slow := r.Cell.SlowModes; slow.K > 0 {
		return fmt.Sprintf("slow %d/%d [%.0f %%, %.0f %%]", slow.K, slow.N, 100*slow.Low, 100*slow.High)
	}
	return ""
}

func (r TrialRow) remarks() string {
	var remarks []string
	if r.Ceiling != "" {
		remarks = append(remarks, r.Ceiling)
	}
	for _, mark := range slices.Concat(r.Cell.Marks, r.Cell.Caveats) {
		remarks = append(remarks, string(mark))
	}
	return strings.Join(remarks, ", ")
}

// draw draws the median of the row, and then its trials on top.
func (r TrialRow) draw(c draw.Canvas, x scale, top, mid, bottom vg.Length) {
	const medianInset = 2.5
	r.drawMedian(c, x, top-medianInset, bottom+medianInset)

	var zeros, unknown int // trials for the gutter
	for i, v := range r.trialValues() {
		kind := kindOf(&r.Cell.Trials[i])
		switch {
		case v == 0 && kind != trialFailed:
			zeros++
		case v <= 0 || math.IsNaN(v):
			unknown++
		default:
			drawTrial(c, x, kind, v, r.trialY(i, top, mid, bottom))
		}
	}
	tallyX := c.X(x.from * gutterTallyAt)
	boldStyle.draw(c, tallyX, mid-boldStyle.middle(), centre, gutterTally(zeros, unknown))
}

// drawMedian draws the median of a row as a line, and its interval as a bar behind it.
func (r TrialRow) drawMedian(c draw.Canvas, x scale, top, bottom vg.Length) {
	const overhang = 0.5 // of the bar, beyond each end of the interval
	v := r.value()
	if !v.plottable() {
		return
	}
	if v.hasInterval() {
		fillRect(c, intervalFill, clampedX(c, x, v.Low)-overhang, top, clampedX(c, x, v.High)+overhang, bottom)
	}
	medianX := clampedX(c, x, v.Median)
	c.StrokeLine2(medianLine, medianX, top, medianX, bottom)
}

// trialY returns the y of the i-th trial. The trials are spread evenly from top to bottom.
func (r TrialRow) trialY(i int, top, mid, bottom vg.Length) vg.Length {
	const inset = 6
	gaps := len(r.Cell.Trials) - 1
	if gaps == 0 {
		return mid
	}
	height := top - bottom - 2*inset
	return top - inset - height*vg.Length(i)/vg.Length(gaps)
}

// drawTrial draws the marker of a trial with the value v, or an arrow if v is beyond the axis.
func drawTrial(c draw.Canvas, x scale, kind trialKind, v float64, y vg.Length) {
	const radius = 2.5
	style := trialStyles[kind]
	position := x.at(v)
	if position < x.from-epsilon || position > 1+epsilon {
		drawSideArrow(c, style.clr, clampedX(c, x, v), y, position > 1)
		return
	}
	drawGlyph(c, style.glyph, style.clr, radius, c.X(position), y)
}

// clampedX returns the x coordinate of v, limited to the area between the gutter and the right edge.
func clampedX(c draw.Canvas, x scale, v float64) vg.Length {
	return c.X(min(max(x.at(v), x.from), 1))
}

// gutterTally returns one counted mark for each kind of trial in the gutter. A mark per trial would
// overlap.
func gutterTally(zeros, unknown int) string {
	var marks []string
	if zeros > 0 {
		marks = append(marks, countedMark("0", zeros))
	}
	if unknown > 0 {
		marks = append(marks, countedMark("×", unknown))
	}
	return strings.Join(marks, " ")
}

// countedMark returns mark, followed by n if it stands for several trials: "0 (3)".
func countedMark(mark string, n int) string {
	if n == 1 {
		return mark
	}
	return fmt.Sprintf("%s (%d)", mark, n)
}
