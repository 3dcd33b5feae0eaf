package recorder

import (
	"slices"

	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/small/optional"
	"felix/latencydemo/internal/trial/role"
)

// writeTrace sums up one subscriber's writes. It returns nil unless the user has asked for that, and the broker has reported some.
func (j *job) writeTrace() *runrecord.WriteTrace {
	writes, receivers := optional.OrZero(j.Results.Broker).Writes, optional.OrZero(j.Results.Subs).Receivers
	if !j.Sizes.TraceWrites || !j.ReachedMeasuring() || writes == nil || writes.Summary.Writes == 0 {
		return nil
	}
	i := slices.IndexFunc(receivers, func(s role.ReceiverResult) bool { return s.Subscription == writes.Subscription })
	if i < 0 {
		return nil
	}
	trace := writes.Summary
	trace.Subscriber = receivers[i].ID
	return &trace
}

// writeLines returns the lines of store.WritesFile.
func (j *job) writeLines(r *runrecord.Record) []store.Write {
	if r.WriteTrace == nil || j.Merged == nil {
		return nil
	}
	lines := slices.Clone(j.Results.Broker.Writes.First)
	for i := range lines {
		lines[i].AtNs -= j.Merged.Window.FirstPublishAt
	}
	return lines
}
