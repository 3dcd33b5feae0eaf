package measure

import (
	"errors"
	"fmt"
	"math"
	"slices"
)

// timeline is the traffic of a benchmark run over time, summed over all publishers and subscribers. Merge derives the time
// series, the backlog and the steady-state rate from it. Each slice has one element per 100 ms interval, from the first to
// the last interval with any traffic.
type timeline struct {
	first      int64  // number of the first interval: interval k begins at k x intervalNs on the machine's monotonic clock
	payloadLen int    // mean length of a message
	window     Window // from the first publish to the last delivery

	published      []uint64 // messages
	publishedBytes []uint64
	delivered      []uint64 // messages, all subscribers
	deliveredBytes []uint64 // all subscribers
	latencies      []latencyBins
	backlog        []int64 // bytes published but not yet received at the end of the interval; see setBacklog
}

// maxSpan is the maximum number of intervals in a timeline, about 28 hours.
const maxSpan = 1_000_000

// ErrMismatch is returned for results that cannot come from the same run.
var ErrMismatch = errors.New("results of different trials")

// newTimeline decodes the time series of all senders and receivers and adds them up.
func newTimeline(senders []SenderResult, receivers []ReceiverResult, w Window) (timeline, error) {
	t := timeline{window: w}
	first, last := int64(math.MaxInt64), int64(-1) // lowest and highest interval number seen
	sent := make([][]senderInterval, len(senders))
	for i, s := range senders {
		err := t.setPayloadLen(s.PayloadLen)
		if err == nil {
			sent[i], err = parseSenderSeries(s.Series)
		}
		if err != nil {
			return t, fmt.Errorf("publisher %d: %w", s.Publisher, err)
		}
		for _, interval := range sent[i] {
			first, last = min(first, interval.number), max(last, interval.number)
		}
	}
	received := make([][]receiverInterval, len(receivers))
	for i, r := range receivers {
		err := t.setPayloadLen(r.PayloadLen)
		if err == nil {
			received[i], err = parseReceiverSeries(r.Series)
		}
		if err != nil {
			return t, fmt.Errorf("subscriber %s: %w", r.ID, err)
		}
		for _, interval := range received[i] {
			first, last = min(first, interval.number), max(last, interval.number)
		}
	}
	if last < 0 {
		return t, nil // no traffic
	}
	if last-first >= maxSpan {
		return t, fmt.Errorf("series of %d intervals: %w", last-first+1, ErrMismatch)
	}
	t.first = first
	n := last - first + 1
	t.published = make([]uint64, n)
	t.publishedBytes = make([]uint64, n)
	t.delivered = make([]uint64, n)
	t.deliveredBytes = make([]uint64, n)
	t.latencies = make([]latencyBins, n)
	t.backlog = make([]int64, n)
	publishedSoFar := t.addSent(sent)
	t.addReceived(received)
	t.setBacklog(publishedSoFar, received, receivers)
	return t, nil
}

// setPayloadLen records the payload length of a result. It returns an error if an earlier result had a different length.
func (t *timeline) setPayloadLen(n int) error {
	if n < StampLen {
		return fmt.Errorf("payload of %d bytes: %w", n, errSeries)
	}
	if t.payloadLen != 0 && t.payloadLen != n {
		return fmt.Errorf("payloads of %d and %d bytes: %w", t.payloadLen, n, ErrMismatch)
	}
	t.payloadLen = n
	return nil
}

// addSent adds the publishers' intervals to t. It returns, for each stream, the cumulative bytes published by the end of
// each interval.
func (t *timeline) addSent(sent [][]senderInterval) (cumulative map[uint16][]int64) {
	cumulative = map[uint16][]int64{}
	for _, intervals := range sent {
		for _, interval := range intervals {
			i := interval.number - t.first
			for _, s := range interval.byStream {
				t.published[i] += s.messages
				t.publishedBytes[i] += s.bytes
				if cumulative[s.stream] == nil {
					cumulative[s.stream] = make([]int64, len(t.published))
				}
				cumulative[s.stream][i] += int64(s.bytes)
			}
		}
	}
	for _, bytes := range cumulative {
		for i := 1; i < len(bytes); i++ {
			bytes[i] += bytes[i-1]
		}
	}
	return cumulative
}

// addReceived adds the subscribers' intervals to t.
func (t *timeline) addReceived(received [][]receiverInterval) {
	for _, intervals := range received {
		for _, interval := range intervals {
			i := interval.number - t.first
			t.delivered[i] += interval.messages
			t.deliveredBytes[i] += interval.bytes
			if t.latencies[i] == nil {
				t.latencies[i] = latencyBins{}
			}
			t.latencies[i].add(interval.bins)
		}
	}
}

