package transport

import (
	"context"
	"maps"
	"time"
)

// mtuStatName is the key under which ConnStats.Unavailable explains a missing MTUBytes.
const mtuStatName = "mtu_bytes"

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
		Held:            c.diagnosis.result(),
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

// addSocketStats adds the socket's counters to s, or records in s.Unavailable why they are missing.
// The socket counts per remote address, so its counters do not always describe this connection alone.
func (c *Conn) addSocketStats(s *ConnStats) {
	if reason := c.whySocketStatsInexact(); reason != "" {
		c.omitSocketStats(s, reason)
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
		return
	}
	// All connections on the socket share the map in s.Unavailable, so add the reason to a copy.
	reasons := map[string]string{mtuStatName: "no full packet was sent yet"}
	maps.Copy(reasons, s.Unavailable)
	s.Unavailable = reasons
}

// whySocketStatsInexact returns the reason why the socket's counters cannot be attributed to this
// connection, or "" if they can.
func (c *Conn) whySocketStatsInexact() string {
	if reason := c.sock.udp.peers.whyInexact(c.peer); reason != "" {
		return reason
	}
	if addrPort(c.RemoteAddr()) != c.remote {
		return "the peer moved to another address"
	}
	return ""
}

// omitSocketStats marks the socket's counters as unavailable. It keeps the packet size if several
// connections were counted together: they share a network path, so the size is valid for each.
func (c *Conn) omitSocketStats(s *ConnStats, reason string) {
	s.Unavailable = missingSocketStats(reason)
	mtu := c.peer.mtu()
	if mtu > 0 && c.sock.udp.peers.isMixed(c.peer) {
		s.MTUBytes = &mtu
		delete(s.Unavailable, mtuStatName)
	}
}
