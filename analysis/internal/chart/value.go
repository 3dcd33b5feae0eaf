package chart

import (
	"fmt"
	"math"
	"strings"

	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"

	"felix/internal/cells"
)

// Value is a result of several trials of a benchmark case, with what decides how it is drawn.
type Value struct {
	cells.Figure      // the median and its interval; N counts all valid trials, even those that lack the figure
	Invalid      int  // trials that failed, or were invalid
	Doubtful     bool // not publishable, because of too few trials, noise or spread; drawn hollow
}

// valueOf returns a figure of a cell, which sums up the trials of a case.
func valueOf(c *cells.Cell, f cells.Figure) Value {
	f.N = max(f.N, c.N)
	return Value{f, c.Invalid + c.Failed, !c.Publishable}
}

// single returns a figure without an interval.
func single(median float64) cells.Figure {
	return cells.Figure{Median: median, Low: math.NaN(), High: math.NaN()}
}

// hasInterval reports whether the value is drawn with an interval.
func (v Value) hasInterval() bool {
	return v.absence() == present && !math.IsNaN(v.Low) && !math.IsNaN(v.High)
}

// absence is the reason why a value cannot be a point on a logarithmic axis.
type absence int

const (
	present    absence = iota
	isZero             // 0 or negative
	isNaN              // there were valid trials, but the figure is unknown
	allInvalid         // no trial was valid
	unmeasured         // there was no trial
	numAbsences
)

// absences holds the mark that is drawn beside the plot for each reason, with its meaning.
var absences = [numAbsences]struct{ mark, meaning string }{
	isZero:     {"0", "measured, and zero"},
	isNaN:      {"?", "unknown (too few samples, or not a number)"},
	allInvalid: {"×", "all trials invalid"},
	unmeasured: {"–", "not measured"},
}

func (v Value) absence() absence {
	switch {
	case v.N == 0 && v.Invalid > 0:
		return allInvalid
	case v.N == 0:
		return unmeasured
	case math.IsNaN(v.Median):
		return isNaN
	case v.Median <= 0:
		return isZero
	}
	return present
}

// whyEmpty returns the reason why there is no picture if no value is present: "2 sessions: all trials invalid".
func whyEmpty(values []Value, noun string) string {
	var kinds [numAbsences]int
	for _, v := range values {
		kinds[v.absence()]++
	}
	var parts []string
	for a, n := range kinds {
		if n > 0 {
			parts = append(parts, fmt.Sprintf("%s: %s", countOf(n, noun), absences[a].meaning))
		}
	}
	return strings.Join(parts, "; ")
}

// explainMarks returns the notes on interval bars, hollow marks and missing values, if there are any.
func explainMarks(values []Value) []string {
	var intervals, singleTrials, doubtful bool
	var found [numAbsences]bool
	for _, v := range values {
		found[v.absence()] = true
		if v.absence() == present {
			intervals = intervals || v.hasInterval()
			singleTrials = singleTrials || v.N == 1
			doubtful = doubtful || v.Doubtful
		}
	}
	var parts, marks, notes []string
	if intervals {
		parts = append(parts, "Bars: 95 % interval of the median (with n < 6: the range of all trials).")
	}
	if singleTrials {
		parts = append(parts, "One trial has no interval.")
	}
	if doubtful {
		parts = append(parts, "Hollow: not publishable (too few trials, noise or spread).")
	}
	if len(parts) > 0 {
		notes = append(notes, strings.Join(parts, " "))
	}
	for a := isZero; a < numAbsences; a++ {
		if found[a] {
			marks = append(marks, absences[a].mark+" "+absences[a].meaning)
		}
	}
	if len(marks) > 0 {
		notes = append(notes, "Below the plot, without a value: "+strings.Join(marks, "; ")+".")
	}
	return notes
}

// clippedNote returns the note on values beyond the axis, if there are any.
func clippedNote(values []string) []string {
	const most = 4
	if n := len(values); n > most {
		values = append(values[:most], fmt.Sprintf("%d more", n-most))
	}
	if len(values) == 0 {
		return nil
	}
	return []string{"Clipped at the axis (arrows): " + strings.Join(values, "; ") + "."}
}

// trialsText tells how many trials are behind each value, and how many were invalid: "n = 5 valid trials a point".
func trialsText(values []Value, each string) string {
	fewest, most, invalid := math.MaxInt, 0, 0
	for _, v := range values {
		if v.N > 0 {
			fewest, most = min(fewest, v.N), max(most, v.N)
		}
		invalid += v.Invalid
	}
	var text string
	switch {
	case most == 0:
		text = "n = 0 valid trials"
	case fewest == most:
		text = fmt.Sprintf("n = %s %s", countOf(most, "valid trial"), each)
	default:
		text = fmt.Sprintf("n = %d to %d valid trials %s", fewest, most, each)
	}
	if invalid > 0 {
		text += fmt.Sprintf(" (%d invalid or failed, not counted)", invalid)
	}
	return text
}

// countOf returns a number with its noun: "1 trial", "2 trials".
func countOf(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

const (
	bodyHeight = vg.Length(300) // height of a plot with its axes
	absentRow  = vg.Length(11)  // height of a row of marks for missing values
)

// valueAxis is a logarithmic y axis of values. Below it, rows of marks tell why values are missing.
type valueAxis struct {
	scale
	rows  int
	floor float64 // position at which the axis begins, above the rows
}

func newValueAxis(values []Value, rows int) valueAxis {
	a := valueAxis{rows: rows}
	if rows > 0 {
		const xAxis = 45 // height of the x axis, roughly
		height := vg.Length(rows) * absentRow
		a.floor = float64((height + 4) / (bodyHeight + height - xAxis))
	}
	var ys []float64
	for _, v := range values {
		if v.absence() == present {
			ys = append(ys, v.Median, v.Low, v.High)
		}
	}
	a.scale = logScale(ys, a.floor, 1)
	return a
}

// height returns the height of the plot with its rows.
func (a valueAxis) height() vg.Length { return bodyHeight + vg.Length(a.rows)*absentRow }

// beyond reports whether a value lies outside the axis. NaN does not.
func (a valueAxis) beyond(v float64) bool {
	at := a.at(v)
	return math.IsInf(v, 0) || at < a.floor-1e-9 || at > 1+1e-9
}

// clamp returns the position of a value. For one beyond the axis, it is the end of the axis.
func (a valueAxis) clamp(v float64) float64 { return min(max(a.at(v), a.floor), 1) }

// arrow returns the direction of the arrow to a value beyond the axis: 1 is up, and -1 is down.
func (a valueAxis) arrow(v float64) vg.Length {
	if a.at(v) < a.floor {
		return -1
	}
	return 1
}

// drawRows draws the background of the rows. It returns the height of the middle of the first one.
func (a valueAxis) drawRows(c draw.Canvas) (mid vg.Length) {
	top := c.Y(a.floor) - 2
	if a.rows > 0 {
		fillRect(c, fainter, c.Min.X, c.Min.Y, c.Max.X, top)
		c.StrokeLine2(draw.LineStyle{Color: light, Width: 0.8}, c.Min.X, top, c.Max.X, top)
	}
	return top - absentRow/2
}

// drawAbsence draws the mark of a missing value. For a value that is present, it draws nothing.
func (v Value) drawAbsence(c draw.Canvas, st lineStyle, x, mid vg.Length) {
	if a := v.absence(); a != present {
		boldWords.in(st.color).draw(c, x, mid-boldWords.middle(), centre, absences[a].mark)
	}
}
