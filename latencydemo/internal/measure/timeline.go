package measure

import (
	"errors"
	"fmt"
	"math"
	"slices"
)

// timeline is the traffic of a benchmark run over time, summed over all publishers and subscribers. Merge derives the time
// series, the backlog and the steady-state rate from it. Each slice has one element per interval, from the first to
// the last interval with any traffic.
type timeline struct {
	// Intervals are numbered by the machine's monotonic clock: number k begins at k x their length.
	// Element i of each slice below describes the interval with the number firstNumber + i.
	firstNumber int64
	doublings   int // an interval lasts intervalNs << doublings

	payloadLen int    // mean length of a message
	window     Window // from the first publish to the last delivery

	published      []uint64 // messages
	publishedBytes []uint64
	delivered      []uint64 // messages, all subscribers
	deliveredBytes []uint64 // all subscribers
	latencies      []latencyBins
	backlog        []int64 // bytes published but not yet received at the end of the interval
}

// ErrMismatch is returned for results that cannot come from the same run.
var ErrMismatch = errors.New("results of different trials")

// newTimeline decodes the time series of all senders and receivers and adds them up.
func newTimeline(senders []SenderResult, receivers []ReceiverResult, w Window) (timeline, error) {
	t := timeline{window: w}
	sent, err := t.decodeSenders(senders)
	if err != nil {
		return timeline{}, err
	}
	received, err := t.decodeReceivers(receivers)
	if err != nil {
		return timeline{}, err
	}

	first, last, hasTraffic := intervalRange(sent, received)
	if !hasTraffic {
		return t, nil
	}
	t.doublings = doublingsAt(last - first) // no single series is older, so none has longer intervals
	t.firstNumber = first >> t.doublings
	intervals := t.indexOf(last) + 1
	t.published = make([]uint64, intervals)
	t.publishedBytes = make([]uint64, intervals)
	t.delivered = make([]uint64, intervals)
	t.deliveredBytes = make([]uint64, intervals)
	t.latencies = make([]latencyBins, intervals)
	t.backlog = make([]int64, intervals)

	t.addSent(sent)
	t.addReceived(received)
	t.setBacklog(sent, received)
	return t, nil
}

// decodeSenders returns the intervals of all publishers in one list, in no particular order.
func (t *timeline) decodeSenders(senders []SenderResult) ([]senderInterval, error) {
	var sent []senderInterval
	for _, s := range senders {
		if err := t.setPayloadLen(s.PayloadLen); err != nil {
			return nil, fmt.Errorf("publisher %d: %w", s.Publisher, err)
		}
		intervals, err := parseSenderSeries(s.Series)
		if err != nil {
			return nil, fmt.Errorf("publisher %d: %w", s.Publisher, err)
		}
		sent = append(sent, intervals...)
	}
	return sent, nil
}

// subscriberTraffic is the decoded time series of one subscriber.
type subscriberTraffic struct {
	stream    uint32
	intervals []receiverInterval // oldest first
}