// setBacklog computes t.backlog: the number of bytes by which the slowest subscriber of a stream lags behind the
// publishers, summed over all streams. publishedSoFar is the result of addSent, and received[k] holds the intervals of
// receivers[k].
func (t *timeline) setBacklog(publishedSoFar map[uint16][]int64, received [][]receiverInterval, receivers []ReceiverResult) {
	maxLag := map[uint16][]int64{} // in bytes, by stream and then by interval
	for k, intervals := range received {
		stream := receivers[k].Stream
		published := publishedSoFar[stream]
		if published == nil {
			continue
		}
		if maxLag[stream] == nil {
			maxLag[stream] = make([]int64, len(published))
		}
		for i, settled := range t.settledBytes(intervals) {
			maxLag[stream][i] = max(maxLag[stream][i], published[i]-settled)
		}
	}
	for _, lag := range maxLag {
		for i, bytes := range lag {
			t.backlog[i] += bytes
		}
	}
}

// settledBytes returns, for the end of each interval, the cumulative bytes that one subscriber is no longer waiting for
// because they were delivered or lost. Lost messages are assumed to have the mean length.
func (t *timeline) settledBytes(intervals []receiverInterval) []int64 {
	settled := make([]int64, len(t.backlog))
	missing := make([]int64, len(t.backlog)) // messages
	var delivered, missingNow int64
	for i := range settled {
		for len(intervals) > 0 && intervals[0].number == t.first+int64(i) {
			delivered += int64(intervals[0].bytes)
			missingNow = intervals[0].missing
			intervals = intervals[1:]
		}
		settled[i], missing[i] = delivered, missingNow
	}
	// A missing message that arrives later was backlog, not loss. The number of messages lost by interval i is therefore
	// the minimum of missing[i:].
	lost := int64(math.MaxInt64)
	for i, missingThen := range slices.Backward(missing) {
		lost = min(lost, missingThen)
		settled[i] += max(lost, 0) * int64(t.payloadLen)
	}
	return settled
}

func (t *timeline) intervalStart(i int) int64 { return (t.first + int64(i)) * intervalNs }
func (t *timeline) intervalEnd(i int) int64   { return t.intervalStart(i + 1) }

// deliveredBetween returns the number of bytes delivered in the period (from, to], clipped to t.window. It assumes that
// deliveries are spread evenly within each interval.
func (t *timeline) deliveredBetween(from, to int64) float64 {
	sum := 0.0
	for i, bytes := range t.deliveredBytes {
		// The window may cover only a part of the first and the last interval.
		start := max(t.intervalStart(i), t.window.FirstPublishAt)
		end := min(t.intervalEnd(i), t.window.LastDeliveryAt)
		share := 0.0
		if start < end {
			overlap := max(0, min(end, to)-max(start, from))
			share = float64(overlap) / float64(end-start)
		} else if at := min(start, t.window.LastDeliveryAt); at > from && at <= to {
			share = 1 // the clipped interval is a single instant within the period
		}
		sum += share * float64(bytes)
	}
	return sum
}

// minSteadyIntervals is the minimum length of a steady period.
const minSteadyIntervals = 3

// steady returns the steady-state period of the run, which begins when the backlog stops growing and ends when the
// publishers stop. The period consists of whole intervals, and ok is false if it has fewer than minSteadyIntervals.
// runBytes is the total number of bytes published.
func (t *timeline) steady(runBytes int64) (from, to int64, ok bool) {
	last := -1 // the last interval that ended while the publishers were still active
	for i := range t.published {
		if t.intervalEnd(i) <= t.window.LastPublishAt {
			last = i
		}
	}
	if last < 0 || t.window.LastDeliveryAt == 0 {
		return 0, 0, false
	}
	// Find the earliest interval after which the backlog grows by no more than noise,
	// taken as 10 % of the peak backlog or 1 % of the run's volume, whichever is larger.
	peak := slices.Max(t.backlog[:last+1])
	noise := max(peak/10, runBytes/100)
	first := last
	var peakAfter int64 // the largest backlog after interval i
	for i := last; i >= 0; i-- {
		if peakAfter <= t.backlog[i]+noise {
			first = i
		}
		peakAfter = max(peakAfter, t.backlog[i])
	}
	if last-first < minSteadyIntervals {
		return 0, 0, false
	}
	return t.intervalEnd(first), t.intervalEnd(last), true
}
