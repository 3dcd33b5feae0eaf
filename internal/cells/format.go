package cells

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"felix/internal/optional"
	"felix/internal/stat"
)

// Unit is the unit in which a row of a table prints its numbers. All numbers of the row share it, so that people can compare
// them by eye.
type Unit struct {
	Name     string  // "MB/s", "us"
	divisor  float64 // from the unit of the metric to this one
	suffixes bool    // write 118000 as 118.0k
}

// UnitOf picks the unit for figures of a metric. MetricUnit is the metric's own unit, such as "B/s", "msg/s" or "ns". Median
// is the median of the row, or the larger of two medians.
func UnitOf(metricUnit string, median float64) Unit {
	switch metricUnit {
	case "B/s":
		return Unit{Name: "MB/s", divisor: 1e6}
	case "msg/s":
		return Unit{Name: "msg/s", divisor: 1, suffixes: true}
	case "ns":
		const us, ms, s = 1e3, 1e6, 1e9
		switch {
		case math.IsNaN(median) || median < 10*ms:
			return Unit{Name: "us", divisor: us}
		case median < s:
			return Unit{Name: "ms", divisor: ms}
		}
		return Unit{Name: "s", divisor: s}
	}
	return Unit{Name: metricUnit, divisor: 1}
}

func unitOfFigure(f Figure) Unit { return UnitOf(f.Metric.Unit(), f.Median) }

// Number prints one value without its unit, with three or four digits. It prints "n/a" for NaN and infinities.
func (u Unit) Number(v float64) string {
	if !optional.Finite(v) {
		return "n/a"
	}
	v /= u.divisor
	if u.suffixes {
		switch {
		case math.Abs(v) >= 10e6:
			return decimals(v/1e6) + "M"
		case math.Abs(v) >= 10e3:
			return decimals(v/1e3) + "k"
		}
		return strconv.FormatFloat(v, 'f', 0, 64)
	}
	return decimals(v)
}

// Ratio prints a ratio with enough digits to show a difference of 0.1 %.
func Ratio(v float64) string {
	switch {
	case !optional.Finite(v):
		return "n/a"
	case v >= 0.1 && v < 10:
		return strconv.FormatFloat(v, 'f', 3, 64)
	}
	return strconv.FormatFloat(v, 'g', 3, 64)
}

// PValue prints a p-value, and "-" for NaN.
func PValue(p float64) string {
	switch {
	case math.IsNaN(p):
		return "-"
	case p < 0.001:
		return "<0.001"
	}
	return strconv.FormatFloat(p, 'f', 3, 64)
}

// decimals prints three or four digits, and no decimals from 1000 on.
func decimals(v float64) string {
	switch a := math.Abs(v); {
	case a == 0 || a >= 1000:
		return strconv.FormatFloat(v, 'f', 0, 64)
	case a >= 10:
		return strconv.FormatFloat(v, 'f', 1, 64)
	case a >= 1:
		return strconv.FormatFloat(v, 'f', 2, 64)
	}
	return strconv.FormatFloat(v, 'g', 3, 64)
}

// medianText prints the median without its unit. See withCount.
func medianText(f Figure, validTrials int) string {
	return withCount(unitOfFigure(f).Number(f.Median), f, validTrials)
}

// medianWithUnit prints the median with its unit, as "182 us". See withCount.
func medianWithUnit(f Figure, validTrials int) string {
	u := unitOfFigure(f)
	return withCount(u.Number(f.Median)+" "+u.Name, f, validTrials)
}

// withCount adds the number of trials to the text of a figure if some valid trials lack the figure, as "182 us (n=4)". If
// all lack it, it returns "n/a".
func withCount(text string, f Figure, validTrials int) string {
	switch {
	case f.N == 0:
		return "n/a"
	case f.N == validTrials:
		return text
	}
	return fmt.Sprintf("%s (n=%d)", text, f.N)
}

// String returns the median, its unit and its interval, as "182 us [170, 195]". A star marks an interval that is the whole
// range of the trials, because there are too few for the usual Confidence.
func (f Figure) String() string {
	if f.N == 0 {
		return "n/a"
	}
	u := unitOfFigure(f)
	return strings.TrimSpace(u.Number(f.Median) + " " + u.Name + " " + f.IntervalText())
}

// IntervalText returns the interval of String alone, or "" for a single trial.
func (f Figure) IntervalText() string {
	if math.IsNaN(f.Low) {
		return ""
	}
	u := unitOfFigure(f)
	text := fmt.Sprintf("[%s, %s]", u.Number(f.Low), u.Number(f.High))
	if f.Coverage < Confidence {
		text += "*"
	}
	return text
}

func spreadText(v float64) string {
	if !optional.Finite(v) {
		return "n/a"
	}
	return strconv.FormatFloat(v, 'f', 2, 64)
}

// shareText prints a share of trials with its interval, as "1/5 [1-72 %]".
func shareText(s stat.Share) string {
	if s.N == 0 {
		return "n/a"
	}
	return fmt.Sprintf("%d/%d [%.0f-%.0f %%]", s.K, s.N, 100*s.Low, 100*s.High)
}

// trialsText prints how many trials have the figure, as "5" or "4 of 5".
func trialsText(f Figure, validTrials int) string {
	if f.N == validTrials {
		return strconv.Itoa(validTrials)
	}
	return fmt.Sprintf("%d of %d", f.N, validTrials)
}

// verdictText prints whether the cell may be published, why not, and its caveats, as "no: noisy (dirty)". It leaves out the
// common caveats, which stand above the table.
func (c *Cell) verdictText(common []Mark) string {
	text := "yes"
	if !c.Publishable {
		text = "no: " + JoinMarks(c.Marks, " ")
	}
	if caveats := JoinMarks(c.ownCaveats(common), " "); caveats != "" {
		text += " (" + caveats + ")"
	}
	return text
}

// JoinMarks prints marks in their short form, with a separator between them.
func JoinMarks(marks []Mark, separator string) string {
	var words []string
	for _, m := range marks {
		words = append(words, string(m))
	}
	return strings.Join(words, separator)
}

// ownCaveats returns the caveats of the cell, except for the common ones.
func (c *Cell) ownCaveats(common []Mark) []Mark {
	return slices.DeleteFunc(slices.Clone(c.Caveats), func(m Mark) bool { return slices.Contains(common, m) })
}
