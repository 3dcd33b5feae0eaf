package validity

import (
	"cmp"
	"slices"
	"time"

	"felix/internal/felix/transport"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/latencydemo/internal/trial/recorder"
)

// judgeNetwork warns about connections that misbehaved, and about a link that could not keep up with the load.
func (j *judgement) judgeNetwork(r *runrecord.Record) {
	brokerDiagnosed := slices.ContainsFunc(j.ConnEnds, func(e *recorder.ConnEnd) bool { return e.Record.Held != nil && e.Final.Role == "broker" })
	if j.Diagnose && j.External != nil && !brokerDiagnosed {
		j.Warn(finding.CodeUnobserved, "--diagnose shows only what held the publishers back: "+
			"for the broker, start it with brokerd --set diagnose=true and add --broker-admin URL")
	}
	j.compareWithKernel(r.UDP)
	for _, e := range j.BusiestEnds {
		j.warnAboutConn(e)
	}
	if r.Link == nil {
		return
	}
	j.warnIfLinkLate("the broker", r.Link.Up)
	j.warnIfLinkLate("the clients", r.Link.Down)
	if n := j.LinkUnread; n > 0 {
		j.Warn(finding.CodeSlowLink, "the link could not keep up: the kernel dropped %d datagrams before the link could read them", n)
	}
}

func (j *judgement) judgeSockets() {
	for _, s := range j.Sockets {
		ignored := s.IgnoredSettings
		j.Add(finding.CodeSocketSetting.Warnings(s.Warnings[:ignored]...)...)
		j.Add(finding.CodeSocketBuffer.Warnings(s.Warnings[ignored:]...)...)
	}
}

// warnAboutConn warns if a connection stopped making progress, went silent, or had send errors.
func (j *judgement) warnAboutConn(e *recorder.ConnEnd) {
	id := e.Record.ID
	if e.Final.NoProgress {
		j.Warn(finding.CodeNetwork, "connection %s ended because its full packets did not arrive (MTU black hole?): "+
			"try --transport-set packet_size=1200 --transport-set mtu_discovery=false", id)
	}
	atClient := e.Final.Role != "broker"
	if silent := silence(&e.Timeline); silent >= minSilence && atClient {
		j.Warn(finding.CodeNetwork, "connection %s received nothing for %v, although it sent packets: the broker or the network failed",
			id, silent.Round(100*time.Millisecond))
	}
	for name, n := range e.Record.SendErrors {
		j.Warn(finding.CodeNetwork, "connection %s: %d send calls failed with %s", id, n, name)
	}
}

// minSilence is the shortest silence that causes a warning. A healthy peer acknowledges packets several times faster.
const minSilence = 2 * time.Second

// silence returns the longest period after the warm-up in which a connection is known to have waited in vain for an answer. The
// time in which it had nothing to send is no part of that.
func silence(c *transport.Timeline) (longest time.Duration) {
	const minUnanswered = 3 // packets; a closing connection sends one and gets no answer

	var lastHeard transport.ConnStats // the snapshot in which PacketsReceived last changed
	if c.Marked != nil {
		lastHeard = *c.Marked
	} else if len(c.Samples) > 0 {
		lastHeard = c.Samples[0]
	}
	var waitsSince time.Time // the first snapshot with unanswered packets
	snapshots := append(slices.Clone(c.Samples), c.Final)
	for _, s := range snapshots {
		if s.At.Before(lastHeard.At) {
			continue // sampled during the warm-up
		}
		if s.PacketsReceived != lastHeard.PacketsReceived {
			lastHeard, waitsSince = s, time.Time{}
		} else if s.PacketsSent >= lastHeard.PacketsSent+minUnanswered {
			waitsSince = cmp.Or(waitsSince, s.At)
			longest = max(longest, s.At.Sub(waitsSince))
		}
	}
	return longest
}

// compareWithKernel warns if packets that QUIC counts as sent never left this machine. They can
// vanish at two steps:
//
//   - The kernel does not accept them, and quic-go ignores the socket error.
//   - The kernel accepts them, and then drops them.
//
// udp holds the kernel's counters and may be nil.
func (j *judgement) compareWithKernel(udp *runrecord.UDP) {
	var conns int64
	for _, e := range j.ConnEnds {
		c := &e.Record
		if !e.CountedHere() {
			continue
		}
		conns++
		notAccepted := c.PacketsSent - *c.DatagramsSent
		if notAccepted > toleratedShortfall(c.PacketsSent, 1) {
			j.Warn(finding.CodeNetwork, "connection %s: QUIC sent %d packets, but the kernel accepted only %d of them",
				c.ID, c.PacketsSent, *c.DatagramsSent)
		}
	}
	if udp == nil || conns == 0 {
		return
	}
	sendCalls := *udp.SendCalls
	dropped := sendCalls - udp.OutDatagrams // the kernel counts each call as one datagram
	if dropped > toleratedShortfall(sendCalls, conns) {
		j.Warn(finding.CodeNetwork, "the kernel accepted %d send calls, but sent only %d datagrams: "+
			"the queue of the network interface was full", sendCalls, udp.OutDatagrams)
	}
}

// toleratedShortfall returns how many of the packets that conns connections sent may be missing
// from the kernel's counts. A few are normal: path MTU discovery tries packets that the kernel
// refuses, and the last acknowledgements are sent after the kernel's counters were read.
func toleratedShortfall(sent, conns int64) int64 {
	const perConn = 32
	onePercent := sent / 100
	return conns*perConn + onePercent
}

// warnIfLinkLate warns if a busy machine made the link send datagrams much later than it should.
func (j *judgement) warnIfLinkLate(receiver string, d runrecord.LinkDirection) {
	const (
		minTolerance   = 500 * time.Microsecond
		toleratedShare = 0.1 // of the one-way delay
	)
	oneWayDelay := j.Case.Link.RTT / 2
	tolerance := max(minTolerance, time.Duration(toleratedShare*float64(oneWayDelay)))
	if late := time.Duration(optional.OrZero(d.LateNs)); late > tolerance {
		j.Warn(finding.CodeSlowLink, "the link could not keep up: "+
			"on average it sent datagrams to %s %v too late, so delays are longer than --link says",
			receiver, late.Round(10*time.Microsecond))
	}
}
