package cells

import (
	"fmt"
	"math"
	"slices"

	"felix/internal/stat"
	"felix/internal/workload"
)

// MeasuresOtherSystems reports whether any cell (the trials of one benchmark case) measures a messaging system other than
// Felix, such as NATS. If so, tables get extra columns for each system's delivery guarantee, resource use and lost messages.
func MeasuresOtherSystems(cells []Cell) bool {
	return slices.ContainsFunc(cells, func(c Cell) bool { return c.Case.System != workload.SystemFelix })
}

// BrokerMB returns the text of the "broker MB" column: the peak memory of the broker process in 10^6 bytes, as the median
// over the cell's trials. It returns "-" if no trial measured the memory.
func (c *Cell) BrokerMB() string {
	var peaks []float64
	for i := range c.Trials {
		if t := &c.Trials[i]; t.Used() && !math.IsNaN(t.BrokerBytes) {
			peaks = append(peaks, t.BrokerBytes)
		}
	}
	if len(peaks) == 0 {
		return "-"
	}
	return fmt.Sprintf("%.0f", stat.Median(peaks)/1e6)
}

// Lost returns the text of the "lost" column: the total number of lost deliveries in all trials, including invalid ones. It
// returns "?" if a trial ended too early to count its losses, and "-" if every trial failed before it published anything.
func (c *Cell) Lost() string {
	lost, couldLose := int64(0), false
	for i := range c.Trials {
		t := &c.Trials[i]
		if t.LostUnknown {
			return "?"
		}
		lost += t.Lost
		couldLose = couldLose || t.CouldLose
	}
	if !couldLose {
		return "-"
	}
	return fmt.Sprint(lost)
}
