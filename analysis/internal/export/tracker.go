package export

import (
	"cmp"
	"fmt"
	"math"
	"strings"

	"felix/analysis/internal/compare"
	"felix/internal/judge/bycase"
	"felix/internal/plan/workload"
	"felix/internal/record/store"
	"felix/internal/small/optional"
)

// TrackerEntry is one result in the JSON input of github-action-benchmark, a tool that tracks
// benchmarks across commits. Its "customBiggerIsBetter" and "customSmallerIsBetter" formats both have
// this layout.
type TrackerEntry struct {
	Name  string  `json:"name"`
	Unit  string  `json:"unit"`
	Value float64 `json:"value"`
	Range string  `json:"range,omitempty"` // confidence interval of Value, as "[low, high]"
	Extra string  `json:"extra,omitempty"` // free text
}

// Tracker returns an entry with the median of each exported metric of each cell. The tool supports one
// direction per file, so the entries are split by whether bigger or smaller values are better.
func (s *Set) Tracker() (bigger, smaller []TrackerEntry) {
	s.eachFigure(func(c *bycase.MeasuredCase, name string, col column, figure bycase.Figure) {
		if entry := s.trackerEntryOf(c, name, col, figure); col.metric.HigherIsBetter() {
			bigger = append(bigger, entry)
		} else {
			smaller = append(smaller, entry)
		}
	})
	return bigger, smaller
}

// eachFigure visits each exported metric of each cell, if a valid trial has it. A tracker judges what it gets, so an
// obscured figure is left out.
func (s *Set) eachFigure(visit func(c *bycase.MeasuredCase, name string, col column, figure bycase.Figure)) {
	visitSound := func(c *bycase.MeasuredCase, name string, col column, figure bycase.Figure) {
		if figure.N > 0 && optional.Finite(figure.Median) && !figure.Obscured {
			visit(c, name, col, figure)
		}
	}
	for i, name := range s.ratioNames() {
		c := &s.Beside[i]
		for _, col := range s.columnsOf(c.Head.MeasuredCase) {
			col.isRatio, col.Unit, col.Divisor = true, compare.UnitOfRatios, 1
			visitSound(c.Head.MeasuredCase, name, col, c.Figure(col.metric))
		}
	}
	if s.OnlyRatios {
		return
	}
	for i, name := range s.uniqueNames() {
		c := &s.Cells[i]
		for _, col := range s.columnsOf(c) {
			visitSound(c, name, col, c.Figure(col.metric))
		}
	}
}

// ratioNames returns a name for each case of s.Beside. It has the base in it, so that a tracker begins a new line when the base
// moves on, and does not show a step.
func (s *Set) ratioNames() []string {
	names, uses := make([]string, len(s.Beside)), map[string]int{}
	for i, c := range s.Beside {
		names[i] = c.Head.Qualify(cmp.Or(s.Names[c.Head.Key], c.Head.Key)) + " base=" + oneWord(c.Base.Server.String(), "/")
		uses[names[i]]++
	}
	for i, c := range s.Beside {
		if uses[names[i]] > 1 {
			names[i] += " session=" + store.ShortID(c.Session.SessionID)
		}
	}
	return names
}

// trackerEntryOf returns the entry for one metric of a cell.
func (s *Set) trackerEntryOf(c *bycase.MeasuredCase, cellName string, col column, figure bycase.Figure) TrackerEntry {
	entry := TrackerEntry{
		Name:  cellName + " " + col.Name,
		Unit:  col.Unit,
		Value: roundForTracker(figure.Median / col.Divisor),
		Extra: s.trackerExtra(c, col, figure.N),
	}
	if optional.Finite(figure.Low) && optional.Finite(figure.High) {
		low := roundForTracker(figure.Low / col.Divisor)
		high := roundForTracker(figure.High / col.Divisor)
		entry.Range = fmt.Sprintf("[%g, %g]", low, high)
	}
	return entry
}

// trackerExtra returns the Extra text of an entry: the number of trials, any warnings, the commit and
// the host, on separate lines.
func (s *Set) trackerExtra(c *bycase.MeasuredCase, col column, trials int) string {
	lines := []string{fmt.Sprintf("n=%d", trials)}
	if col.isRatio {
		lines[0] += " pairs"
	}
	if !c.Publishable {
		lines = append(lines, "not publishable: "+bycase.JoinMarks(c.Marks, " "))
	}
	if col.kind == workload.KindQueueingDelay {
		lines = append(lines, latencyName(c)) // warns that this is not per-message latency
	}
	lines = append(lines, s.sourceText(c), "host "+optional.Text(new(c.Host.String())))
	return strings.Join(lines, "\n")
}

// roundForTracker rounds v to six significant digits, because the tool prints every digit that it is
// given. Integer digits are always kept: 123.45678 becomes 123.457, and 12345678.9 becomes 12345679.
func roundForTracker(v float64) float64 {
	if v == 0 || !optional.Finite(v) { // Log10 would not be finite
		return v
	}
	const significantDigits = 6
	integerDigits := math.Floor(math.Log10(math.Abs(v))) + 1 // 3 for 123.4, and -1 for 0.012
	decimals := significantDigits - integerDigits
	if decimals <= 0 {
		return math.Round(v)
	}
	scale := math.Pow(10, decimals)
	return math.Round(v*scale) / scale
}
