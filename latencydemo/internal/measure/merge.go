package measure

import (
	"fmt"
	"math"
	"strings"

	"felix/internal/runrecord"
)

// Merged is what all senders and receivers of a trial recorded together, without the warm-up. A message for three
// subscribers counts as three deliveries.
type Merged struct {
	Offered   uint64           // all messages, also those refused or failed
	Published uint64           // Offered - Refused - Failed
	Refused   map[string]int64 // negative acks, messages by cause
	Failed    map[string]int64 // send errors, messages by cause

	Delivered      uint64 // each message once per subscriber
	DeliveredBytes uint64

	// The histograms of all processes are merged, never averaged. None of them is nil.
	EndToEnd     *Histogram // from when a message was due until it was received
	Network      *Histogram // from when it was sent until it was received
	PublishDelay *Histogram // from when it was due until it was sent
	AckRTT       *Histogram // from when it was sent until its ack arrived

	Window    Window
	Rates     runrecord.Rates // only those that setRates computes
	Intervals []Interval

	timeline timeline // Intervals in full detail, for Series
}

// Merge combines the results of all senders and receivers of one trial. It fails if results are malformed or belong
// to different trials.
func Merge(senders []SenderResult, receivers []ReceiverResult) (Merged, error) {
	m := Merged{
		Refused:      map[string]int64{},
		Failed:       map[string]int64{},
		EndToEnd:     NewHistogram(),
		Network:      NewHistogram(),
		PublishDelay: NewHistogram(),
		AckRTT:       NewHistogram(),
	}
	for _, s := range senders {
		if err := m.addSender(s); err != nil {
			return Merged{}, fmt.Errorf("publisher %d: %w", s.Publisher, err)
		}
	}
	for _, r := range receivers {
		if err := m.addReceiver(r); err != nil {
			return Merged{}, fmt.Errorf("subscriber %s: %w", r.ID, err)
		}
	}
	t, err := newTimeline(senders, receivers, m.Window)
	if err != nil {
		return Merged{}, err
	}
	m.timeline = t
	m.Intervals = m.Series(len(t.published))
	m.setRates()
	return m, nil
}

func (m *Merged) addSender(s SenderResult) error {
	m.Offered += s.Offered
	m.Published += s.Published
	for cause, n := range s.Refused {
		m.Refused[cause] += int64(n)
	}
	for cause, n := range s.Failed {
		m.Failed[cause] += int64(n)
	}
	m.Rates.RunBytes += int64(s.PublishedBytes)
	if s.FirstAt != 0 && (m.Window.FirstPublishAt == 0 || s.FirstAt < m.Window.FirstPublishAt) {
		m.Window.FirstPublishAt = s.FirstAt
	}
	m.Window.LastPublishAt = max(m.Window.LastPublishAt, s.LastAt)
	if err := m.PublishDelay.Merge(s.PublishDelay); err != nil {
		return err
	}
	return m.AckRTT.Merge(s.AckRTT)
}

func (m *Merged) addReceiver(r ReceiverResult) error {
	m.Delivered += r.Delivered
	m.DeliveredBytes += r.DeliveredBytes
	m.Window.LastDeliveryAt = max(m.Window.LastDeliveryAt, r.LastAt)
	if err := m.EndToEnd.Merge(r.EndToEnd); err != nil {
		return err
	}
	return m.Network.Merge(r.Network)
}

// Window is the time over which throughput is computed, on the machine's monotonic clock. A 0 means that nothing was
// published or delivered.
type Window struct {
	FirstPublishAt int64 // sent time of the first measured message
	LastPublishAt  int64 // when the client had accepted the last one
	LastDeliveryAt int64
}

// DurationNs returns the time from the first publish to the last delivery, 0 if nothing was delivered.
func (w Window) DurationNs() int64 {
	if w.FirstPublishAt == 0 || w.LastDeliveryAt == 0 {
		return 0
	}
	return max(0, w.LastDeliveryAt-w.FirstPublishAt)
}

