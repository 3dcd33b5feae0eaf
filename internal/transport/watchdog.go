package transport

import (
	"errors"
	"fmt"
	"time"

	"github.com/quic-go/quic-go"
)

// A watchdog detects an MTU black hole: a network path that still carries small packets but has started
// to drop full-size ones. quic-go never reduces its packet size, so small packets would keep such a
// connection open for ever while its streams make no progress.
//
// quic-go does not report which packets were acked. The watchdog therefore samples the connection's
// counters and looks for either of two symptoms over the whole timeout:
//   - No ack arrived, although full packets were sent and the peer has sent something since. Acks are
//     detected by their effect on the measured round-trip time.
//   - Acks arrived, but at least three quarters of the bytes sent were lost, mostly in full packets.
//     The acks were for small packets.
//
// A path that carries no packets at all is left to the idle timeout.
type watchdog struct {
	timeout    time.Duration
	samples    []watchSample // sliding window that covers one timeout, oldest first
	badSamples int           // number of consecutive samples that showed a symptom

	lastAck   watchSample // the sample that detected the latest ack, or the first sample
	peerAlive bool        // since lastAck, the peer has sent something after full packets
}

// A watchSample is a snapshot of a connection's round-trip times and cumulative counters.
type watchSample struct {
	at                     time.Time
	rtt                    [3]time.Duration // latest, smoothed, deviation; every ack changes them
	packets, bytes         uint64           // sent
	lostPackets, lostBytes uint64
	received               uint64 // packets
}

const (
	samplesPerTimeout = 10

	minUnanswered = 3  // minimum number of unacked full packets for the first symptom
	minLost       = 16 // minimum number of lost packets for the second symptom

	// minBadSamples is the number of consecutive samples that must show a symptom. One sample could
	// misjudge a peer that was paused, because its data may arrive before its ack.
	minBadSamples = 2
)

func newWatchdog(timeout time.Duration) *watchdog { return &watchdog{timeout: timeout} }

// interval returns the time between two samples.
func (w *watchdog) interval() time.Duration {
	return max(w.timeout/samplesPerTimeout, time.Millisecond)
}

// addSample records the next sample and reports whether the connection is stuck.
func (w *watchdog) addSample(s watchSample) (stuck bool) {
	if acked := s.rtt != w.lastAck.rtt; acked || len(w.samples) == 0 {
		w.lastAck, w.peerAlive = s, false
	} else {
		previous := w.samples[len(w.samples)-1]
		if previous.minFullSince(w.lastAck) >= minUnanswered && s.received > previous.received {
			w.peerAlive = true
		}
	}
	w.samples = append(w.samples, s)
	if len(w.samples) > samplesPerTimeout+1 {
		w.samples = w.samples[1:]
	}
	if w.unanswered(s) || w.lossy(s) {
		w.badSamples++
	} else {
		w.badSamples = 0
	}
	return w.badSamples >= minBadSamples
}

// unanswered reports the first symptom: a live peer has acked nothing for the whole timeout.
func (w *watchdog) unanswered(s watchSample) bool {
	return w.peerAlive && s.at.Sub(w.lastAck.at) >= w.timeout
}

// lossy reports the second symptom: most bytes sent during the timeout were lost, in full packets.
func (w *watchdog) lossy(s watchSample) bool {
	if len(w.samples) <= samplesPerTimeout {
		return false // the samples do not cover the whole timeout yet
	}
	first := w.samples[0]
	// quic-go's loss counters decrease when a packet that was declared lost arrives after all.
	if s.lostPackets < first.lostPackets+minLost || s.lostBytes < first.lostBytes {
		return false
	}
	sent, lost := s.bytes-first.bytes, s.lostBytes-first.lostBytes
	meanLostSize := lost / (s.lostPackets - first.lostPackets)
	mostLostWereFull := meanLostSize > minPacketSize*9/10 // a full packet has at least minPacketSize
	threeQuartersLost := 4*lost >= 3*sent
	return threeQuartersLost && mostLostWereFull
}

// minFullSince returns a lower bound on the number of full packets sent since the earlier sample. It
// assumes that all other packets contain only an ack.
func (s watchSample) minFullSince(earlier watchSample) int {
	const maxAckSize = 256 // usually an ack has a few dozen bytes, after losses more
	bytes, packets := int(s.bytes-earlier.bytes), int(s.packets-earlier.packets)
	// bytes <= full*maxPacketSize + (packets-full)*maxAckSize, solved for full
	return (bytes - maxAckSize*packets) / (maxPacketSize - maxAckSize)
}

func (c *Conn) newWatchSample() watchSample {
	q := c.ConnectionStats()
	return watchSample{
		at: time.Now(), rtt: [3]time.Duration{q.LatestRTT, q.SmoothedRTT, q.MeanDeviation},
		packets: q.PacketsSent, bytes: q.BytesSent, received: q.PacketsReceived,
		lostPackets: q.PacketsLost, lostBytes: q.BytesLost,
	}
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

// IsNoProgress reports whether err means that either endpoint closed the connection because its full
// packets were not arriving for Config.ProgressTimeout. To connect over a path that carries only small
// packets, dial again with PacketSize 1200 and DisableMTUDiscovery.
func IsNoProgress(err error) bool {
	var app *quic.ApplicationError
	return errors.As(err, &app) && app.ErrorCode == CodeNoProgress
}
