package cells

import (
	"fmt"
	"math"
	"slices"

	"felix/internal/stat"
	"felix/internal/workload"
)

// This file holds the table columns that appear only when Felix is compared with other messaging
// systems, such as NATS. Each row of the table is a Cell: the repeated trials of one benchmark.

const bytesPerMB = 1e6

// MeasuresOtherSystems reports whether any cell measures a system other than Felix. If so, tables
// get extra columns for each system's delivery guarantee, resource use and lost messages.
func MeasuresOtherSystems(cells []Cell) bool {
	return slices.ContainsFunc(cells, func(c Cell) bool { return c.Case.System != workload.SystemFelix })
}

// BrokerMBText returns the text of the "broker MB" column: the peak memory of the broker process, as
// the median over the cell's trials. It returns "-" if no trial measured the memory.
func (c *Cell) BrokerMBText() string {
	var peaks []float64
	for i := range c.Trials {
		t := &c.Trials[i]
		if t.Used() && !math.IsNaN(t.BrokerPeakRSS) {
			peaks = append(peaks, t.BrokerPeakRSS)
		}
	}
	if len(peaks) == 0 {
		return "-"
	}
	return fmt.Sprintf("%.0f", stat.Median(peaks)/bytesPerMB)
}

// LostText returns the text of the "lost" column, which covers all trials, including invalid ones:
//
//   - "?" if any trial ended too early to count its losses;
//   - "-" if every trial failed before it published anything, so that nothing could be lost;
//   - otherwise the total number of lost deliveries.
func (c *Cell) LostText() string {
	var lost int64
	couldLose := false
	for i := range c.Trials {
		t := &c.Trials[i]
		if t.LostUnknown {
			return "?"
		}
		lost += t.Lost
		if t.CouldLose {
			couldLose = true
		}
	}
	if !couldLose {
		return "-"
	}
	return fmt.Sprint(lost)
}
