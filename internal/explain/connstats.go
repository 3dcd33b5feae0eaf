package explain

import (
	"felix/internal/optional"
	"felix/internal/runrecord"
)

// direction aggregates the statistics of the QUIC connections that carry messages one way: from the
// publishers to the broker, or from the broker to the subscribers.
//
// Unknown values are NaN. A total is therefore unknown if any connection lacks the value.
type direction struct {
	name string // toBroker or toSubscribers

	// Totals over the sending ends of all connections.
	bytes          float64
	packets        float64
	datagrams      float64
	sendCalls      float64
	sendCallsNs    float64 // time spent in send calls
	lostInKernel   float64 // packets dropped by the receiver's kernel
	lostInOwnQueue float64 // packets dropped from the receiver's own queue
	lostOnPath     float64 // packets lost in the network
	congestions    float64 // congestion events
	queued         float64 // average bytes waiting on the way to the receiver

	// Values that cannot be summed are taken from the connection that sent the most bytes.
	busiestBytes float64 // bytes sent by that connection
	writeNs      float64 // time blocked in writes
	mtu          float64 // in bytes
	cwnd         float64 // congestion window, in bytes
	rttNs        float64 // round-trip time
}

// Values of runrecord.Conn.Role, which says whose end of a connection the statistics describe.
const (
	publisherEnd  = "publisher"
	brokerEnd     = "broker"
	subscriberEnd = "subscriber"
)

// directions aggregates the connections of one benchmark run by direction. It omits a direction
// that sent no packets.
func directions(r *runrecord.Record) []direction {
	roleByID := map[string]string{}
	for i := range r.Conns {
		roleByID[r.Conns[i].ID] = r.Conns[i].Role
	}

	up := direction{name: toBroker}
	down := direction{name: toSubscribers}
	for i := range r.Conns {
		conn := &r.Conns[i]
		peerIsSubscriber := conn.Peer != nil && roleByID[*conn.Peer] == subscriberEnd
		switch {
		case conn.Role == publisherEnd:
			up.add(conn)
		case conn.Role == brokerEnd && peerIsSubscriber:
			down.add(conn)
		}
	}

	var used []direction
	for _, d := range []direction{up, down} {
		if d.packets > 0 {
			used = append(used, d)
		}
	}
	return used
}

// add includes the statistics of c, the sending end of a connection.
func (d *direction) add(c *runrecord.Conn) {
	d.bytes += float64(c.BytesSent)
	d.packets += float64(c.PacketsSent)
	d.datagrams += optional.OrNaN(c.DatagramsSent)
	d.sendCalls += optional.OrNaN(c.SendCalls)
	d.sendCallsNs += optional.OrNaN(c.SendCallsNs)
	d.congestions += optional.OrNaN(c.CongestionEvents)
	d.queued += optional.OrNaN(c.StandingQueueBytes)

	var lost runrecord.LostBy // all counts unknown
	if c.LostBy != nil {
		lost = *c.LostBy
	}
	d.lostInKernel += optional.OrNaN(lost.Kernel)
	d.lostInOwnQueue += optional.OrNaN(lost.OwnQueue)
	d.lostOnPath += optional.OrNaN(lost.Path)

	if float64(c.BytesSent) > d.busiestBytes {
		d.setBusiest(c)
	}
}

// setBusiest takes the values that cannot be summed from c.
func (d *direction) setBusiest(c *runrecord.Conn) {
	d.busiestBytes = float64(c.BytesSent)
	d.writeNs = optional.OrNaN(c.WriteBlockedNs)
	d.mtu = optional.OrNaN(c.MTUBytes)
	if c.CwndMeanBytes != nil && c.RTTMeanNs != nil {
		d.cwnd = float64(*c.CwndMeanBytes)
		d.rttNs = float64(*c.RTTMeanNs)
	} else { // older records have no averages, only the final values
		d.cwnd = float64(c.CwndBytes)
		d.rttNs = float64(c.RTTSmoothedNs)
	}
}
