package export

import (
	"fmt"
	"math"

	"felix/internal/cells"
	"felix/internal/optional"
	"felix/internal/workload"
)

// TrackerEntry is one result in the JSON input of github-action-benchmark, which tracks benchmarks across commits. The tool
// uses this layout for its "customBiggerIsBetter" and "customSmallerIsBetter" formats.
type TrackerEntry struct {
	Name  string  `json:"name"`
	Unit  string  `json:"unit"`
	Value float64 `json:"value"`
	Range string  `json:"range,omitempty"` // confidence interval of Value, as "[low, high]"
	Extra string  `json:"extra,omitempty"` // free text
}

// Tracker returns the median of each exported metric of each cell (the trials of one benchmark case). The tool supports one
// direction per file, so the entries are split by whether bigger or smaller values are better.
func (s *Set) Tracker() (bigger, smaller []TrackerEntry) {
	names := s.names()
	for i := range s.Cells {
		c := &s.Cells[i]
		for _, col := range columnsOf(c) {
			figure := c.Figure(col.metric)
			if figure.N == 0 || !optional.Finite(figure.Median) {
				continue // no valid trial has this metric
			}
			inTrackerUnit := func(v float64) float64 { return sixDigits(v / col.trackerScale) }
			entry := TrackerEntry{
				Name:  names[i] + " " + col.trackerName,
				Unit:  col.trackerUnit,
				Value: inTrackerUnit(figure.Median),
				Extra: trackerExtra(c, col, figure.N),
			}
			if optional.Finite(figure.Low) && optional.Finite(figure.High) { // the confidence interval is known
				entry.Range = fmt.Sprintf("[%g, %g]", inTrackerUnit(figure.Low), inTrackerUnit(figure.High))
			}
			if col.metric.HigherIsBetter() {
				bigger = append(bigger, entry)
			} else {
				smaller = append(smaller, entry)
			}
		}
	}
	return bigger, smaller
}

// trackerExtra returns the Extra text for a median of n trials: sample size, warnings, commit and host, on separate lines.
func trackerExtra(c *cells.Cell, col column, n int) string {
	text := fmt.Sprintf("n=%d", n)
	if !c.Publishable {
		text += "\nnot publishable: " + cells.JoinMarks(c.Marks, " ")
	}
	if col.kind == workload.KindQueueingDelay {
		text += "\n" + latencyName(c)
	}
	return text + "\n" + sourceText(c) + "\nhost " + optional.Text(&c.Host)
}

// sixDigits rounds v to six significant digits, because the tool prints every digit that it is given. A value with more than
// six integer digits is only rounded to an integer.
func sixDigits(v float64) float64 {
	if v == 0 || !optional.Finite(v) { // Log10 would not be finite
		return v
	}
	const digits = 6
	exponent := math.Floor(math.Log10(math.Abs(v))) // 2 for 123.4
	scale := math.Pow(10, digits-1-exponent)
	if scale > 1 {
		return math.Round(v*scale) / scale
	}
	return math.Round(v)
}
