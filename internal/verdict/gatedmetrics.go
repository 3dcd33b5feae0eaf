package verdict

import (
	"fmt"
	"slices"

	"felix/internal/runrecord"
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
		if slices.Contains(wanted, m) && m.Info().Meaningful(c) {
			gated = append(gated, m)
		}
	}
	return gated
}

// gateableMetrics returns the metrics that gates can judge.
func gateableMetrics() []runrecord.Metric {
	return slices.DeleteFunc(runrecord.Metrics(), func(m runrecord.Metric) bool { return m.Info().OnlyShown })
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
