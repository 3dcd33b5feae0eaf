package report

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"felix/internal/judge/bycase"
	"felix/internal/judge/proviso"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/show/runkind"
	"felix/internal/small/phrase"
)

// addTable builds the results table of the HTML report. It has one row per cell. Each row carries the
// list of its trials, which a click reveals. Columns without any value are omitted.
func (sr *Report) addTable(p *Page) {
	all := sr.cells()
	columns := withoutEmptyColumns(append(slices.Clip(tableColumnsFor(all)), bottleneckColumn), all)
	if len(all) == 1 && p.Bottleneck == nil {
		p.setBottleneck(all[0].Bottleneck().Lines())
	}
	p.Columns = []Column{{Text: "case"}}
	for _, column := range columns {
		p.Columns = append(p.Columns, Column{Text: column.heading, Minor: column.hideOnPhones, Prose: column.prose})
	}

	p.Faults = slices.ContainsFunc(all, hasOutage)
	p.TableNote += caveatsNote(all)

	shortNames := sr.rowNames()
	for i := range all {
		c := &all[i]
		row := []Value{{Text: shortNames[i]}}
		for _, column := range columns {
			row = append(row, column.value(c))
		}
		p.Rows = append(p.Rows, row)
		p.Trials = append(p.Trials, trialsOf(c))
	}
}

// caveatsNote explains the one-word caveats of the cells, such as "cold". Each sentence begins with a space.
func caveatsNote(all []bycase.MeasuredCase) string {
	var caveats proviso.Set
	for i := range all {
		caveats = caveats.Plus(all[i].UnmarkedProvisos())
	}
	var note strings.Builder
	for _, kind := range caveats.Kinds() {
		fmt.Fprintf(&note, " “%s” means that %s.", kind.Mark(), kind.Meaning())
	}
	return note.String()
}

// withoutEmptyColumns returns the columns in which at least one of the cells has a value.
func withoutEmptyColumns(columns []tableColumn, all []bycase.MeasuredCase) []tableColumn {
	var kept []tableColumn
	for _, column := range columns {
		hasValue := func(c bycase.MeasuredCase) bool { return column.value(&c) != noValue }
		if slices.ContainsFunc(all, hasValue) {
			kept = append(kept, column)
		}
	}
	return kept
}

// trialsOf lists the trials of a cell.
func trialsOf(c *bycase.MeasuredCase) []Trial {
	var list []Trial
	for i := range c.Trials {
		t := &c.Trials[i]
		row := Trial{
			Run:  t.RunID,
			Name: trialDisplayName(t),
			Main: withUnit(c.Main.Metric, c.MainOf(t)),
			Note: trialRemarks(t),
		}
		if c.Case.RunKind().Has(runrecord.P99) {
			row.Tail = "p99 " + withUnit(runrecord.P99, t.Values.Of(runrecord.P99))
			if t.Obscured(runrecord.P99) {
				row.Tail += " " + bycase.ObscuredText
			}
		}
		list = append(list, row)
	}
	return list
}

// trialDisplayName names a trial by its number or, if that is unknown, by the end of its run id.
func trialDisplayName(t *bycase.Trial) string {
	if t.Number >= 0 {
		return fmt.Sprintf("trial %d", t.Number)
	}
	const idSuffixLen = 8
	suffixStart := max(0, len(t.RunID)-idSuffixLen)
	return "run …" + t.RunID[suffixStart:]
}

// trialRemarks lists what is unusual about a trial, separated by commas.
func trialRemarks(t *bycase.Trial) string {
	var remarks []string
	if !t.Valid {
		remarks = append(remarks, string(t.Outcome))
	}
	if t.Slow {
		remarks = append(remarks, "slow")
	}
	if t.Superseded {
		remarks = append(remarks, "repeated")
	}
	if t.Noisy() {
		remarks = append(remarks, "other programs used the machine")
	}
	return strings.Join(remarks, ", ")
}

// tableColumn is a column of the results table in the HTML report.
type tableColumn struct {
	heading      string
	value        func(*bycase.MeasuredCase) Value
	hideOnPhones bool
	prose        bool
}

// noValue is the placeholder for a missing or meaningless value.
var noValue = Value{Text: "–"}

