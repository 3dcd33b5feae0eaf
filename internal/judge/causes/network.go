package causes

import (
	"net/netip"
	"slices"
	"strconv"
	"time"

	"felix/internal/judge/stat"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// DistanceNs returns how long a message is on the network if nothing queues, or 0 if that is unknown. It takes half a round trip to
// the server, and another half from there. Only the shortest round trip is free of delayed ACKs.
func (t *Signals) DistanceNs() float64 {
	onTheWay := float64(t.pathRTTNs("publisher"))
	if toSubscribers := t.pathRTTNs("subscriber"); toSubscribers > 0 {
		onTheWay = (onTheWay + float64(toSubscribers)) / 2
	}
	if t.Case.RunKind().End.RoundTrip {
		return 2 * onTheWay
	}
	return onTheWay
}

// pathRTTNs returns the shortest round trip that either end has seen on the connections of the clients with this role, or 0. QUIC
// acknowledges in user space, so a server that works on each message lengthens every round trip of its clients, but not its own.
func (t *Signals) pathRTTNs(role string) int64 {
	peers := map[string]bool{}
	for i := range t.Conns {
		if c := &t.Conns[i]; c.Role == role && c.TCP == nil && c.Peer != nil {
			peers[*c.Peer] = true
		}
	}
	least := t.ShortestRTTNs(role)
	for i := range t.Conns {
		if c := &t.Conns[i]; peers[c.ID] && c.RTTMinNs > 0 {
			least = min(least, c.RTTMinNs)
		}
	}
	return least
}

func roundTrip(t *Signals) *evidence {
	const perLogin = 3 // at least: for the connection, the login and the subscription
	rtt, onTheWay := float64(t.longestRoundTripNs()), t.DistanceNs()
	if t.scope == connecting {
		onTheWay = perLogin * rtt
	}
	switch {
	case rtt < float64(2*handover) || t.medianNs == 0 || t.QUICOnLoopback() || onTheWay < most*t.medianNs:
		return nil
	case !t.ofRate:
		return seen(t.delayAdvice(), "it is %s without any queue", duration(rtt))
	case t.Case.Load == workload.LoadClosed:
		return seen("a higher --inflight", "each batch waits at least %s for its ack", duration(rtt))
	}
	return nil
}

// QUICOnLoopback reports whether the round trips are only the work of the two ends, as QUIC acknowledges in user space.
func (t *Signals) QUICOnLoopback() bool {
	return t.Link == nil && !slices.ContainsFunc(t.Conns, func(c runrecord.Conn) bool {
		remote, _ := netip.ParseAddrPort(c.Remote) // an unknown address is not the loopback's
		return c.TCP != nil || !remote.Addr().IsLoopback()
	})
}

func bandwidth(t *Signals) *evidence {
	const bytesPerMbit = 1e6 / 8
	if limit := float64(t.Case.Link.BytesPerSec()); t.Link != nil {
		carried, full := t.perSec(max(t.Link.Up.Bytes, t.Link.Down.Bytes)), usedUp
		if !t.wholeRun() { // only the payload is known, and headers take the rest
			carried, full = t.boundedRate(true)*float64(t.Case.MessageBytes()), spare
		}
		if used := carried / limit; limit > 0 && used >= full {
			return seen("a higher rate in --link, or smaller messages", "the link of %s Mbit/s is in use for %s of the time", phrase.Digits(limit/bytesPerMbit), percent(used))
		}
		return nil
	}
	if t.starved() || t.share(t.activity.SoftirqNs) >= spare || t.holdsSubscribers() { // the queue may be before a CPU or a reader
		return nil
	}
	for _, s := range t.senders {
		// QUIC acknowledges in user space, so a queue before a busy receiver looks the same.
		receiverIdle := s.TCP != nil || t.server.seen() && max(t.server.demand(), t.clients.demand()) < spare
		sendsAlways := s.TCP == nil || t.share(s.tcp.BusyNs) >= usedUp
		queued := s.queuedNs()
		if queued >= float64(max(s.RTTMinNs/2, int64(time.Millisecond))) && receiverIdle && sendsAlways && t.steady() {
			return seen("a faster link, or smaller messages", "a connection's steady %s Mbit/s queue for %s",
				phrase.Digits(s.bytesPerSec/bytesPerMbit), duration(queued))
		}
	}
	return nil
}

// steady reports whether the rate was as even as a full link makes it. Random losses make it jump.
func (t *Signals) steady() bool {
	const leastIntervals, widestSpread = 5, 1.25
	var rates []float64
	for i := 1; i < len(t.Intervals)-1; i++ {
		rates = append(rates, ratio(t.Intervals[i].Delivered, t.Intervals[i].AtNs-t.Intervals[i-1].AtNs))
	}
	return len(rates) >= leastIntervals && stat.Percentile(rates, 80) < widestSpread*stat.Percentile(rates, 20)
}

func (t *Signals) delayAdvice() string {
	emulated := float64(t.Case.Link.RTT) >= most*float64(t.longestRoundTripNs())
	return phrase.Either(emulated, "a shorter rtt in --link", "clients that are nearer to the server")
}

func (t *Signals) lossAdvice() string {
	link := optional.OrZero(t.Link)
	switch {
	case link.Up.DroppedQueue+link.Down.DroppedQueue > link.Up.DroppedLoss+link.Down.DroppedLoss:
		return "a larger queue in --link, which overflows"
	case t.Case.Link.Loss > 0:
		return "less loss in --link, or more connections"
	}
	return "finding the hop that drops them, or more connections"
}

func loss(t *Signals) *evidence {
	if max(t.server.load(), t.clients.load()) >= usedUp {
		return nil
	}
	stalled := t.stalledBy(func(e *runrecord.Episode) bool { return e.Cause == runrecord.EpisodeNetwork })
	for _, s := range t.senders {
		// After the loss of its last packet, a sender has nothing to do but wait for a timeout.
		timesOut := t.share(s.tcp.BusyNs) >= goodPart && !t.steady() && ratio(s.peer.SamplesUnread, s.peer.Samples) < goodPart
		if s.loses() && s.byWindow < most && (s.byCongestion >= goodPart || t.ofRate && (timesOut || stalled >= goodPart)) {
			return seen(t.lossAdvice(), "%s sent %d of %d packets again, at a cwnd of %s", s.name(), s.lost, s.sent,
				kilobytes(optional.Or(s.CwndMeanBytes, s.CwndBytes)))
		}
	}
	if own := t.receivedOutOfOrder(); own != nil && t.ofRate && !t.steady() && t.closedWindow() == "" {
		return seen(t.lossAdvice(), "%d of %d packets from the server came after a gap", own.OutOfOrder, own.DataSegmentsReceived)
	}
	return nil
}

// transportWindow names a buffer of TCP that is too small for the path. That it is full proves nothing, since a slow reader fills
// any. It must also be emptied about once in a round trip.
func transportWindow(t *Signals) *evidence {
	const defaultWindow = 60_000 // Linux begins with more, and lets it grow for a reader that keeps up
	for _, s := range t.senders {
		binds := func(held float64, size int64) bool {
			tooSmall := size < defaultWindow || s.RTTMinNs > int64(handover)
			return !t.paced() && held >= goodPart && size > 0 && tooSmall && held*s.timeFor(size) <= float64(3*s.RTTMinNs+int64(handover))
		}
		if size := s.tcp.PeerWindowMaxBytes; binds(s.byWindow, max(size, s.peer.RecvBufferBytes/2)) {
			return seen("a larger net.ipv4.tcp_rmem or SO_RCVBUF at the receiver",
				"an rwnd of %s holds %s for %s of the time", kilobytes(size), s.name(), percent(s.byWindow))
		}
		// A buffer that holds one segment at a time waits for a delayed ACK each time, however near the receiver is.
		size := s.tcp.SendBufferBytes
		oneSegment := !t.paced() && s.byBuffer >= most && size < 2*s.tcp.MSSBytes && s.peer.Samples > 0 && ratio(s.peer.SamplesUnread, s.peer.Samples) < goodPart
		if binds(s.byBuffer, size) || oneSegment {
			return seen("a larger net.ipv4.tcp_wmem or SO_SNDBUF at the sender",
				"a send buffer of %s holds %s for %s of the time", kilobytes(size), s.name(), percent(s.byBuffer))
		}
	}
	return nil
}

// heldByCwnd reports whether the congestion window of s is as large as what passes in one round trip of a long path on which little
// queues.
func (t *Signals) heldByCwnd(s *sender) bool {
	far := s.RTTMinNs >= int64(2*handover) && !t.QUICOnLoopback()
	return far && !t.paced() && s.byCongestion >= spare && s.queuedNs() < 2*float64(s.RTTMinNs)
}

func congestionWindow(t *Signals) *evidence {
	for _, s := range t.senders {
		if cwnd := optional.Or(s.CwndMeanBytes, s.CwndBytes); t.heldByCwnd(&s) {
			e := seen("more connections, or "+t.delayAdvice(), "%s sends a cwnd of %s once in %s, at a round trip of at least %s",
				s.name(), kilobytes(cwnd), duration(s.timeFor(cwnd)), phrase.Duration(s.RTTMinNs))
			if drops, _ := s.receiversDrops(); drops != "" {
				e.figures += "; " + drops
			}
			return e
		}
	}
	return nil
}

// receiveQueue names a receiver of QUIC that drops packets in bursts, although it has CPU time to spare. The sender takes that for
// congestion. Without losses, its window would grow by a packet in each round trip, so they are the cause if that would have made it a
// third larger.
func receiveQueue(t *Signals) *evidence {
	if t.machineFull() || max(t.server.load(), t.clients.load()) >= spare {
		return nil
	}
	warmupNs := t.Case.WarmupNs
	if t.Case.Warmup == nil && warmupNs == 0 { // it would have gone on while the window grew
		warmupNs = int64(workload.MaxWarmupTime)
	}
	for _, s := range t.senders {
		drops, inSocket := s.receiversDrops()
		cwnd := optional.Or(s.CwndMeanBytes, s.CwndBytes)
		grown := ratio(warmupNs+t.span.Length()/2, s.RTTMinNs) * float64(optional.OrZero(s.MTUBytes))
		if drops != "" && t.heldByCwnd(&s) && float64(cwnd) <= (1-worthAThird)*grown {
			return seen(t.receiveAdvice(&s, inSocket), "%s, and that keeps the cwnd of %s at %s", drops, s.name(), kilobytes(cwnd))
		}
	}
	return nil
}

func (t *Signals) receiveAdvice(s *sender, inSocket bool) string {
	const gate = "recv_gate_bytes=60KiB"
	switch {
	case inSocket:
		return "a larger udp_recv_buffer and net.core.rmem_max at the receiver"
	case slices.ContainsFunc(t.Config.Sockets, func(socket runrecord.Socket) bool {
		return (socket.Role == roleServer) != (s.Role == roleServer) && socket.RecvGateBytes > 0
	}):
		return "a lower recv_gate_bytes at the receiver"
	case serverWasRunning(t.Record):
		return "--transport-set " + gate + ", and the same setting in the broker"
	}
	return "--transport-set " + gate + ", with which such packets wait in the socket"
}

// smallPackets names full packets that pass the kernel one by one, so that its work for each takes the CPUs.
func smallPackets(t *Signals) *evidence {
	const ethernetMTU = 1500
	if len(t.senders) == 0 || t.Activity == nil || t.Link != nil || t.paced() {
		return nil
	}
	s, try := &t.senders[0], "a larger MTU, or segmentation offload (GSO)"
	mtu, kernel := optional.OrZero(s.MTUBytes), t.share(t.activity.SoftirqNs)
	oneByOne := t.activity.Packets >= s.sent && mtu <= ethernetMTU
	if s.TCP == nil {
		kernel, oneByOne = 0, ratio(optional.OrZero(s.SendCalls), s.sent) >= spare
		for _, each := range t.senders {
			kernel += t.share(optional.OrZero(each.SendCallsNs))
		}
		try = t.offloadAdvice(s.Conn)
	}
	full := ratio(s.BytesSent, s.sent) >= spare*float64(mtu)
	if cpus, _ := t.usedTogether(); mtu == 0 || !full || !oneByOne || kernel < max(goodPart, worthAThird*cpus) {
		return nil
	}
	return seen(try, "packets of %d B pass the kernel one by one, and %s a second take %.2f CPUs there",
		mtu, phrase.Thousands(t.perSec(t.activity.Packets)), kernel)
}

// offloadAdvice names what keeps an end of QUIC from sending several packets with one call.
func (t *Signals) offloadAdvice(c *runrecord.Conn) string {
	const variable = "QUIC_GO_DISABLE_GSO"
	byVariable, _ := strconv.ParseBool(t.Env[variable]) // as quic-go reads it
	bySetting := t.Config.Transport["gso"].Value == "off"
	switch {
	case optional.OrZero(t.SocketOf(c).GSO):
		return "larger batches: segmentation offload is on, but gets one packet at a time"
	case !t.HasSettingsOf(c):
		return "segmentation offload in the broker: start it on Linux, without gso=off and without " + variable
	case byVariable && bySetting:
		return "segmentation offload: unset " + variable + ", and use --transport-set gso=on"
	case byVariable:
		return "segmentation offload: unset " + variable
	case bySetting:
		return "segmentation offload (--transport-set gso=on, on Linux), or a larger MTU"
	}
	return "a kernel and a network device with segmentation offload (Linux 5 or later), or a larger MTU"
}
