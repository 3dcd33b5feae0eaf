package transport

import (
	"context"
	"maps"
	"time"
)

// Stats returns the current statistics. It may be called at any time, even after the connection has
// ended. It holds no lock for longer than it takes to copy counters.
func (c *Conn) Stats() ConnStats {
	q := c.ConnectionStats()
	s := ConnStats{
		At:              time.Now(),
		ID:              c.id,
		Pair:            c.pair,
		Role:            c.cfg.Role,
		Local:           c.LocalAddr().String(),
		Remote:          c.RemoteAddr().String(),
		CwndBytes:       int64(q.CongestionWindow),
		RTTMin:          q.MinRTT,
		RTTSmoothed:     q.SmoothedRTT,
		RTTLatest:       q.LatestRTT,
		PacketsSent:     q.PacketsSent,
		PacketsReceived: q.PacketsReceived,
		PacketsLost:     q.PacketsLost,
		BytesSent:       q.BytesSent,
		BytesReceived:   q.BytesReceived,
		BytesLost:       q.BytesLost,
		SharedSocket:    c.sock.shared,
		Held:            c.held.result(),
		Unavailable:     c.sock.connUnavailable,
	}
	if reason := context.Cause(c.Context()); reason != nil { // the connection has ended
		s.Closed = true
		s.CloseReason = reason.Error()
		s.NoProgress = IsNoProgress(reason)
	}
	if c.peer != nil {
		c.addSocketStats(&s)
	}
	return s
}

// addSocketStats adds what the socket has counted. The socket counts by remote address. If such
// counts do not belong to this connection alone, it adds the reason why they are missing.
func (c *Conn) addSocketStats(s *ConnStats) {
	why := c.sock.udp.peers.whyInexact(c.peer)
	if why == "" && addrPort(c.RemoteAddr()) != c.remote {
		why = "the peer moved to another address"
	}
	if why != "" {
		s.Unavailable = missingSocketStats(why)
		// Connections between the same addresses have a common path, and so a common packet size.
		if mtu := c.peer.mtu(); mtu > 0 && c.sock.udp.peers.isMixed(c.peer) {
			s.MTUBytes = &mtu
			delete(s.Unavailable, "mtu_bytes")
		}
		return
	}
	s.DatagramsSent = new(c.peer.datagramsSent.Load())
	s.SendCalls = new(c.peer.sendCalls.Load())
	s.SendErrors = c.peer.sendErrors()
	s.Sending = new(c.peer.sending.snapshot())
	if receiveCounted { // not on every system
		s.DatagramsReceived = new(c.peer.received.Load())
		s.BytesHandedOver = new(c.peer.receivedBytes.Load())
	}
	if mtu := c.peer.mtu(); mtu > 0 {
		s.MTUBytes = &mtu
	} else {
		reasons := map[string]string{"mtu_bytes": "no full packet was sent yet"}
		maps.Copy(reasons, s.Unavailable) // a new map, because all connections of the socket share the old one
		s.Unavailable = reasons
	}
}
