package transport

import (
	"errors"
	"fmt"
	"time"

	"github.com/quic-go/quic-go"
)

// watchdog detects that full packets do not arrive although the peer is alive. quic-go never
// reduces the packet size again. Small packets would keep such a connection open for ever, while
// its streams make no progress.
//
// quic-go does not report which packets were acked. So the watchdog looks for one of two signs
// during the whole timeout:
//   - No ack arrived at all, although full packets were sent and the peer has sent something after
//     them. An ack would have changed the measured round trip time.
//   - Acks arrived, but three quarters of all bytes sent were lost, in full packets. The acks were
//     for small packets.
//
// If the path carries no packets at all, the peer is not heard either. Then the idle timeout closes
// the connection.
type watchdog struct {
	timeout time.Duration
	samples []watchSample // those of the latest timeout, oldest first
	signs   int           // samples in a row that showed a sign

	lastAck watchSample // the sample that noticed the latest ack, or the first sample
	heard   bool        // since lastAck, the peer has sent something after full packets
}

// watchSample is the state of the connection at one moment, with counts since it began.
type watchSample struct {
	at                     time.Time
	rtt                    [3]time.Duration // latest, smoothed, deviation; every ack changes them
	packets, bytes         uint64           // sent
	lostPackets, lostBytes uint64
	received               uint64 // packets
}

const (
	samplesPerTimeout = 10

	minUnanswered = 3  // fewer full packets without an ack are no sign
	minLost       = 16 // fewer lost packets are no sign
)

func newWatchdog(timeout time.Duration) *watchdog { return &watchdog{timeout: timeout} }

// interval returns the time between two samples.
func (w *watchdog) interval() time.Duration {
	return max(w.timeout/samplesPerTimeout, time.Millisecond)
}

// addSample takes the next sample and reports whether the connection makes no progress. Two samples
// in a row must show a sign. Otherwise a peer that was paused could be misjudged: its data may
// arrive before its ack.
func (w *watchdog) addSample(s watchSample) (stuck bool) {
	if acked := s.rtt != w.lastAck.rtt; acked || len(w.samples) == 0 {
		w.lastAck, w.heard = s, false
	} else {
		previous := w.samples[len(w.samples)-1]
		if previous.minFullSince(w.lastAck) >= minUnanswered && s.received > previous.received {
			w.heard = true
		}
	}
	w.samples = append(w.samples, s)
	if len(w.samples) > samplesPerTimeout+1 {
		w.samples = w.samples[1:]
	}
	if w.unanswered(s) || w.lossy(s) {
		w.signs++
	} else {
		w.signs = 0
	}
	return w.signs >= 2
}

// unanswered looks for the first sign: no ack.
func (w *watchdog) unanswered(s watchSample) bool {
	return w.heard && s.at.Sub(w.lastAck.at) >= w.timeout
}

// lossy looks for the second sign: most bytes were lost, in full packets.
func (w *watchdog) lossy(s watchSample) bool {
	if len(w.samples) <= samplesPerTimeout {
		return false // the samples do not cover the whole timeout yet
	}
	first := w.samples[0]
	// quic-go's counts of losses can decrease, when a packet arrives that was taken for lost.
	if s.lostPackets < first.lostPackets+minLost || s.lostBytes < first.lostBytes {
		return false
	}
	sent, lost := s.bytes-first.bytes, s.lostBytes-first.lostBytes
	meanLostSize := lost / (s.lostPackets - first.lostPackets)
	mostLostWereFull := meanLostSize > minPacketSize*9/10 // a full packet has at least minPacketSize
	return 4*lost >= 3*sent && mostLostWereFull
}

// minFullSince returns how many full packets were sent since the earlier sample, at least. It takes
// the others for packets that contain only an ack.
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

// watched reports whether connections on the socket need a watchdog. Those that send only packets
// of the smallest size do not.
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

// IsNoProgress reports whether a connection ended because its full packets did not arrive for
// Config.ProgressTimeout. Either end may have noticed it. To connect over a path that carries only
// small packets, dial again with PacketSize 1200 and DisableMTUDiscovery.
func IsNoProgress(err error) bool {
	var app *quic.ApplicationError
	return errors.As(err, &app) && app.ErrorCode == CodeNoProgress
}
