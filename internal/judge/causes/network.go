package causes

import (
	"net/netip"
	"slices"
	"strconv"

	"felix/internal/plan/advice"
	"felix/internal/plan/levels"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// path is the network between our clients and the server, without any queue.
type path struct {
	rttNs      int64 // of the longest hop
	distanceNs float64
	onlyWork   bool // see QUICOnLoopback
}

func pathOf(r *runrecord.Record) path {
	return path{max(r.ShortestRTTNs("publisher"), r.ShortestRTTNs("subscriber")), DistanceNs(r), QUICOnLoopback(r)}
}

// far reports whether a round trip is mostly travel, and so at least twice of what the two ends need for it.
func (p path) far(rttNs int64) bool { return rttNs >= int64(2*handover) && !p.onlyWork }

// DistanceNs returns how long a message is on the network if nothing queues, or 0 if that is unknown. It takes half a round trip to
// the server, and another half from there. Only the shortest round trip is free of delayed ACKs.
func DistanceNs(r *runrecord.Record) float64 {
	onTheWay := float64(pathRTTNs(r, "publisher"))
	if toSubscribers := pathRTTNs(r, "subscriber"); toSubscribers > 0 {
		onTheWay = (onTheWay + float64(toSubscribers)) / 2
	}
	if r.Case.RunKind().End.RoundTrip {
		return 2 * onTheWay
	}
	return onTheWay
}

// pathRTTNs returns the shortest round trip that either end has seen on the connections of the clients with this role, or 0. QUIC
// acknowledges in user space, so a server that works on each message lengthens every round trip of its clients, but not its own.
func pathRTTNs(r *runrecord.Record, role string) int64 {
	peers := map[string]bool{}
	for i := range r.Conns {
		if c := &r.Conns[i]; c.Role == role && c.TCP == nil && c.Peer != nil {
			peers[*c.Peer] = true
		}
	}
	least := r.ShortestRTTNs(role)
	for i := range r.Conns {
		if c := &r.Conns[i]; peers[c.ID] && c.RTTMinNs > 0 {
			least = min(least, c.RTTMinNs)
		}
	}
	return least
}

// QUICOnLoopback reports whether the round trips are only the work of the two ends, as QUIC acknowledges in user space.
func QUICOnLoopback(r *runrecord.Record) bool {
	return r.Link == nil && !slices.ContainsFunc(r.Conns, func(c runrecord.Conn) bool {
		remote, _ := netip.ParseAddrPort(c.Remote) // an unknown address is not the loopback's
		return c.TCP != nil || !remote.Addr().IsLoopback()
	})
}

func roundTrip(res result, c *workload.Case, p path) *evidence {
	const perLogin = 3 // at least: for the connection, the login and the subscription
	rtt, onTheWay := float64(p.rttNs), p.distanceNs
	if res.scope == connecting {
		onTheWay = perLogin * rtt
	}
	closed := c.Load == workload.LoadClosed && c.Acks != workload.AcksNone && res.scope != connecting
	more := advice.Set("inflight", ample*c.Inflight)
	switch {
	case !p.far(p.rttNs) || res.medianNs == 0 || onTheWay < most*res.medianNs:
		return nil
	case res.ofRate && closed:
		return seen("each batch waits at least %s for its ack", duration(rtt)).advising(more)
	case res.ofRate:
		return nil
	}
	e := seen("it is %s without any queue", duration(rtt)).advising(shorterPath(c.Link, p))
	if closed && !c.Lone { // the user has chosen how many are under way
		e.advising(more.Noting("for a higher rate at the same latency"), e.try[0])
	}
	return e
}

func shorterPath(link levels.Link, p path) advice.Way {
	if float64(link.RTT) < most*float64(p.rttNs) {
		return advice.Say("clients that are nearer to the server")
	}
	link.RTT, link.Jitter = link.RTT/10, link.Jitter/10
	return advice.Set("link", link)
}

const bytesPerMbit = 1e6 / 8

// linkUse returns the share of the rate of --link that the stretch has used, or 0 unless that is all there is to use.
func (t *stretch) linkUse(rates boundedRates) float64 {
	limit := float64(t.Case.Link.BytesPerSec())
	if t.Link == nil || limit == 0 {
		return 0
	}
	carried, full := t.perSec(max(t.Link.Up.Bytes, t.Link.Down.Bytes)), usedUp
	if !t.fromStart() { // only the payload is known, and headers take the rest
		carried, full = rates.delivered*float64(t.Case.MessageBytes()), spare
	}
	if carried < full*limit {
		return 0
	}
	return carried / limit
}

func fullLink(link levels.Link, used float64) *evidence {
	if used == 0 {
		return nil
	}
	e := seen("the link of %s Mbit/s is in use for %s of the time", phrase.Digits(float64(link.BytesPerSec())/bytesPerMbit), percent(used))
	if link.Rate *= ample; link.Rate > levels.MaxLinkRate {
		link.Rate, link.Queue = 0, 0
	}
	return e.advising(advice.Set("link", link))
}

// queueOnPath names a real link before which the packets of a sender that always has some wait for half a round trip, or for 1 ms.
func queueOnPath(res result, c *workload.Case, conns senders, cpu loads) *evidence {
	if c.Link != (levels.Link{}) || cpu.starved() || cpu.softirq >= spare || holdsSubscribers(c) { // or before a CPU or a reader
		return nil
	}
	// QUIC acknowledges in user space, so a queue before a busy receiver looks the same.
	endsIdle := cpu.server.seen() && max(cpu.server.demand(), cpu.clients.demand()) < spare
	for _, s := range conns {
		telling := s.TCP == nil && endsIdle || res.share(s.tcp.BusyNs) >= usedUp
		if queued := s.queuedNs(); telling && queued >= float64(max(s.RTTMinNs/2, ms)) {
			return seen("a connection's %s Mbit/s queue for %s", phrase.Digits(s.bytesPerSec/bytesPerMbit), duration(queued)).saying("a faster link")
		}
	}
	return nil
}

// moreConnections returns the way to spread a load over four times as many congestion windows, if its result is a rate.
func moreConnections(c *workload.Case) advice.Way {
	const more = 4
	if !c.MeasuresRate() {
		return advice.Way{}
	}
	return advice.Set("streams", more*c.Streams).Set("publishers", more*c.Publishers).Set("pub_conns", more*c.PubConns).Set("sub_conns", more*c.SubConns)
}

func lossAdvice(c *workload.Case, emulated *runrecord.Link) advice.Way {
	link, seen := c.Link, optional.OrZero(emulated)
	switch {
	case seen.Up.DroppedQueue+seen.Down.DroppedQueue > seen.Up.DroppedLoss+seen.Down.DroppedLoss:
		link.Queue = ample * link.QueueBytes()
		return advice.Set("link", link).Noting("because the queue overflows")
	case link.Loss > 0:
		link.Loss = 0
		return advice.Set("link", link).Noting("without the loss")
	}
	return advice.Say("finding the hop that drops them")
}

// loss names lost packets if their sender waits for its congestion window, or in stalls, which take the share stalled of the time.
func loss(res result, conns senders, cpu loads, stalled float64, try ...advice.Way) *evidence {
	if cpu.nearestLimit() >= usedUp {
		return nil
	}
	for _, s := range conns {
		if s.loses() && s.byWindow < most && (s.byCongestion >= goodPart || res.ofRate && stalled >= goodPart) {
			return seen("%s sent %d of %d packets again, at a cwnd of %s", s.name(), s.lost, s.sent, kilobytes(s.cwnd())).advising(try...)
		}
	}
	return nil
}

// binds reports whether a buffer of TCP, which holds s for a share of the time, is too small for the path. That it is full proves
// nothing, since a slow reader fills any. It must also be emptied within three round trips.
func (s sender) binds(held float64, size int64) bool {
	const defaultWindow = 60_000 // Linux begins with more, and lets it grow for a reader that keeps up
	tooSmall := size > 0 && (size < defaultWindow || s.RTTMinNs > int64(handover))
	return held >= goodPart && tooSmall && held*s.timeFor(size) <= float64(3*s.RTTMinNs+int64(handover))
}

func receiveWindow(res result, conns senders) *evidence {
	for _, s := range conns {
		// Linux keeps half of a buffer for its own use: see socket(7).
		if size := s.tcp.PeerWindowMaxBytes; !res.paced && s.binds(s.byWindow, max(size, s.peer.RecvBufferBytes/2)) {
			return seen("an rwnd of %s holds %s for %s of the time", kilobytes(size), s.name(), percent(s.byWindow)).
				saying("a larger net.ipv4.tcp_rmem or SO_RCVBUF at the receiver")
		}
	}
	return nil
}

func sendBuffer(res result, conns senders) *evidence {
	for _, s := range conns {
		// A buffer that holds one segment at a time waits for a delayed ACK each time, however near the receiver is.
		size := s.tcp.SendBufferBytes
		oneSegment := s.byBuffer >= most && size < 2*s.tcp.MSSBytes && s.peer.Samples > 0 && s.unread() < goodPart
		if !res.paced && (s.binds(s.byBuffer, size) || oneSegment) {
			return seen("a send buffer of %s holds %s for %s of the time", kilobytes(size), s.name(), percent(s.byBuffer)).
				saying("a larger net.ipv4.tcp_wmem or SO_SNDBUF at the sender")
		}
	}
	return nil
}

// heldByCwnd reports whether the congestion window of s is as large as what passes in one round trip of a long path on which little
// queues.
func (s sender) heldByCwnd(res result, p path) bool {
	return p.far(s.RTTMinNs) && !res.paced && s.byCongestion >= spare && s.queuedNs() < 2*float64(s.RTTMinNs)
}

func congestionWindow(res result, c *workload.Case, conns senders, p path) *evidence {
	for _, s := range conns {
		if s.heldByCwnd(res, p) {
			drops, _ := s.receiversDrops()
			return seen("%s sends a cwnd of %s once in %s, at a round trip of at least %s%s", s.name(), kilobytes(s.cwnd()),
				duration(s.timeFor(s.cwnd())), phrase.Duration(s.RTTMinNs), phrase.Either(drops == "", "", "; "+drops)).
				advising(moreConnections(c), shorterPath(c.Link, p))
		}
	}
	return nil
}

// receiveQueue names a receiver of QUIC that drops packets in bursts, although it has CPU time to spare. The sender takes that for
// congestion. Without losses, its window would grow by a packet in each round trip, so they are the cause if that would have made it a
// third larger.
func receiveQueue(res result, r *runrecord.Record, conns senders, cpu loads, p path) *evidence {
	if cpu.machine.full() || cpu.nearestLimit() >= spare {
		return nil
	}
	warmupNs := r.Case.WarmupNs
	if r.Case.Warmup == nil && warmupNs == 0 { // it would have gone on while the window grew
		warmupNs = int64(workload.MaxWarmupTime)
	}
	for _, s := range conns {
		drops, inSocket := s.receiversDrops()
		grown := ratio(warmupNs+int64(res.length)/2, s.RTTMinNs) * float64(optional.OrZero(s.MTUBytes))
		if drops != "" && s.heldByCwnd(res, p) && float64(s.cwnd()) <= (1-worthAThird)*grown {
			return seen("%s, and that keeps the cwnd of %s at %s", drops, s.name(), kilobytes(s.cwnd())).advising(receiveAdvice(r, s.Role, inSocket))
		}
	}
	return nil
}

func receiveAdvice(r *runrecord.Record, senderRole string, inSocket bool) advice.Way {
	gate := advice.Set("transport.recv_gate_bytes", "60KiB")
	switch {
	case inSocket:
		return advice.Say("a larger udp_recv_buffer and net.core.rmem_max at the receiver")
	case slices.ContainsFunc(r.Config.Sockets, func(socket runrecord.Socket) bool {
		return (socket.Role == roleServer) != (senderRole == roleServer) && socket.RecvGateBytes > 0
	}):
		return advice.Say("a lower recv_gate_bytes at the receiver")
	case serverWasRunning(r):
		return gate.Noting("and the same setting in the broker")
	}
	return gate.Noting("with which such packets wait in the socket")
}

// smallPackets names full packets that pass the kernel one by one, so that its work for each takes the CPUs.
func smallPackets(res result, r *runrecord.Record, conns senders, cpu loads, packets int64) *evidence {
	const ethernetMTU = 1500
	if len(conns) == 0 || r.Activity == nil || r.Link != nil || res.paced {
		return nil
	}
	s, try := &conns[0], advice.Say("a larger MTU, or segmentation offload (GSO)")
	mtu, kernel := optional.OrZero(s.MTUBytes), cpu.softirq
	oneByOne := packets >= s.sent && mtu <= ethernetMTU
	if s.TCP == nil {
		kernel, oneByOne, try = 0, ratio(optional.OrZero(s.SendCalls), s.sent) >= spare, offloadAdvice(r, s.Conn)
		for _, each := range conns {
			kernel += res.share(optional.OrZero(each.SendCallsNs))
		}
	}
	full := mtu > 0 && ratio(s.BytesSent, s.sent) >= spare*float64(mtu)
	if !full || !oneByOne || kernel < max(goodPart, worthAThird*cpu.machine.used) {
		return nil
	}
	return seen("packets of %d B pass the kernel one by one, and %s a second take %.2f CPUs there",
		mtu, phrase.Thousands(res.perSec(packets)), kernel).advising(try)
}

// offloadAdvice names what keeps an end of QUIC from sending several packets with one call.
func offloadAdvice(r *runrecord.Record, c *runrecord.Conn) advice.Way {
	const variable = "QUIC_GO_DISABLE_GSO"
	byVariable, _ := strconv.ParseBool(r.Env[variable]) // as quic-go reads it
	bySetting := r.Config.Transport["gso"].Value == "off"
	switch {
	case optional.OrZero(r.SocketOf(c).GSO):
		return advice.Say("larger batches: segmentation offload is on, but gets one packet at a time")
	case !r.HasSettingsOf(c):
		return advice.Say("segmentation offload in the broker: start it on Linux, without gso=off and without " + variable)
	case byVariable && bySetting:
		return advice.Set("transport.gso", "on").Noting("and unset " + variable)
	case byVariable:
		return advice.Say("segmentation offload: unset " + variable)
	case bySetting:
		return advice.Set("transport.gso", "on")
	}
	return advice.Say("a kernel and a network device with segmentation offload (Linux 5 or later), or a larger MTU")
}
