package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"felix/internal/optional"
	"felix/internal/runrecord"
	"felix/internal/workload"
)

// heldBack adds the result of --diagnose to the summary of a run: what kept each sender from sending faster. For example, a
// sender may have had nothing to send, or may have waited for the congestion window or for flow-control credit.
//
// Each message is sent twice, by the publisher and then by the broker. Each such role gets one line, for its busiest connection.
func (s *summary) heldBack() {
	label := "held back"
	var shownRoles []string
	for _, c := range s.run.Conns { // sorted busiest first
		if c.Held == nil || slices.Contains(shownRoles, c.Role) {
			continue
		}
		shownRoles = append(shownRoles, c.Role)
		if text := heldText(&c); text != "" {
			s.Line(label, "%s: %s", c.Role, text)
			label = ""
		}
	}
}

// heldText lists the share of time that a sender spent on each cause, largest first, omitting shares below 1 %. It returns ""
// for an endpoint that sent no data, such as a subscriber.
func heldText(c *runrecord.Conn) string {
	type cause struct {
		name string
		ns   int64
	}
	held := c.Held
	causes := []cause{
		{"nothing to send", held.NothingToSendNs},
		{"congestion window", held.CongestionNs},
		{"credit of the connection", held.ConnCreditNs},
		{"credit of the QUIC stream", held.StreamCreditNs},
		{"socket", held.SocketNs},
		{"not held back", held.WorkingNs},
	}
	totalNs := int64(0)
	for _, x := range causes {
		totalNs += x.ns
	}
	if totalNs == 0 {
		return ""
	}
	slices.SortStableFunc(causes, func(a, b cause) int { return cmp.Compare(b.ns, a.ns) })
	var parts []string
	for _, x := range causes {
		if 100*x.ns >= totalNs { // at least 1 %
			parts = append(parts, fmt.Sprintf("%s %.0f %%", x.name, 100*float64(x.ns)/float64(totalNs)))
		}
	}
	if n := optional.OrZero(c.CongestionEvents); n > 0 {
		parts = append(parts, fmt.Sprintf("%d congestion events", n))
	}
	if held.Timeouts > 0 {
		parts = append(parts, fmt.Sprintf("%d timeouts", held.Timeouts))
	}
	return strings.Join(parts, "  ")
}

// busiest adds the QUIC statistics of the most heavily loaded connection. In an average, idle connections would mask them.
func (s *summary) busiest() {
	i := slices.IndexFunc(s.run.Conns, func(c runrecord.Conn) bool { return c.Busiest })
	if i < 0 {
		return
	}
	c := &s.run.Conns[i]
	mtu := "?"
	if c.MTUBytes != nil {
		mtu = fmt.Sprint(*c.MTUBytes)
	}
	cwnd, rtt := c.CwndBytes, c.RTTSmoothedNs
	if c.CwndMeanBytes != nil && c.RTTMeanNs != nil { // older records have only the values at the end
		cwnd, rtt = *c.CwndMeanBytes, *c.RTTMeanNs
	}
	s.Line("busiest", "%s %s: mtu %s  cwnd %d kB  rtt %s (min %s)  lost %s",
		c.Process, c.Role, mtu, cwnd/1000, duration(rtt), duration(c.RTTMinNs), packetLossText(c))
	if c.DatagramsSent == nil || optional.OrZero(c.SendCalls) == 0 {
		return // datagrams and send calls were not counted
	}
	queue := ""
	const minQueueBytes = 10_000 // a smaller queue is only a few packets
	if n := optional.OrZero(c.StandingQueueBytes); n >= minQueueBytes {
		queue = fmt.Sprintf("   %d kB queued on the way", n/1000)
	}
	datagramsPerCall := float64(*c.DatagramsSent) / float64(*c.SendCalls)
	s.Line("", "%s in %d datagrams, %.1f a send call%s", workload.MB(c.BytesSent), *c.DatagramsSent, datagramsPerCall, queue)
}

// packetLossText says how many packets a connection lost, and where.
func packetLossText(c *runrecord.Conn) string {
	text := "0"
	if c.PacketsLost != 0 {
		text = fmt.Sprintf("%d of %d packets", c.PacketsLost, c.PacketsSent)
		if by := c.LostBy; by != nil {
			text += fmt.Sprintf(" (receiver's own queue %s, kernel %s, path %s)",
				countText(by.OwnQueue), countText(by.Kernel), countText(by.Path))
		}
	}
	if c.LinkDropped != nil {
		text += fmt.Sprintf("; the link dropped %d", *c.LinkDropped)
	}
	return text
}
