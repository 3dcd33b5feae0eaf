package main

import (
	"fmt"
	"strings"

	"felix/internal/workload"
)

// rates adds how fast messages were published and delivered. For a throughput run, it also adds the
// figures that show whether the rate is sustainable or was inflated by buffers filling up.
func (s *summary) rates() {
	r := &s.run.Rates
	caveat := rateCaveat(workload.Grade(s.run.SizeGrade))
	if r.PublishedMsgsPerSec != nil && r.PublishedBytesPerSec != nil {
		s.Line("published", "%s msg/s  %s MB/s   %d messages, %s%s",
			thousands(*r.PublishedMsgsPerSec), inMB(*r.PublishedBytesPerSec),
			s.run.Counts.Published, workload.MB(r.RunBytes), caveat)
	}
	if r.DeliveredMsgsPerSec != nil && r.DeliveredBytesPerSec != nil {
		seconds := float64(r.WindowNs) / 1e9
		s.Line("delivered", "%s msg/s  %s MB/s   to %d subscriber(s) in all, over %.2f s%s",
			thousands(*r.DeliveredMsgsPerSec), inMB(*r.DeliveredBytesPerSec),
			len(s.run.Subscribers), seconds, caveat)
	}
	if s.run.Case.MeasuresThroughput() {
		s.steadiness()
		s.wireTraffic()
		s.runSize()
	}
}

// rateCaveat returns the suffix that marks a rate which is not a sustained maximum, or "".
func rateCaveat(grade workload.Grade) string {
	switch grade {
	case workload.GradeUndersized, workload.GradeBufferAbsorbed:
		return "   [" + strings.ToUpper(string(grade)) + ": not a sustained rate]"
	case workload.GradeCapped:
		return "   [capped]"
	case workload.GradeNone:
		return "   [set by the load, not the highest rate]"
	}
	return ""
}

// steadiness adds the delivery rate during parts of the run, for comparison with the overall rate.
func (s *summary) steadiness() {
	r := &s.run.Rates
	var parts []string
	if r.SteadyBytesPerSec != nil { // while the backlog no longer grew
		parts = append(parts, "steady "+inMB(*r.SteadyBytesPerSec)+" MB/s")
	}
	if r.LastHalfBytesPerSec != nil {
		parts = append(parts, "last half "+inMB(*r.LastHalfBytesPerSec)+" MB/s")
	}
	if r.DrainShare != nil { // the drain is the time after the last publish, while the queues empty
		parts = append(parts, fmt.Sprintf("drain %.1f %% of the time", *r.DrainShare*100))
	}
	s.Line("", "%s", strings.Join(parts, "   "))
}

// wireTraffic adds how much the connections sent, including the overhead of the protocols.
func (s *summary) wireTraffic() {
	r := &s.run.Rates
	if r.WireBytesPerSec == nil || r.WireBytesSent == nil {
		return
	}
	s.Line("wire", "%s MB/s   %s sent by all ends of all connections",
		inMB(*r.WireBytesPerSec), workload.MB(*r.WireBytesSent))
}

// runSize compares the size of the run with its backlog and with the buffers on the path.
func (s *summary) runSize() {
	r := &s.run.Rates
	backlogPercent := 100 * float64(r.PeakBacklogBytes) / float64(max(1, r.RunBytes))
	text := fmt.Sprintf("%s   peak backlog %s (%.0f %% of the run)   send window %s",
		s.run.SizeGrade, workload.MB(r.PeakBacklogBytes), backlogPercent, workload.MB(r.SendWindowBytes))
	if r.AbsorptionBytes != nil {
		text += fmt.Sprintf(", all buffers hold %s", workload.MB(*r.AbsorptionBytes))
	}
	s.Line("size", "%s", text)
}