func (t *timeline) decodeReceivers(receivers []ReceiverResult) ([]subscriberTraffic, error) {
	var received []subscriberTraffic
	for _, r := range receivers {
		if err := t.setPayloadLen(r.PayloadLen); err != nil {
			return nil, fmt.Errorf("subscriber %s: %w", r.ID, err)
		}
		intervals, err := parseReceiverSeries(r.Series)
		if err != nil {
			return nil, fmt.Errorf("subscriber %s: %w", r.ID, err)
		}
		received = append(received, subscriberTraffic{stream: r.Stream, intervals: intervals})
	}
	return received, nil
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

// intervalRange returns the lowest and the highest interval number. ok is false if there is none.
func intervalRange(sent []senderInterval, received []subscriberTraffic) (first, last int64, ok bool) {
	first, last = math.MaxInt64, -1
	for _, interval := range sent {
		first = min(first, interval.number)
		last = max(last, interval.number)
	}
	for _, subscriber := range received {
		for _, interval := range subscriber.intervals {
			first = min(first, interval.number)
			last = max(last, interval.number)
		}
	}
	return first, last, last >= 0
}

func (t *timeline) addSent(sent []senderInterval) {
	for _, interval := range sent {
		i := t.indexOf(interval.number)
		for _, stream := range interval.byStream {
			t.published[i] += stream.messages
			t.publishedBytes[i] += stream.bytes
		}
	}
}

func (t *timeline) addReceived(received []subscriberTraffic) {
	for _, subscriber := range received {
		for _, interval := range subscriber.intervals {
			i := t.indexOf(interval.number)
			t.delivered[i] += interval.messages
			t.deliveredBytes[i] += interval.bytes
			if t.latencies[i] == nil {
				t.latencies[i] = latencyBins{}
			}
			t.latencies[i].add(interval.packedBins)
		}
	}
}

// indexOf returns the index of the interval that contains the 100 ms with the given number.
func (t *timeline) indexOf(number int64) int { return int(number>>t.doublings - t.firstNumber) }

func (t *timeline) numIntervals() int { return len(t.published) }
func (t *timeline) intervalStart(i int) int64 {
	return (t.firstNumber + int64(i)) << t.doublings * intervalNs
}
func (t *timeline) intervalEnd(i int) int64 { return t.intervalStart(i + 1) }

// deliveredBetween returns the number of bytes delivered in the period (from, to], clipped to
// t.window. It assumes that deliveries are spread evenly within each interval.
func (t *timeline) deliveredBetween(from, to int64) float64 {
	sum := 0.0
	for i, bytes := range t.deliveredBytes {
		sum += t.shareWithin(i, from, to) * float64(bytes)
	}
	return sum
}

// shareWithin returns the fraction of interval i, from 0 to 1, that lies in the period (from, to].
func (t *timeline) shareWithin(i int, from, to int64) float64 {
	// The window may cover only a part of the first and the last interval.
	start := max(t.intervalStart(i), t.window.FirstPublishAt)
	end := min(t.intervalEnd(i), t.window.LastDeliveryAt)
	if start < end {
		overlapStart := max(start, from)
		overlapEnd := min(end, to)
		overlap := max(0, overlapEnd-overlapStart)
		return float64(overlap) / float64(end-start)
	}

	// Clipping has left a single instant, which is either inside the period or outside it.
	instant := min(start, t.window.LastDeliveryAt)
	if from < instant && instant <= to {
		return 1
	}
	return 0
}

// Interval is one point of a run's time series. It covers 100 ms, or a multiple of 100 ms if the run lasted more than an hour
// or Series has joined intervals.
type Interval struct {
	AtNs           int64  `json:"at_ns"` // end of the interval, relative to the first measured publish
	Published      uint64 `json:"published"`
	PublishedBytes uint64 `json:"published_bytes"`
	Delivered      uint64 `json:"delivered"`
	DeliveredBytes uint64 `json:"delivered_bytes"`
	// P50Ns and P99Ns are percentiles of the end-to-end latency in this interval, accurate to 1.6 %. A percentile is nil if
	// fewer than 10 samples lie beyond it.
	P50Ns *int64 `json:"p50_ns"`
	P99Ns *int64 `json:"p99_ns"`
	// BacklogBytes is how many published bytes the slowest subscriber of a stream has yet to receive at the end of the
	// interval, summed over the streams. Messages that are known to be lost do not count.
	BacklogBytes int64 `json:"backlog_bytes"`
}

// Series returns the time series of the whole run in at most limit intervals; a limit below 1 is
// treated as 1. To meet the limit it joins adjacent intervals.
func (m *Merged) Series(limit int) []Interval {
	n := m.timeline.numIntervals()
	if n == 0 {
		return nil
	}
	groupSize := (n-1)/max(limit, 1) + 1 // n/limit, rounded up
	var series []Interval
	for first := 0; first < n; first += groupSize {
		last := min(first+groupSize, n) - 1
		series = append(series, m.timeline.joinIntervals(first, last))
	}
	return series
}

// joinIntervals returns the intervals first to last, inclusive, as one. It adds their counts and
// takes the percentiles of their merged latencies.
func (t *timeline) joinIntervals(first, last int) Interval {
	joined := Interval{
		AtNs:         t.intervalEnd(last) - t.window.FirstPublishAt,
		BacklogBytes: t.backlog[last],
	}
	latencies := latencyBins{}
	for i := first; i <= last; i++ {
		joined.Published += t.published[i]
		joined.PublishedBytes += t.publishedBytes[i]
		joined.Delivered += t.delivered[i]
		joined.DeliveredBytes += t.deliveredBytes[i]
		for bin, count := range t.latencies[i] {
			latencies[bin] += count
		}
	}
	joined.P50Ns = latencies.perMille(500)
	joined.P99Ns = latencies.perMille(990)
	return joined
}

// setBacklog computes the backlog of a benchmark run at the end of each interval. The backlog
// is the number of bytes by which the slowest subscriber of a stream lags behind the publishers,
// summed over all streams.
func (t *timeline) setBacklog(sent []senderInterval, received []subscriberTraffic) {
	publishedByStream := t.cumulativePublished(sent)
	maxLagByStream := map[uint32][]int64{} // in bytes, one element per interval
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
func (t *timeline) cumulativePublished(sent []senderInterval) map[uint32][]int64 {
	byStream := map[uint32][]int64{}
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
