package transport

import (
	"errors"
	"fmt"
	"time"

	"github.com/quic-go/quic-go"
)

// This file connects a Conn to its watchdog, which detects that full-size packets no longer reach the
// peer. Such a connection is closed with CodeNoProgress.

// IsNoProgress reports whether err means that either endpoint closed the connection because its full
// packets were not arriving for Config.ProgressTimeout. To connect over a path that carries only small
// packets, dial again with PacketSize 1200 and DisableMTUDiscovery.
func IsNoProgress(err error) bool {
	var app *quic.ApplicationError
	return errors.As(err, &app) && app.ErrorCode == CodeNoProgress
}

// watched reports whether connections on the socket need a watchdog. Connections that never exceed the
// minimum packet size do not.
func (c Config) watched(sock *socket) bool {
	if c.ProgressTimeout < 0 {
		return false // turned off
	}
	if simulated := sock.udp == nil; simulated {
		// On a simulated network, every round trip can take exactly the same time, which looks as if
		// no ack arrived. So only tests that ask for large packets get a watchdog.
		return c.PacketSize > safePacketSize
	}
	return !c.DisableMTUDiscovery || c.PacketSize > minPacketSize
}

// newWatchSample reads the connection's counters for the watchdog.
func (c *Conn) newWatchSample() watchSample {
	stats := c.ConnectionStats()
	return watchSample{
		at: time.Now(),
		rtt: rttEstimates{
			latest:    stats.LatestRTT,
			smoothed:  stats.SmoothedRTT,
			deviation: stats.MeanDeviation,
		},
		sentPackets:     stats.PacketsSent,
		sentBytes:       stats.BytesSent,
		lostPackets:     stats.PacketsLost,
		lostBytes:       stats.BytesLost,
		receivedPackets: stats.PacketsReceived,
	}
}

// closeForNoProgress closes a stuck connection with a message that suggests a workaround.
func (c *Conn) closeForNoProgress() {
	mtu := c.cfg.PacketSize
	if c.peer != nil {
		mtu = max(mtu, c.peer.mtu())
	}
	text := fmt.Sprintf("no progress for %v: the peer answers, but full packets (%d bytes) "+
		"do not seem to reach it (MTU black hole?); "+
		"dial again with packet_size 1200 and mtu_discovery false", c.cfg.ProgressTimeout, mtu)
	c.cfg.Logger.Warn("connection closed: "+text, "conn", c.id, "role", c.cfg.Role)
	_ = c.CloseWithError(CodeNoProgress, text) // an error means that the connection has ended already
}
