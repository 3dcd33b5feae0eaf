package chart

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"

	"felix/internal/judge/bycase"
	"felix/internal/small/phrase"
)

// Value is one data point of a chart: the median of a metric over the trials of a benchmark case.
//
// A value is drawn as a solid marker, or as a hollow one if it is Doubtful. A value that has no place on
// a logarithmic axis gets a mark below the plot instead, which gives the reason: see absence. The rest
// of this file writes the footnotes that explain these conventions to the reader of a picture.
type Value struct {
	// Figure is the median with its confidence interval. Its N counts all valid trials, even those that
	// lack this metric.
	bycase.Figure
	Invalid  int  // number of failed or invalid trials
	Doubtful bool // not publishable, because of too few trials, noise or spread
}

// valueOf returns f, which is one metric of c, as a Value with the trial counts of c.
func valueOf(c *bycase.MeasuredCase, f bycase.Figure) Value {
	f.N = max(f.N, c.N)
	return Value{Figure: f, Invalid: c.Invalid + c.Failed, Doubtful: !c.Publishable || f.Obscured}
}

// withoutInterval returns a bycase.Figure that has a median but no confidence interval.
func withoutInterval(median float64) bycase.Figure {
	return bycase.Figure{Median: median, Low: math.NaN(), High: math.NaN()}
}

// plottable reports whether the value has a place on a logarithmic axis.
func (v Value) plottable() bool { return v.absence() == present }

// hasInterval reports whether the value is drawn with an interval.
func (v Value) hasInterval() bool {
	return v.plottable() && !math.IsNaN(v.Low) && !math.IsNaN(v.High)
}

// absence is the reason why a value cannot be plotted on a logarithmic axis, or present if it can.
type absence int

const (
	present       absence = iota
	medianZero            // the median is 0 or negative
	medianUnknown         // there were valid trials, but the median is unknown
	allInvalid            // no trial was valid
	unmeasured            // there was no trial
	numAbsences
)

// absences holds, for each reason, the mark that is drawn below the plot and its explanation.
var absences = [numAbsences]struct{ mark, meaning string }{
	medianZero:    {"0", "measured, and zero"},
	medianUnknown: {"?", "unknown (too few samples, or not a number)"},
	allInvalid:    {"×", "all trials invalid"},
	unmeasured:    {"–", "not measured"},
}

func (v Value) absence() absence {
	switch {
	case v.N == 0 && v.Invalid > 0:
		return allInvalid
	case v.N == 0:
		return unmeasured
	case math.IsNaN(v.Median):
		return medianUnknown
	case v.Median <= 0:
		return medianZero
	}
	return present
}

func countByAbsence(values []Value) [numAbsences]int {
	var counts [numAbsences]int
	for _, v := range values {
		counts[v.absence()]++
	}
	return counts
}

// whyEmpty explains why none of the values can be plotted, such as "2 sessions: all trials invalid".
// noun says what one value stands for.
func whyEmpty(values []Value, noun string) string {
	var parts []string
	for reason, n := range countByAbsence(values) {
		if n > 0 {
			parts = append(parts, fmt.Sprintf("%s: %s", phrase.Count(n, noun), absences[reason].meaning))
		}
	}
	return strings.Join(parts, "; ")
}

// explainMarks returns footnotes for the kinds of marks that occur in values.
func explainMarks(values []Value) []string {
	return nonEmpty(plottedMarksNote(values), absenceMarksNote(values))
}

// plottedMarksNote explains interval bars and hollow markers. It returns "" if nothing needs explaining.
func plottedMarksNote(values []Value) string {
	var sentences []string
	if slices.ContainsFunc(values, Value.hasInterval) {
		sentences = append(sentences, "Bars: 95 % interval of the median (with n < 5: the range of all trials).")
	}
	if slices.ContainsFunc(values, func(v Value) bool { return v.plottable() && v.N == 1 }) {
		sentences = append(sentences, "One trial has no interval.")
	}
	if slices.ContainsFunc(values, func(v Value) bool { return v.plottable() && v.Doubtful }) {
		sentences = append(sentences, "Hollow: uncertain (too few trials, noise or spread).")
	}
	return strings.Join(sentences, " ")
}

// absenceMarksNote explains the marks below the plot. It returns "" if there are none.
func absenceMarksNote(values []Value) string {
	var marks []string
	for reason, n := range countByAbsence(values) {
		if n > 0 && absence(reason) != present {
			marks = append(marks, absences[reason].mark+" "+absences[reason].meaning)
		}
	}
	if len(marks) == 0 {
		return ""
	}
	return "Below the plot, without a value: " + strings.Join(marks, "; ") + "."
}

// clippedNote returns a footnote with the first few descriptions of values beyond the axis, or nil if
// there are none.
func clippedNote(descriptions []string) []string {
	const maxListed = 4
	if len(descriptions) == 0 {
		return nil
	}
	listed := min(len(descriptions), maxListed)
	list := strings.Join(descriptions[:listed], "; ")
	if unlisted := len(descriptions) - listed; unlisted > 0 {
		list += fmt.Sprintf("; %d more", unlisted)
	}
	return []string{"Clipped at the axis (arrows): " + list + "."}
}

// trialsText gives the numbers of valid and invalid trials behind the values, such as "n = 5 valid
// trials per point". In that example, perValue is "per point".
func trialsText(values []Value, perValue string) string {
	minN, maxN := math.MaxInt, 0
	invalid := 0
	for _, v := range values {
		if v.N > 0 {
			minN = min(minN, v.N)
			maxN = max(maxN, v.N)
		}
		invalid += v.Invalid
	}
	var text string
	switch {
	case maxN == 0:
		text = "n = 0 valid trials"
	case minN == maxN:
		text = fmt.Sprintf("n = %s %s", phrase.Count(maxN, "valid trial"), perValue)
	default:
		text = fmt.Sprintf("n = %d to %d valid trials %s", minN, maxN, perValue)
	}
	if invalid > 0 {
		text += fmt.Sprintf(" (%d invalid or failed, not counted)", invalid)
	}
	return text
}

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
