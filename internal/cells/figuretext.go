package cells

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"felix/internal/optional"
	"felix/internal/stat"
)

// String returns the median, its unit and its confidence interval, as "182 us [170, 195]".
func (f Figure) String() string {
	if f.N == 0 {
		return notAvailable
	}
	u := unitOfFigure(f)
	return strings.TrimSpace(u.Number(f.Median) + " " + u.Name + " " + f.IntervalText())
}

// IntervalText returns the confidence interval, as "[170, 195]", or "" if there are fewer than two
// trials. A trailing star means that there are too few trials to reach Confidence, and the interval
// is simply the range of all trials.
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

func unitOfFigure(f Figure) Unit { return UnitOf(f.Metric.Unit(), f.Median) }

// medianText formats the median without its unit, as "182" or "182 (n=4)".
func medianText(f Figure, validTrials int) string {
	return withCount(unitOfFigure(f).Number(f.Median), f, validTrials)
}

// medianWithUnit formats the median with its unit, as "182 us" or "182 us (n=4)".
func medianWithUnit(f Figure, validTrials int) string {
	u := unitOfFigure(f)
	return withCount(u.Number(f.Median)+" "+u.Name, f, validTrials)
}

// withCount appends the sample size to text if only some of the valid trials measured f. It
// returns "n/a" if no trial did.
func withCount(text string, f Figure, validTrials int) string {
	switch {
	case f.N == 0:
		return notAvailable
	case f.N == validTrials:
		return text
	}
	return fmt.Sprintf("%s (n=%d)", text, f.N)
}

func spreadText(v float64) string {
	if !optional.Finite(v) {
		return notAvailable
	}
	return withDecimals(v, 2)
}

// shareText formats a proportion of trials with its confidence interval, as "1/5 [1-72 %]".
func shareText(s stat.Share) string {
	if s.N == 0 {
		return notAvailable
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
