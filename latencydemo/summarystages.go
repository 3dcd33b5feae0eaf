package main

import (
	"fmt"
	"strings"

	"felix/internal/optional"
	"felix/internal/runrecord"
	"felix/internal/workload"
)

// untracedBrokerStage is the stage that spans both network hops and the broker between them. It
// appears only if the broker was not traced.
const untracedBrokerStage = "network and broker"

// stages adds a table to the verbose summary that shows where latency comes from. A sample of the
// messages is traced from publisher to subscriber. Each row gives the time spent in one stage of
// the path, such as the broker's queue.
func (s *summary) stages() {
	if !s.hasWholeTraces() {
		return
	}
	s.stagesHeading()

	totalNs := sumOfMeansNs(s.run.Stages)
	brokerUntraced := false
	for _, stage := range s.run.Stages {
		s.Line("", "%s", stageRow(stage, totalNs))
		if stage.Name == untracedBrokerStage {
			brokerUntraced = true
		}
	}
	if brokerUntraced {
		s.Line("", "(%q includes the broker, which was not traced)", untracedBrokerStage)
	}
}

// hasWholeTraces reports whether any delivery was traced through all stages.
func (s *summary) hasWholeTraces() bool {
	return s.run.Traces != nil && s.run.Traces.Whole != 0
}

// stagesHeading says which time the table breaks down, and how large the sample is.
func (s *summary) stagesHeading() {
	latencyKind := "end to end"
	if s.run.Latency.Kind == workload.KindQueueingDelay {
		latencyKind = "queueing delay"
	}
	traces := s.run.Traces
	mean := preciseDuration(traces.MeanEndToEndNs)
	s.Line("stages", "where the %s goes: mean %s of %d traced deliveries, 1 of %d messages%s",
		latencyKind, mean, traces.Deliveries, traces.Every, doubtSuffix(traces))
}

// stageRow formats the share of totalNs that a stage takes, its times, and a bar for the share.
func stageRow(stage runrecord.Stage, totalNs int64) string {
	const percentPerMark = 5
	sharePercent := 100 * float64(optional.OrZero(stage.MeanNs)) / float64(max(1, totalNs))
	marks := int(sharePercent/percentPerMark + 0.5) // rounded to the nearest mark

	mean := preciseDuration(stage.MeanNs)
	p50 := preciseDuration(stage.P50Ns)
	p99 := preciseDuration(stage.P99Ns)
	if stage.P99Ns == nil { // too few samples
		p99 = fmt.Sprintf("n/a (n=%d)", stage.N)
	}
	row := fmt.Sprintf("%-18s %5.1f %%  mean %8s  p50 %8s  p99 %-12s %s",
		stage.Name, sharePercent, mean, p50, p99, strings.Repeat("#", marks))
	return strings.TrimRight(row, " ")
}

// sumOfMeansNs adds up the mean times of the stages. Means add up to the mean latency, which
// percentiles would not.
func sumOfMeansNs(stages []runrecord.Stage) int64 {
	var totalNs int64
	for _, stage := range stages {
		totalNs += optional.OrZero(stage.MeanNs)
	}
	return totalNs
}

// doubtSuffix returns a warning if the traced sample disagrees with the end-to-end latency of all
// messages, and otherwise "".
func doubtSuffix(t *runrecord.Traces) string {
	if t.Reconciled {
		return ""
	}
	return "   [DOUBTFUL: see the warnings]"
}
