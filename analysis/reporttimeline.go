package main

import (
	"cmp"
	"strconv"

	"felix/analysis/internal/chart"
	"felix/analysis/internal/report"
	"felix/internal/optional"
)

// pageTimeline converts the timeline of a benchmark run to the data that the script of the HTML
// report plots: a stack of panels, such as rates and latencies, on a common time axis.
func pageTimeline(name string, timeline *chart.Timeline) report.Run {
	run := report.Run{Name: name}
	for _, src := range timeline.Panels() {
		panel := pagePanel(src)
		for _, seconds := range panel.X {
			run.End = max(run.End, seconds)
		}
		run.Panels = append(run.Panels, panel)
	}
	return run
}

// scriptUnits holds the names by which the script knows the units. A plain count has no name.
var scriptUnits = map[chart.Unit]string{
	chart.Nanoseconds: "ns",
	chart.BytesPerSec: "B/s",
	chart.MsgsPerSec:  "msg/s",
	chart.Bytes:       "B",
}

// pagePanel converts one panel. In src, each line is a list of {time, value} points, and all lines
// have the same times. The result lists the times once, and only the values for each line.
func pagePanel(src chart.Panel) report.Panel {
	const timeIndex, valueIndex = 0, 1
	panel := report.Panel{
		Name:  src.Name,
		Unit:  scriptUnits[src.Unit],
		Log:   src.Log,
		Steps: src.Steps,
	}
	for _, point := range src.Lines[0].Points {
		panel.X = append(panel.X, roundForChart(point[timeIndex]))
	}
	for _, srcLine := range src.Lines {
		line := report.Line{Name: cmp.Or(srcLine.Name, src.Name)}
		for _, point := range srcLine.Points {
			line.Y = append(line.Y, plottableOrNil(point[valueIndex], src.Log))
		}
		panel.Lines = append(panel.Lines, line)
	}
	return panel
}

// plottableOrNil returns the rounded value, or nil if it is unknown or has no place on the axis.
func plottableOrNil(value float64, logAxis bool) *float64 {
	rounded := roundForChart(value)
	if !optional.Finite(rounded) {
		return nil
	}
	if logAxis && rounded <= 0 {
		return nil
	}
	return &rounded
}

// roundForChart rounds v to four significant digits, to make the page smaller. A chart cannot
// resolve more.
func roundForChart(v float64) float64 {
	const significantDigits = 4
	text := strconv.FormatFloat(v, 'g', significantDigits, 64)
	rounded, err := strconv.ParseFloat(text, 64)
	if err != nil { // v was rounded up beyond the largest float64
		return v
	}
	return rounded
}
