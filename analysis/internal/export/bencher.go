package export

import (
	"strings"

	"felix/internal/judge/bycase"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
)

// BencherMetric is one value of the Bencher Metric Format: https://bencher.dev/docs/reference/bencher-metric-format.
type BencherMetric struct {
	Value float64  `json:"value"`
	Lower *float64 `json:"lower_value,omitempty"`
	Upper *float64 `json:"upper_value,omitempty"`
}

// Bencher returns the figures of Tracker by case and measure, in the units of the records.
func (s *Set) Bencher() map[string]map[string]BencherMetric {
	cases := map[string]map[string]BencherMetric{}
	s.eachFigure(func(_ *bycase.MeasuredCase, name string, col column, figure bycase.Figure) {
		metric := BencherMetric{Value: roundForTracker(figure.Median)}
		if optional.Finite(figure.Low) && optional.Finite(figure.High) {
			metric.Lower, metric.Upper = new(roundForTracker(figure.Low)), new(roundForTracker(figure.High))
		}
		if cases[name] == nil {
			cases[name] = map[string]BencherMetric{}
		}
		cases[name][col.bencherMeasure()] = metric
	})
	return cases
}

// bencherMeasure returns the slug of a measure. Every project of Bencher has latency, in ns, and throughput, in operations
// per second. It creates other measures as they arrive, so their slugs name the unit.
func (col column) bencherMeasure() string {
	slug := strings.ReplaceAll(string(col.metric), "_", "-")
	if col.isRatio {
		slug = strings.TrimSuffix(slug, "-ns") + "-ratio"
	}
	switch {
	case col.kind == workload.KindQueueingDelay:
		return "queueing-" + slug
	case col.isRatio:
		return slug
	case col.metric == runrecord.P50:
		return "latency"
	case col.metric == runrecord.DeliveredMsgsPerSec || col.metric == runrecord.PublishedMsgsPerSec:
		return "throughput"
	}
	return slug
}
