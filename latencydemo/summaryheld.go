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

// heldBack says what kept the senders from sending faster, if --diagnose has measured it. A message has two senders on its
// way, the publisher and the broker. So there is a line for each role, about its busiest connection.
func (s *summary) heldBack() {
	label := "held back"
	var shownRoles []string
	for _, c := range s.run.Conns { // the busiest come first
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

// heldText lists what held a sender back, the longest first, without shares below 1 %. It returns "" for an end that sent
// no data, such as a subscriber's.
func heldText(c *runrecord.Conn) string {
	type cause struct {
		name string
		ns   int64
	}
	h := c.Held
	causes := []cause{
		{"nothing to send", h.NothingToSendNs}, {"congestion window", h.CongestionNs}, {"credit of the connection", h.ConnCreditNs},
		{"credit of the QUIC stream", h.StreamCreditNs}, {"socket", h.SocketNs}, {"not held back", h.WorkingNs},
	}
	total := int64(0)
	for _, x := range causes {
		total += x.ns
	}
	if total == 0 {
		return ""
	}
	slices.SortStableFunc(causes, func(a, b cause) int { return cmp.Compare(b.ns, a.ns) })
	var parts []string
	for _, x := range causes {
		if 100*x.ns >= total {
			parts = append(parts, fmt.Sprintf("%s %.0f %%", x.name, 100*float64(x.ns)/float64(total)))
		}
	}
	if n := optional.OrZero(c.CongestionEvents); n > 0 {
		parts = append(parts, fmt.Sprintf("%d congestion events", n))
	}
	if h.Timeouts > 0 {
		parts = append(parts, fmt.Sprintf("%d timeouts", h.Timeouts))
	}
	return strings.Join(parts, "  ")
}

// busiest adds the state of the connection that carries the most load. An average over idle connections would hide it.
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
		return // not counted
	}
	queue := ""
	if n := optional.OrZero(c.StandingQueueBytes); n >= 10_000 { // less is only a few packets
		queue = fmt.Sprintf("   %d kB queued on the way", n/1000)
	}
	s.Line("", "%s in %d datagrams, %.1f a send call%s", workload.MB(c.BytesSent), *c.DatagramsSent,
		float64(*c.DatagramsSent)/float64(*c.SendCalls), queue)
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
