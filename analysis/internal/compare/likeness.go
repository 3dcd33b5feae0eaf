package compare

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"felix/internal/judge/contrast"
	"felix/internal/small/phrase"
)

var tooLargeToMiss = contrast.By(contrast.TooLargeToMiss)

// likeness is the conclusion of a comparison that has found no difference. It gives an interval that allows a large change, if it
// can in a main metric and for the worse. If there is none, it says within what the sides are equal, and which figure sets that.
func (c *Comparison) likeness() string {
	base, head := c.Names()
	var widest float64
	var bounds []string // of the main figures, and of the others if theirs is wider
	for _, main := range []bool{true, false} {
		var bound string
		for _, direction := range []contrast.Finding{contrast.Worse, contrast.Better} {
			row, change := c.largestPossible(main, direction)
			if change.Size() >= tooLargeToMiss.Size() {
				return cmp.Or(c.decidedLikeness(), fmt.Sprintf("Cannot tell whether %s differs from %s: ", head, base)) + row.possibilities()
			}
			if change.Size() > widest {
				widest = change.Size()
				bound = fmt.Sprintf("%s %% (%s)", phrase.Percent(math.Expm1(widest)), row.Label)
			}
		}
		if bound != "" {
			bounds = append(bounds, bound)
		}
	}
	text := fmt.Sprintf("%s and %s are equal within %s", base, head, cmp.Or(strings.Join(bounds, ", other figures within "), "0.0 %"))
	if judged := c.countRows((*Row).showsNoChange); judged < len(c.Rows) {
		text += fmt.Sprintf(" in the %d of %d figures that can be judged", judged, len(c.Rows))
	}
	if c.countRows(func(r *Row) bool { return r.Main && r.Head.Slow != r.Base.Slow }) > 0 { // the intervals are about typical trials
		text += ", apart from slow trials"
	}
	return text
}

// decidedLikeness begins a conclusion with what pairs have decided, or returns "" if they have not.
func (c *Comparison) decidedLikeness() string {
	decided := c.rowsThat((*Row).isDecided)
	if len(decided) == 0 {
		return ""
	}
	base, head := c.Names()
	r := slices.MaxFunc(decided, func(a, b *Row) int { return cmp.Compare(a.end(contrast.Worse).Size(), b.end(contrast.Worse).Size()) })
	return fmt.Sprintf("%s is at most %s %% worse than %s (%s) in %s that pairs have decided, but ",
		head, phrase.Percent(math.Abs(r.end(contrast.Worse).Ratio-1)), base, r.Label, phrase.Count(len(decided), "case"))
}

// possibilities says what the interval of an unclear row allows.
func (r *Row) possibilities() string {
	if r.Change().TellsNothing() {
		return r.Label + " varies too much"
	}
	return fmt.Sprintf("%s could be from %s to %s", r.Label, contrast.By(r.Low).Words(), contrast.By(r.High).Words())
}

// largestPossible returns the furthest end, in one direction, of the intervals of the unclear rows that are main ones, or are not.
func (c *Comparison) largestPossible(main bool, direction contrast.Finding) (row *Row, change contrast.Change) {
	change = contrast.By(1.0)
	for i := range c.Rows {
		r := &c.Rows[i]
		end := r.end(direction)
		if r.showsNoChange() && r.Main == main && end.Size() > change.Size() {
			row, change = r, end
		}
	}
	return row, change
}

// end returns the end of the interval that lies in the direction.
func (r *Row) end(direction contrast.Finding) contrast.Change {
	if r.Metric.HigherIsBetter() == (direction == contrast.Better) {
		return contrast.By(r.High)
	}
	return contrast.By(r.Low)
}
