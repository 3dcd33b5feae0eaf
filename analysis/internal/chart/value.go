package chart

import (
	"fmt"
	"math"
	"strings"

	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"

	"felix/internal/cells"
)

// Value is one data point of a chart: the median of a metric over the trials (repeated runs) of a benchmark case, plus the
// information that determines whether it is drawn solid, hollow, or as a mark for a missing value.
type Value struct {
	cells.Figure      // median and confidence interval; N counts all valid trials, even those without this metric
	Invalid      int  // number of failed or invalid trials
	Doubtful     bool // not publishable, because of too few trials, noise or spread; drawn hollow
}

// valueOf returns f, which is one metric of c, as a Value with the trial counts of c.
func valueOf(c *cells.Cell, f cells.Figure) Value {
	f.N = max(f.N, c.N)
	return Value{Figure: f, Invalid: c.Invalid + c.Failed, Doubtful: !c.Publishable}
}

// withoutInterval returns a cells.Figure that has a median but no confidence interval.
func withoutInterval(median float64) cells.Figure {
	return cells.Figure{Median: median, Low: math.NaN(), High: math.NaN()}
}

// hasInterval reports whether the value is drawn with an interval.
func (v Value) hasInterval() bool {
	return v.absence() == present && !math.IsNaN(v.Low) && !math.IsNaN(v.High)
}

// absence is the reason why a value cannot be plotted on a logarithmic axis, or present if it can.
type absence int

const (
	present    absence = iota
	isZero             // 0 or negative
	isNaN              // there were valid trials, but the median is unknown
	allInvalid         // no trial was valid
	unmeasured         // there was no trial
	numAbsences
)

// absences holds, for each reason, the mark that is drawn below the plot and its explanation.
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

// whyEmpty explains why none of the values can be plotted, such as "2 sessions: all trials invalid". noun says what one
// value stands for.
func whyEmpty(values []Value, noun string) string {
	var counts [numAbsences]int
	for _, v := range values {
		counts[v.absence()]++
	}
	var parts []string
	for a, n := range counts {
		if n > 0 {
			parts = append(parts, fmt.Sprintf("%s: %s", countOf(n, noun), absences[a].meaning))
		}
	}
	return strings.Join(parts, "; ")
}

// explainMarks returns footnotes that explain the interval bars, hollow markers and missing-value marks that occur in
// values.
func explainMarks(values []Value) []string {
	var anyInterval, anySingleTrial, anyDoubtful bool
	var occurs [numAbsences]bool
	for _, v := range values {
		occurs[v.absence()] = true
		if v.absence() == present {
			anyInterval = anyInterval || v.hasInterval()
			anySingleTrial = anySingleTrial || v.N == 1
			anyDoubtful = anyDoubtful || v.Doubtful
		}
	}
	var parts, marks, notes []string
	if anyInterval {
		parts = append(parts, "Bars: 95 % interval of the median (with n < 6: the range of all trials).")
	}
	if anySingleTrial {
		parts = append(parts, "One trial has no interval.")
	}
	if anyDoubtful {
		parts = append(parts, "Hollow: not publishable (too few trials, noise or spread).")
	}
	if len(parts) > 0 {
		notes = append(notes, strings.Join(parts, " "))
	}
	for a := isZero; a < numAbsences; a++ {
		if occurs[a] {
			marks = append(marks, absences[a].mark+" "+absences[a].meaning)
		}
	}
	if len(marks) > 0 {
		notes = append(notes, "Below the plot, without a value: "+strings.Join(marks, "; ")+".")
	}
	return notes
}

// clippedNote returns a footnote that lists the first few descriptions of values beyond the axis, or nil if there are
// none.
func clippedNote(descriptions []string) []string {
	const maxListed = 4
	if n := len(descriptions); n > maxListed {
		descriptions = append(descriptions[:maxListed], fmt.Sprintf("%d more", n-maxListed))
	}
	if len(descriptions) == 0 {
		return nil
	}
	return []string{"Clipped at the axis (arrows): " + strings.Join(descriptions, "; ") + "."}
}

// trialsText describes the sample size of the values, such as "n = 5 valid trials a point", and the number of invalid
// trials. perValue is the ending of the phrase: "a point" in the example.
func trialsText(values []Value, perValue string) string {
	minN, maxN, invalid := math.MaxInt, 0, 0
	for _, v := range values {
		if v.N > 0 {
			minN, maxN = min(minN, v.N), max(maxN, v.N)
		}
		invalid += v.Invalid
	}
	var text string
	switch {
	case maxN == 0:
		text = "n = 0 valid trials"
	case minN == maxN:
		text = fmt.Sprintf("n = %s %s", countOf(maxN, "valid trial"), perValue)
	default:
		text = fmt.Sprintf("n = %d to %d valid trials %s", minN, maxN, perValue)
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
	bodyHeight   = vg.Length(300) // height of a plot with its axes
	absentRow    = vg.Length(11)  // height of a row of marks for missing values
	nonDataWidth = vg.Length(140) // approximate width of a picture outside its data area
)

// valueAxis is a logarithmic y axis with room below it for rows of marks that explain missing values.
type valueAxis struct {
	scale
	rows  int
	floor float64 // position at which the axis begins, above the rows
}

func newValueAxis(values []Value, rows int) valueAxis {
	a := valueAxis{rows: rows}
	if rows > 0 {
		const xAxisHeight = 45 // approximate
		const gap = 4          // between the rows and the start of the axis
		rowsHeight := vg.Length(rows) * absentRow
		a.floor = float64((rowsHeight + gap) / (bodyHeight + rowsHeight - xAxisHeight))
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

// drawRows draws the background of the rows of marks, and returns the y coordinate of the middle of the first row.
func (a valueAxis) drawRows(c draw.Canvas) (mid vg.Length) {
	top := c.Y(a.floor) - 2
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
