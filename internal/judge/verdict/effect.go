package verdict

import (
	"fmt"
	"math"

	"felix/internal/judge/contrast"
	"felix/internal/judge/estimate"
	"felix/internal/record/runrecord"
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

// Change returns what r has found.
func (r *MetricResult) Change() contrast.Change {
	c := contrast.Within(r.Ratio, r.Low, r.High)
	c.Base, c.Head, c.Unit = float64(r.BaseMedian), float64(r.HeadMedian), r.Metric.UnitForPeople()
	c.HigherIsBetter, c.AsMeasured = r.Metric.HigherIsBetter(), r.IsSoak()
	c.Significant = r.ExceedsMargin() || r.Finding == contrast.Better || r.Finding == contrast.Worse
	return c
}

// Comparison returns the estimate, the interval and the finding, for whoever shows the same pairs.
func (r *MetricResult) Comparison() estimate.Comparison { return r.comparison }

func (r *MetricResult) setComparison(c estimate.Comparison) {
	c.HigherIsBetter, c.Significant = r.Metric.HigherIsBetter(), c.Significant || r.ExceedsMargin()
	r.comparison, r.Ratio, r.Low, r.High, r.Finding = c, Number(c.Ratio), Number(c.Low), Number(c.High), c.Finding()
}

// ExceedsMargin reports whether the change, for better or worse, is shown to be larger than the fail margin.
func (r *MetricResult) ExceedsMargin() bool { return r.Outcome == Fail || r.Improved }

// BeyondMargin returns the direction of a change that ExceedsMargin. Any other is unclear.
func (r *MetricResult) BeyondMargin() contrast.Finding {
	if !r.ExceedsMargin() {
		return contrast.Unclear
	}
	return r.Change().Finding()
}

// IsJudged reports whether the figure is tested against margins, and not only shown.
func (r *MetricResult) IsJudged() bool { return r.FailMargin > 0 }

// HasInterval reports whether the pairs are enough for an interval.
func (r *MetricResult) HasInterval() bool { return !math.IsNaN(float64(r.Low)) }

// AtWorst returns the worse end of the interval as a share like Worse, or NaN if there is none.
func (r *MetricResult) AtWorst() float64 {
	if r.Metric.HigherIsBetter() {
		return 1/float64(r.Low) - 1
	}
	return float64(r.High) - 1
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
