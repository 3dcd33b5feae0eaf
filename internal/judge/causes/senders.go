package causes

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// sender is an end of a connection that sends a good part of the load, over TCP or QUIC.
type sender struct {
	*runrecord.Conn
	tcp, peer   runrecord.ConnTCP // zero for QUIC, and for an end that is out of sight
	bytesPerSec float64
	lost, sent  int64 // packets with data

	// Shares of the time for which it was held, as far as that is known.
	byWindow, byBuffer, byCongestion float64
}

const roleServer = "broker"

// senders are those of a run, the busiest first.
type senders []sender

func sendersOf(r *runrecord.Record, of length) (all senders) {
	byID, busiest := map[string]*runrecord.Conn{}, map[string]int64{}
	for i := range r.Conns {
		c := &r.Conns[i]
		byID[c.ID], busiest[c.Role] = c, max(busiest[c.Role], c.BytesSent)
	}
	subscribersPublish := workload.Has(&r.Case.Case, workload.PublishingSubscribers)
	for i := range r.Conns {
		c := &r.Conns[i]
		onlyAcks := c.Role == "subscriber" && !subscribersPublish || c.Role == roleServer && float64(c.BytesSent) < most*float64(c.BytesReceived)
		if c.BytesSent > 0 && !onlyAcks && float64(c.BytesSent) >= negligible*float64(busiest[c.Role]) {
			all = append(all, senderOf(c, byID[optional.OrZero(c.Peer)], of))
		}
	}
	slices.SortStableFunc(all, func(a, b sender) int { return cmp.Compare(b.BytesSent, a.BytesSent) })
	return all
}

func senderOf(c, peer *runrecord.Conn, of length) sender {
	s := sender{Conn: c, tcp: optional.OrZero(c.TCP), peer: optional.OrZero(optional.OrZero(peer).TCP), bytesPerSec: of.perSec(c.BytesSent)}
	if c.TCP != nil {
		s.lost, s.sent = s.tcp.Retransmitted, s.tcp.DataSegmentsSent
		s.byWindow, s.byBuffer = of.share(s.tcp.RwndLimitedNs), of.share(s.tcp.SndbufLimitedNs)
		// Linux counts no wait for a buffer that is full of bytes which are sent, and only lack their ACK.
		if s.tcp.SendBufferBytes > 0 && s.tcp.InFlightMeanBytes >= s.tcp.SendBufferBytes {
			s.byBuffer = of.share(s.tcp.BusyNs)
		}
		s.byCongestion = ratio(max(s.tcp.SamplesCwndLimited, s.tcp.SamplesRecovering), s.tcp.Samples)
		return s
	}
	// What a receiver drops says that it is slow, and nothing of the network.
	s.lost, s.sent = optional.Or(optional.OrZero(c.LostBy).Path, c.PacketsLost), c.PacketsSent
	if h := c.Held; h != nil {
		s.byWindow, s.byCongestion = of.share(h.ConnCreditNs+h.StreamCreditNs), of.share(h.CongestionNs)
	} else if c.CwndMeanBytes != nil && c.RTTMeanNs != nil {
		s.byCongestion = float64(*c.RTTMeanNs) / s.timeFor(*c.CwndMeanBytes)
	}
	return s
}

// timeFor returns the time, in ns, in which s sends so many bytes.
func (s sender) timeFor(bytes int64) float64 {
	return float64(bytes) / s.bytesPerSec * float64(time.Second)
}

func (s sender) name() string {
	if s.Role == roleServer {
		return "the server"
	}
	return "our " + s.Role
}

// cwnd returns the congestion window in bytes.
func (s sender) cwnd() int64 { return optional.Or(s.CwndMeanBytes, s.CwndBytes) }

// loses reports whether s loses enough packets to keep its congestion window small. By the formula of Mathis et al. (1997), a share
// of 0.0005 leaves it 1.22 / sqrt(0.0005) = 55 packets.
func (s sender) loses() bool {
	const leastLost, leastShare = 5, 0.0005
	return s.lost >= leastLost && ratio(s.lost, s.sent) >= leastShare
}

// receiversDrops says so if the receiver has dropped every packet that s has lost, and tells whether mostly its socket has. A window
// takes seconds to recover, so the losses of the warm-up stand in if the measurement has none.
func (s sender) receiversDrops() (text string, inSocket bool) {
	const joinedInHandshake = 2 // see runrecord.WarmupLosses
	by, warmup := optional.OrZero(s.LostBy), optional.OrZero(s.WarmupLosses)
	lost, queue, socket, when := s.PacketsLost, optional.OrZero(by.OwnQueue), optional.OrZero(by.Kernel), ""
	elsewhere := lost - queue - socket
	if lost <= 0 {
		lost, queue, when = warmup.Packets, warmup.OwnQueue, " in the warm-up"
		elsewhere = lost - queue - joinedInHandshake
	}
	if queue+socket <= 0 || elsewhere > 0 || optional.OrZero(s.LinkDropped) > 0 {
		return "", false
	}
	receiver := phrase.Either(s.Role == roleServer, "our subscriber", "the server")
	return fmt.Sprintf("%s itself dropped %d of %s%s", receiver, queue+socket, phrase.Count(lost, "lost packet"), when), socket > queue
}

