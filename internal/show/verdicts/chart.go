package verdicts

import (
	"fmt"
	"math"
	"strings"

	"felix/internal/judge/verdict"
	"felix/internal/show/display"
	"felix/internal/show/doc"
)

const (
	axisWidth  = 41 // in characters; odd, so that "no difference" is the centre column
	marginMark = '┊'
)

// ChartTitle is that of the details which hold the chart.
const ChartTitle = "Chart"

// chart draws how much worse head is than base:
//
//	             ← favours head      │      favours base →
//	batches of 4 KiB
//	  delivered                      │   ┊          ──●──   20.0 % lower
//	             ┊ the gate fails if head is significantly worse than this
//
// Each figure with an interval gets a row, with a dot for the estimate and a line for the interval. The chart is text because
// GitHub's summaries show only publicly hosted images. Several arms have none.
func (s *summary) chart(figures []figure) doc.Figure {
	var metrics []verdict.MetricResult
	labelWidth := 0
	for _, f := range figures {
		if f.HasInterval() && f.IsJudged() {
			metrics, labelWidth = append(metrics, *f.MetricResult), max(labelWidth, len(f.Metric.Label()))
		}
	}
	if len(metrics) == 0 || len(s.parts) > 1 {
		return nil
	}
	line := func(label, text string) string { return fmt.Sprintf("  %-*s  %s", labelWidth, label, text) }
	base, head := s.sides.Words()
	left, right := "favours "+head, "favours "+base
	if max(len(left), len(right)) > axisWidth/2-len("< ") {
		left, right = "better", "worse" // the headline says of whom
	}
	lines, axis := doc.Figure{line("", axisHeading(left, right))}, newAxis(metrics, s.parts[0].FailMargin)
	for i := range metrics {
		m := &metrics[i]
		if len(s.names) > 1 && (i == 0 || m.Case != metrics[i-1].Case) {
			lines = append(lines, display.Wrap(s.names.Of(m.Case), display.Width(), "    ")...)
		}
		drawn := axis.draw(m)
		if s.systemsDiffer {
			drawn = strings.ReplaceAll(drawn, string(marginMark), " ")
		}
		lines = append(lines, line(m.Metric.Label(), drawn+"  "+m.Words()))
	}
	if s.systemsDiffer {
		return lines
	}
	return append(lines, line("", "┊ the gate fails if "+head+" is significantly worse than this"))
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
