package summary

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/show/display"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// pathState is what one end of a connection knows of its path.
type pathState struct {
	mtu, cwnd int64 // bytes; 0 if unknown
	rttNs     int64
}

// pathOf prefers the means over the run. Older records have only the values at the end.
func pathOf(c *runrecord.Conn) pathState {
	p := pathState{int64(optional.OrZero(c.MTUBytes)), optional.Or(c.CwndMeanBytes, c.CwndBytes), optional.Or(c.RTTMeanNs, c.RTTSmoothedNs)}
	if c.TCP != nil { // delayed ACKs can make the mean 20 ms on loopback
		p.rttNs = c.RTTMinNs
	}
	return p
}

func (p pathState) String() string {
	return fmt.Sprintf("mtu %s  cwnd %d kB  rtt %s", phrase.Either(p.mtu > 0, fmt.Sprint(p.mtu), "?"), p.cwnd/1000, phrase.Duration(p.rttNs))
}

// PrintNetwork adds one line about the end that sent the most. Of several trials it has the medians, and all their losses.
func PrintNetwork(p *display.Page, trials ...*runrecord.Record) {
	var mtus, cwnds, rtts []int64
	var lost, sent int64
	var roles []string
	overTCP := false
	for _, r := range trials {
		if c := r.BusiestConn(); c != nil {
			path := pathOf(c)
			mtus, cwnds, rtts = append(mtus, path.mtu), append(cwnds, path.cwnd), append(rtts, path.rttNs)
			lost, sent = lost+max(0, c.PacketsLost), sent+c.PacketsSent
			roles, overTCP = append(roles, c.Role), c.TCP != nil
		}
	}
	if len(roles) == 0 {
		return
	}
	median := func(values []int64) int64 { return slices.Sorted(slices.Values(values))[len(values)/2] }
	p.Line("network", "%s: %s%s %d of %d packets%s", strings.Join(phrase.Distinct(roles), " or "),
		pathState{median(mtus), median(cwnds), median(rtts)}, phrase.Either(overTCP, " (min)  resent", "  lost"), lost, sent,
		phrase.Either(len(roles) > 1, fmt.Sprintf("  n=%d", len(roles)), ""))
}

// PrintConnSamples adds a line for each sample of the end of r that sent the most. conns is the content of its store.ConnsFile.
// A long run shows evenly spaced samples, each with the losses since the line before.
func PrintConnSamples(p *display.Page, r *runrecord.Record, conns []byte) {
	const mostLines = 30
	c := r.BusiestConn()
	if c == nil {
		return
	}
	samples, err := store.ReadConnSamples(bytes.NewReader(conns), c.ID)
	if err != nil || len(samples) < 2 {
		p.Line("conn stats", "no samples of the %s's connection", c.Role)
		return
	}
	start, samples := samples[0], samples[1:]
	p.Line("conn stats", "of the %s, n=%d; --session DIR keeps those of all connections", c.Role, len(samples))
	counted := start.PacketsLost
	for part := range slices.Chunk(samples, 1+(len(samples)-1)/mostLines) {
		s := part[len(part)-1]
		lost := max(0, s.PacketsLost-counted) // the count falls if a packet arrives after all
		counted += lost
		p.Line("", "%7.2f s  %s  %s %d", s.At.Sub(start.At).Seconds(), pathState{optional.OrZero(s.MTUBytes), s.CwndBytes, s.RTTSmoothedNs},
			phrase.Either(c.TCP != nil, "resent", "lost"), lost)
	}
}

// network adds all statistics of the end that sent the most.
func (s *summary) network() {
	switch c := s.run.BusiestConn(); {
	case c == nil:
	case c.TCP != nil:
		s.tcpNetwork(c)
	default:
		s.Line("network", "%s: %s (min %s)  lost %s", c.Role, pathOf(c), phrase.Duration(c.RTTMinNs), packetLossText(c))
		if text := sentDatagramsText(c); text != "" {
			s.Line("", "%s", text)
		}
	}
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

// sentDatagramsText says how much a connection sent, and how many datagrams each system call
// carried. It returns "" if datagrams and send calls were not counted.
func sentDatagramsText(c *runrecord.Conn) string {
	if c.DatagramsSent == nil || optional.OrZero(c.SendCalls) == 0 {
		return ""
	}
	datagramsPerCall := float64(*c.DatagramsSent) / float64(*c.SendCalls)
	text := fmt.Sprintf("%s in %d datagrams, %.1f per send call",
		workload.MB(c.BytesSent), *c.DatagramsSent, datagramsPerCall)

	const minQueueBytes = 10_000 // a smaller queue is only a few packets
	if queued := optional.OrZero(c.StandingQueueBytes); queued >= minQueueBytes {
		text += fmt.Sprintf("   %d kB queued in flight", queued/1000)
	}
	return text
}
