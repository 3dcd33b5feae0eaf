package table

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"felix/internal/judge/bycase"
	"felix/internal/judge/proviso"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/show/display"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// column is one column of a results table.
type column struct {
	head      string
	left      bool // aligned left
	droppable bool // may be left out if the table is too wide
	text      func(*bycase.MeasuredCase) string
}

const spreadHead = "spread"

// figureColumns returns the columns of measured results, from left to right.
func (s *section) figureColumns() []column {
	kind := s.cases[0].Case.RunKind()
	otherSystems := bycase.MeasuresOtherSystems(s.cases)
	columns := []column{{head: kind.Metrics[0].Label() + " [95 %]", left: true, text: mainText}, {head: "n", text: validCountText}}
	if s.ceilings != nil {
		columns = append(columns, column{head: "of relay", text: s.ceilingText})
	}
	columns = append(columns,
		column{head: "slowest", droppable: true, text: slowestText},
		column{head: spreadHead, droppable: true, text: mainSpreadText},
	)
	if kind.Has(runrecord.P99) {
		columns = append(columns, column{head: "p99", text: p99Text})
	}
	columns = append(columns, s.percentileColumns(s.cases[0].Case.ComparedMetrics()...)...)
	if s.Rate {
		isResult := slices.ContainsFunc(s.cases, func(c bycase.MeasuredCase) bool { return c.Case.Pipelines() })
		columns = append(columns, column{head: "msg/s", droppable: !isResult, text: rateText})
	}
	if s.CPU || otherSystems && !kind.Outage {
		columns = append(columns, column{head: "CPU s/GB", text: cpuText})
	}
	columns = append(columns, s.furtherMetricColumns()...)
	columns = append(columns, s.threadsColumns()...)
	if otherSystems || kind.Outage {
		columns = append(columns, column{head: "broker MB", text: (*bycase.MeasuredCase).BrokerMBText})
	}
	if otherSystems || kind.Outage || slices.ContainsFunc(s.cases, func(c bycase.MeasuredCase) bool { return c.Lost() > 0 }) {
		columns = append(columns, column{head: "lost", text: (*bycase.MeasuredCase).LostText})
	}
	if slices.ContainsFunc(s.cases, func(c bycase.MeasuredCase) bool { return c.Duplicates() > 0 }) {
		columns = append(columns, column{head: "duplicate", text: duplicatesText})
	}
	if slices.ContainsFunc(s.cases, func(c bycase.MeasuredCase) bool { return c.Case.Members() > 1 }) {
		columns = append(columns, column{head: "of even share", text: (*bycase.MeasuredCase).MemberShareText})
	}
	columns = append(columns, s.bottleneckColumns()...)
	return append(columns, column{head: "doubts", left: true, text: s.doubtsText})
}

const threadsHead = "threads"

// threadsColumns returns a column with the server's threads if the section compares systems, and knows those of any.
func (s *section) threadsColumns() []column {
	threads := func(c *bycase.MeasuredCase) string { return c.Side("").ThreadsText() }
	comparesSystems := slices.ContainsFunc(s.cases, func(c bycase.MeasuredCase) bool { return c.Case.System != s.cases[0].Case.System })
	if !comparesSystems || !slices.ContainsFunc(s.cases, func(c bycase.MeasuredCase) bool { return threads(&c) != "" }) {
		return nil
	}
	return []column{{head: threadsHead, text: func(c *bycase.MeasuredCase) string { return cmp.Or(threads(c), noLevel) }}}
}

// furtherMetricColumns returns a column for each result of the section's cases that has no column yet.
func (s *section) furtherMetricColumns() []column {
	var columns []column
	shown := []runrecord.Metric{runrecord.P99, runrecord.CPUSecondsPerGB, s.cases[0].Rate.Metric}
	for i := range s.cases {
		for _, m := range s.cases[i].Case.ComparedMetrics()[1:] {
			if !slices.Contains(shown, m) {
				shown = append(shown, m)
				columns = append(columns, metricColumn(m))
			}
		}
	}
	return columns
}

// percentileColumns returns a column for each percentile that a limit names and that is not shown already. No limit applies to
// queueing delay.
func (s *section) percentileColumns(shown ...runrecord.Metric) (columns []column) {
	if !slices.ContainsFunc(s.cases, func(c bycase.MeasuredCase) bool { return c.Case.LatencyKind() == workload.KindLatency }) {
		return nil
	}
	for _, m := range s.cases[0].Percentiles {
		if !slices.Contains(shown, m) {
			columns = append(columns, metricColumn(m))
		}
	}
	return columns
}

func metricColumn(m runrecord.Metric) column {
	return column{head: m.Label(), text: func(c *bycase.MeasuredCase) string { return medianWithUnit(c.Figure(m), c.N) }}
}

