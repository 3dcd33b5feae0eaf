package export

import (
	"fmt"
	"math"

	"felix/internal/cells"
	"felix/internal/optional"
	"felix/internal/workload"
)

// TrackerEntry is one figure in the JSON lists that github-action-benchmark reads: "customBiggerIsBetter" and
// "customSmallerIsBetter".
type TrackerEntry struct {
	Name  string  `json:"name"`
	Unit  string  `json:"unit"`
	Value float64 `json:"value"`
	Range string  `json:"range,omitempty"`
	Extra string  `json:"extra,omitempty"` // free text
}

// Tracker returns the medians of all cells. Figures for which bigger is better are separate, because a tracker takes
// one direction per file.
func (s *Set) Tracker() (bigger, smaller []TrackerEntry) {
	names := s.names()
	for i := range s.Cells {
		c := &s.Cells[i]
		for _, col := range columnsOf(c) {
			figure := c.Figure(col.metric)
			if figure.N == 0 || !optional.Finite(figure.Median) {
				continue // no valid trial has this metric
			}
			entry := TrackerEntry{
				Name: names[i] + " " + col.trackerName, Unit: col.trackerUnit,
				Value: sixDigits(figure.Median / col.trackerScale), Extra: remarks(c, col, figure.N),
			}
			if optional.Finite(figure.Low) && optional.Finite(figure.High) { // the confidence interval is known
				entry.Range = fmt.Sprintf("[%g, %g]", sixDigits(figure.Low/col.trackerScale), sixDigits(figure.High/col.trackerScale))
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

// remarks says, in several lines, how far a median of n trials can be trusted and what was measured.
func remarks(c *cells.Cell, col column, n int) string {
	text := fmt.Sprintf("n=%d", n)
	if !c.Publishable {
		text += "\nnot publishable: " + cells.JoinMarks(c.Marks, " ")
	}
	if col.kind == workload.KindQueueingDelay {
		text += "\n" + latencyName(c)
	}
	return text + "\n" + sourceText(c) + "\nhost " + optional.Text(&c.Host)
}

// sixDigits rounds to six significant digits, because trackers print all digits they get.
func sixDigits(v float64) float64 {
	if v == 0 || !optional.Finite(v) { // they have no logarithm
		return v
	}
	scale := math.Pow(10, 5-math.Floor(math.Log10(math.Abs(v))))
	if scale > 1 {
		return math.Round(v*scale) / scale
	}
	return math.Round(v) // a value with six or more digits before the point only loses its fraction
}