// tableColumnsFor returns the columns that follow the case name, chosen by what the cells measured.
func tableColumnsFor(all []bycase.MeasuredCase) []tableColumn {
	var own, brief, ofOutages []tableColumn
	var seen []runrecord.Metric
	for _, kind := range kindsOf(all) {
		for _, c := range kind.Columns {
			if slices.Contains(seen, c.Metric) {
				continue
			}
			column := tableColumn{heading: c.Heading, value: metricValue(c.Metric), hideOnPhones: c.Minor}
			switch {
			case c.Detail:
				column.value = medianValue(c.Metric)
			case kind.Results.Outage:
				ofOutages = append(ofOutages, column)
			default:
				brief = append(brief, column)
			}
			seen, own = append(seen, c.Metric), append(own, column)
		}
	}
	switch {
	case len(ofOutages) > 0:
		return slices.Concat(brief, mainColumns, ofOutages, lossColumns)
	case len(own) > 0:
		return slices.Concat(own, multiSystemColumns)
	case onlyOverload(all):
		return overloadColumns
	case bycase.MeasuresOtherSystems(all):
		return multiSystemColumns
	default:
		return standardColumns
	}
}

var bottleneckColumn = tableColumn{heading: "bottleneck", value: bottleneckValue, hideOnPhones: true, prose: true}

var standardColumns = []tableColumn{
	{heading: "latency, median", value: unlessThroughput(p50Value)},
	{heading: "p99", value: unlessThroughput(p99Value), hideOnPhones: true},
	{heading: "delivered", value: deliveredValue},
	{heading: "trials", value: trialCountValue, hideOnPhones: true},
	{heading: "doubts", value: doubtsValue, hideOnPhones: true, prose: true},
}

// multiSystemColumns also compare messaging systems by cost, losses and delivery guarantees.
var multiSystemColumns = []tableColumn{
	{heading: "latency, median", value: unlessThroughput(p50Value)},
	{heading: "p99", value: unlessThroughput(p99Value), hideOnPhones: true},
	{heading: "delivered", value: deliveredValue},
	{heading: "CPU s/GB", value: cpuValue, hideOnPhones: true},
	{heading: "broker MB", value: brokerMemoryValue, hideOnPhones: true},
	{heading: "lost", value: lostValue},
	{heading: "doubled", value: duplicatesValue, hideOnPhones: true},
	{heading: "members, of even share", value: memberShareValue, hideOnPhones: true},
	{heading: "trials", value: trialCountValue, hideOnPhones: true},
	{heading: "guarantee", value: promiseValue, hideOnPhones: true, prose: true},
	{heading: "doubts", value: doubtsValue, hideOnPhones: true, prose: true},
}

// mainColumns leave room for lossColumns.
var mainColumns = []tableColumn{
	{heading: "latency, median", value: unlessThroughput(p50Value)},
	{heading: "delivered", value: deliveredValue, hideOnPhones: true},
}

var lossColumns = []tableColumn{
	{heading: "lost", value: lostValue},
	{heading: "doubled", value: duplicatesValue, hideOnPhones: true},
	{heading: "in doubt", value: inDoubtValue, hideOnPhones: true},
	{heading: "trials", value: trialCountValue, hideOnPhones: true},
	{heading: "guarantee", value: promiseValue, hideOnPhones: true, prose: true},
	{heading: "doubts", value: doubtsValue, hideOnPhones: true, prose: true},
}

// kindsOf returns the kind of run of each cell, in the order of their sections.
func kindsOf(all []bycase.MeasuredCase) []*runkind.Kind {
	kinds := make([]*runkind.Kind, len(all))
	for i := range all {
		kinds[i] = runkind.Of(&all[i].Case)
	}
	slices.SortStableFunc(kinds, func(a, b *runkind.Kind) int { return cmp.Compare(a.Section.Place, b.Section.Place) })
	return kinds
}

func hasOutage(c bycase.MeasuredCase) bool { return c.Case.RunKind().Outage }

// isDisrupted reports whether the result of c is a course of events, which only a time line shows.
func isDisrupted(c bycase.MeasuredCase) bool { return runkind.Of(&c.Case).Timeline != "" }

func metricValue(m runrecord.Metric) func(*bycase.MeasuredCase) Value {
	return func(c *bycase.MeasuredCase) Value { return figureValue(c.Figure(m)) }
}

// medianValue is metricValue without the interval, for a narrow column. It says if only some trials have the metric.
func medianValue(m runrecord.Metric) func(*bycase.MeasuredCase) Value {
	return func(c *bycase.MeasuredCase) Value {
		f := c.Figure(m)
		v := figureValue(f)
		if v.Extra = ""; f.N > 0 && f.N < c.N {
			v.Extra = fmt.Sprintf("n=%d", f.N)
		}
		return v
	}
}

// overloadColumns centre on the share of messages that arrived, which matters most under overload.
var overloadColumns = []tableColumn{
	{heading: "offered", value: offeredValue, hideOnPhones: true},
	{heading: "delivered", value: rateValue},
	{heading: "arrived", value: arrivedValue},
	{heading: "latency, median", value: p50Value, hideOnPhones: true},
	{heading: "p99", value: p99Value, hideOnPhones: true},
	{heading: "trials", value: trialCountValue, hideOnPhones: true},
}