func mainText(c *bycase.MeasuredCase) string       { return c.Main.String() }
func slowestText(c *bycase.MeasuredCase) string    { return c.Main.Unit().Number(c.Main.Worst) }
func mainSpreadText(c *bycase.MeasuredCase) string { return spreadText(c.Main.Spread) }
func validCountText(c *bycase.MeasuredCase) string { return trialsText(c.Main, c.N) }
func duplicatesText(c *bycase.MeasuredCase) string { return strconv.FormatInt(c.Duplicates(), 10) }
func p50Text(c *bycase.MeasuredCase) string        { return medianWithUnit(c.P50, c.N) }
func p99Text(c *bycase.MeasuredCase) string        { return medianWithUnit(c.P99, c.N) }
func rateText(c *bycase.MeasuredCase) string       { return medianText(c.Rate, c.N) }
func cpuText(c *bycase.MeasuredCase) string        { return medianText(c.CPUPerGB, c.N) }

func (s *section) ceilingText(c *bycase.MeasuredCase) string { return s.ceilings[c.ID].Text }

// factorTable returns a table with a column for each factor, such as the payload, followed by the
// figures.
func (s *section) factorTable(factors []factor, figures []column) display.TextTable {
	var columns []column
	for _, f := range factors {
		columns = append(columns, column{
			head: cmp.Or(f.head, f.name),
			left: !s.isNumeric(f),
			text: f.levelOf,
		})
	}
	return s.table(append(columns, figures...))
}

// table returns a table with one row for each case.
func (s *section) table(columns []column) display.TextTable {
	var t display.TextTable
	for _, col := range columns {
		t.Heads = append(t.Heads, col.head)
		t.Left = append(t.Left, col.left)
	}
	for i := range s.cases {
		row := phrase.Each(columns, func(col column) string { return col.text(&s.cases[i]) })
		t.Rows = append(t.Rows, row)
	}
	return t
}

// isNumeric reports whether every level of f is either a number or "-" (not set).
func (s *section) isNumeric(f factor) bool {
	for i := range s.cases {
		level := f.levelOf(&s.cases[i])
		if _, err := strconv.ParseFloat(level, 64); err != nil && level != noLevel {
			return false
		}
	}
	return true
}

// medianText formats the median without its unit, as "182" or "182 (n=4)".
func medianText(f bycase.Figure, validTrials int) string {
	return withCount(f.Unit().Number(f.Median), f, validTrials)
}

// medianWithUnit formats the median with its unit, as "182 us" or "182 us (n=4)".
func medianWithUnit(f bycase.Figure, validTrials int) string {
	u := f.Unit()
	return withCount(u.Number(f.Median)+" "+u.Name, f, validTrials)
}

// withCount appends the sample size to text if only some of the valid trials measured f. It
// returns "n/a" if no trial did.
func withCount(text string, f bycase.Figure, validTrials int) string {
	text = f.Marked(text)
	switch {
	case f.N == 0:
		return phrase.NotAvailable
	case f.N == validTrials:
		return text
	}
	return fmt.Sprintf("%s (n=%d)", text, f.N)
}

func spreadText(v float64) string {
	if !optional.Finite(v) {
		return phrase.NotAvailable
	}
	return strconv.FormatFloat(v, 'f', 2, 64)
}

// trialsText formats how many of the valid trials measured f, as "5" or "4 of 5".
func trialsText(f bycase.Figure, validTrials int) string {
	if f.N == validTrials {
		return strconv.Itoa(validTrials)
	}
	return fmt.Sprintf("%d of %d", f.N, validTrials)
}

// doubtsText says what makes the figure uncertain, as "n<5, 2 noisy", followed by the caveats that not all cases have.
func (s *section) doubtsText(c *bycase.MeasuredCase) string {
	counts := map[bycase.Mark]int{bycase.MarkInvalid: c.Invalid, bycase.MarkFailed: c.Failed, bycase.MarkNoisy: c.Noisy}
	var doubts []string
	for _, m := range c.Marks {
		switch {
		case counts[m] > 0:
			doubts = append(doubts, fmt.Sprintf("%d %s", counts[m], m))
		case m == bycase.MarkSpread:
			doubts = append(doubts, fmt.Sprintf("%s %s", m, spreadText(c.Machine.Spread)))
		default:
			doubts = append(doubts, string(m))
		}
	}
	if slow := c.SlowModes.K; slow > 0 && !slices.Contains(c.Marks, bycase.MarkSpread) {
		doubts = append(doubts, fmt.Sprintf("%d slow", slow))
	}
	return cmp.Or(strings.Join(append(doubts, s.ownCaveats(c)...), ", "), "none")
}

// ownCaveats returns the provisos of the case, and those of its other caveats that not all cases have.
func (s *section) ownCaveats(c *bycase.MeasuredCase) (own []string) {
	provisos := provisosOfRow(c)
	if !provisos.IsZero() {
		own = append(own, provisos.Brief())
	}
	for _, m := range c.Caveats {
		isProviso := slices.ContainsFunc(provisos.Kinds(), func(k proviso.Kind) bool { return k.Mark() == string(m) })
		if !isProviso && !slices.Contains(s.commonCaveats, m) && !slices.Contains(saidElsewhere, m) {
			own = append(own, string(m))
		}
	}
	return own
}

// provisosOfRow returns those that no other part of the case's row shows.
func provisosOfRow(c *bycase.MeasuredCase) proviso.Set {
	if sectionOf(c).Overload { // it has the rates that were offered and delivered, and the share that arrived
		return c.Provisos.Without(proviso.Dropped, proviso.Lost, proviso.RateMissed)
	}
	return c.UnmarkedProvisos()
}