// queuedNs returns for how long the packets of s wait on the path, or 0.
//
// TCP's smoothed round trip cannot tell, because it includes delayed ACKs. The receiver's counters can, if they are in sight.
// If they were read at other moments, they still bound what has arrived without an ACK: two segments, and what lies unread.
// Otherwise data is still on the path if far more is in flight than one ACK covers, since even a late ACK covers all that has arrived.
func (s sender) queuedNs() float64 {
	const acksInFlight, unackedSegments = 3, 2
	switch {
	case s.TCP == nil:
		return max(0, float64(optional.OrZero(s.RTTMeanNs)-s.RTTMinNs))
	case s.tcp.PeerApart:
		arrived := unackedSegments*s.tcp.MSSBytes + s.peer.UnreadMeanBytes
		return max(0, s.timeFor(s.tcp.InFlightMeanBytes-arrived)-float64(s.RTTMinNs))
	case s.Peer != nil:
		return max(0, s.timeFor(s.tcp.OnPathMeanBytes)-float64(s.RTTMinNs))
	}
	queuedNs := s.timeFor(s.tcp.InFlightMeanBytes) - float64(s.RTTMinNs)
	if queuedNs < acksInFlight*s.timeFor(s.BytesSent/max(1, s.PacketsReceived)) || s.byWindow >= negligible {
		return 0
	}
	return queuedNs
}

func (all senders) lose() bool { return slices.ContainsFunc(all, sender.loses) }

// bothEndsSeen reports whether a queue on the path would show in either direction.
func (all senders) bothEndsSeen() bool {
	return !slices.ContainsFunc(all, func(s sender) bool { return s.TCP != nil && s.Peer == nil })
}

// clear reports whether the connections are in sight, and neither lose the messages nor hold them for a good part of a latency.
func (all senders) clear(medianNs float64) bool {
	holds := func(s sender) bool {
		unsent := s.byWindow < negligible && s.timeFor(s.tcp.NotSentMeanBytes) > goodPart*medianNs
		return s.loses() || unsent || s.queuedNs() > goodPart*medianNs
	}
	return len(all) > 0 && !slices.ContainsFunc(all, holds)
}

// waitForRoundTrips reports whether a sender waits for a window that a shorter round trip would open sooner.
func (all senders) waitForRoundTrips() bool {
	return slices.ContainsFunc(all, func(s sender) bool {
		return s.byCongestion >= goodPart || s.RTTMinNs >= int64(handover) && max(s.byWindow, s.byBuffer) >= negligible
	})
}

// receivedOutOfOrder reports whether an end of ours shows the losses of a server whose own end is out of sight.
func receivedOutOfOrder(conns []runrecord.Conn) bool {
	const leastShare = 0.02 // each loss makes several
	return slices.ContainsFunc(conns, func(c runrecord.Conn) bool {
		tcp := optional.OrZero(c.TCP)
		return c.Peer == nil && tcp.OutOfOrder >= leastLooks && ratio(tcp.OutOfOrder, tcp.DataSegmentsReceived) >= leastShare
	})
}

// heldBySubscribers reports whether the server waits for our subscribers to read.
func (all senders) heldBySubscribers() bool {
	return slices.ContainsFunc(all, func(s sender) bool { return s.Role == roleServer && s.byWindow >= most })
}

// heldByServer returns the share of the time for which the server's receive window has held a publisher, or 0 unless that is most.
// Any slow server has that effect.
func (all senders) heldByServer() float64 {
	if i := slices.IndexFunc(all, func(s sender) bool { return s.Role != roleServer && s.byWindow >= most }); i >= 0 {
		return all[i].byWindow
	}
	return 0
}

// unreadByServer returns the share of the time in which the messages of a publisher lay in the server's socket.
func (all senders) unreadByServer() (share float64) {
	for _, s := range all {
		if s.Role != roleServer && s.peer.Samples >= leastLooks {
			share = max(share, s.unread())
		}
	}
	return share
}

// unread returns the share of the time in which the receiver had bytes of s that it had not read.
func (s sender) unread() float64 { return ratio(s.peer.SamplesUnread, s.peer.Samples) }

// WaitsForCPU reports whether the congestion window of a sender was full only because its receiver, short of CPU time, acknowledged
// late. QUIC does that in user space. The wait then follows from the bottleneck, and is no second one.
func WaitsForCPU(r *runrecord.Record, c *runrecord.Conn) bool {
	t := stretchOf(r, &Observed{}, Span{0, r.Rates.WindowNs}, r.Rates.WindowNs)
	clientsOutOfCPU := r.Bottleneck.Known() && r.Bottleneck.Code == runrecord.BottleneckClients && t.loads.clients.load() >= usedUp
	near := QUICOnLoopback(r) || c.RTTMinNs < int64(handover)
	return (r.Bottleneck.OfCPUs() || clientsOutOfCPU) && near && !senderOf(c, nil, t.length).loses()
}
