// Package contrast holds the comparison of two values, base and head, as every table, sentence and page shows it.
package contrast

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// Change compares head with base. A figure that is unknown is NaN.
type Change struct {
	Base, Head     float64
	Unit           string
	HigherIsBetter bool
	AsMeasured     bool // Ratio is not that of Head and Base, which can be 0

	Ratio     float64 // the estimate of head/base
	Low, High float64 // its interval

	// Significant is the result of the test that belongs to the data, with its margin and its correction for many tests. An
	// interval that excludes 1 is not enough where there is such a test.
	Significant bool

	// Margin is the share by which one side may exceed the other and still count as the Same, such as 0.05. Without one, nothing does.
	Margin float64
}

// Within returns a change of which only the ratio and its interval are known.
func Within[F ~float64](ratio, low, high F) Change {
	return Change{Base: math.NaN(), Head: math.NaN(), Ratio: float64(ratio), Low: float64(low), High: float64(high)}
}

// By returns a change of which only the ratio is known.
func By[F ~float64](ratio F) Change { return Within(float64(ratio), math.NaN(), math.NaN()) }

// Finding says how head stands against base. It is the answer of every comparison.
type Finding string

const (
	Unclear Finding = "unclear"
	Same    Finding = "same" // within the margin
	Better  Finding = "better"
	Worse   Finding = "worse"
)

// Differs reports whether f is Better or Worse.
func (f Finding) Differs() bool { return f == Better || f == Worse }

// Finding is the one rule for calling head better, worse or the same. A change that is shown keeps its direction, however small.
func (c Change) Finding() Finding {
	switch differs := c.Significant && (c.Ratio > 1 || c.Ratio < 1); {
	case differs && (c.Ratio > 1) == c.HigherIsBetter:
		return Better
	case differs:
		return Worse
	case c.IsWithin(c.Margin):
		return Same
	}
	return Unclear
}

// IsWithin reports whether the interval rules out that either side exceeds the other by the share margin.
func (c Change) IsWithin(margin float64) bool { return c.Reach() < math.Log1p(margin) }

// TooLargeToMiss is the ratio that an interval must rule out before the sides are called equal: one is a third above the other.
const TooLargeToMiss = 4.0 / 3

// Reach is the Size of the largest change that the interval allows.
func (c Change) Reach() float64 { return max(By(c.Low).Size(), By(c.High).Size()) }

// IsNarrow reports whether the interval rules out a large change in both directions.
func (c Change) IsNarrow() bool { return c.Reach() < math.Log(TooLargeToMiss) }

// FindingText words the Finding for a reader. If the direction is unclear but the interval is narrow, it is as "within 6 %".
func (c Change) FindingText() string {
	if !c.Finding().Differs() && c.IsNarrow() {
		return WithinText(c.Reach())
	}
	return string(c.Finding())
}

// WithinText words a Reach, rounded up, as "within 6 %".
func WithinText(reach float64) string {
	const roundingError = 1e-9
	return fmt.Sprintf("within %.0f %%", max(1, math.Ceil(100*math.Expm1(reach)-roundingError)))
}

// ExcludesOne reports whether the whole interval lies on one side of equality.
func (c Change) ExcludesOne() bool { return c.Low > 1 || c.High < 1 }

// CannotTell stands in place of bounds that say nothing.
const CannotTell = "cannot tell"

// IsVast reports whether one side is at least ten times the other.
func (c Change) IsVast() bool { return c.Size() >= math.Ln10 }

// TellsNothing reports whether the interval has room both for no change and for a vast one.
func (c Change) TellsNothing() bool {
	return !c.ExcludesOne() && (By(c.Low).IsVast() || By(c.High).IsVast())
}

// Size is the distance of the ratio from 1 on a logarithmic scale, on which halving and doubling are equally large.
func (c Change) Size() float64 { return math.Abs(math.Log(c.Ratio)) }

// Values gives base, and base changed by the ratio, in one readable unit, as "85.0 -> 29.0 MB/s". The median of head stands only
// where there is no ratio: the quotient of two medians is a second and noisier estimate, which can even have the other sign.
func (c Change) Values() string {
	if estimated := c.Base * c.Ratio; estimated > 0 && c.Head > 0 && !c.AsMeasured {
		c.Head = estimated
	}
	scale := slices.MaxFunc([]float64{c.Base, c.Head}, cmp.Compare) // NaN is the least
	if smaller := min(c.Base, c.Head); smaller > 0 && scale > 1000*smaller && !c.AsMeasured {
		scale = smaller // or it would need an exponent
	}
	unit := phrase.UnitOf(c.Unit, scale)
	return strings.TrimSpace(fmt.Sprintf("%s -> %s %s", unit.Number(c.Base), unit.Number(c.Head), unit.Name))
}

// Percent gives the change for a table, as "-35.4 %".
func (c Change) Percent() string {
	if !optional.Finite(c.Ratio) {
		return phrase.NotAvailable
	}
	return phrase.SignedPercent(c.Ratio-1) + " %"
}

// Interval goes with Percent, as "[-39.2, -31.0]".
func (c Change) Interval() string {
	if c.TellsNothing() {
		return CannotTell
	}
	return fmt.Sprintf("[%s, %s]", phrase.SignedPercent(c.Low-1), phrase.SignedPercent(c.High-1))
}

// Span gives the interval for a sentence, as "-39.2 % to -31.0 %".
func (c Change) Span() string { return By(c.Low).Percent() + " to " + By(c.High).Percent() }

// Words gives the change for a sentence, as "35.4 % lower".
func (c Change) Words() string {
	switch {
	case !optional.Finite(c.Ratio):
		return "not known"
	case c.Ratio < 1:
		return phrase.Percent(1-c.Ratio) + " % lower"
	}
	return phrase.Percent(c.Ratio-1) + " % higher"
}

// String is Words with the interval if that is known, as "35.4 % lower [31.0, 39.2]". An interval that reaches to both sides
// names them, as in "0.9 % lower [5.0 lower, 0.5 higher]".
func (c Change) String() string {
	from, to := c.Low-1, c.High-1
	if !optional.Finite(from) || !optional.Finite(to) {
		return c.Words()
	}
	if c.TellsNothing() {
		return c.Words() + " [" + CannotTell + "]"
	}
	const roundsToZero = 0.0005
	if from <= -roundsToZero && to >= roundsToZero {
		return fmt.Sprintf("%s [%s lower, %s higher]", c.Words(), phrase.Percent(-from), phrase.Percent(to))
	}
	if c.Ratio < 1 { // a decrease is given as a positive amount, so its interval is mirrored
		from, to = -to, -from
	}
	return fmt.Sprintf("%s [%s, %s]", c.Words(), phrase.Percent(from), phrase.Percent(to))
}
