package verdict

import (
	"fmt"
	"slices"

	"felix/internal/runrecord"
	"felix/internal/workload"
)

// GatedMetrics returns the metrics that the regression gate judges for the benchmark case c: the
// requested metrics that are meaningful for c. If requested is empty, it starts from the main metrics
// of the case, such as p50 and p99 for a latency case.
//
// The result can be empty: rates need a batch size above 1, latencies need batch size 1, and CPU time
// per GB needs a payload.
func GatedMetrics(requested []runrecord.Metric, c *runrecord.Case) []runrecord.Metric {
	wanted := requested
	if len(wanted) == 0 {
		wanted = c.ComparedMetrics()
	}
	var gated []runrecord.Metric
	for _, m := range gateableMetrics() {
		if slices.Contains(wanted, m) && meaningful(m, c) {
			gated = append(gated, m)
		}
	}
	return gated
}

// meaningful reports whether comparing m makes sense for the case c.
func meaningful(m runrecord.Metric, c *runrecord.Case) bool {
	switch m {
	case runrecord.CapacityMsgsPerSec:
		return c.Ramp > 0 // only cases with a rising rate find the capacity
	case runrecord.DeliveredBytesPerSec, runrecord.DeliveredMsgsPerSec:
		// With batch size 1, the rate only mirrors the latency, with more noise.
		return c.MeasuresThroughput() && c.Batch > 1
	case runrecord.CPUSecondsPerGB:
		return c.Payload > 0 // without payload, there are no bytes to divide by
	default: // all other metrics are latencies
		// Under overload, latencies mostly measure queueing. With larger batches, they describe only the
		// last message of each batch.
		isLatencyCase := !c.MeasuresThroughput() && c.LatencyKind() == workload.KindLatency
		return isLatencyCase && c.Batch == 1
	}
}

// gateableMetrics returns the metrics that gates can judge. Extreme latencies are only shown, because
// they depend more on the machine than on the code.
func gateableMetrics() []runrecord.Metric {
	return slices.DeleteFunc(runrecord.Metrics(), func(m runrecord.Metric) bool {
		return m == runrecord.P999 || m == runrecord.MaxLatency
	})
}

// checkGateable returns an error if m is unknown, or is a metric that is only shown and never judged.
func checkGateable(m runrecord.Metric) error {
	gateable := gateableMetrics()
	if slices.Contains(gateable, m) {
		return nil
	}
	var names []string
	for _, choice := range gateable {
		names = append(names, string(choice))
	}
	if slices.Contains(runrecord.Metrics(), m) {
		return fmt.Errorf("metric %s is only shown and cannot be judged: want %s", m, oneOf(names))
	}
	return fmt.Errorf("unknown metric %q: want %s", m, oneOf(names))
}
