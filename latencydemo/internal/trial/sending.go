package trial

import (
	"math"

	"felix/internal/runrecord"
)

// This file records how each end of a QUIC connection sent, and what held it back. The counts in Final include the warm-up.
// Those in Marked were read when it was over, and are subtracted.

// recordSending records the time in send calls, and the bytes that were on the way. What is unknown stays null: everything
// if the socket does not count, and the means if it sent nothing. measuredNs is the length of the measurement.
func recordSending(e *connEnd, measuredNs int64) {
	if e.Final.Sending == nil {
		return
	}
	sent := *e.Final.Sending
	if was := e.atMark().Sending; was != nil {
		sent.Sub(*was)
	}
	callsNs, congestions := int64(sent.CallsNs), int64(sent.CongestionEvents)
	e.record.SendCallsNs, e.record.CongestionEvents = &callsNs, &congestions
	if sent.Bytes == 0 {
		return
	}
	rtt, cwnd := int64(sent.RTTSum/float64(sent.Bytes)), int64(sent.CwndSum/float64(sent.Bytes)) // means over all bytes
	e.record.RTTMeanNs, e.record.CwndMeanBytes = &rtt, &cwnd
	if measuredNs > 0 {
		// Little's law: the bytes in a queue are the rate times the wait. A round trip beyond the shortest one is waiting.
		waitNs := max(0, float64(rtt)-float64(e.record.RTTMinNs))
		bytesPerNs := float64(sent.Bytes) / float64(measuredNs)
		e.record.StandingQueueBytes = new(int64(math.Round(bytesPerNs * waitNs)))
	}
}

// heldRecord returns what held this end back from sending, or nil if it was not diagnosed.
func heldRecord(e *connEnd) *runrecord.Held {
	if e.Final.Held == nil {
		return nil
	}
	h := *e.Final.Held
	if was := e.atMark().Held; was != nil {
		h = h.Since(*was)
	}
	return &runrecord.Held{
		NothingToSendNs: int64(h.NothingToSend), CongestionNs: int64(h.Congestion), ConnCreditNs: int64(h.ConnCredit),
		StreamCreditNs: int64(h.StreamCredit), SocketNs: int64(h.Socket), WorkingNs: int64(h.Working),
		DataBlocked: int64(h.DataBlocked), StreamDataBlocked: int64(h.StreamDataBlocked), Timeouts: int64(h.Timeouts),
	}
}

// judgeDiagnosis marks the run as perturbed if a connection was diagnosed, because that costs time. It warns if --diagnose
// had no effect on an external broker, which has its own settings.
func (t *trial) judgeDiagnosis(r *runrecord.Record, ends []*connEnd) {
	diagnosed, brokerDiagnosed := false, false
	for _, e := range ends {
		if e.record.Held != nil {
			diagnosed = true
			brokerDiagnosed = brokerDiagnosed || e.Final.Role == "broker"
		}
	}
	if diagnosed {
		r.Perturbed = append(r.Perturbed, "diagnose")
	}
	if t.Diagnose && t.External != nil && !brokerDiagnosed {
		t.warn("--diagnose shows only what held the publishers back: " +
			"for the broker, start it with brokerd --set diagnose=true and add --broker-admin URL")
	}
}

// compareWithKernel warns if packets that QUIC counts as sent have not left this machine. quic-go ignores some errors
// of its socket, and the kernel can drop a datagram that it has accepted. It adds the send calls to udp, which has the
// kernel's counts, or is nil.
func (t *trial) compareWithKernel(udp *runrecord.UDP, ends []*connEnd) {
	// A few differences are normal: path MTU discovery tries packets that the kernel refuses, and the last
	// acknowledgements are sent after the kernel's counters were read.
	const mayMiss = 32 // packets of a connection, plus 1 % of all
	var calls, allowed int64
	for _, e := range ends {
		c := &e.record
		if c.SendCalls == nil || !e.here { // not counted, or by another machine's kernel
			continue
		}
		calls += *c.SendCalls
		allowed += mayMiss
		if missing := c.PacketsSent - *c.DatagramsSent; missing > mayMiss+c.PacketsSent/100 {
			t.warn("connection %s: QUIC sent %d packets, but the kernel accepted only %d of them", c.ID, c.PacketsSent,
				*c.DatagramsSent)
		}
	}
	if udp == nil || allowed == 0 {
		return
	}
	udp.SendCalls = &calls
	if calls-udp.OutDatagrams > allowed+calls/100 {
		t.warn("the kernel accepted %d send calls, but sent only %d datagrams: the queue of the network interface was full",
			calls, udp.OutDatagrams)
	}
}
