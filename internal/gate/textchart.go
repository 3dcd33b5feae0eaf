package gate

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"unicode/utf8"

	"felix/internal/runrecord"
	"felix/internal/verdict"
)

// pictureWidth is the width of the chart's axis, in characters. It is odd, so that "no difference" is the centre column.
const pictureWidth = 41

// picture draws a text chart of how much worse head (the new version) is than base (the old version):
//
//	                        ← head is better    │     head is worse →
//	payload=4096 delivered                      │   ┊          ──●──   25.0 % worse
//	                        ┊ the gate fails if head is certainly worse than this
//
// Each judged metric gets a row, with a dot for the estimate and a line for its confidence interval. If there are too many
// metrics, only the worst are shown. The chart is text because GitHub summaries show only publicly hosted images.
func picture(v *verdict.Verdict) string {
	const maxRows = 8
	rows := slices.DeleteFunc(slices.Clone(v.Metrics), func(m verdict.MetricResult) bool {
		return math.IsNaN(float64(m.Low)) // too few measurements for a confidence interval
	})
	if len(rows) == 0 {
		return ""
	}
	omittedNote := ""
	if len(rows) > maxRows {
		omittedNote = fmt.Sprintf("; %d metrics are left out, which are less bad", len(rows)-maxRows)
		slices.SortStableFunc(rows, func(a, b verdict.MetricResult) int { return cmp.Compare(b.Worse, a.Worse) })
		rows = rows[:maxRows]
	}
	labels := rowLabels(rows)
	labelWidth := 0
	for _, label := range labels {
		labelWidth = max(labelWidth, utf8.RuneCountInString(label))
	}
	end := axisEnd(rows, v.FailMargin)
	var b strings.Builder
	fmt.Fprintf(&b, "%-*s  %-*s│%*s\n", labelWidth, "", pictureWidth/2, "← head is better", pictureWidth/2, "head is worse →")
	for i := range rows {
		fmt.Fprintf(&b, "%-*s  %s  %s\n", labelWidth, labels[i], drawInterval(&rows[i], end), changeText(&rows[i]))
	}
	fmt.Fprintf(&b, "%-*s  ┊ the gate fails if head is certainly worse than this%s\n", labelWidth, "", omittedNote)
	return b.String()
}

// axisEnd returns the value at the right end of the axis, which runs from -end to +end. The scale is log(head/base), so that
// doubling and halving are equally far from the centre.
//
// MetricResult.Worse and the margins are fractions, such as 0.10 for 10 % worse. Log1p converts them to the axis scale.
func axisEnd(rows []verdict.MetricResult, failMargin float64) float64 {
	const (
		maxExtent = math.Ln2 // intervals are clipped beyond a factor of 2
		padding   = 1.05     // leaves a little room beyond the widest interval
	)
	end := 2 * math.Log1p(failMargin) // the fail margin is at most halfway to the end
	for i := range rows {
		low, high := worseInterval(&rows[i])
		end = max(end, min(maxExtent, padding*max(-low, high)))
	}
	return end
}

// drawInterval draws the row of one metric. Later marks overwrite earlier marks in the same column.
func drawInterval(m *verdict.MetricResult, end float64) string {
	column := func(value float64) int {
		const last = pictureWidth - 1
		position := (value/end + 1) / 2 // 0 is the left end and 1 the right end
		return min(max(int(math.Round(position*last)), 0), last)
	}
	axis := []rune(strings.Repeat(" ", pictureWidth))
	axis[column(0)] = '│'
	axis[column(math.Log1p(m.FailMargin))] = '┊' // the gate's margin, unless a waiver or noise floor overrides it
	low, high := worseInterval(m)
	for i := column(low); i <= column(high); i++ {
		axis[i] = '─'
	}
	axis[column(math.Log1p(float64(m.Worse)))] = '●'
	return string(axis)
}

// worseInterval returns the interval of log(head/base), with the sign chosen so that positive values are worse.
func worseInterval(m *verdict.MetricResult) (low, high float64) {
	low, high = math.Log(float64(m.Low)), math.Log(float64(m.High))
	if m.Metric.HigherIsBetter() {
		return -high, -low
	}
	return low, high
}

func changeText(m *verdict.MetricResult) string {
	if m.Worse < 0 {
		return fmt.Sprintf("%.1f %% better", -100*float64(m.Worse))
	}
	return fmt.Sprintf("%.1f %% worse", 100*float64(m.Worse))
}

// rowLabels returns a short label for each row, made of its cell (benchmark case) and its metric. Cell names list all their
// settings, but a label keeps only the settings needed to tell the cells apart. For example, "payload=256 batch=1" and
// "payload=4096 batch=1" become "payload=256" and "payload=4096".
func rowLabels(rows []verdict.MetricResult) []string {
	var cells, settings []string
	for i := range rows {
		cells = append(cells, rows[i].Cell)
		for _, word := range strings.Fields(rows[i].Cell) {
			if setting, _, _ := strings.Cut(word, "="); !slices.Contains(settings, setting) {
				settings = append(settings, setting)
			}
		}
	}
	// Keep a setting only if it distinguishes more cells than the settings kept so far.
	var needed []string
	for _, setting := range settings {
		withSetting := append(slices.Clone(needed), setting)
		if countDistinct(cells, withSetting) > countDistinct(cells, needed) {
			needed = withSetting
		}
	}
	labels := make([]string, len(rows))
	for i := range rows {
		labels[i] = strings.TrimSpace(shortName(rows[i].Cell, needed) + " " + metricLabel(rows[i].Metric))
	}
	return labels
}

// shortName returns the name of a cell with only the given settings.
func shortName(cell string, settings []string) string {
	words := slices.DeleteFunc(strings.Fields(cell), func(word string) bool {
		setting, _, _ := strings.Cut(word, "=")
		return !slices.Contains(settings, setting)
	})
	return strings.Join(words, " ")
}

// countDistinct returns the number of distinct cell names that remain when only the given settings are kept.
func countDistinct(cells, settings []string) int {
	names := map[string]bool{}
	for _, cell := range cells {
		names[shortName(cell, settings)] = true
	}
	return len(names)
}

// metricLabel returns the display name of m. Message rates and byte rates share a label, so message rates get their unit added.
func metricLabel(m runrecord.Metric) string {
	if m.Unit() == "msg/s" {
		return m.Label() + " msg/s"
	}
	return m.Label()
}
