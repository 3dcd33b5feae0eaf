package verdict

import (
	"fmt"
	"math"

	"felix/internal/display"
	"felix/internal/optional"
	"felix/internal/runrecord"
)

// Every text gives an effect as the change from base to head, head/base - 1. The tests work with how much worse head
// is, which for a rate is base/head - 1: a rate that is 35.4 % lower is 54.7 % worse. That figure is only for JSON.

// RatioOf converts a share by which a metric is worse, such as a margin, to head/base.
func RatioOf(m runrecord.Metric, worse float64) float64 {
	if m.HigherIsBetter() {
		return 1 / (1 + worse)
	}
	return 1 + worse
}

// EffectText formats head/base and its interval, such as "35.4 % lower [31.0, 39.2]". An unknown interval is left out.
func EffectText(ratio, low, high Number) string {
	text := display.ChangeText(float64(ratio))
	from, to := float64(low-1), float64(high-1)
	if !optional.Finite(from) || !optional.Finite(to) {
		return text
	}
	if ratio < 1 { // a decrease is given as a positive amount, so its interval is mirrored
		from, to = -to, -from
	}
	return fmt.Sprintf("%s [%s, %s]", text, display.Percent(from), display.Percent(to))
}

// MarginText formats a share by which a metric is worse in the terms of ChangeText. For 0.05, that is "5.0 % higher"
// for a latency, and "4.8 % lower" for a rate.
func MarginText(m runrecord.Metric, worse float64) string {
	return display.ChangeText(RatioOf(m, worse))
}

// PValueText formats a p-value with two significant digits and without an exponent.
func PValueText(p Number) string {
	const smallest = 0.0001
	switch {
	case math.IsNaN(float64(p)):
		return "n/a"
	case p < smallest:
		return "<0.0001"
	}
	return fmt.Sprintf("%.2g", float64(p))
}

// pText returns "p=0.03" or "p<0.0001".
func pText(p Number) string {
	text := PValueText(p)
	if text[0] == '<' {
		return "p" + text
	}
	return "p=" + text
}
