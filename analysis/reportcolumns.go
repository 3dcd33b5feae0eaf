package main

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"felix/analysis/internal/report"
	"felix/internal/cells"
	"felix/internal/runrecord"
	"felix/internal/workload"
)

// tableColumn is a column of the results table in the HTML report. Each row of that table shows one
// cell, the summary of the trials of one benchmark case.
type tableColumn struct {
	heading      string
	value        func(*cells.Cell) report.Value
	hideOnPhones bool
}

// noValue is the placeholder for a missing or meaningless value.
var noValue = report.Value{Text: "–"}

// tableColumnsFor returns the columns that follow the case name, chosen by what the cells measured.
func tableColumnsFor(all []cells.Cell) []tableColumn {
	switch {
	case onlyOverload(all):
		return overloadColumns
	case cells.MeasuresOtherSystems(all):
		return multiSystemColumns
	default:
		return standardColumns
	}
}

var standardColumns = []tableColumn{
	{heading: "latency, median", value: unlessThroughput(p50Value)},
	{heading: "p99", value: unlessThroughput(p99Value), hideOnPhones: true},
	{heading: "delivered", value: deliveredValue},
	{heading: "trials", value: trialCountValue, hideOnPhones: true},
	{heading: "may be quoted", value: quotableValue, hideOnPhones: true},
}

// multiSystemColumns also compare messaging systems by cost, losses and delivery guarantees.
var multiSystemColumns = []tableColumn{
	{heading: "latency, median", value: unlessThroughput(p50Value)},
	{heading: "p99", value: unlessThroughput(p99Value), hideOnPhones: true},
	{heading: "delivered", value: deliveredValue},
	{heading: "CPU s/GB", value: cpuValue, hideOnPhones: true},
	{heading: "broker MB", value: brokerMemoryValue, hideOnPhones: true},
	{heading: "lost", value: lostValue},
	{heading: "trials", value: trialCountValue, hideOnPhones: true},
	{heading: "promise", value: promiseValue, hideOnPhones: true},
	{heading: "may be quoted", value: quotableValue, hideOnPhones: true},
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

func p50Value(c *cells.Cell) report.Value          { return figureValue(c.P50) }
func p99Value(c *cells.Cell) report.Value          { return figureValue(c.P99) }
func rateValue(c *cells.Cell) report.Value         { return figureValue(c.Rate) }
func brokerMemoryValue(c *cells.Cell) report.Value { return textValue(c.BrokerMBText()) }
func lostValue(c *cells.Cell) report.Value         { return textValue(c.LostText()) }
func promiseValue(c *cells.Cell) report.Value      { return textValue(c.Promise) }

// unlessThroughput hides a latency for throughput cells, whose messages mostly wait in full queues.
func unlessThroughput(latency func(*cells.Cell) report.Value) func(*cells.Cell) report.Value {
	return func(c *cells.Cell) report.Value {
		if c.MainIsRate {
			return noValue
		}
		return latency(c)
	}
}

// deliveredValue returns the rate at which messages reached the subscribers.
func deliveredValue(c *cells.Cell) report.Value {
	if c.MainIsRate {
		return figureValue(c.Main)
	}
	if c.Case.Load == workload.LoadClosed {
		return noValue // the publisher waits for acks, so the rate only mirrors the latency
	}
	return figureValue(c.Rate)
}

// offeredValue returns the deliveries per second that the cell demands: publish rate times fanout.
func offeredValue(c *cells.Cell) report.Value {
	if c.Offered() == 0 { // the case has no fixed rate
		return noValue
	}
	return figureValue(cells.Figure{
		Metric: runrecord.DeliveredMsgsPerSec,
		N:      1,
		Median: c.Offered(),
		Low:    math.NaN(), // a configured rate has no interval
	})
}

// arrivedValue returns the share of the messages that arrived.
func arrivedValue(c *cells.Cell) report.Value {
	share := c.Arrived()
	if share.N == 0 {
		return noValue
	}
	return report.Value{Text: cells.Percent(share.Median), Sort: fmt.Sprint(share.Median)}
}

// cpuValue returns the CPU seconds per GB, without interval and unit. The heading has the unit.
func cpuValue(c *cells.Cell) report.Value {
	cpu := figureValue(c.CPUPerGB)
	return report.Value{Text: strings.TrimSuffix(cpu.Text, " s/GB"), Sort: cpu.Sort}
}

func trialCountValue(c *cells.Cell) report.Value {
	count := strconv.Itoa(c.N)
	return report.Value{Text: count, Sort: count}
}

// quotableValue says whether the cell's results are fit to publish and, if not, why.
func quotableValue(c *cells.Cell) report.Value {
	if c.Publishable {
		return report.Value{Text: "yes"}
	}
	return report.Value{Text: "no: " + cells.WordsOf(c.Marks)}
}

// textValue returns text as a table value, or noValue if text is empty or "-".
func textValue(text string) report.Value {
	if text == "" || text == "-" {
		return noValue
	}
	return report.Value{Text: text}
}

// figureValue formats a median with its confidence interval. A * marks an interval that is only
// the range of all trials.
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
