package verdicts

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"felix/internal/judge/gate"
	"felix/internal/judge/verdict"
	"felix/internal/show/display"
)

const (
	axisWidth    = 41 // in characters; odd, so that "no difference" is the centre column
	maxChartRows = 8
	marginMark   = '┊'
)

// textChart draws how much worse head is than base:
//
//	             ← head is better    │     head is worse →
//	payload=4096
//	  delivered                      │   ┊          ──●──   20.0 % lower
//	             ┊ the gate fails if head is significantly worse than this
//
// Each metric gets a row, with a dot for the estimate and a line for its confidence interval.
// The chart is text because GitHub summaries show only publicly hosted images. It is "" if no metric
// has an interval.
func textChart(all []verdict.MetricResult, failMargin float64, names CaseNames) string {
	metrics, omitted := chartedMetrics(all)
	if len(metrics) == 0 {
		return ""
	}
	labelWidth := widestLabel(metrics)
	var b strings.Builder
	writeLine := func(label, text string) { fmt.Fprintf(&b, "  %-*s  %s\n", labelWidth, label, text) }

	writeLine("", axisHeading("head is better", "head is worse"))
	axis := newAxis(metrics, failMargin)
	for i := range metrics {
		m := &metrics[i]
		for _, line := range caseHeading(metrics, i, names) {
			fmt.Fprintln(&b, line)
		}
		writeLine(m.Metric.Label(), axis.draw(m)+"  "+m.Words())
	}
	writeLine("", "┊ the gate fails if head is significantly worse than this")
	if omitted > 0 {
		writeLine("", fmt.Sprintf("%d metrics are left out, which are less bad", omitted))
	}
	return b.String()
}

// sidesChart draws who is ahead in each metric. Of many metrics, it takes the largest leads of each side:
//
//	          ← redis is better   │    nats is better →
//	p50                           │      ──●──           20.0 % higher
func sidesChart(t gate.TwoArms, metrics []verdict.MetricResult, names CaseNames) []string {
	all := withInterval(metrics)
	if len(all) == 0 {
		return nil
	}
	shown := all
	if len(all) > maxChartRows {
		shown = slices.Clone(all)
		slices.SortStableFunc(shown, func(a, b verdict.MetricResult) int { return cmp.Compare(a.Harm(), b.Harm()) })
		shown = slices.Delete(shown, maxChartRows/2, len(shown)-maxChartRows/2)
	}
	labelWidth := widestLabel(shown)
	left, right := t.Sides.Head+" is better", t.Sides.Base+" is better"
	if max(len(left), len(right)) > axisWidth/2-len("< ") {
		left, right = "better", "worse" // the headline says of whom
	}
	lines := []string{fmt.Sprintf("  %*s  %s", labelWidth, "", axisHeading(left, right))}
	axis := newAxis(shown, t.FailMargin)
	for i := range shown {
		m := &shown[i]
		lines = append(lines, caseHeading(shown, i, names)...)
		drawn := strings.ReplaceAll(axis.draw(m), string(marginMark), " ")
		lines = append(lines, fmt.Sprintf("  %-*s  %s  %s", labelWidth, m.Metric.Label(), drawn, m.Words()))
	}
	if len(shown) < len(all) {
		lines = append(lines, fmt.Sprintf("These are the %d best and the %d worst of %d figures.", maxChartRows/2, maxChartRows/2, len(all)))
	}
	return lines
}

// chartedMetrics returns the metrics that have a confidence interval. If there are too many, it
// returns only the worst, and the number omitted.
func chartedMetrics(all []verdict.MetricResult) (metrics []verdict.MetricResult, omitted int) {
	metrics = withInterval(all)
	if len(metrics) <= maxChartRows {
		return metrics, 0
	}
	worstFirst := func(a, b verdict.MetricResult) int { return cmp.Compare(b.Harm(), a.Harm()) }
	slices.SortStableFunc(metrics, worstFirst)
	return metrics[:maxChartRows], len(metrics) - maxChartRows
}

// withInterval returns a copy of metrics without those that have too few measurements for an interval.
func withInterval(metrics []verdict.MetricResult) []verdict.MetricResult {
	return slices.DeleteFunc(slices.Clone(metrics), func(m verdict.MetricResult) bool { return !m.HasInterval() })
}

// axisHeading says what the two halves of the axis mean.
func axisHeading(left, right string) string {
	const half = axisWidth / 2
	return fmt.Sprintf("%-*s│%*s", half, "← "+left, half, right+" →")
}

// chartAxis is the horizontal axis, which runs from -end to +end. It has the scale of MetricResult.Harm, on which doubling
// and halving are equally far from the centre.
type chartAxis struct{ end float64 }

// newAxis returns an axis that has room for the fail margin and the intervals of the metrics.
func newAxis(metrics []verdict.MetricResult, failMargin float64) chartAxis {
	const (
		maxExtent = math.Ln2 // the interval of an unclear change is clipped beyond a factor of 2
		padding   = 1.05     // leaves a little room beyond the widest interval
	)
	end := 2 * math.Log1p(failMargin) // the fail margin is at most halfway to the end
	for i := range metrics {
		low, high := metrics[i].HarmBounds()
		extent := padding * max(-low, high)
		if !metrics[i].Significant {
			extent = min(maxExtent, extent)
		}
		end = max(end, extent)
	}
	return chartAxis{end: end}
}

// column returns the column in which value lies. A value beyond an end is clipped to that end.
func (a chartAxis) column(value float64) int {
	const last = axisWidth - 1
	position := (value/a.end + 1) / 2 // 0 is the left end and 1 the right end
	column := int(math.Round(position * last))
	return min(max(column, 0), last)
}

// draw draws the row of one metric. Later marks overwrite earlier marks in the same column.
func (a chartAxis) draw(m *verdict.MetricResult) string {
	margin := math.Log1p(m.FailMargin) // the gate's margin, unless a waiver or noise floor overrides it
	low, high := m.HarmBounds()

	row := []rune(strings.Repeat(" ", axisWidth))
	row[a.column(0)] = '│'
	row[a.column(margin)] = marginMark
	for i := a.column(low); i <= a.column(high); i++ {
		row[i] = '─'
	}
	row[a.column(m.Harm())] = '●'
	return string(row)
}

func widestLabel(rows []verdict.MetricResult) (width int) {
	for i := range rows {
		width = max(width, len(rows[i].Metric.Label()))
	}
	return width
}

// caseHeading returns the name of the case that begins with row i, if one does. A single case needs no name.
func caseHeading(rows []verdict.MetricResult, i int, names CaseNames) []string {
	if len(names) < 2 || i > 0 && rows[i].Case == rows[i-1].Case {
		return nil
	}
	return display.Wrap(names.Of(rows[i].Case), display.Width(), "    ")
}
