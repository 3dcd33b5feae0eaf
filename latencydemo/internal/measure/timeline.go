package measure

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"

	"felix/latencydemo/internal/measure/stamped"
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
	latencies      []packedSum
	highest        []int64 // latency
	backlog        []int64 // bytes published but not yet received at the end of the interval

	receivers []ReceiverResult
}

// ErrMismatch is returned for results that cannot come from the same run.
var ErrMismatch = errors.New("results of different trials")

// newTimeline adds up the time series of all senders and receivers. Decoded, they would take ten times their memory. So it
// holds only one at a time, and decodes each twice.
func newTimeline(senders []SenderResult, receivers []ReceiverResult, w Window) (timeline, error) {
	t := timeline{window: w, receivers: receivers}
	first, last, err := t.survey(senders, receivers)
	if err != nil || last < 0 {
		return t, err
	}
	t.doublings = max(t.doublings, doublingsAt(last-first))
	t.firstNumber = first >> t.doublings
	intervals := t.indexOf(last) + 1
	t.published = make([]uint64, intervals)
	t.publishedBytes = make([]uint64, intervals)
	t.delivered = make([]uint64, intervals)
	t.deliveredBytes = make([]uint64, intervals)
	t.latencies = make([]packedSum, intervals)
	t.highest = make([]int64, intervals)
	t.backlog = make([]int64, intervals)

	t.addReceived(receivers, t.addSent(senders))
	return t, nil
}

// survey checks all results, and returns the lowest and the highest interval number. last is negative if there is none. It
// sets the doublings to the most that a series has.
func (t *timeline) survey(senders []SenderResult, receivers []ReceiverResult) (first, last int64, err error) {
	first, last = math.MaxInt64, -1
	for _, s := range senders {
		intervals, err := parseSenderSeries(s.Series)
		if err := cmp.Or(t.setPayloadLen(s.PayloadLen), err); err != nil {
			return 0, 0, fmt.Errorf("publisher %d: %w", s.Publisher, err)
		}
		if n := len(intervals); n > 0 {
			first, last = min(first, intervals[0].number), max(last, intervals[n-1].number)
		}
		t.doublings = max(t.doublings, min(s.Doublings, maxDoublings))
	}
	for _, r := range receivers {
		series := readerOf(r.Series)
		for len(series.unread) > 0 {
			in := series.next()
			first, last, t.doublings = min(first, in.number), max(last, in.number), max(t.doublings, in.doublings)
		}
		if err := cmp.Or(t.setPayloadLen(r.PayloadLen), series.err()); err != nil {
			return 0, 0, fmt.Errorf("subscriber %s: %w", r.ID, err)
		}
	}
	return first, last, nil
}

// setPayloadLen records the payload length of a result. It returns an error if an earlier result had a different length.
func (t *timeline) setPayloadLen(n int) error {
	if n < stamped.StampLen {
		return fmt.Errorf("payload of %d bytes: %w", n, errSeries)
	}
	if t.payloadLen != 0 && t.payloadLen != n {
		return fmt.Errorf("payloads of %d and %d bytes: %w", t.payloadLen, n, ErrMismatch)
	}
	t.payloadLen = n
	return nil
}

// sentBytes is what one publisher sent to a stream in the interval with the given index.
type sentBytes struct {
	index int
	bytes int64
}

// addSent adds the traffic of the publishers, and returns it by stream.
func (t *timeline) addSent(senders []SenderResult) map[uint32][]sentBytes {
	byStream := map[uint32][]sentBytes{}
	for _, sender := range senders {
		intervals, _ := parseSenderSeries(sender.Series) // survey has checked it
		for _, interval := range intervals {
			i := t.indexOf(interval.number)
			for _, s := range interval.byStream {
				t.published[i] += s.messages
				t.publishedBytes[i] += s.bytes
				if list := byStream[s.stream]; len(list) > 0 && list[len(list)-1].index == i {
					list[len(list)-1].bytes += int64(s.bytes)
				} else {
					byStream[s.stream] = append(list, sentBytes{i, int64(s.bytes)})
				}
			}
		}
	}
	return byStream
}

