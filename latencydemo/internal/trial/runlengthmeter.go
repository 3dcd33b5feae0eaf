package trial

import (
	"fmt"
	"time"

	"felix/internal/runrecord"
	"felix/internal/workload"
)

// A throughput trial must publish much more than the buffers on its path can hold. workload.Sizing is
// the rule for how much. This file supplies the rule's inputs and applies its verdict.

// sizing returns the rule for the minimum size of the trial, which depends on the send windows of the QUIC streams in use.
// streamsUsed has their number for each connection.
func (p *Plan) sizing(streamsUsed []int) workload.Sizing {
	return workload.Sizing{
		WindowBytes:     workload.Window(p.brokerConnWindow(), p.brokerStreamWindow(), streamsUsed),
		MessageBytes:    p.Case.MessageBytes(),
		MaxDeliveries:   p.Sizes.MaxDeliveries,
		UnlimitedQueues: p.Traits.UnlimitedQueues,
	}
}

// sizingAhead is like sizing for a trial that is about to measure. A warm-up of the user's length may have left
// QUIC streams unused, so then it assumes all that the case can use.
func (t *trial) sizingAhead() workload.Sizing {
	sizing := t.sizing(t.streamsInUse())
	if t.Sizes.Warmup >= 0 && !t.Traits.UnlimitedQueues {
		largest := workload.Window(t.brokerConnWindow(), t.brokerStreamWindow(), t.Case.QUICStreamsPerConn())
		sizing.WindowBytes = max(sizing.WindowBytes, int64(t.Case.TenantCount())*largest)
	}
	return sizing
}

// endsBySize reports whether the size rule decides when the measure phase ends.
func (p *Plan) endsBySize() bool {
	return p.Sizes.Total == 0 && p.Sizes.Duration == 0 && p.Case.MeasuresThroughput()
}

// brokerConnWindow returns the flow-control window, in bytes, that the listening end grants a connection. For a broker that the
// trial starts, this is the configured window. For an external broker and for TCP, the user states it with --send-window.
func (p *Plan) brokerConnWindow() int64 {
	if p.External != nil || !p.Traits.QUIC {
		if p.Sizes.SendWindow > 0 {
			return p.Sizes.SendWindow
		}
		return workload.DefaultSendWindow
	}
	return p.BrokerTransport().ConnRecvWindow
}

// brokerStreamWindow is like brokerConnWindow for a single stream.
func (p *Plan) brokerStreamWindow() int64 {
	if p.External != nil || !p.Traits.QUIC {
		return p.brokerConnWindow() / 4 // the ratio of the default settings
	}
	return p.BrokerTransport().StreamRecvWindow
}

// judgeSize invalidates a throughput trial that was so small that its rate only shows how fast buffers fill.
func (j *judgement) judgeSize(r *runrecord.Record, sizing workload.Sizing, offered int64) {
	reached := workload.RunProgress{
		RunBytes:    r.Rates.RunBytes,
		PeakBacklog: r.Rates.PeakBacklogBytes,
		Deliveries:  offered * int64(j.Case.Fanout),
		Elapsed:     time.Duration(r.Rates.WindowNs),
	}
	grade, reason := sizing.Grade(reached)
	r.SizeGrade = string(grade)
	if text := sizing.BacklogProblem(reached); text != "" { // applies regardless of the grade
		if j.endsBySize() && sizing.ReachedMaxDeliveries(reached) && !sizing.UnlimitedQueues {
			text += fmt.Sprintf("; the run ended after %d deliveries: raise --max-deliveries", sizing.MaxDeliveries)
		}
		j.invalidate("%s", text)
	}
	switch {
	case grade == workload.GradeUndersized && j.Sizes.AllowUndersized:
		j.warn("%s (allowed by --allow-undersized)", reason)
	case grade == workload.GradeUndersized:
		j.invalidate("%s", reason)
	case grade == workload.GradeCapped:
		j.warn("capped: the run ended after %d deliveries (--max-deliveries), before %s were published",
			j.Sizes.MaxDeliveries, workload.MB(sizing.NeedBytes()))
	}
}

