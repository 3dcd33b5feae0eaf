package measure

import (
	"math"
	"slices"
)

// setBacklog computes the backlog of a benchmark run at the end of each interval. The backlog
// is the number of bytes by which the slowest subscriber of a stream lags behind the publishers,
// summed over all streams.
func (t *timeline) setBacklog(sent []senderInterval, received []subscriberTraffic) {
	publishedByStream := t.cumulativePublished(sent)
	maxLagByStream := map[uint16][]int64{} // in bytes, one element per interval
	for _, subscriber := range received {
		published := publishedByStream[subscriber.stream]
		if published == nil {
			continue // nothing was published to this stream
		}
		maxLag := maxLagByStream[subscriber.stream]
		if maxLag == nil {
			maxLag = make([]int64, t.numIntervals())
			maxLagByStream[subscriber.stream] = maxLag
		}
		for i, settled := range t.settledBytes(subscriber.intervals) {
			maxLag[i] = max(maxLag[i], published[i]-settled)
		}
	}
	for _, maxLag := range maxLagByStream {
		for i, bytes := range maxLag {
			t.backlog[i] += bytes
		}
	}
}

// cumulativePublished returns, for each stream, the bytes published by the end of each interval.
func (t *timeline) cumulativePublished(sent []senderInterval) map[uint16][]int64 {
	byStream := map[uint16][]int64{}
	for _, interval := range sent {
		i := t.indexOf(interval.number)
		for _, s := range interval.byStream {
			if byStream[s.stream] == nil {
				byStream[s.stream] = make([]int64, t.numIntervals())
			}
			byStream[s.stream][i] += int64(s.bytes)
		}
	}
	for _, bytes := range byStream {
		for i := 1; i < len(bytes); i++ {
			bytes[i] += bytes[i-1]
		}
	}
	return byStream
}

// settledBytes returns, for the end of each interval, the cumulative bytes that one subscriber is no
// longer waiting for because they were delivered or lost. Lost messages are assumed to have the mean
// length.
func (t *timeline) settledBytes(intervals []receiverInterval) []int64 {
	settled := make([]int64, t.numIntervals())
	missing := make([]int64, t.numIntervals()) // messages
	var deliveredSoFar, missingNow int64
	unread := intervals // has no element for an interval without deliveries
	for i := range settled {
		for len(unread) > 0 && t.indexOf(unread[0].number) == i {
			deliveredSoFar += int64(unread[0].bytes)
			missingNow = unread[0].missing
			unread = unread[1:]
		}
		settled[i] = deliveredSoFar
		missing[i] = missingNow
	}

	// A missing message that arrives later was backlog, not loss. The number of messages lost by
	// interval i is therefore the minimum of missing[i:]: missing = 5, 2, 3 gives lost = 2, 2, 3.
	lost := int64(math.MaxInt64)
	for i, missingThen := range slices.Backward(missing) {
		lost = min(lost, missingThen)
		settled[i] += max(lost, 0) * int64(t.payloadLen)
	}
	return settled
}

// minSteadyIntervals is the minimum length of a steady period.
const minSteadyIntervals = 3

// steadyPeriod returns the steady state of the run, which begins when the backlog stops growing and
// ends when the publishers stop. The period consists of whole intervals, and ok is false if it has
// fewer than minSteadyIntervals. runBytes is the total number of bytes published.
func (t *timeline) steadyPeriod(runBytes int64) (from, to int64, ok bool) {
	last := -1 // the last interval that ended while the publishers were still active
	for i := range t.numIntervals() {
		if t.intervalEnd(i) <= t.window.LastPublishAt {
			last = i
		}
	}
	if last < 0 || t.window.LastDeliveryAt == 0 {
		return 0, 0, false
	}
	first := endOfGrowth(t.backlog[:last+1], runBytes)
	if last-first < minSteadyIntervals {
		return 0, 0, false
	}
	return t.intervalEnd(first), t.intervalEnd(last), true
}

// endOfGrowth returns the earliest interval after which the backlog grows by no more than noise. Noise
// is taken as 10 % of the peak backlog or 1 % of the run's volume, whichever is larger.
func endOfGrowth(backlog []int64, runBytes int64) int {
	peak := slices.Max(backlog)
	noise := max(peak/10, runBytes/100)
	earliest := len(backlog) - 1
	var peakAfter int64 // the largest backlog after interval i
	for i, bytes := range slices.Backward(backlog) {
		if peakAfter <= bytes+noise {
			earliest = i
		}
		peakAfter = max(peakAfter, bytes)
	}
	return earliest
}