func p50Value(c *bycase.MeasuredCase) Value          { return withOutcome(c, figureValue(c.P50)) }
func p99Value(c *bycase.MeasuredCase) Value          { return figureValue(c.P99) }
func rateValue(c *bycase.MeasuredCase) Value         { return withOutcome(c, figureValue(c.Rate)) }
func brokerMemoryValue(c *bycase.MeasuredCase) Value { return textValue(c.BrokerMBText()) }
func lostValue(c *bycase.MeasuredCase) Value         { return textValue(c.LostText()) }
func promiseValue(c *bycase.MeasuredCase) Value      { return textValue(c.Promise.String()) }
func memberShareValue(c *bycase.MeasuredCase) Value  { return textValue(c.MemberShareText()) }
func duplicatesValue(c *bycase.MeasuredCase) Value   { return countValue(c.Duplicates()) }
func inDoubtValue(c *bycase.MeasuredCase) Value      { return countValue(c.InDoubt()) }

// countValue has no value for 0, so that a column of zeros is left out.
func countValue(n int64) Value {
	if n == 0 {
		return noValue
	}
	return Value{Text: strconv.FormatInt(n, 10)}
}

// unlessThroughput hides a latency for throughput cells, whose messages mostly wait in full queues, and for cells with a
// fault, where it depends on the length of the run.
func unlessThroughput(latency func(*bycase.MeasuredCase) Value) func(*bycase.MeasuredCase) Value {
	return func(c *bycase.MeasuredCase) Value {
		if !c.Case.RunKind().Has(runrecord.P50) {
			return noValue
		}
		return latency(c)
	}
}

// deliveredValue returns the rate at which messages reached the subscribers.
func deliveredValue(c *bycase.MeasuredCase) Value {
	if slices.ContainsFunc(runkind.Of(&c.Case).Columns, func(own runkind.Column) bool { return own.Metric == c.Main.Metric }) {
		return noValue // the main result has its own column
	}
	if c.MainIsRate {
		return withOutcome(c, figureValue(c.Main))
	}
	if c.Case.Load == workload.LoadClosed && !c.Case.Pipelines() {
		return noValue // the rate only mirrors the latency
	}
	return rateValue(c)
}

// withOutcome marks a figure of a case without subscribers, which the heading of its column does not describe.
func withOutcome(c *bycase.MeasuredCase, v Value) Value {
	if mark := runkind.Of(&c.Case).End.Mark; mark != "" && v != noValue {
		v.Text += " (" + mark + ")"
	}
	return v
}

// offeredValue returns the deliveries per second that the cell demands: publish rate times fanout.
func offeredValue(c *bycase.MeasuredCase) Value {
	if c.Offered() == 0 { // the case has no fixed rate
		return noValue
	}
	return figureValue(bycase.Figure{
		Metric: runrecord.DeliveredMsgsPerSec,
		N:      1,
		Median: c.Offered(),
		Low:    math.NaN(), // a configured rate has no interval
	})
}

// arrivedValue returns the share of the messages that arrived.
func arrivedValue(c *bycase.MeasuredCase) Value {
	share := c.Arrived()
	if share.N == 0 {
		return noValue
	}
	return Value{Text: phrase.Share(share.Median), Sort: fmt.Sprint(share.Median)}
}

// cpuValue returns the CPU seconds per GB, without interval and unit. The heading has the unit.
func cpuValue(c *bycase.MeasuredCase) Value {
	cpu := figureValue(c.CPUPerGB)
	return Value{Text: strings.TrimSuffix(cpu.Text, " s/GB"), Sort: cpu.Sort}
}

func trialCountValue(c *bycase.MeasuredCase) Value {
	count := strconv.Itoa(c.N)
	return Value{Text: count, Sort: count}
}

// doubtsValue says what makes the cell's results uncertain.
func doubtsValue(c *bycase.MeasuredCase) Value {
	text := "none"
	if !c.Publishable {
		text = bycase.WordsOf(c.Marks)
	} else if slices.Contains(c.Caveats, bycase.MarkObscured) {
		text = "in a figure marked " + bycase.ObscuredText + ": " + bycase.MarkObscured.Words()
	}
	return Value{Text: c.UnmarkedProvisos().After(text)}
}

// textValue returns text as a table value, or noValue if text is empty or "-".
func textValue(text string) Value {
	if text == "" || text == "-" {
		return noValue
	}
	return Value{Text: text}
}

// figureValue formats a median with its confidence interval. A * marks an interval that is only
// the range of all trials.
func figureValue(f bycase.Figure) Value {
	if f.N == 0 {
		return noValue
	}
	return Value{
		Text:  f.Marked(withUnit(f.Metric, f.Median)),
		Extra: f.IntervalText(),
		Sort:  strconv.FormatFloat(f.Median, 'g', 6, 64),
	}
}
