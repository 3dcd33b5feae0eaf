package explain

import (
	"cmp"
	"slices"

	"felix/internal/optional"
	"felix/internal/runrecord"
)

// direction aggregates the statistics of the QUIC connections that carry messages one way: from the publishers to the
// broker, or from the broker to the subscribers. Unknown values are NaN.
type direction struct {
	name string // toBroker or toSubscribers

	// Totals over the sending ends of all connections.
	bytes, packets, datagrams float64
	sendCalls, sendCallsNs    float64 // number of send calls, and the time spent in them
	lostInKernel              float64 // packets dropped by the receiver's kernel
	lostInOwnQueue            float64 // packets dropped from the receiver's own queue
	lostOnPath                float64 // packets lost in the network
	congestions               float64 // congestion events
	queued                    float64 // average bytes waiting on the way to the receiver

	// Values that cannot be summed are taken from the connection that sent the most bytes.
	busiestBytes float64 // bytes sent by that connection
	writeNs      float64 // time blocked in writes
	mtu, cwnd    float64 // MTU and congestion window, in bytes
	rttNs        float64 // round-trip time
}

// directions aggregates the connections of one benchmark run by direction. It omits a direction that sent no packets.
func directions(r *runrecord.Record) []direction {
	up, down := direction{name: toBroker}, direction{name: toSubscribers}
	roles := map[string]string{} // connection ID -> "publisher", "broker" or "subscriber"
	for i := range r.Conns {
		roles[r.Conns[i].ID] = r.Conns[i].Role
	}
	for i := range r.Conns {
		switch c := &r.Conns[i]; {
		case c.Role == "publisher":
			up.add(c)
		case c.Role == "broker" && c.Peer != nil && roles[*c.Peer] == "subscriber":
			down.add(c)
		}
	}
	return slices.DeleteFunc([]direction{up, down}, func(d direction) bool { return d.packets <= 0 })
}

// add includes the statistics of c, the sending end of a connection.
func (d *direction) add(c *runrecord.Conn) {
	d.bytes += float64(c.BytesSent)
	d.packets += float64(c.PacketsSent)
	d.datagrams += optional.OrNaN(c.DatagramsSent)
	d.sendCalls += optional.OrNaN(c.SendCalls)
	lost := cmp.Or(c.LostBy, &runrecord.LostBy{})
	d.lostInKernel += optional.OrNaN(lost.Kernel)
	d.lostInOwnQueue += optional.OrNaN(lost.OwnQueue)
	d.lostOnPath += optional.OrNaN(lost.Path)
	d.congestions += optional.OrNaN(c.CongestionEvents)
	d.sendCallsNs += optional.OrNaN(c.SendCallsNs)
	d.queued += optional.OrNaN(c.StandingQueueBytes)
	if sent := float64(c.BytesSent); sent > d.busiestBytes {
		d.busiestBytes, d.mtu, d.writeNs = sent, optional.OrNaN(c.MTUBytes), optional.OrNaN(c.WriteBlockedNs)
		d.cwnd, d.rttNs = float64(c.CwndBytes), float64(c.RTTSmoothedNs)
		if c.CwndMeanBytes != nil && c.RTTMeanNs != nil { // prefer averages; older records have only the final values
			d.cwnd, d.rttNs = optional.OrNaN(c.CwndMeanBytes), optional.OrNaN(c.RTTMeanNs)
		}
	}
}
