package main

import (
	"fmt"
	"slices"
	"strings"

	"felix/internal/optional"
	"felix/internal/runrecord"
	"felix/internal/workload"
)

// stages adds a table to the verbose summary that shows where latency comes from. A sample of the messages is traced from
// publisher to subscriber. Each row gives the time spent in one stage of the path, such as the broker's queue, with a bar for
// the stage's share of the total.
func (s *summary) stages() {
	traces := s.run.Traces
	if traces == nil || traces.Whole == 0 { // no delivery was traced through all stages
		return
	}
	latencyKind := "end to end"
	if s.run.Latency.Kind == workload.KindQueueingDelay {
		latencyKind = "queueing delay"
	}
	s.Line("stages", "where the %s goes: mean %s of %d traced deliveries, 1 of %d messages%s",
		latencyKind, preciseDuration(traces.MeanEndToEndNs), traces.Deliveries, traces.Every, reconciledText(traces))
	var totalNs int64
	for _, stage := range s.run.Stages {
		totalNs += optional.OrZero(stage.MeanNs)
	}
	for _, stage := range s.run.Stages {
		sharePercent := 100 * float64(optional.OrZero(stage.MeanNs)) / float64(max(1, totalNs))
		p99 := fmt.Sprintf("n/a (n=%d)", stage.N)
		if stage.P99Ns != nil {
			p99 = preciseDuration(stage.P99Ns)
		}
		const percentPerMark = 5
		bar := strings.Repeat("#", int(sharePercent/percentPerMark+0.5)) // rounded to the nearest mark
		text := fmt.Sprintf("%-18s %5.1f %%  mean %8s  p50 %8s  p99 %-12s %s",
			stage.Name, sharePercent, preciseDuration(stage.MeanNs), preciseDuration(stage.P50Ns), p99, bar)
		s.Line("", "%s", strings.TrimRight(text, " "))
	}
	if slices.ContainsFunc(s.run.Stages, func(stage runrecord.Stage) bool { return stage.Name == "network and broker" }) {
		s.Line("", "(\"network and broker\" includes the broker, which was not traced)")
	}
}

// reconciledText returns a warning suffix if the traced sample disagrees with the end-to-end latency of all messages.
func reconciledText(t *runrecord.Traces) string {
	if t.Reconciled {
		return ""
	}
	return "   [DOUBTFUL: see the warnings]"
}

// preciseDuration is like duration, but adds a decimal place below 10 us, because many stages take less than 1 us.
// It formats nil as "n/a".
func preciseDuration(ns *int64) string {
	switch {
	case ns == nil:
		return "n/a"
	case *ns < 10_000:
		return fmt.Sprintf("%.1f us", float64(*ns)/1e3)
	}
	return duration(*ns)
}
