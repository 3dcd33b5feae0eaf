package main

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"felix/analysis/internal/report"
	"felix/internal/cells"
	"felix/internal/runrecord"
	"felix/internal/workload"
)

// addTable builds the results table of the HTML report. Each row summarises one cell (the trials of one benchmark case) and
// carries the list of the cell's trials. Columns without any value are omitted.
func (sr *sessionReport) addTable(p *report.Page) {
	all := sr.cells()
	columns := slices.DeleteFunc(sr.columns(), func(column tableColumn) bool {
		anyValue := slices.ContainsFunc(all, func(c cells.Cell) bool { return column.value(&c) != noValue })
		return !anyValue
	})
	p.Columns = []report.Column{{Text: "case"}}
	for _, column := range columns {
		p.Columns = append(p.Columns, column.Column)
	}
	var names []string // names[i] is the display name of all[i]
	for _, s := range sr.sessions {
		for i := range s.Cells {
			c := &s.Cells[i]
			names = append(names, strings.TrimSpace(cmp.Or(s.Names[c.Key], c.Key)+" "+c.Arm))
		}
	}
	names, shared := cells.ShortNames(names)
	if shared != "" {
		p.TableNote += " All cases: " + shared + "."
	}
	for i := range all {
		row := []report.Value{{Text: names[i]}}
		for _, column := range columns {
			row = append(row, column.value(&all[i]))
		}
		p.Rows = append(p.Rows, row)
		p.Trials = append(p.Trials, trialsOf(&all[i]))
	}
}

// tableColumn is a column heading and the function that computes its value for a cell. Minor columns are hidden on phones.
type tableColumn struct {
	report.Column
	value func(*cells.Cell) report.Value
}

// noValue is the placeholder for a missing or meaningless value.
var noValue = report.Value{Text: "–"}

// columns returns the columns that follow the case name. The selection depends on what the sessions measured.
func (sr *sessionReport) columns() []tableColumn {
	trials := tableColumn{report.Column{Text: "trials", Minor: true}, func(c *cells.Cell) report.Value {
		return report.Value{Text: strconv.Itoa(c.N), Sort: strconv.Itoa(c.N)}
	}}
	all := sr.cells()
	onlyOverload := !slices.ContainsFunc(all, func(c cells.Cell) bool { return !c.Case.Overload })
	if onlyOverload { // under overload, the share of messages that arrived matters most
		return []tableColumn{
			{report.Column{Text: "offered", Minor: true}, offeredValue},
			{report.Column{Text: "delivered"}, func(c *cells.Cell) report.Value { return figureValue(c.Rate) }},
			{report.Column{Text: "arrived"}, arrivedValue},
			{report.Column{Text: "latency, median", Minor: true}, func(c *cells.Cell) report.Value { return figureValue(c.P50) }},
			{report.Column{Text: "p99", Minor: true}, func(c *cells.Cell) report.Value { return figureValue(c.P99) }},
			trials,
		}
	}
	columns := []tableColumn{
		{report.Column{Text: "latency, median"}, func(c *cells.Cell) report.Value { return latencyValue(c, c.P50) }},
		{report.Column{Text: "p99", Minor: true}, func(c *cells.Cell) report.Value { return latencyValue(c, c.P99) }},
		{report.Column{Text: "delivered"}, deliveredValue},
	}
	if cells.MeasuresOtherSystems(all) { // different systems are also compared by cost, losses and delivery guarantees
		columns = append(columns,
			tableColumn{report.Column{Text: "CPU s/GB", Minor: true}, cpuValue},
			tableColumn{report.Column{Text: "broker MB", Minor: true}, func(c *cells.Cell) report.Value {
				return textValue(c.BrokerMB())
			}},
			tableColumn{report.Column{Text: "lost"}, func(c *cells.Cell) report.Value { return textValue(c.Lost()) }},
			trials,
			tableColumn{report.Column{Text: "promise", Minor: true}, func(c *cells.Cell) report.Value {
				return textValue(c.Promise)
			}})
	} else {
		columns = append(columns, trials)
	}
	return append(columns, tableColumn{report.Column{Text: "may be quoted", Minor: true}, func(c *cells.Cell) report.Value {
		if c.Publishable {
			return report.Value{Text: "yes"}
		}
		return report.Value{Text: "no: " + cells.WordsOf(c.Marks)}
	}})
}

