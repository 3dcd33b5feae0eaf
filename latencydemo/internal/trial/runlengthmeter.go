package trial

import (
	"time"

	"felix/internal/runrecord"
	"felix/internal/workload"
)

// A throughput trial must publish much more than the buffers on its path can hold. workload.Sizing is
// the rule for how much. This file supplies the rule's inputs and applies its verdict.

// sizing returns the rule for the minimum size of the trial, which depends on the send windows of the QUIC streams in use.
func (t *trial) sizing() workload.Sizing {
	var streamsUsed []int // per connection
	if t.warmupPublished != nil {
		streamsUsed = t.warmupPublished.StreamsUse
	}
	if t.measuredPublished != nil { // prefer the more recent count
		streamsUsed = t.measuredPublished.StreamsUse
	}
	return workload.Sizing{
		WindowBytes:     workload.Window(t.brokerConnWindow(), t.brokerStreamWindow(), streamsUsed),
		MessageBytes:    t.Case.MessageBytes(),
		MaxDeliveries:   t.Sizes.MaxDeliveries,
		UnlimitedQueues: t.otherSystem != nil,
	}
}

// brokerConnWindow returns the flow-control window, in bytes, that the listening end grants a connection. For a broker that the
// trial starts, this is the configured window. For an external broker and for TCP, the user states it with --send-window.
func (p *Plan) brokerConnWindow() int64 {
	if p.External != nil || !p.overQUIC() {
		if p.Sizes.SendWindow > 0 {
			return p.Sizes.SendWindow
		}
		return workload.DefaultSendWindow
	}
	return p.BrokerTransport().ConnRecvWindow
}

// brokerStreamWindow is like brokerConnWindow for a single stream.
func (p *Plan) brokerStreamWindow() int64 {
	if p.External != nil || !p.overQUIC() {
		return p.brokerConnWindow() / 4 // the ratio of the default settings
	}
	return p.BrokerTransport().StreamRecvWindow
}

// judgeSize invalidates a throughput trial that was so small that its rate only shows how fast buffers fill.
func (t *trial) judgeSize(r *runrecord.Record, sizing workload.Sizing, offered int64) {
	reached := workload.RunProgress{
		RunBytes:    r.Rates.RunBytes,
		PeakBacklog: r.Rates.PeakBacklogBytes,
		Deliveries:  offered * int64(t.Case.Fanout),
		Elapsed:     time.Duration(r.Rates.WindowNs),
	}
	grade, reason := sizing.Grade(reached)
	r.SizeGrade = string(grade)
	if text := sizing.BacklogProblem(reached); text != "" { // applies regardless of the grade
		t.invalidate("%s", text)
	}
	switch {
	case grade == workload.GradeUndersized && t.Sizes.AllowUndersized:
		t.warn("%s (allowed by --allow-undersized)", reason)
	case reason != "":
		t.invalidate("%s", reason)
	case grade == workload.GradeCapped:
		t.warn("capped: the run ended after %d deliveries (--max-deliveries), before %s were published",
			t.Sizes.MaxDeliveries, workload.MB(sizing.NeedBytes()))
	}
}

// sizeMeter follows the size of a trial during the measure phase.
type sizeMeter struct {
	messageBytes   int64
	fanout         int64
	peakBacklog    int64 // the largest backlog so far, in bytes
	firstPublished int64 // when the first publish was observed, in ns; 0 until then
}

func newSizeMeter(c *workload.Case) *sizeMeter {
	return &sizeMeter{messageBytes: int64(c.MessageBytes()), fanout: int64(c.Fanout)}
}

// update returns the size that the trial has reached at the time now. finished is the number of messages
// that all subscribers are done with.
func (m *sizeMeter) update(pub roleProgress, finished, now int64) workload.RunProgress {
	backlog := m.backlog(pub, finished)
	m.peakBacklog = max(m.peakBacklog, backlog)
	if m.firstPublished == 0 && pub.Published > 0 {
		m.firstPublished = now
	}
	reached := workload.RunProgress{
		RunBytes:    pub.PublishedBytes,
		PeakBacklog: m.peakBacklog,
		Backlog:     backlog,
		Deliveries:  pub.Published * m.fanout,
	}
	if m.firstPublished != 0 {
		reached.Elapsed = time.Duration(now - m.firstPublished)
	}
	return reached
}

// backlog returns the bytes that were published but have not yet reached all subscribers.
func (m *sizeMeter) backlog(pub roleProgress, finished int64) int64 {
	return (pub.Published - finished) * m.messageBytes
}
