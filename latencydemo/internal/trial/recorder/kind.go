package recorder

import (
	"slices"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/stamped"
)

// kindPart is what a kind of run adds to the record. Any field may be nil.
type kindPart struct {
	measured func(*job, *runrecord.Record) // after counts, rates and latencies
	always   func(*job, *runrecord.Record) // after the costs, even if nothing was measured

	byFinalRead bool // the kind has no subscribers, so its ledgers have an account for each stream

	// For a kind whose messages go on from the subscribers: what was recorded at their end, and what that changes in the accounts.
	ends     func(*job) []measure.ReceiverResult
	complete func(*job, stamped.Phase, []measure.SubscriberAccount)
}

// kindParts has a row for each kind of run that has results of its own. Kinds may share a part, which then runs once.
func kindParts() map[*workload.RunKind]*kindPart {
	crowd := &kindPart{always: recordCrowd}
	return map[*workload.RunKind]*kindPart{
		workload.BacklogRun: {measured: recordBacklog},
		workload.ConsumeRun: {measured: recordConsuming},
		workload.FaultRun:   {measured: recordFault},
		workload.AloneRun:   {measured: recordAlone, byFinalRead: true},
		workload.ReplyRun:   {always: recordReply, ends: replyResults, complete: addReplies},
		workload.ConnectRun: crowd,
		workload.IdleRun:    crowd,
		workload.ChurnRun:   crowd,
		workload.StepsRun:   {measured: recordSteps},
	}
}

// parts returns those of the kinds of the case, the leading one first.
func (j *job) parts() (parts []*kindPart) {
	table := kindParts()
	for _, kind := range workload.KindsOf(&j.Case) {
		if part := table[kind]; part != nil && !slices.Contains(parts, part) {
			parts = append(parts, part)
		}
	}
	return parts
}

// timed returns the results from which rates and latencies follow, given those of the subscribers.
func (j *job) timed(received []measure.ReceiverResult) []measure.ReceiverResult {
	for _, part := range j.parts() {
		if part.ends != nil {
			return part.ends(j)
		}
	}
	return received
}

// recordKinds lets each kind of the case add the results that need no measurement.
func (j *job) recordKinds(r *runrecord.Record) {
	for _, part := range j.parts() {
		if part.always != nil {
			part.always(j, r)
		}
	}
}
