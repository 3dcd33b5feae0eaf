package aggregate

import (
	"fmt"
	"maps"
	"slices"

	"felix/analysis/internal/load"
	"felix/internal/judge/bycase"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
)

// cell is one row of the cells table, which exports benchmark statistics as CSV or JSON. A row
// summarises all trials with the same benchmark case, build, host and settings.
type cell struct {
	*bycase.MeasuredCase
	origin       *origin
	figures      map[runrecord.Metric]*bycase.Figure
	endToEnd     *runrecord.Distribution // merged latencies of the valid trials; nil without histograms
	shareOfRelay *float64                // main metric relative to a minimal relay; nil if none matches
}

// origin lists the benchmark sessions that contributed trials to a cell.
type origin struct {
	names    []string // distinct names that the sessions gave the case
	sessions []string // session ids, in reading order
}

// add notes the session of a record, and that session's name for the case.
func (o *origin) add(r *load.Record) {
	if name := r.Cell; name != "" && !slices.Contains(o.names, name) {
		o.names = append(o.names, name)
	}
	if id := r.Session.SessionID; !slices.Contains(o.sessions, id) {
		o.sessions = append(o.sessions, id)
	}
}

// CellColumns describes the columns of the cells table.
func CellColumns() []Column { return descriptions(cellColumns()) }

// cellColumns defines the cells table. Each entry of a group gives the column's
// name, its unit if it is numeric, its description for "analysis aggregate --columns", and a function
// that extracts its value from a row.
func cellColumns() []column[cell] {
	caseOf := func(c cell) *runrecord.Case { return &c.Case }
	return slices.Concat(
		// What was measured, and whether the results can be trusted.
		cellIdentityColumns,
		partColumns(caseColumns(), caseOf),
		sendWindowColumns,
		partColumns(buildColumns, func(c cell) *runrecord.Build { return &c.Build }),
		conditionColumns,
		trustColumns,

		// The results.
		mainMetricColumns,
		statisticColumns(),
		slowModeColumns,
		mergedLatencyColumns,

		configColumns,
	)
}

var cellIdentityColumns = []column[cell]{
	text("cell_id",
		"identifies the case, build, host and settings; may change with the version of analysis",
		func(c cell) string { return c.ID }),
	text("cell", "name of the case in the grids of the sessions, joined by semicolons",
		func(c cell) string { return joined(c.origin.names) }),
	text("session_ids", "sessions of its runs, joined by semicolons",
		func(c cell) string { return joined(c.origin.sessions) }),
	text("kind", "case, or a probe: raw, relay, echo",
		func(c cell) string { return c.Kind }),
	text("arm", "base, head or the name of another arm, in a session of matrix ab",
		func(c cell) string { return c.Arm }),
}

var sendWindowColumns = []column[cell]{
	integer("asked_send_window", "B", "send window of each connection, as requested",
		func(c cell) int64 { return c.Case.SendWindow }),
}

// conditionColumns describe the conditions under which the trials ran.
var conditionColumns = []column[cell]{
	text("host", "fingerprint of the machine",
		func(c cell) string { return c.Host.Fingerprint }),
	text("env", "environment variables that can change the results, as NAME=VALUE, joined by semicolons",
		func(c cell) string { return joined(assignments("", c.Env)) }),
	text("lossless", "whether the configuration prevents every loss: yes, almost or no",
		func(c cell) string { return string(c.Lossless) }),
	text("perturbed", "instruments that disturbed the run, joined by semicolons",
		func(c cell) string { return joined(c.Perturbed) }),
}

// trustColumns count the trials by outcome, and say whether the results may be published.
var trustColumns = []column[cell]{
	integer("n", "trials", "valid trials; all figures come from them",
		func(c cell) int { return c.N }),
	integer("invalid", "trials", "trials that ended, but cannot be trusted; not in the figures",
		func(c cell) int { return c.Invalid }),
	integer("failed", "trials", "trials without a result; not in the figures",
		func(c cell) int { return c.Failed }),
	integer("interrupted", "trials", "trials that the user stopped; not in the figures",
		func(c cell) int { return c.Interrupted }),
	integer("superseded", "trials", "noisy trials that were repeated without noise; not in the figures",
		func(c cell) int { return c.Superseded }),
	integer("noisy", "trials", "valid trials during which other programs used the machine",
		func(c cell) int { return c.Noisy }),
	text("reasons", "why trials were invalid or failed, with their number, joined by semicolons",
		func(c cell) string { return joined(formatReasons(c.Reasons)) }),
	boolean("publishable",
		"whether n >= 5, all trials are valid, none is noisy, spread < 1.5, and marks is empty",
		func(c cell) bool { return c.Publishable }),
	text("marks", "reasons not to publish the figures, joined by semicolons",
		func(c cell) string { return bycase.JoinMarks(c.Marks, "; ") }),
	text("caveats", "remarks to publish with the figures, joined by semicolons",
		func(c cell) string { return bycase.JoinMarks(c.Caveats, "; ") }),
}

