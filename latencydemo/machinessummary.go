package main

import (
	"strings"

	"felix/internal/runrecord"
	"felix/internal/workload"
)

// mainLatency returns the latency distribution to feature in the summary of a run, and its label. Normally this is the
// end-to-end latency, from publisher to subscriber. A run with publishers and subscribers on different machines may lack that
// distribution, and falls back to the one-way latency or the round-trip time of acknowledgements.
func (s *summary) mainLatency() (d *runrecord.Distribution, label string) {
	l := &s.run.Latency
	switch {
	case s.run.Case.Probe.Echo(): // messages return to their publisher
		return l.EndToEnd, "round trip"
	case l.EndToEnd == nil && l.OneWay != nil:
		return l.OneWay, "one way"
	case l.EndToEnd == nil && l.AckRTT != nil:
		return l.AckRTT, "ack rtt"
	case l.Kind == workload.KindQueueingDelay:
		return l.EndToEnd, "queueing delay"
	}
	return l.EndToEnd, "latency"
}

// machines adds one line per machine of a distributed run, with the machine's processes and the uncertainty of its clock offset.
func (s *summary) machines() {
	label := "machines"
	for i, m := range s.run.Machines {
		clock := ""
		if i > 0 { // the first machine has the reference clock
			clock = "   clock unknown"
			if m.ClockErrorNs != nil {
				clock = "   clock known to " + duration(*m.ClockErrorNs)
			}
		}
		s.Line(label, "%s: %s%s", m.Name, strings.Join(m.Processes, ", "), clock)
		label = "" // only the first line is labelled
	}
}
