package transport

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quic-go/quic-go"
)

// A watchdog detects an MTU black hole: a network path that still carries small packets but has started
// to drop full-size ones. quic-go never reduces its packet size, so small packets would keep such a
// connection open for ever while its streams make no progress.
//
// quic-go does not report which packets were acked. The watchdog therefore samples the connection's
// counters and looks for either of two symptoms over the whole timeout:
//   - Unanswered: no ack arrived, although full packets were sent and the peer has sent something
//     since. Acks are detected by their effect on the measured round-trip time.
//   - Lossy: acks arrived, but at least three quarters of the bytes sent were lost, mostly in full
//     packets. The acks were for small packets.
//
// A path that carries no packets at all is left to the idle timeout. When it comes back, both symptoms show
// for a while, so each needs evidence from the time after that.
type watchdog struct {
	timeout    time.Duration
	samples    []watchSample // sliding window that covers at least one timeout, oldest first
	badSamples int           // number of consecutive samples that showed a symptom

	lastAck   watchSample // the sample that detected the latest ack, or the first sample
	heardAt   time.Time   // when the peer was first heard after full packets, since lastAck; zero if it was not
	retried   bool        // something that the peer must ack was sent after heardAt
	lossyAcks int         // number of consecutive samples with an ack that also found new losses
}

// A watchSample is a snapshot of a connection's round-trip times and cumulative counters.
type watchSample struct {
	at              time.Time
	rtt             rttEstimates
	sentPackets     uint64
	sentBytes       uint64
	lostPackets     uint64
	lostBytes       uint64
	receivedPackets uint64
}

// rttEstimates holds quic-go's measurements of the round-trip time. Every ack changes them.
type rttEstimates struct {
	latest, smoothed, deviation time.Duration
}

const (
	samplesPerTimeout = 10
	windowSamples     = samplesPerTimeout + 1 // a sample at each end of the timeout

	// quietFactor is how much less often a quiet connection is sampled. With thousands of them, the samples would otherwise
	// wake more goroutines than the messages do.
	quietFactor = 4

	minUnanswered = 3  // unacked full packets needed to call a connection unanswered
	minLost       = 16 // lost packets needed to call a connection lossy

	// minLossyAcks is how often in a row acks must reveal losses. The losses of a cut are revealed at once, which is in
	// one sample or two.
	minLossyAcks = 3

	// minBadSamples is the number of consecutive samples that must show a symptom. One sample could
	// misjudge a peer that was paused, because its data may arrive before its ack.
	minBadSamples = 2
)

func newWatchdog(timeout time.Duration) *watchdog {
	return &watchdog{timeout: timeout, samples: make([]watchSample, 0, windowSamples)}
}

// interval returns the time until the next sample.
func (w *watchdog) interval() time.Duration {
	interval := max(w.timeout/samplesPerTimeout, time.Millisecond)
	if w.quiet() {
		return quietFactor * interval
	}
	return interval
}

// untilNextSample shortens the interval of a quiet connection a little, so that many of them share one wake-up of the process.
func (w *watchdog) untilNextSample(now time.Time) time.Duration {
	const wakeupsPerInterval = 16
	interval := w.interval()
	if !w.quiet() {
		return interval
	}
	return now.Add(interval).Truncate(interval / wakeupsPerInterval).Sub(now)
}

// quiet reports whether the connection has lost nothing and sent next to no full packets for at least the timeout.
func (w *watchdog) quiet() bool {
	if len(w.samples) < windowSamples {
		return false
	}
	first, last := w.samples[0], w.samples[windowSamples-1]
	return last.lostPackets == first.lostPackets && max(last.minFullSince(first), last.minFullSince(w.lastAck)) < minUnanswered
}

// addSample records the next sample and reports whether the connection is stuck.
func (w *watchdog) addSample(s watchSample) (stuck bool) {
	w.trackAcks(s)
	if len(w.samples) == windowSamples {
		w.samples = slices.Delete(w.samples, 0, 1)
	}
	w.samples = append(w.samples, s)
	if w.unanswered(s) || w.lossy(s) {
		w.badSamples++
	} else {
		w.badSamples = 0
	}
	return w.badSamples >= minBadSamples
}

