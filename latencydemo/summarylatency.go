package main

import (
	"felix/internal/runrecord"
	"felix/internal/workload"
)

// latency adds the percentiles of every latency distribution that was measured.
func (s *summary) latency() {
	if d, _ := s.mainLatency(); d == nil {
		return // no times were measured
	}
	s.latencyHeading()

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
		s.distribution("end to end", times.EndToEnd)
		if scheduled {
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
	s.waking()
}

// latencyHeading says under which kind of load the times were measured.
func (s *summary) latencyHeading() {
	load := s.run.Case.Load
	switch {
	case s.run.Latency.Kind != workload.KindLatency:
		s.Line("queueing", "queueing delay (NOT per-message latency: the generator keeps the queues full)")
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
	text := func(ns *int64) string { return quantile(ns, d.N) }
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
	s.Line("", "about %s of the p50 is the time that processors need to wake up; --awake on avoids it",
		duration(totalWakeNs))
}
