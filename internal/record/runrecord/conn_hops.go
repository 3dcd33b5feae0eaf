package runrecord

import (
	"cmp"
	"slices"

	"felix/internal/small/optional"
)

// Values of Conn.Role.
const (
	RolePublisher  = "publisher"
	RoleBroker     = "broker"
	RoleSubscriber = "subscriber"
)

// A Hop is one leg of a message's way: from the publishers to the broker, or from there to the subscribers. Its worst connection
// stands for it, because sound ones would dilute an average.
type Hop struct {
	From    string  // RolePublisher or RoleBroker
	Senders []*Conn // the sending ends that the record has; none if the server's ends were out of sight

	// The two ends of the worst connection. One of them may be nil.
	Sender, Receiver *Conn
	Among            int // the connections of which it is the worst
}

// Shown returns the end that has the figures of the hop: the sender, or else the receiver.
func (h *Hop) Shown() *Conn { return cmp.Or(h.Sender, h.Receiver) }

// SenderRole returns the role of the sender as the record has it, which for a probe is that of its relay.
func (h *Hop) SenderRole() string { return cmp.Or(optional.OrZero(h.Sender).Role, h.From) }

// Hops returns the hops of which r has an end, in the order in which a message takes them.
func (r *Record) Hops() []Hop {
	byID := map[string]*Conn{}
	for i := range r.Conns {
		byID[r.Conns[i].ID] = &r.Conns[i]
	}
	peerOf := func(c *Conn) *Conn {
		if c.Peer == nil {
			return nil
		}
		return byID[*c.Peer]
	}
	var publishers, toSubscribers, subscribers []*Conn
	for i := range r.Conns {
		switch c := &r.Conns[i]; {
		case c.Role == RolePublisher:
			publishers = append(publishers, c)
		case c.Role == RoleSubscriber:
			subscribers = append(subscribers, c)
		case c.servesSubscriber(peerOf(c)):
			toSubscribers = append(toSubscribers, c)
		}
	}
	var hops []Hop
	add := func(from string, senders []*Conn) {
		if worst, among := worstOf(senders, peerOf); worst != nil {
			hops = append(hops, Hop{From: from, Senders: senders, Sender: worst, Receiver: peerOf(worst), Among: among})
		}
	}
	add(RolePublisher, publishers)
	add(RoleBroker, toSubscribers)
	if len(toSubscribers) == 0 && len(subscribers) > 0 && r.Case.Probe.Hops() > 1 {
		worst, among := worstOf(subscribers, peerOf)
		hops = append(hops, Hop{From: RoleBroker, Receiver: worst, Among: among})
	}
	return hops
}

// servesSubscriber reports whether c, an end of the broker, sends messages. peer is nil if the record lacks the other end. A
// connection without any known peer is one of a crowd, unless it has carried the load.
func (c *Conn) servesSubscriber(peer *Conn) bool {
	if peer != nil {
		return peer.Role == RoleSubscriber
	}
	return c.WorstOf > 0 || (c.Peer != nil || c.Busiest) && c.BytesSent >= c.BytesReceived
}

// worstOf returns the end whose connection has lost the largest share of its packets. If none has lost any, that is the busiest,
// unless another that carries messages is much slower. A record that was trimmed has marked the worst of all beforehand.
func worstOf(ends []*Conn, peerOf func(*Conn) *Conn) (worst *Conn, among int) {
	if len(ends) == 0 {
		return nil, 0
	}
	if i := slices.IndexFunc(ends, func(c *Conn) bool { return c.WorstOf > 0 }); i >= 0 {
		return ends[i], ends[i].WorstOf
	}
	losses := func(c *Conn) float64 { return lossShare(c, peerOf(c)) }
	if lossiest := slices.MaxFunc(ends, func(a, b *Conn) int { return cmp.Compare(losses(a), losses(b)) }); losses(lossiest) > 0 {
		return lossiest, len(ends)
	}
	const idleOneIn, muchSlower = 100, 2
	carried := func(c *Conn) int64 { return max(c.BytesSent, c.BytesReceived) }
	busiest := slices.MaxFunc(ends, func(a, b *Conn) int { return cmp.Compare(carried(a), carried(b)) })
	worst = busiest
	for _, c := range ends {
		if idleOneIn*carried(c) >= carried(busiest) && c.UsualRTTNs() > max(muchSlower*busiest.UsualRTTNs(), worst.UsualRTTNs()) {
			worst = c
		}
	}
	return worst, len(ends)
}

// lossShare returns the share of a connection's packets that were lost, in both directions. peer may be nil.
func lossShare(c, peer *Conn) float64 {
	const benefitOfDoubt = 100 // packets, so that one lost ping does not make an idle connection the worst
	lost, all := max(0, c.PacketsLost), c.PacketsSent
	if peer != nil {
		lost, all = lost+max(0, peer.PacketsLost), all+peer.PacketsSent
	} else if c.TCP != nil {
		lost, all = lost+c.TCP.OutOfOrder, all+c.TCP.DataSegmentsReceived
	}
	return float64(lost) / float64(all+benefitOfDoubt)
}

// UsualRTTNs returns the round trip under load. For TCP it is the shortest, because delayed ACKs can make the mean 20 ms on
// loopback. Older records have only the value at the end.
func (c *Conn) UsualRTTNs() int64 {
	if c.TCP != nil {
		return c.RTTMinNs
	}
	return optional.Or(c.RTTMeanNs, c.RTTSmoothedNs)
}

// UsualCwndBytes returns the congestion window under load, or else that at the end.
func (c *Conn) UsualCwndBytes() int64 { return optional.Or(c.CwndMeanBytes, c.CwndBytes) }

// MarkWorstConns notes the worst connection of each hop, while r still has all its connections.
func (r *Record) MarkWorstConns() {
	for _, h := range r.Hops() {
		h.Shown().WorstOf = h.Among
	}
}

// KeepConns leaves the first n of r.Conns, and the ends that the hops are shown by. It reports whether it has removed any.
func (r *Record) KeepConns(n int) (removed bool) {
	shown := map[*Conn]bool{}
	for _, h := range r.Hops() {
		shown[h.Shown()] = true
		if c := h.Receiver; c != nil && (c.PacketsLost > 0 || c.TCP != nil) { // an end of TCP is judged together with its peer
			shown[c] = true
		}
	}
	kept := make([]Conn, 0, min(n, len(r.Conns)))
	for i := range r.Conns {
		if i < n || shown[&r.Conns[i]] {
			kept = append(kept, r.Conns[i])
		}
	}
	removed, r.Conns = len(kept) < len(r.Conns), kept
	return removed
}
