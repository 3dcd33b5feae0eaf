package summary

import (
	"fmt"
	"strings"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// tcpNetwork is network for TCP. It puts the minimum round trip first, because delayed ACKs can make the smoothed one
// 20 ms on loopback.
func (s *summary) tcpNetwork(label, name string, c *runrecord.Conn) {
	s.Line(label, "%s: mtu %d  cwnd %d kB  rtt min %s (%s with queues and delayed ACKs)",
		name, optional.OrZero(c.MTUBytes), c.UsualCwndBytes()/1000,
		phrase.Duration(c.RTTMinNs), phrase.Duration(optional.Or(c.RTTMeanNs, c.RTTSmoothedNs)))
	s.Line("", "%s in %s, %d retransmitted", workload.MB(c.BytesSent), phrase.Count(c.TCP.DataSegmentsSent, "TCP segment"), c.TCP.Retransmitted)

	var limits []string
	add := func(limit string, ns int64) {
		if percent := 100 * float64(ns) / float64(c.TCP.Ns); percent >= 1 {
			limits = append(limits, fmt.Sprintf("%s for %.0f %%", limit, percent))
		}
	}
	add("the receive window", c.TCP.RwndLimitedNs)
	add("its send buffer", c.TCP.SndbufLimitedNs)
	if len(limits) > 0 {
		s.Line("", "held by %s of the time", strings.Join(limits, " and by "))
	}
}