// mainMetricColumns help to interpret the main metric, which is a rate or a latency.
var mainMetricColumns = []column[cell]{
	maybeNumber("of_relay", "ratio",
		"main figure divided by that of the relay probe with the same payload, batch, "+
			"fanout and topology in the same session; "+
			"latencies are divided by half the round trip of the echo-relay",
		func(c cell) *float64 { return c.shareOfRelay }),
	text("main_unit", "B/s or msg/s of a rate, ns of a latency",
		func(c cell) string { return c.Main.Metric.Unit() }),
}

// statisticColumns summarise each metric across the valid trials: the main metric, the latencies, then the others.
func statisticColumns() []column[cell] {
	main := partColumns(figureColumns("main", "",
		"main figure of the case: delivered payload (at payload 0: messages), capacity, or p50 end to end"),
		func(c cell) *bycase.Figure { return &c.Main })
	var latencies, others []column[cell]
	for _, info := range runrecord.MetricInfos {
		if info.Export.Column == "" {
			continue
		}
		columns := partColumns(figureColumns(info.Export.Column, info.Unit, info.Export.Doc),
			func(c cell) *bycase.Figure { return c.figures[info.Metric] })
		if info.Kind == runrecord.LatencyMetric {
			latencies = append(latencies, columns...)
		} else {
			others = append(others, columns...)
		}
	}
	return slices.Concat(main, latencies, others)
}

// figuresOf returns the statistics of each metric that has columns.
func figuresOf(c *bycase.MeasuredCase) map[runrecord.Metric]*bycase.Figure {
	figures := map[runrecord.Metric]*bycase.Figure{}
	for _, info := range runrecord.MetricInfos {
		if info.Export.Column != "" {
			figure := c.Figure(info.Metric)
			figures[info.Metric] = &figure
		}
	}
	return figures
}

// slowModeColumns say how often a trial was much slower than the fastest ones.
var slowModeColumns = []column[cell]{
	integer("slow_trials", "trials",
		"trials in a slow mode, more than 1.5 times slower than the fastest tenth",
		func(c cell) int { return c.SlowModes.K }),
	integer("slow_of", "trials", "trials that were checked for a slow mode",
		func(c cell) int { return c.SlowModes.N }),
	number("slow_share", "share", "slow_trials divided by slow_of",
		func(c cell) float64 { return c.SlowModes.Share }),
	number("slow_share_low", "share", "exact 95 % interval (Clopper-Pearson)",
		func(c cell) float64 { return c.SlowModes.Low }),
	number("slow_share_high", "share", "exact 95 % interval (Clopper-Pearson)",
		func(c cell) float64 { return c.SlowModes.High }),
}

// mergedLatencyColumns describe the latencies of all messages of the valid trials together.
var mergedLatencyColumns = slices.Concat(
	[]column[cell]{
		text("latency_kind",
			"what the percentiles measure: latency, or queueing_delay, which is mostly time in queues",
			func(c cell) string { return string(c.Case.LatencyKind()) }),
	},
	partColumns(distributionColumns("merged_end_to_end",
		"received minus intended, all messages of the n trials together"),
		func(c cell) *runrecord.Distribution { return c.endToEnd }),
	[]column[cell]{
		text("merged_end_to_end_hdr", "merged histogram, in ns: HdrHistogram V2, compressed, base64",
			encodedHistogram),
	},
)

var configColumns = []column[cell]{
	text("config", "every effective setting, as broker.KEY=VALUE, joined by semicolons",
		func(c cell) string { return joined(assignments("", c.Config)) }),
}

// figureColumns returns the columns that summarise one metric across trials: sample size, median,
// confidence interval, worst value and spread. Every column name starts with prefix.
func figureColumns(prefix, unit, doc string) []column[*bycase.Figure] {
	return []column[*bycase.Figure]{
		integer(prefix+"_n", "trials", doc+": trials that have it",
			func(f *bycase.Figure) int { return f.N }),
		number(prefix+"_median", unit, "median of the trials",
			func(f *bycase.Figure) float64 { return f.Median }),
		number(prefix+"_low", unit, "interval of the median, by order statistics",
			func(f *bycase.Figure) float64 { return f.Low }),
		number(prefix+"_high", unit, "interval of the median, by order statistics",
			func(f *bycase.Figure) float64 { return f.High }),
		number(prefix+"_coverage", "share",
			"confidence of that interval; below 0.95 the interval is only the range of the trials",
			func(f *bycase.Figure) float64 { return f.Coverage }),
		number(prefix+"_worst", unit, "the slowest or costliest trial",
			func(f *bycase.Figure) float64 { return f.Worst }),
		number(prefix+"_spread", "ratio", "90th over 10th percentile",
			func(f *bycase.Figure) float64 { return f.Spread }),
	}
}

func encodedHistogram(c cell) string {
	if c.endToEnd == nil {
		return ""
	}
	return optional.OrZero(c.endToEnd.HDR)
}

// formatReasons formats each failure reason with its number of trials, such as "3 x timeout", sorted
// by reason.
func formatReasons(trialsByReason map[string]int) []string {
	var list []string
	for _, reason := range slices.Sorted(maps.Keys(trialsByReason)) {
		list = append(list, fmt.Sprintf("%d x %s", trialsByReason[reason], reason))
	}
	return list
}
