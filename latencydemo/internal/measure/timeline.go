package measure

import (
	"errors"
	"fmt"
	"math"
	"slices"
)

// timeline adds up what all senders and receivers of a trial counted. Its slices have one element for each interval,
// from the first to the last one in which anything happened.
type timeline struct {
	first      int64  // number of the first interval: interval k begins at k x intervalNs on the machine's monotonic clock
	payloadLen int    // mean length of a message
	window     Window // from the first publish to the last delivery

	published      []uint64 // messages
	publishedBytes []uint64
	delivered      []uint64 // messages, all subscribers
	deliveredBytes []uint64 // all subscribers
	latencies      []latencyBins
	backlog        []int64 // bytes that subscribers still lack at the interval's end; see setBacklog
}

// maxSpan bounds the number of intervals in a run: 28 hours at 100 ms.
const maxSpan = 1_000_000

// ErrMismatch means that results belong to different trials.
var ErrMismatch = errors.New("results of different trials")

func newTimeline(senders []SenderResult, receivers []ReceiverResult, w Window) (timeline, error) {
	t := timeline{window: w}
	first, last := int64(math.MaxInt64), int64(-1) // numbers of intervals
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
		return t, nil // nothing happened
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

// setPayloadLen takes the length of payloads from the first result. All other results must have the same length.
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

// addSent adds what was published. It returns how many bytes each stream had got by the end of each interval.
func (t *timeline) addSent(sent [][]senderInterval) (soFar map[uint16][]int64) {
	soFar = map[uint16][]int64{}
	for _, intervals := range sent {
		for _, interval := range intervals {
			i := interval.number - t.first
			for _, s := range interval.byStream {
				t.published[i] += s.messages
				t.publishedBytes[i] += s.bytes
				if soFar[s.stream] == nil {
					soFar[s.stream] = make([]int64, len(t.published))
				}
				soFar[s.stream][i] += int64(s.bytes)
			}
		}
	}
	for _, bytes := range soFar {
		for i := 1; i < len(bytes); i++ {
			bytes[i] += bytes[i-1]
		}
	}
	return soFar
}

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

// setBacklog computes how far the slowest subscriber of each stream is behind, and adds up the streams. publishedSoFar is
// the result of addSent, and received has the intervals of each receiver.
func (t *timeline) setBacklog(publishedSoFar map[uint16][]int64, received [][]receiverInterval, receivers []ReceiverResult) {
	slowest := map[uint16][]int64{} // by stream: how many bytes its slowest subscriber is behind
	for k, intervals := range received {
		stream := receivers[k].Stream
		published := publishedSoFar[stream]
		if published == nil {
			continue
		}
		if slowest[stream] == nil {
			slowest[stream] = make([]int64, len(published))
		}
		for i, settled := range t.settledBytes(intervals) {
			slowest[stream][i] = max(slowest[stream][i], published[i]-settled)
		}
	}
	for _, behind := range slowest {
		for i, bytes := range behind {
			t.backlog[i] += bytes
		}
	}
}

// settledBytes returns how many bytes one subscriber no longer waits for at the end of each interval: those delivered, and
// those lost. A lost message counts with the mean length. A missing message that arrives later is not lost, but part of
// the backlog. So the number of messages lost at a time is the smallest number that is missing then or later.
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
	lost := int64(math.MaxInt64)
	for i, missingThen := range slices.Backward(missing) {
		lost = min(lost, missingThen)
		settled[i] += max(lost, 0) * int64(t.payloadLen)
	}
	return settled
}

func (t *timeline) intervalStart(i int) int64 { return (t.first + int64(i)) * intervalNs }
func (t *timeline) intervalEnd(i int) int64   { return t.intervalStart(i + 1) }

// deliveredBetween returns the bytes delivered in (from, to], within the window. It assumes that the bytes of an interval
// arrived evenly over its time.
func (t *timeline) deliveredBetween(from, to int64) float64 {
	sum := 0.0
	for i, bytes := range t.deliveredBytes {
		// The window may cover only a part of the first and the last interval.
		start := max(t.intervalStart(i), t.window.FirstPublishAt)
		end := min(t.intervalEnd(i), t.window.LastDeliveryAt)
		share := 0.0
		if start < end {
			share = float64(max(0, min(end, to)-max(start, from))) / float64(end-start)
		} else if at := min(start, t.window.LastDeliveryAt); at > from && at <= to {
			share = 1 // all of it arrived at one moment
		}
		sum += share * float64(bytes)
	}
	return sum
}

// minSteadyIntervals is how many whole intervals a steady rate needs.
const minSteadyIntervals = 3

// steady returns from when to when the flow was steady. The steady time begins when the backlog stops growing, and ends
// when the publishers stop. It consists of whole intervals. ok is false if they are too few. runBytes is how much was
// published in all.
func (t *timeline) steady(runBytes int64) (from, to int64, ok bool) {
	last := -1 // the last whole interval of publishing
	for i := range t.published {
		if t.intervalEnd(i) <= t.window.LastPublishAt {
			last = i
		}
	}
	if last < 0 || t.window.LastDeliveryAt == 0 {
		return 0, 0, false
	}
	peak := slices.Max(t.backlog[:last+1])
	noise := max(peak/10, runBytes/100) // growth that does not count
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
