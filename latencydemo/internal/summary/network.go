package summary

import (
	"bytes"
	"fmt"
	"slices"

	"felix/internal/judge/stat"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/show/display"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// pathState is what one end of a connection knows of its path.
type pathState struct {
	mtu, cwnd  int64 // bytes; 0 if unknown
	rttNs      int64
	mtuAtLeast bool // mtu is only a lower bound
}

// pathOf returns the state of an end of r under load.
func pathOf(r *runrecord.Record, c *runrecord.Conn) pathState {
	mtu := int64(optional.OrZero(c.MTUBytes))
	return pathState{mtu, c.UsualCwndBytes(), c.UsualRTTNs(), !r.IsMTU(c, mtu)}
}

func (p pathState) String() string {
	mtu := "?"
	if p.mtu > 0 {
		mtu = phrase.Either(p.mtuAtLeast, ">=", "") + fmt.Sprint(p.mtu)
	}
	return fmt.Sprintf("mtu %s  cwnd %d kB  rtt %s", mtu, p.cwnd/1000, phrase.Duration(p.rttNs))
}

// lossWord is what became of the packets that c counts as lost.
func lossWord(c *runrecord.Conn) string { return phrase.Either(c.TCP != nil, "resent", "lost") }

// hopInTrial is a hop together with its record.
type hopInTrial struct {
	runrecord.Hop
	run *runrecord.Record
}

// PrintNetwork adds a line about the worst connection of each hop. Of several trials it has the medians, and all their losses.
func PrintNetwork(p *display.Page, trials ...*runrecord.Record) {
	for i, line := range networkLines(trials...) {
		p.Line(phrase.Either(i == 0, "network", ""), "%s", line)
	}
}

func networkLines(trials ...*runrecord.Record) (lines []string) {
	for _, from := range []string{runrecord.RolePublisher, runrecord.RoleBroker} {
		var seen, unseen []hopInTrial
		for _, r := range trials {
			for _, h := range r.Hops() {
				switch {
				case h.From != from:
				case h.Sender != nil:
					seen = append(seen, hopInTrial{h, r})
				default:
					unseen = append(unseen, hopInTrial{h, r})
				}
			}
		}
		if len(seen) > 0 {
			lines = append(append(lines, senderText(seen)), wayBackLines(seen)...)
		} else if len(unseen) > 0 {
			lines = append(lines, receiverText(unseen))
		}
	}
	return lines
}

// senderText describes one hop of some trials by its sending end.
func senderText(hops []hopInTrial) string {
	var mtus, cwnds, rtts []int64
	var lost, sent int64
	mtuAtLeast, first := false, hops[0]
	for _, h := range hops {
		path := pathOf(h.run, h.Sender)
		mtus, cwnds, rtts = append(mtus, path.mtu), append(cwnds, path.cwnd), append(rtts, path.rttNs)
		lost, sent, mtuAtLeast = lost+max(0, h.Sender.PacketsLost), sent+h.Sender.PacketsSent, mtuAtLeast || path.mtuAtLeast
	}
	return fmt.Sprintf("%s: %s%s  %s %d of %d packets%s", senderName(&first.Hop, lost > 0),
		pathState{stat.UpperMedian(mtus), stat.UpperMedian(cwnds), stat.UpperMedian(rtts), mtuAtLeast}, phrase.Either(first.Sender.TCP != nil, " (min)", ""),
		lossWord(first.Sender), lost, sent, trialsText(hops))
}

// senderName names the end that sends on h and, if that matters, says that there are others.
func senderName(h *runrecord.Hop, withOthers bool) string {
	if withOthers && h.Among > 1 {
		return fmt.Sprintf("%s, worst of %d", h.SenderRole(), h.Among)
	}
	return h.SenderRole()
}

func trialsText(hops []hopInTrial) string {
	return phrase.Either(len(hops) > 1, fmt.Sprintf("  n=%d", len(hops)), "")
}

// wayBackLines has a line if the receiving end of a hop has lost packets too, such as the acks of publishes.
func wayBackLines(hops []hopInTrial) []string {
	var lost, sent int64
	for _, h := range hops {
		if c := h.Receiver; c != nil {
			lost, sent = lost+max(0, c.PacketsLost), sent+c.PacketsSent
		}
	}
	if lost == 0 {
		return nil
	}
	return []string{fmt.Sprintf("  back to the %s: %s %d of %d packets", hops[0].SenderRole(), lossWord(hops[0].Sender), lost, sent)}
}

// receiverText describes a hop of some trials whose sender was out of sight, by what our subscriber can tell.
func receiverText(hops []hopInTrial) string {
	var rtts []int64
	var outOfOrder, received int64
	for _, h := range hops {
		tcp := optional.OrZero(h.Receiver.TCP)
		rtts = append(rtts, h.Receiver.RTTMinNs)
		outOfOrder, received = outOfOrder+tcp.OutOfOrder, received+tcp.DataSegmentsReceived
	}
	first, rtt := hops[0], phrase.Duration(stat.UpperMedian(rtts))
	if first.Receiver.TCP != nil {
		return fmt.Sprintf("%s: unseen; at the subscriber: rtt %s (min)  out of order %d of %d packets%s",
			first.From, rtt, outOfOrder, received, trialsText(hops))
	}
	remedy := phrase.Either(first.run.Case.Topology == workload.TopologyExternal, " without --broker-admin", "")
	return fmt.Sprintf("%s: losses unknown%s; at the subscriber: rtt %s (min)%s", first.From, remedy, rtt, trialsText(hops))
}

// PrintConnSamples adds the samples of the worst connection of each hop of r. conns is the content of its store.ConnsFile.
func PrintConnSamples(p *display.Page, r *runrecord.Record, conns []byte, verbose bool) {
	mostLines, more := 4, "; -v shows more, and --session DIR keeps all"
	if verbose {
		mostLines, more = 30, "; --session DIR keeps those of all connections"
	}
	hops := r.Hops()
	for i, h := range hops {
		label, name := phrase.Either(i == 0, "conn stats", ""), senderName(&h, true)
		if h.Sender == nil {
			p.Line(label, "no samples of the %s, whose end was out of sight", h.From)
			continue
		}
		samples, err := store.ReadConnSamples(bytes.NewReader(conns), h.Sender.ID)
		if err != nil || len(samples) < 2 {
			p.Line(label, "no samples of the %s's connection", h.SenderRole())
			continue
		}
		p.Line(label, "of the %s, n=%d%s", name, len(samples)-1, phrase.Either(i == 0, more, ""))
		printSamples(p, r, h.Sender, samples, mostLines)
	}
}

// printSamples adds a line for each sample after the first. A long run shows evenly spaced ones, each with the losses since the
// line before.
func printSamples(p *display.Page, r *runrecord.Record, c *runrecord.Conn, samples []store.ConnSample, mostLines int) {
	start, samples := samples[0], samples[1:]
	if start.Opening && !r.TimeZero.IsZero() {
		start.At = r.TimeZero
	}
	counted := start.PacketsLost
	for part := range slices.Chunk(samples, 1+(len(samples)-1)/mostLines) {
		s := part[len(part)-1]
		lost := max(0, s.PacketsLost-counted) // the count falls if a packet arrives after all
		counted += lost
		mtu := optional.OrZero(s.MTUBytes)
		p.Line("", "%7.2f s  %s  %s %d", s.At.Sub(start.At).Seconds(), pathState{mtu, s.CwndBytes, s.RTTSmoothedNs, !r.IsMTU(c, mtu)},
			lossWord(c), lost)
	}
}

// network adds all statistics of the worst connection of each hop.
func (s *summary) network() {
	for i, h := range s.run.Hops() {
		label, name, only := phrase.Either(i == 0, "network", ""), senderName(&h, true), []hopInTrial{{h, s.run}}
		switch c := h.Sender; {
		case c == nil:
			s.Line(label, "%s", receiverText(only))
		case c.TCP != nil:
			s.tcpNetwork(label, name, c)
		default:
			s.Line(label, "%s: %s (min %s)  lost %s", name, pathOf(s.run, c), phrase.Duration(c.RTTMinNs), packetLossText(c))
			if text := sentDatagramsText(c); text != "" {
				s.Line("", "%s", text)
			}
		}
		if h.Sender != nil {
			for _, line := range wayBackLines(only) {
				s.Line("", "%s", line)
			}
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
