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

// Unit is the display unit for the numbers in one row of a results table. All numbers of a row use the same unit, so that
// they are easy to compare by eye.
type Unit struct {
	Name     string  // for example "MB/s" or "us"
	divisor  float64 // converts from the metric's own unit to the display unit
	suffixes bool    // if true, 118000 is printed as 118.0k
}

// UnitOf chooses the display unit for a metric that is measured in metricUnit, such as "B/s", "msg/s" or "ns". The median of
// the row selects the scale. For a row with two medians, pass the larger.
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

// Number formats v without the unit name, typically with three or four digits. It returns "n/a" for NaN and infinities.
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

// Ratio formats a ratio with enough digits to show a difference of 0.1 %.
func Ratio(v float64) string {
	switch {
	case !optional.Finite(v):
		return "n/a"
	case v >= 0.1 && v < 10:
		return strconv.FormatFloat(v, 'f', 3, 64)
	}
	return strconv.FormatFloat(v, 'g', 3, 64)
}

// PValue formats a p-value. It returns "-" for NaN.
func PValue(p float64) string {
	switch {
	case math.IsNaN(p):
		return "-"
	case p < 0.001:
		return "<0.001"
	}
	return strconv.FormatFloat(p, 'f', 3, 64)
}

// decimals formats v with three or four significant digits. Values of 1000 or more are printed as integers.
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

// medianText formats the median without its unit, as "182". See withCount for validTrials.
func medianText(f Figure, validTrials int) string {
	return withCount(unitOfFigure(f).Number(f.Median), f, validTrials)
}

// medianWithUnit formats the median with its unit, as "182 us". See withCount for validTrials.
func medianWithUnit(f Figure, validTrials int) string {
	u := unitOfFigure(f)
	return withCount(u.Number(f.Median)+" "+u.Name, f, validTrials)
}

// withCount appends the sample size to text, as in "182 us (n=4)", if only some of the valid trials (benchmark runs)
// measured f. It returns "n/a" if no trial did.
func withCount(text string, f Figure, validTrials int) string {
	switch {
	case f.N == 0:
		return "n/a"
	case f.N == validTrials:
		return text
	}
	return fmt.Sprintf("%s (n=%d)", text, f.N)
}

// String returns the median, its unit and its confidence interval, as "182 us [170, 195]". A trailing star means that there
// are too few trials to reach Confidence, and the interval is simply the range of all trials.
func (f Figure) String() string {
	if f.N == 0 {
		return "n/a"
	}
	u := unitOfFigure(f)
	return strings.TrimSpace(u.Number(f.Median) + " " + u.Name + " " + f.IntervalText())
}

// IntervalText returns the confidence interval, as "[170, 195]", or "" if there are fewer than two trials.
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

// shareText formats a proportion of trials with its confidence interval, as "1/5 [1-72 %]".
func shareText(s stat.Share) string {
	if s.N == 0 {
		return "n/a"
	}
	return fmt.Sprintf("%d/%d [%.0f-%.0f %%]", s.K, s.N, 100*s.Low, 100*s.High)
}

// trialsText formats how many of the valid trials measured f, as "5" or "4 of 5".
func trialsText(f Figure, validTrials int) string {
	if f.N == validTrials {
		return strconv.Itoa(validTrials)
	}
	return fmt.Sprintf("%d of %d", f.N, validTrials)
}

// verdictText formats the "publishable" column of the cell's row. For example, "no: noisy (dirty)" gives the verdict, the
// reason, and in parentheses a caveat (a warning that does not forbid publishing). The common caveats are omitted, because
// they are printed once above the table.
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

// JoinMarks joins the short forms of the marks, such as "n<5" and "noisy", with separator.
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
