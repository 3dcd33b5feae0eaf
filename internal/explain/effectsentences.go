package explain

import (
	"fmt"
	"math"
	"strings"

	"felix/internal/cells"
	"felix/internal/optional"
)

// effectSentences says how the results of a benchmark, such as its median latency, differ between
// two sides. Each significant change gets a sentence. The unchanged results share one sentence, and
// so do those that need more trials.
func (c *Cell) effectSentences() []string {
	if len(c.Effects) == 0 {
		return []string{"unknown: no valid trials on both sides have a result"}
	}
	var lines, same, unclear []string
	for i := range c.Effects {
		e := &c.Effects[i]
		switch e.Finding {
		case Moved:
			lines = append(lines, e.Name+" is "+e.relativeChange())
		case Same:
			same = append(same, e.Name+" "+e.relativeChange())
		default:
			unclear = append(unclear, e.Name+" "+e.relativeChange()+e.detectableNote())
		}
	}
	if len(same) > 0 {
		lines = append(lines, "the same within 5 %: "+strings.Join(same, "; "))
	}
	if len(unclear) > 0 {
		intro := "no difference is certain"
		if len(lines) > 0 {
			intro = "not certain"
		}
		lines = append(lines, intro+": "+strings.Join(unclear, "; "))
	}
	return lines
}

// detectableNote says how large a change the trials could have shown, or returns "" if that is unknown.
func (e *Effect) detectableNote() string {
	if !optional.Finite(float64(e.Detectable)) {
		return ""
	}
	return fmt.Sprintf(" (a change of %.0f %% would have been found)", 100*e.Detectable)
}

// relativeChange returns the change with its interval and the medians, such as
// "12 % higher [10, 14]: 200 -> 224 us". Without a ratio, it returns only the medians.
func (c *Change) relativeChange() string {
	if !optional.Finite(float64(c.Ratio)) {
		return c.medians()
	}
	higherOrLower := "higher"
	percent := percentAboveOne(c.Ratio)
	low, high := percentAboveOne(c.RatioLow), percentAboveOne(c.RatioHigh)
	if c.Ratio < 1 { // a decrease is given as a positive amount, so its interval is mirrored
		higherOrLower = "lower"
		percent = -percent
		low, high = -high, -low
	}
	text := fmt.Sprintf("%.3g %% %s", percent, higherOrLower)
	if optional.Finite(low) {
		text += fmt.Sprintf(" [%.3g, %.3g]", low, high)
	}
	return text + ": " + c.medians()
}

// percentAboveOne converts a ratio to a change in percent: 1.12 to 12, and 0.9 to -10.
func percentAboveOne(ratio Number) float64 { return 100 * (float64(ratio) - 1) }

// largerUnits maps a unit to its larger units, each 1000 times the previous one.
var largerUnits = map[string][]string{"us": {"ms", "s"}, "B": {"kB", "MB", "GB"}}

// medians returns the medians of both sides in a readable unit, such as "200 -> 224 us".
func (c *Change) medians() string {
	const largerUnitFrom = 10_000
	base, head := float64(c.Base), float64(c.Head)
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
	display := cells.UnitOf(strings.TrimSpace(unit+" "+perWork), magnitude)
	text := fmt.Sprintf("%s -> %s %s", display.Number(base), display.Number(head), display.Name)
	return strings.TrimSpace(text) // a count has no unit
}

// digits formats v with three significant digits, or as a whole number from 100 on.
func digits(v float64) string {
	if math.Abs(v) >= 100 {
		return fmt.Sprintf("%.0f", v)
	}
	return fmt.Sprintf("%.3g", v)
}
