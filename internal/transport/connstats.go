package transport

import (
	"context"
	"maps"
	"time"
)

// Stats returns a snapshot of the connection's statistics, combining quic-go's counters with the UDP
// socket's. It may be called at any time, even after the connection has ended. Locks are held only long
// enough to copy counters.
func (c *Conn) Stats() ConnStats {
	quicStats := c.ConnectionStats()
	s := ConnStats{
		At:              time.Now(),
		ID:              c.id,
		Pair:            c.pair,
		Role:            c.cfg.Role,
		Local:           c.LocalAddr().String(),
		Remote:          c.RemoteAddr().String(),
		CwndBytes:       int64(quicStats.CongestionWindow),
		RTTMin:          quicStats.MinRTT,
		RTTSmoothed:     quicStats.SmoothedRTT,
		RTTLatest:       quicStats.LatestRTT,
		PacketsSent:     quicStats.PacketsSent,
		PacketsReceived: quicStats.PacketsReceived,
		PacketsLost:     quicStats.PacketsLost,
		BytesSent:       quicStats.BytesSent,
		BytesReceived:   quicStats.BytesReceived,
		BytesLost:       quicStats.BytesLost,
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

// addSocketStats copies the socket's counters into s. The socket counts per remote address, not per
// connection. If the counters cannot be attributed to this connection alone, addSocketStats omits them
// and records the reason in s.Unavailable.
func (c *Conn) addSocketStats(s *ConnStats) {
	unavailableReason := c.sock.udp.peers.whyInexact(c.peer)
	if unavailableReason == "" && addrPort(c.RemoteAddr()) != c.remote {
		unavailableReason = "the peer moved to another address"
	}
	if unavailableReason != "" {
		s.Unavailable = missingSocketStats(unavailableReason)
		// Connections between the same two addresses share a network path, so the packet size is still
		// valid.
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
	if receiveCounted { // false on systems where reads bypass the counters
		s.DatagramsReceived = new(c.peer.received.Load())
		s.BytesHandedOver = new(c.peer.receivedBytes.Load())
	}
	if mtu := c.peer.mtu(); mtu > 0 {
		s.MTUBytes = &mtu
	} else {
		reasons := map[string]string{"mtu_bytes": "no full packet was sent yet"}
		maps.Copy(reasons, s.Unavailable) // the original map is shared by all connections on the socket
		s.Unavailable = reasons
	}
}
