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

// addTable adds a row for each cell, which sums up the trials of one case, and the list of these trials. It leaves out columns
// without any value.
func (x *sessionReport) addTable(p *report.Page) {
	all := x.cells()
	columns := slices.DeleteFunc(x.columns(), func(column tableColumn) bool {
		anyValue := slices.ContainsFunc(all, func(c cells.Cell) bool { return column.value(&c) != noValue })
		return !anyValue
	})
	p.Columns = []report.Column{{Text: "case"}}
	for _, column := range columns {
		p.Columns = append(p.Columns, column.Column)
	}
	var names []string // in the order of all
	for _, s := range x.sessions {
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

// tableColumn is a column of the table, with its value for each cell. Minor columns are left out on a phone.
type tableColumn struct {
	report.Column
	value func(*cells.Cell) report.Value
}

// noValue stands where a cell has no figure.
var noValue = report.Value{Text: "–"}

// columns returns the columns after the case.
func (x *sessionReport) columns() []tableColumn {
	trials := tableColumn{report.Column{Text: "trials", Minor: true}, func(c *cells.Cell) report.Value {
		return report.Value{Text: strconv.Itoa(c.N), Sort: strconv.Itoa(c.N)}
	}}
	all := x.cells()
	onlyOverload := !slices.ContainsFunc(all, func(c cells.Cell) bool { return !c.Case.Overload })
	if onlyOverload { // then it matters most how many messages arrived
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
	if cells.MeasuresOtherSystems(all) { // they are also compared by their cost, losses and promises
		columns = append(columns,
			tableColumn{report.Column{Text: "CPU s/GB", Minor: true}, cpuValue},
			tableColumn{report.Column{Text: "broker MB", Minor: true}, func(c *cells.Cell) report.Value { return textValue(c.BrokerMB()) }},
			tableColumn{report.Column{Text: "lost"}, func(c *cells.Cell) report.Value { return textValue(c.Lost()) }},
			trials,
			tableColumn{report.Column{Text: "promise", Minor: true}, func(c *cells.Cell) report.Value { return textValue(c.Promise) }})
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

// latencyValue returns nothing for a throughput cell, because its messages mostly wait in full queues.
func latencyValue(c *cells.Cell, latency cells.Figure) report.Value {
	if c.Throughput {
		return noValue
	}
	return figureValue(latency)
}

func deliveredValue(c *cells.Cell) report.Value {
	switch {
	case c.Throughput:
		return figureValue(c.Main)
	case c.Case.Load == workload.LoadClosed: // the publisher waits for acks, so the rate tells no more than the latency
		return noValue
	}
	return figureValue(c.Rate)
}

// cpuValue leaves out the unit, which the column's heading has.
func cpuValue(c *cells.Cell) report.Value {
	cpu := figureValue(c.CPUPerGB)
	cpu.Text, cpu.Extra = strings.TrimSuffix(cpu.Text, " s/GB"), ""
	return cpu
}

func textValue(text string) report.Value {
	if text == "" || text == "-" {
		return noValue
	}
	return report.Value{Text: text}
}

// figureValue returns a figure with its interval. A * marks an interval that is the range of all trials.
func figureValue(f cells.Figure) report.Value {
	if f.N == 0 {
		return noValue
	}
	return report.Value{Text: withUnit(f.Metric, f.Median), Extra: f.IntervalText(), Sort: strconv.FormatFloat(f.Median, 'g', 6, 64)}
}

// trialsOf lists the trials of a cell.
func trialsOf(c *cells.Cell) (list []report.Trial) {
	for i := range c.Trials {
		t := &c.Trials[i]
		row := report.Trial{Run: t.RunID, Name: fmt.Sprintf("trial %d", t.Number), Main: withUnit(c.Main.Metric, c.MainOf(t))}
		if t.Number < 0 { // it has no number, so the end of its id names it
			row.Name = "run …" + t.RunID[max(0, len(t.RunID)-8):]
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

// withUnit prints a value of a metric with its unit.
func withUnit(m runrecord.Metric, value float64) string {
	u := cells.UnitOf(m.Unit(), value)
	return u.Number(value) + " " + withSymbols(u.Name)
}
