package verdict

import (
	"felix/internal/judge/scout"
	"felix/internal/record/runrecord"
)

// Scout says what has become of one of Spec.Scouts.
type Scout struct {
	Name  string      `json:"name"`
	Case  string      `json:"cell"`
	State scout.State `json:"state"`
	Pairs int         `json:"pairs"`
	Why   string      `json:"why,omitempty"` // it was left out

	// Metrics has the figures of a scout that is clear. Those of the others are among Verdict.Metrics.
	Metrics []MetricResult `json:"metrics,omitempty"`
	// Unseen lists its metrics that the trials lack, or that may come from the bench.
	Unseen []runrecord.Metric `json:"unseen,omitempty"`
}
