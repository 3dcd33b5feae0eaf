package explained

import (
	"fmt"
	"math"
	"strings"

	"felix/internal/judge/compare"
	"felix/internal/judge/explain"
	"felix/internal/small/phrase"
)

// effectSentences says how the results of a benchmark, such as its median latency, differ between
// two sides. Each significant change gets a sentence. The unchanged results share one sentence, and
// so do those that need more trials.
func effectSentences(c *explain.Case) []string {
	if len(c.Effects) == 0 && c.MeasuringChanged {
		return []string{"not judged"}
	}
	if len(c.Effects) == 0 {
		return []string{"unknown: no valid trials on both sides have a result"}
	}
	var lines, same, unclear, few []string
	var tooFew string
	for i := range c.Effects {
		e := &c.Effects[i]
		switch {
		case isStated(e):
			lines = append(lines, statement(e))
		case e.IsWithin(explain.SameWithin) && !e.AsMeasured:
			same = append(same, item(e))
		case !e.HasInterval():
			few, tooFew = append(few, item(e)), tooFewText(&e.Change)
		default:
			unclear = append(unclear, item(e))
		}
	}
	if len(same) > 0 {
		lines = append(lines, "the same within 5 %: "+strings.Join(same, "; "))
	}
	if len(unclear) > 0 {
		intro := phrase.Either(len(lines)+len(few) > 0, "not significant", "no significant difference")
		lines = append(lines, intro+": "+strings.Join(unclear, "; "))
	}
	if len(few) > 0 {
		lines = append(lines, tooFew+": "+strings.Join(few, "; "))
	}
	return lines
}

// tooFewText says how many values an interval needs.
func tooFewText(c *explain.Change) string {
	switch {
	case c.Needed == 0:
		return "too few trials to tell"
	case c.Apart:
		return fmt.Sprintf("too few trials to tell (it needs %d on each side)", c.Needed)
	}
	unit := phrase.Either(c.Design == compare.Pairs, "pairs", "trials on each side")
	return fmt.Sprintf("too few trials to tell (the stricter test of an explanation needs %d %s)", c.Needed, unit)
}

// statement words a significant effect, as "p50 is 12.0 % higher [10.0, 14.0]: 200.0 -> 224.0 us".
func statement(e *explain.Effect) string {
	text := e.Name + " is " + sizeText(e)
	if e.AsMeasured {
		text = e.Name + " is " + phrase.Either(e.Ratio > 1, "higher: ", "lower: ") + sizeText(e)
	}
	if e.ConfirmedBy > 0 {
		text += fmt.Sprintf(", n=%d; further pairs, which the verdict does not count, confirm it (%d in all)", e.N, e.ConfirmedBy)
	}
	return text
}

// sizeText is relativeChange, with the values as the verdict has them.
func sizeText(e *explain.Effect) string {
	switch {
	case !e.Gated:
		return relativeChange(&e.Change)
	case e.AsMeasured:
		return e.Values()
	}
	return e.String() + ": " + e.Values()
}

// item words the effect for a list of those that are not significant.
func item(e *explain.Effect) string { return e.Name + " " + sizeText(e) }

// isStated reports whether the effect gets a sentence of its own.
func isStated(e *explain.Effect) bool { return e.Established || e.Significant }

// relativeChange returns the change with the interval of its test, such as "12 % higher [10, 14]: 200 -> 224 us". Without a
// ratio, it returns only the medians.
func relativeChange(c *explain.Change) string {
	if c.AsMeasured {
		return medians(c)
	}
	return c.String() + ": " + scaled(c)
}

// scaled returns the values that go with Ratio. See contrast.Change.Values.
func scaled(c *explain.Change) string { return fromTo(c, c.Base, c.Base*c.Ratio) }

// shifted returns the values that go with Delta. The smaller is a median, because the error of Delta would swamp it.
func shifted(c *explain.Change) string {
	if c.Delta < 0 {
		return fromTo(c, c.Head-float64(c.Delta), c.Head)
	}
	return fromTo(c, c.Base, c.Base+float64(c.Delta))
}

// medians returns the medians of both sides, for a sentence that has no estimate of the change.
func medians(c *explain.Change) string { return fromTo(c, c.Base, c.Head) }

// largerUnits maps a unit to its larger units, each 1000 times the previous one.
var largerUnits = map[string][]string{"us": {"ms", "s"}, "B": {"kB", "MB", "GB"}}

// fromTo returns two values in a readable unit, such as "200 -> 224 us".
func fromTo(c *explain.Change, base, head float64) string {
	const largerUnitFrom = 10_000
	magnitude := max(math.Abs(base), math.Abs(head))
	unit, perWork, _ := strings.Cut(c.Unit, " ") // such as "us" and "a delivery"
	for _, larger := range largerUnits[unit] {
		if magnitude >= largerUnitFrom {
			base /= 1000
			head /= 1000
			magnitude /= 1000
			unit = larger
		}
	}
	display := phrase.UnitOf(strings.TrimSpace(unit+" "+perWork), magnitude)
	text := fmt.Sprintf("%s -> %s %s", display.Number(base), display.Number(head), display.Name)
	return strings.TrimSpace(text) // a count has no unit
}
