package verdict

import (
	"fmt"
	"math"

	"felix/internal/judge/contrast"
	"felix/internal/judge/stat"
	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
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

// Change returns what r has found. It is significant only beyond the fail margin, and after the correction for all tests.
func (r *MetricResult) Change() contrast.Change {
	c := r.WithBounds(contrast.Within(r.Ratio, r.Low, r.High))
	c.Base, c.Head, c.Unit = float64(r.BaseMedian), float64(r.HeadMedian), r.Unit
	c.HigherIsBetter, c.Significant = r.Metric.HigherIsBetter(), r.Outcome == Fail || r.Improved
	c.AsMeasured = r.IsLasting()
	return c
}

// WithBounds returns c with the ends of its interval at the bounds of the sequential test, as far as there are any. Only these
// hold when the data have chosen the moment to stop.
func (r *MetricResult) WithBounds(c contrast.Change) contrast.Change {
	if stat.Positive(float64(r.Above)) {
		c.Low = float64(r.Above)
	}
	if stat.Positive(float64(r.Below)) {
		c.High = float64(r.Below)
	}
	return c
}

// ChangeText gives the change for a sentence. A significant one has the bound of the test that has proved it, as in
// "35.3 % higher (at least 27.3 %)".
func (r *MetricResult) ChangeText() string {
	change, bound := r.Change(), float64(r.Above)
	if change.Ratio < 1 {
		bound = float64(r.Below)
	}
	if !change.Significant || !stat.Positive(bound) {
		return change.Words()
	}
	return fmt.Sprintf("%s (at least %s %%)", change.Words(), phrase.Percent(math.Abs(bound-1)))
}

// BoundText gives Above and Below as changes, such as "below +4.0 %". It is "" if there is neither.
func (r *MetricResult) BoundText() string {
	switch above, below := stat.Positive(float64(r.Above)), stat.Positive(float64(r.Below)); {
	case above && below:
		return contrast.Within(r.Ratio, r.Above, r.Below).Span()
	case above:
		return "above " + contrast.By(r.Above).Percent()
	case below:
		return "below " + contrast.By(r.Below).Percent()
	}
	return ""
}

// MarginText formats a share by which a metric is worse as a change. For 0.05, that is "5.0 % higher"
// for a latency, and "4.8 % lower" for a rate.
func MarginText(m runrecord.Metric, worse float64) string {
	return contrast.By(RatioOf(m, worse)).Words()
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
