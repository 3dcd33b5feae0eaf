package explain

import (
	"cmp"
	"slices"

	"felix/internal/optional"
	"felix/internal/runrecord"
)

// direction sums up the connections that carry the messages in one direction. Figures that cannot be added are those of the
// busiest connection. Unknown figures are NaN.
type direction struct {
	name                                     string
	bytes, packets, datagrams, sendCalls     float64
	lostInKernel, lostInOwnQueue, lostOnPath float64 // packets
	congestions, sendCallsNs, queued         float64

	busiest                   float64 // bytes that the busiest connection sent; the figures below are its own
	writeNs, mtu, cwnd, rttNs float64
}

// directions returns the way from the publishers to the broker, and that from the broker to the subscribers. It leaves out
// a direction without packets.
func directions(r *runrecord.Record) []direction {
	up, down := direction{name: toBroker}, direction{name: toSubscribers}
	roles := map[string]string{} // by connection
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
	if sent := float64(c.BytesSent); sent > d.busiest {
		d.busiest, d.mtu, d.writeNs = sent, optional.OrNaN(c.MTUBytes), optional.OrNaN(c.WriteBlockedNs)
		d.cwnd, d.rttNs = float64(c.CwndBytes), float64(c.RTTSmoothedNs)
		if c.CwndMeanBytes != nil && c.RTTMeanNs != nil { // older records have only the values at the end
			d.cwnd, d.rttNs = optional.OrNaN(c.CwndMeanBytes), optional.OrNaN(c.RTTMeanNs)
		}
	}
}
