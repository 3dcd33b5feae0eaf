package recorder

import (
	"felix/internal/record/runrecord"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/trial/observe"
	"felix/latencydemo/internal/trial/runplan"
)

// RecordWindows lets a test that imports package validity record the windows alone.
func RecordWindows(r *runrecord.Record, p *runplan.Plan, o observe.Observed, m *measure.Merged) {
	j := newJob(p, o)
	j.Merged = m
	r.Windows = j.measuredWindows(r)
}