// setRates computes Rates from the counts, the Window and the timeline. RunBytes is already set. A rate stays nil if there
// was no time or no message to compute it from.
//
// The published rates cover the time from the first to the last publish. The delivered rates cover the whole Window, for all
// subscribers together. The peak of the backlog is the largest Interval.BacklogBytes.
func (m *Merged) setRates() {
	r, w := &m.Rates, m.Window
	if w.FirstPublishAt != 0 {
		publishing := w.LastPublishAt - w.FirstPublishAt
		r.PublishedMsgsPerSec = perSecond(float64(m.Published), publishing)
		r.PublishedBytesPerSec = perSecond(float64(r.RunBytes), publishing)
	}
	r.WindowNs = w.DurationNs()
	if duration := r.WindowNs; duration > 0 {
		r.DeliveredMsgsPerSec = perSecond(float64(m.Delivered), duration)
		r.DeliveredBytesPerSec = perSecond(float64(m.DeliveredBytes), duration)
		middle := w.FirstPublishAt + duration/2
		lastHalf := m.timeline.deliveredBetween(middle, w.LastDeliveryAt)
		r.LastHalfBytesPerSec = perSecond(lastHalf, w.LastDeliveryAt-middle)
		draining := max(0, w.LastDeliveryAt-w.LastPublishAt)
		drainShare := float64(draining) / float64(duration)
		r.DrainShare = &drainShare
	}
	for _, b := range m.timeline.backlog {
		r.PeakBacklogBytes = max(r.PeakBacklogBytes, b)
	}
	if from, to, ok := m.timeline.steady(r.RunBytes); ok {
		r.SteadyBytesPerSec = perSecond(m.timeline.deliveredBetween(from, to), to-from)
	}
}

// perSecond returns the rate of an amount in a time, or nil if there was no time.
func perSecond(amount float64, ns int64) *float64 {
	if ns <= 0 {
		return nil
	}
	return new(amount * 1e9 / float64(ns))
}

// Disagreement returns a warning if the delivered, steady and last-half rates differ by more than 10 %, otherwise "". The
// flow of such a run was not steady, and a single rate hides that.
func (m *Merged) Disagreement() string {
	rates := []struct {
		name        string
		bytesPerSec *float64
	}{
		{"delivered", m.Rates.DeliveredBytesPerSec},
		{"steady", m.Rates.SteadyBytesPerSec},
		{"last half", m.Rates.LastHalfBytesPerSec},
	}
	var known []string
	lowest, highest := math.Inf(1), 0.0
	for _, rate := range rates {
		if rate.bytesPerSec == nil {
			continue
		}
		lowest = min(lowest, *rate.bytesPerSec)
		highest = max(highest, *rate.bytesPerSec)
		known = append(known, fmt.Sprintf("%s %.1f MB/s", rate.name, *rate.bytesPerSec/1e6))
	}
	if highest <= lowest*(1+0.10) { // also true if no rate is known
		return ""
	}
	return "the flow was not steady, its rates differ by more than 10 %: " + strings.Join(known, ", ")
}

// Interval is what happened in one interval of the run, or in several neighbours that Series has joined.
type Interval struct {
	AtNs           int64  `json:"at_ns"` // end of the interval, since the first measured publish
	Published      uint64 `json:"published"`
	PublishedBytes uint64 `json:"published_bytes"`
	Delivered      uint64 `json:"delivered"`
	DeliveredBytes uint64 `json:"delivered_bytes"`
	// Percentiles of EndToEnd for the interval's deliveries, exact to 1.6 %; null if fewer than 10 samples lie beyond.
	P50Ns *int64 `json:"p50_ns"`
	P99Ns *int64 `json:"p99_ns"`
	// BacklogBytes is how many published bytes the slowest subscriber of a stream has yet to receive at the end of the
	// interval, summed over the streams. Messages that are known to be lost do not count.
	BacklogBytes int64 `json:"backlog_bytes"`
}

// Series returns at most limit intervals, which cover the whole run; a limit below 1 counts as 1. If there were more,
// neighbours are joined: their counts are added, and percentiles are taken of their merged latencies.
func (m *Merged) Series(limit int) []Interval {
	t := &m.timeline
	n := len(t.published)
	if n == 0 {
		return nil
	}
	joined := (n-1)/max(limit, 1) + 1 // how many intervals become one: n/limit, rounded up
	var out []Interval
	for first := 0; first < n; first += joined {
		end := min(first+joined, n)
		iv := Interval{
			AtNs:         t.intervalEnd(end-1) - t.window.FirstPublishAt,
			BacklogBytes: t.backlog[end-1],
		}
		bins := latencyBins{}
		for i := first; i < end; i++ {
			iv.Published += t.published[i]
			iv.PublishedBytes += t.publishedBytes[i]
			iv.Delivered += t.delivered[i]
			iv.DeliveredBytes += t.deliveredBytes[i]
			for bin, count := range t.latencies[i] {
				bins[bin] += count
			}
		}
		iv.P50Ns, iv.P99Ns = bins.perMille(500), bins.perMille(990)
		out = append(out, iv)
	}
	return out
}