// addReceived adds the traffic of the subscribers, and computes the backlog at the end of each interval. That is the number
// of bytes by which the slowest subscriber of a stream lags behind the publishers, summed over all streams.
func (t *timeline) addReceived(receivers []ReceiverResult, sent map[uint32][]sentBytes) {
	seriesOf := map[uint32][][]byte{} // by stream
	for _, r := range receivers {
		seriesOf[r.Stream] = append(seriesOf[r.Stream], r.Series)
	}
	n := t.numIntervals()
	published, maxLag := make([]int64, n), make([]int64, n) // of one stream
	settled, missing := make([]int64, n), make([]int64, n)  // of one subscriber
	intervals, scratch := make([]receiverInterval, 0, n), noBinCounts
	for stream, subscribers := range seriesOf {
		accumulate(published, sent[stream])
		clear(maxLag)
		for _, packed := range subscribers {
			intervals = intervals[:0]
			for r := readerOf(packed); len(r.unread) > 0; { // survey has checked it
				intervals = append(intervals, r.next())
			}
			t.addDeliveries(intervals, &scratch)
			t.setSettled(settled, missing, intervals)
			for i := range maxLag {
				maxLag[i] = max(maxLag[i], published[i]-settled[i])
			}
		}
		for i, bytes := range maxLag {
			t.backlog[i] += bytes
		}
	}
}

func (t *timeline) addDeliveries(intervals []receiverInterval, scratch *binCounts) {
	for _, interval := range intervals {
		i := t.indexOf(interval.number)
		t.delivered[i] += interval.messages
		t.deliveredBytes[i] += interval.bytes
		t.latencies[i].add(interval.packedBins, scratch)
		t.highest[i] = max(t.highest[i], interval.highest)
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

// Interval is one point of a run's time series. It covers 100 ms, or a multiple of 100 ms if the run was long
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
	MaxNs *int64 `json:"max_ns"` // nil without deliveries
	// BacklogBytes is how many published bytes the slowest subscriber of a stream has yet to receive at the end of the
	// interval, summed over the streams. Messages that are known to be lost do not count.
	BacklogBytes int64 `json:"backlog_bytes"`
	// In Merged.Intervals, these stand in for a percentile that is nil. They are of several adjacent intervals together.
	JoinedP50Ns *int64 `json:"joined_p50_ns,omitempty"`
	JoinedP99Ns *int64 `json:"joined_p99_ns,omitempty"`
}

// Series returns the time series of the whole run in at most limit intervals; a limit below 1 is
// treated as 1. To meet the limit it joins adjacent intervals.
func (m *Merged) Series(limit int) []Interval {
	n := m.timeline.numIntervals()
	if n == 0 {
		return nil
	}
	groupSize := (n-1)/max(limit, 1) + 1 // n/limit, rounded up
	series := make([]Interval, 0, (n-1)/groupSize+1)
	for first := 0; first < n; first += groupSize {
		last := min(first+groupSize, n) - 1
		series = append(series, m.timeline.joinIntervals(first, last))
	}
	return series
}

// Joined returns Intervals[first:end] as one interval. They must not be empty.
func (m *Merged) Joined(first, end int) Interval { return m.timeline.joinIntervals(first, end-1) }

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
		latencies.add(t.latencies[i])
	}
	joined.P50Ns = latencies.perMille(500)
	joined.P99Ns = latencies.perMille(990)
	if joined.Delivered > 0 {
		joined.MaxNs = new(slices.Max(t.highest[first : last+1]))
	}
	return joined
}

// accumulate sets published to the bytes that were sent by the end of each interval.
func accumulate(published []int64, sent []sentBytes) {
	clear(published)
	for _, s := range sent {
		published[s.index] += s.bytes
	}
	for i := 1; i < len(published); i++ {
		published[i] += published[i-1]
	}
}

// setSettled sets, for the end of each interval, the messages that one subscriber is missing, and the cumulative bytes that it
// is no longer waiting for because they were delivered or lost. Lost messages are assumed to have the mean length.
func (t *timeline) setSettled(settled, missing []int64, intervals []receiverInterval) {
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
