package summary

import (
	"fmt"
	"slices"
	"strings"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/show/runkind"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// latency adds the percentiles of every latency distribution that was measured.
func (s *summary) latency() {
	if d, _ := runkind.MainLatency(s.run); d == nil {
		return // no times were measured
	}
	s.latencyHeading()
	s.leftOutByOutage()

	times := &s.run.Latency
	// An echo probe sends each message back to its publisher.
	echo := s.run.Case.Probe.Echo()
	// Only an open loop publishes on a schedule. Without a schedule, the publish delay is 0 and
	// "network" equals "end to end".
	scheduled := s.run.Case.Load == workload.LoadOpen

	if echo {
		s.distribution("round trip", times.EndToEnd)
		s.distribution("one way", times.Network)
	} else {
		s.distribution(s.end().Span, times.EndToEnd)
		if scheduled && s.run.Case.RunKind().End.AtOtherClient {
			s.distribution("network", times.Network)
		}
	}
	s.distribution("one way", times.OneWay)
	if scheduled {
		s.distribution("publish delay", times.PublishDelay)
	}
	if !echo { // for an echo probe, this line would repeat "round trip"
		s.distribution("ack rtt", times.AckRTT)
	}
	s.acksOnly()
	s.waking()
}

// AcksOnly is said of a closed loop of single messages that does not wait for their deliveries.
const AcksOnly = "the loop waits for acks only, so a message may queue behind the one before"

func (s *summary) acksOnly() {
	if s.run.Case.WaitsForAcksOnly() && s.run.Path == nil { // on a path, every closed loop waits for the far end
		s.Line("", AcksOnly)
	}
}

// latencyHeading says under which kind of load the times were measured.
func (s *summary) latencyHeading() {
	load := s.run.Case.Load
	switch {
	case s.run.Latency.Kind != workload.KindLatency:
		s.Line("queueing", "queueing delay (NOT per-message latency: the generator keeps the queues full)")
	case s.run.Case.Lone:
		s.Line("latency", "%s loop, each message after the ack and the deliveries of its publisher's last", load)
	case load == workload.LoadClosed:
		s.Line("latency", "%s loop, %d in flight per publisher", load, s.run.Latency.Inflight)
	default:
		s.Line("latency", "%s loop", load)
	}
}

// distribution adds a line of percentiles, unless d is nil.
func (s *summary) distribution(name string, d *runrecord.Distribution) {
	if d == nil {
		return
	}
	text := func(ns *int64) string { return phrase.Percentile(ns, d.N) }
	s.Line("", "%-13s p50 %s  p90 %s  p99 %s  p99.9 %s  max %s  n=%d",
		name, text(d.P50Ns), text(d.P90Ns), text(d.P99Ns), text(d.P999Ns), text(d.MaxNs), d.N)
}

// waking adds a note if waking idle processors accounts for at least a tenth of the median latency.
func (s *summary) waking() {
	d := s.run.Latency.EndToEnd
	wakeNs := s.run.Host.WakeNs
	keptAwake := s.run.Host.AwakeBy != nil
	hasMedianLatency := s.run.Latency.Kind == workload.KindLatency && d != nil && d.P50Ns != nil
	if keptAwake || wakeNs == nil || !hasMedianLatency {
		return
	}
	const wakeupsPerMessage = 2 // the broker and the subscriber
	totalWakeNs := *wakeNs * wakeupsPerMessage
	if totalWakeNs*10 < *d.P50Ns {
		return // less than a tenth is not worth a line
	}
	remedy := phrase.Either(s.run.Case.Awake == workload.AwakeOff, "; --awake on avoids it", "")
	s.Line("", "about %s of the p50 is the time that CPUs need to leave their idle state%s", phrase.Duration(totalWakeNs), remedy)
}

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
	for _, stage := range s.run.Stages {
		s.Line("", "%s", stageRow(stage, totalNs))
	}
	if slices.ContainsFunc(s.run.Stages, func(stage runrecord.Stage) bool { return stage.Name == untracedBrokerStage }) {
		s.Line("", "(%q includes the broker, which was not traced)", untracedBrokerStage)
	}
	if n := s.run.Traces.HeldBack; n > 0 {
		s.Line("", "(without the %s that --stall or --slow holds back)", phrase.Count(n, "subscriber"))
	} else if s.stagesIncludeHolds() {
		s.Line("", "(the stages include the time in which --stall or --slow keeps subscribers from reading)")
	}
}

// stagesIncludeHolds reports whether the traced subscribers were held back on purpose, which makes the network look slow.
func (s *summary) stagesIncludeHolds() bool {
	return len(s.run.Case.Stall)+len(s.run.Case.Slow) > 0 && s.run.Traces.HeldBack == 0
}

// hasWholeTraces reports whether any delivery was traced through all stages.
func (s *summary) hasWholeTraces() bool {
	return s.run.Traces != nil && s.run.Traces.Whole != 0
}

// stagesHeading says which time the table breaks down, and how large the sample is.
func (s *summary) stagesHeading() {
	latencyKind := phrase.Either(s.run.Latency.Kind == workload.KindQueueingDelay, "queueing delay", "end to end")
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
	return phrase.Either(t.Reconciled, "", "   [DOUBTFUL: see the warnings]")
}