// sizeMeter follows the size of a trial during the measure phase.
//
// The finished trial is judged by the peak backlog of its time series, which samples other moments than the meter.
// So the meter keeps two figures: the peak that it has seen, for the record, and an upper bound of the peak at any
// moment, for the decision to stop. A trial that stops by the bound cannot fail the backlog rule afterwards.
type sizeMeter struct {
	messageBytes int64 // the mean, for messages that have not arrived
	fanout       int
	roundBytes   int64 // one batch of every publisher
	lossless     bool
	// maxLate is how many bytes a subscriber may have skipped that will still arrive, if the trial is not lossless.
	maxLate int64

	firstPublished int64 // when the first publish was observed, in ns; 0 until then
	peakBacklog    int64 // the largest backlog that was seen, in bytes
	peakBound      int64 // no backlog up to the latest update was larger, in bytes
	published      int64 // bytes at the latest update
	settled        int64 // bytes that were no backlog at the latest update, at least
	largestStep    int64 // the most bytes published between two updates
}

func newSizeMeter(p *Plan, sendWindow int64) *sizeMeter {
	m := &sizeMeter{
		messageBytes: int64(p.Case.MessageBytes()),
		fanout:       p.Case.Fanout,
		roundBytes:   int64(p.Case.AllPublishers()) * p.largestBatchBytes(),
		lossless:     p.Lossless == runrecord.LosslessYes,
	}
	if !p.Case.OrderPromised() { // messages overtake each other only before the fanout
		buffers := p.felixBuffers(sendWindow)
		m.maxLate = buffers.total() - buffers.afterFanout()
	}
	return m
}

// update returns the size that the trial has reached at the time now. Its PeakBacklog is the most that the
// finished trial can show if the publishers are told to stop now.
func (m *sizeMeter) update(pub roleProgress, subs []subscriberProgress, now int64) workload.RunProgress {
	if m.firstPublished == 0 && pub.Published > 0 {
		m.firstPublished = now
	}
	arrived, passed := m.bytesDone(subs)
	backlog := pub.PublishedBytes - passed
	m.peakBacklog = max(m.peakBacklog, backlog)

	// At worst, everything since the previous update was published before anything more arrived.
	m.peakBound = max(m.peakBound, pub.PublishedBytes-m.settled)
	m.largestStep = max(m.largestStep, pub.PublishedBytes-m.published)
	m.published = pub.PublishedBytes
	m.settled = max(arrived, passed-m.maxLate)

	// The publishers go on for a moment. If they run in another process, their report and the command to stop
	// take up to one poll each. Then every publisher finishes its batch.
	const pollsToStop = 2
	boundAtEnd := m.published + pollsToStop*m.largestStep - m.settled
	reached := workload.RunProgress{
		RunBytes:    pub.PublishedBytes,
		PeakBacklog: max(m.peakBound, boundAtEnd) + m.roundBytes,
		Backlog:     backlog,
		Deliveries:  pub.Published * int64(m.fanout),
	}
	if m.firstPublished != 0 {
		reached.Elapsed = time.Duration(now - m.firstPublished)
	}
	return reached
}

// bytesDone returns the bytes that have arrived at the slowest subscriber of each stream, summed over the streams.
// passed also includes the messages that a subscriber has skipped, unless the trial is lossless. Then a skipped
// message is still on its way: round-robin sharding lets a later batch overtake a whole send window.
func (m *sizeMeter) bytesDone(subs []subscriberProgress) (arrived, passed int64) {
	arrived = sumOfSlowest(subs, m.fanout, func(s subscriberProgress) int64 { return s.Bytes })
	if m.lossless {
		return arrived, arrived
	}
	return arrived, sumOfSlowest(subs, m.fanout, func(s subscriberProgress) int64 {
		return s.Bytes + max(0, s.passed()-s.Measured)*m.messageBytes
	})
}

// finished returns the number of messages that all subscribers are done with.
func (m *sizeMeter) finished(subs []subscriberProgress) int64 {
	if m.lossless {
		return sumOfSlowest(subs, m.fanout, func(s subscriberProgress) int64 { return s.Measured })
	}
	return finishedByAll(subs, m.fanout)
}