// trackAcks updates w.lastAck and what has happened since. It must be called before s is added to w.samples.
func (w *watchdog) trackAcks(s watchSample) {
	acked := s.rtt != w.lastAck.rtt
	if acked || len(w.samples) == 0 {
		if s.lostPackets > w.lastAck.lostPackets {
			w.lossyAcks++
		} else {
			w.lossyAcks = 0
		}
		w.lastAck, w.heardAt, w.retried = s, time.Time{}, false
		return
	}
	previous := w.samples[len(w.samples)-1]
	if !w.heardAt.IsZero() {
		w.retried = w.retried || s.bytesBeyondAcks(previous) > 0
		return
	}
	if s.minFullSince(w.lastAck) <= 0 { // the time in which no full packet waits for an ack does not count
		w.lastAck.at = s.at
	}
	ackWasDue := previous.minFullSince(w.lastAck) >= minUnanswered
	heardFromPeer := s.receivedPackets > previous.receivedPackets
	if ackWasDue && heardFromPeer {
		w.heardAt = s.at
	}
}

// unanswered reports whether a live peer has acked nothing for the whole timeout, not even what was sent after it
// was heard.
//
// quic-go doubles the pause between its probes, so after a silence the next one can take as long again. Many acks of
// our own hide a probe from bytesBeyondAcks, so it also counts as sent when it is overdue.
func (w *watchdog) unanswered(s watchSample) bool {
	if w.heardAt.IsZero() || s.at.Sub(w.lastAck.at) < w.timeout {
		return false
	}
	silence := w.heardAt.Sub(w.lastAck.at) + w.timeout/2 // the ack may be older than its sample
	return w.retried || s.at.Sub(w.heardAt) >= silence
}

// lossy reports whether most bytes sent during the timeout were lost, in full packets.
func (w *watchdog) lossy(s watchSample) bool {
	if len(w.samples) < windowSamples {
		return false // the samples do not cover the whole timeout yet
	}
	if w.lossyAcks < minLossyAcks {
		return false
	}
	first := w.samples[0]
	// Compare before subtracting: quic-go's loss counters decrease when a packet that was declared
	// lost arrives after all.
	if s.lostPackets < first.lostPackets+minLost || s.lostBytes < first.lostBytes {
		return false
	}
	sentBytes := s.sentBytes - first.sentBytes
	lostBytes := s.lostBytes - first.lostBytes
	lostPackets := s.lostPackets - first.lostPackets

	const nearlyFull = minPacketSize * 9 / 10 // a full packet has at least minPacketSize bytes
	mostLostWereFull := lostBytes/lostPackets > nearlyFull
	threeQuartersLost := 4*lostBytes >= 3*sentBytes
	return threeQuartersLost && mostLostWereFull
}

// minFullSince returns a lower bound on the number of full packets sent since the earlier sample,
// assuming that all other packets contain only an ack.
//
// For example, 10 packets with 6,200 bytes are 3,640 bytes more than 10 acks could have. A full packet
// has at most 1,196 bytes more than the largest ack, so at least 3 of the 10 were full.
func (s watchSample) minFullSince(earlier watchSample) int {
	const maxExtraPerFull = maxPacketSize - maxAckSize
	return s.bytesBeyondAcks(earlier) / maxExtraPerFull
}

const maxAckSize = 256 // usually an ack has a few dozen bytes, after losses more

// bytesBeyondAcks returns how many more bytes were sent since the earlier sample than as many acks could have.
func (s watchSample) bytesBeyondAcks(earlier watchSample) int {
	bytes := int(s.sentBytes - earlier.sentBytes)
	packets := int(s.sentPackets - earlier.sentPackets)
	return bytes - maxAckSize*packets
}

// A Conn's watchdog detects that full-size packets no longer reach the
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
