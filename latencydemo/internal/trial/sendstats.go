package trial

import (
	"math"

	"felix/internal/runrecord"
)

// This file records the sending statistics of each end of a QUIC connection, which show what
// limited the sender. The counters in connEnd.Final include the warm-up, so the snapshot from the
// end of the warm-up (connEnd.atMark) is subtracted.

// recordSending records e's time in send calls, its mean round-trip time and congestion window, and
// the bytes queued on the path. Unknown values stay null: all of them if the socket has no
// counters, and the means if nothing was sent. measuredNs is the length of the measurement.
func recordSending(e *connEnd, measuredNs int64) {
	if e.Final.Sending == nil {
		return
	}
	sent := *e.Final.Sending
	if warmup := e.atMark().Sending; warmup != nil {
		sent.Sub(*warmup)
	}
	e.record.SendCallsNs = new(int64(sent.CallsNs))
	e.record.CongestionEvents = new(int64(sent.CongestionEvents))
	if sent.Bytes == 0 {
		return
	}

	// Both sums are weighted by the bytes sent, so dividing by the bytes gives the means.
	sentBytes := float64(sent.Bytes)
	meanRTTNs := int64(sent.RTTSum / sentBytes)
	meanCwndBytes := int64(sent.CwndSum / sentBytes)
	e.record.RTTMeanNs = &meanRTTNs
	e.record.CwndMeanBytes = &meanCwndBytes

	if measuredNs > 0 {
		// Little's law: queued bytes = rate * waiting time. Any round-trip time above the minimum
		// is waiting time. For example, 100 MB/s at 2 ms above the minimum means 200 kB queued.
		waitNs := max(0, float64(meanRTTNs)-float64(e.record.RTTMinNs))
		bytesPerNs := sentBytes / float64(measuredNs)
		queuedBytes := int64(math.Round(bytesPerNs * waitNs))
		e.record.StandingQueueBytes = &queuedBytes
	}
}

// heldRecord returns the time that e was kept from sending, by cause. It returns nil unless the diagnose setting was on.
func heldRecord(e *connEnd) *runrecord.Held {
	if e.Final.Held == nil {
		return nil
	}
	h := *e.Final.Held
	if warmup := e.atMark().Held; warmup != nil {
		h = h.Since(*warmup)
	}
	return &runrecord.Held{
		NothingToSendNs:   int64(h.NothingToSend),
		CongestionNs:      int64(h.Congestion),
		ConnCreditNs:      int64(h.ConnCredit),
		StreamCreditNs:    int64(h.StreamCredit),
		SocketNs:          int64(h.Socket),
		WorkingNs:         int64(h.Working),
		DataBlocked:       int64(h.DataBlocked),
		StreamDataBlocked: int64(h.StreamDataBlocked),
		Timeouts:          int64(h.Timeouts),
	}
}

// judgeDiagnosis lists diagnosis in r.Perturbed if any connection used it, because diagnosis slows
// the trial. It warns if --diagnose had no effect on an external broker, which has its own settings.
func (j *judgement) judgeDiagnosis(r *runrecord.Record, ends []*connEnd) {
	diagnosed, brokerDiagnosed := false, false
	for _, e := range ends {
		if e.record.Held != nil {
			diagnosed = true
			if e.Final.Role == "broker" {
				brokerDiagnosed = true
			}
		}
	}
	if diagnosed {
		r.Perturbed = append(r.Perturbed, "diagnose")
	}
	if j.Diagnose && j.External != nil && !brokerDiagnosed {
		j.warn("--diagnose shows only what held the publishers back: " +
			"for the broker, start it with brokerd --set diagnose=true and add --broker-admin URL")
	}
}

// compareWithKernel warns if packets that QUIC counts as sent never left this machine. They can
// vanish at two steps:
//
//   - The kernel does not accept them, and quic-go ignores the socket error.
//   - The kernel accepts them, and then drops them.
//
// udp holds the kernel's counters and may be nil. compareWithKernel also sets udp.SendCalls.
func (j *judgement) compareWithKernel(udp *runrecord.UDP, ends []*connEnd) {
	var sendCalls, conns int64
	for _, e := range ends {
		c := &e.record
		if c.SendCalls == nil || !e.here { // no counters, or the end is on another machine
			continue
		}
		sendCalls += *c.SendCalls
		conns++
		notAccepted := c.PacketsSent - *c.DatagramsSent
		if notAccepted > toleratedShortfall(c.PacketsSent, 1) {
			j.warn("connection %s: QUIC sent %d packets, but the kernel accepted only %d of them",
				c.ID, c.PacketsSent, *c.DatagramsSent)
		}
	}
	if udp == nil || conns == 0 {
		return
	}
	udp.SendCalls = &sendCalls
	dropped := sendCalls - udp.OutDatagrams // the kernel counts each call as one datagram
	if dropped > toleratedShortfall(sendCalls, conns) {
		j.warn("the kernel accepted %d send calls, but sent only %d datagrams: "+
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