// offeredValue returns the deliveries per second that the cell demands: its publish rate times its fanout.
func offeredValue(c *cells.Cell) report.Value {
	if c.Offered() == 0 { // the case has no fixed rate
		return noValue
	}
	return figureValue(cells.Figure{Metric: runrecord.DeliveredMsgsPerSec, N: 1, Median: c.Offered(), Low: math.NaN()})
}

// arrivedValue returns the share of the messages that arrived.
func arrivedValue(c *cells.Cell) report.Value {
	share := c.Arrived()
	if share.N == 0 {
		return noValue
	}
	return report.Value{Text: cells.Percent(share.Median), Sort: fmt.Sprint(share.Median)}
}

// latencyValue formats a latency. It returns noValue for a throughput cell, whose messages mostly wait in full queues.
func latencyValue(c *cells.Cell, latency cells.Figure) report.Value {
	if c.Throughput {
		return noValue
	}
	return figureValue(latency)
}

// deliveredValue returns the rate at which messages reached the subscribers.
func deliveredValue(c *cells.Cell) report.Value {
	switch {
	case c.Throughput:
		return figureValue(c.Main)
	case c.Case.Load == workload.LoadClosed: // the publisher waits for acks, so the rate only mirrors the latency
		return noValue
	}
	return figureValue(c.Rate)
}

// cpuValue returns the CPU seconds per GB, without interval and unit. The column heading has the unit.
func cpuValue(c *cells.Cell) report.Value {
	cpu := figureValue(c.CPUPerGB)
	cpu.Text, cpu.Extra = strings.TrimSuffix(cpu.Text, " s/GB"), ""
	return cpu
}

// textValue returns text as a table value, or noValue if text is empty or "-".
func textValue(text string) report.Value {
	if text == "" || text == "-" {
		return noValue
	}
	return report.Value{Text: text}
}

// figureValue formats a median with its confidence interval. A * marks an interval that is only the range of all trials.
func figureValue(f cells.Figure) report.Value {
	if f.N == 0 {
		return noValue
	}
	return report.Value{
		Text:  withUnit(f.Metric, f.Median),
		Extra: f.IntervalText(),
		Sort:  strconv.FormatFloat(f.Median, 'g', 6, 64),
	}
}

// trialsOf lists the trials of a cell.
func trialsOf(c *cells.Cell) (list []report.Trial) {
	for i := range c.Trials {
		t := &c.Trials[i]
		row := report.Trial{Run: t.RunID, Name: fmt.Sprintf("trial %d", t.Number), Main: withUnit(c.Main.Metric, c.MainOf(t))}
		if t.Number < 0 { // the trial number is unknown
			const idSuffixLen = 8
			row.Name = "run …" + t.RunID[max(0, len(t.RunID)-idSuffixLen):]
		}
		if !c.Throughput {
			row.Tail = "p99 " + withUnit(runrecord.P99, t.Values.Of(runrecord.P99))
		}
		var notes []string
		if !t.Valid {
			notes = append(notes, string(t.Outcome))
		}
		if t.Slow {
			notes = append(notes, "slow")
		}
		if t.Superseded {
			notes = append(notes, "repeated")
		}
		if t.Noisy() {
			notes = append(notes, "other programs used the machine")
		}
		row.Note = strings.Join(notes, ", ")
		list = append(list, row)
	}
	return list
}

// withUnit formats a value of a metric with a suitable unit.
func withUnit(m runrecord.Metric, value float64) string {
	u := cells.UnitOf(m.Unit(), value)
	return u.Number(value) + " " + withSymbols(u.Name)
}
