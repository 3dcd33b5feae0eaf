package trial

import (
	"time"

	"felix/internal/plan/runsize"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
)

// sizingAhead is like Plan.Sizing for a trial that is about to measure. A warm-up of the user's length may have left
// QUIC streams unused, so then it assumes all that the case can use.
func sizingAhead(p *runplan.Plan, warmup *role.Published) runsize.Sizing {
	sizing := p.Sizing(warmup.StreamsUse)
	if usersLength := p.Sizes.Warmup >= 0 || p.Sizes.WarmupTime > 0; usersLength {
		return p.WithAllStreams(sizing)
	}
	return sizing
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

	firstPublished int64 // when the first publish was observed, or a profile begins, in ns; 0 until then
	peakBacklog    int64 // the largest backlog that was seen, in bytes
	peakBound      int64 // no backlog up to the latest update was larger, in bytes
	published      int64 // bytes at the latest update
	settled        int64 // bytes that were no backlog at the latest update, at least
	settledBefore  int64 // settled at the update before the latest
	largestStep    int64 // the most bytes published between two updates
}

func newSizeMeter(p *runplan.Plan, sendWindow int64) *sizeMeter {
	m := &sizeMeter{
		messageBytes: int64(p.Case.MessageBytes()),
		fanout:       max(1, p.Case.Fanout),
		roundBytes:   int64(p.Case.AllPublishers()) * p.LargestBatchBytes(),
		lossless:     p.SkippedWillArrive(),
	}
	if !p.Case.OrderPromised() { // messages overtake each other only before the fanout
		buffers := p.FelixBuffers(sendWindow)
		m.maxLate = buffers.Total() - buffers.AfterFanout()
	}
	return m
}

// update returns the size that the trial has reached at the time now. Its PeakBacklog is the most that the
// finished trial can show if the publishers are told to stop now.
func (m *sizeMeter) update(pub role.Progress, subs []role.SubscriberProgress, now int64) runsize.RunProgress {
	if m.firstPublished == 0 && pub.Published > 0 {
		m.firstPublished = now
	}
	arrived, passed := m.bytesDone(subs)
	backlog := pub.PublishedBytes - passed
	m.peakBacklog = max(m.peakBacklog, backlog)

	// At worst, everything since the previous update was published before anything more arrived. That update read the
	// subscribers after the publishers, perhaps much later, so only the update before it is sure to be early enough.
	m.peakBound = max(m.peakBound, pub.PublishedBytes-m.settledBefore)
	m.settledBefore = m.settled
	m.largestStep = max(m.largestStep, pub.PublishedBytes-m.published)
	m.published = pub.PublishedBytes
	m.settled = max(arrived, passed-m.maxLate)

	// The publishers go on for a moment. If they run in another process, their report and the command to stop
	// take up to one poll each. Then every publisher finishes its batch.
	const pollsToStop = 2
	boundAtEnd := m.published + pollsToStop*m.largestStep - m.settled
	reached := runsize.RunProgress{
		RunBytes:    pub.PublishedBytes,
		PeakBacklog: max(m.peakBound, boundAtEnd) + m.roundBytes,
		Backlog:     backlog,
		Deliveries:  pub.Published * int64(m.fanout),
	}
	// A lead is a much closer bound, if it sees every late message. A quarter more covers its growth until the stop.
	if pub.PeakLead > 0 && (m.lossless || m.maxLate == 0) {
		reached.PeakBacklog = min(reached.PeakBacklog, pub.PeakLead+pub.PeakLead/4)
	}
	if m.firstPublished != 0 {
		reached.Elapsed = time.Duration(max(0, now-m.firstPublished))
	}
	return reached
}

// bytesDone returns the bytes that have arrived at the slowest subscriber of each stream, summed over the streams.
// passed also includes the messages that a subscriber has skipped, unless the trial is lossless. Then a skipped
// message is still on its way: round-robin sharding lets a later batch overtake a whole send window.
func (m *sizeMeter) bytesDone(subs []role.SubscriberProgress) (arrived, passed int64) {
	arrived = sumOfSlowest(subs, m.fanout, func(s role.SubscriberProgress) int64 { return s.Bytes })
	if m.lossless {
		return arrived, arrived
	}
	return arrived, sumOfSlowest(subs, m.fanout, func(s role.SubscriberProgress) int64 {
		return s.Bytes + max(0, s.Passed-s.Measured)*m.messageBytes
	})
}

// finished returns the number of messages that all subscribers are done with.
func (m *sizeMeter) finished(subs []role.SubscriberProgress) int64 {
	if m.lossless {
		return sumOfSlowest(subs, m.fanout, func(s role.SubscriberProgress) int64 { return s.Measured })
	}
	return finishedByAll(subs, m.fanout)
}
