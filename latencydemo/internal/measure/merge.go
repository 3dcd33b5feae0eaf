package measure

import (
	"fmt"
	"math"
	"strings"

	"felix/internal/runrecord"
)

// Merged holds the overall counts, latencies and rates of a benchmark run, combined from the results of all its publishers
// and subscribers. The warm-up is excluded. A message for three subscribers counts as three deliveries.
type Merged struct {
	Offered   uint64           // all messages, including refused and failed ones
	Published uint64           // Offered - Refused - Failed
	Refused   map[string]int64 // messages with a negative ack, by cause
	Failed    map[string]int64 // messages with a send error, by cause

	Delivered      uint64 // messages, counted once per subscriber
	DeliveredBytes uint64

	// Latencies. The histograms of all processes are merged, never averaged. None is nil.
	EndToEnd     *Histogram // scheduled send time to receipt
	Network      *Histogram // actual send time to receipt
	PublishDelay *Histogram // scheduled send time to actual send time
	AckRTT       *Histogram // actual send time to arrival of the ack

	Window    Window
	Rates     runrecord.Rates // partly filled in; see setRates
	Intervals []Interval      // the time series at full resolution (100 ms)

	timeline timeline // the raw data from which Series builds intervals
}

// Merge combines the results of all senders and receivers of one run. It returns an error if the results are malformed or
// come from different runs.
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

// Window is the period over which throughput is computed, in nanoseconds on the machine's monotonic clock. A time is 0 if
// nothing was published or delivered.
type Window struct {
	FirstPublishAt int64 // send time of the first measured message
	LastPublishAt  int64 // when the client library accepted the last message
	LastDeliveryAt int64
}

// DurationNs returns the time from the first publish to the last delivery, or 0 if nothing was delivered.
func (w Window) DurationNs() int64 {
	if w.FirstPublishAt == 0 || w.LastDeliveryAt == 0 {
		return 0
	}
	return max(0, w.LastDeliveryAt-w.FirstPublishAt)
}

// setRates computes m.Rates from the counts, the Window and the timeline. Rates.RunBytes must already be set. A rate is
// left nil if there is no data to compute it from.
//
// Publish rates cover the period from the first to the last publish. Delivery rates cover the whole Window and are totals
// over all subscribers. The peak backlog is the maximum of Interval.BacklogBytes.
func (m *Merged) setRates() {
	r, w := &m.Rates, m.Window
	if w.FirstPublishAt != 0 {
		publishNs := w.LastPublishAt - w.FirstPublishAt
		r.PublishedMsgsPerSec = perSecond(float64(m.Published), publishNs)
		r.PublishedBytesPerSec = perSecond(float64(r.RunBytes), publishNs)
	}
	r.WindowNs = w.DurationNs()
	if windowNs := r.WindowNs; windowNs > 0 {
		r.DeliveredMsgsPerSec = perSecond(float64(m.Delivered), windowNs)
		r.DeliveredBytesPerSec = perSecond(float64(m.DeliveredBytes), windowNs)
		middle := w.FirstPublishAt + windowNs/2
		lastHalfBytes := m.timeline.deliveredBetween(middle, w.LastDeliveryAt)
		r.LastHalfBytesPerSec = perSecond(lastHalfBytes, w.LastDeliveryAt-middle)
		drainNs := max(0, w.LastDeliveryAt-w.LastPublishAt) // time spent delivering after the last publish
		drainShare := float64(drainNs) / float64(windowNs)
		r.DrainShare = &drainShare
	}
	for _, b := range m.timeline.backlog {
		r.PeakBacklogBytes = max(r.PeakBacklogBytes, b)
	}
	if from, to, ok := m.timeline.steady(r.RunBytes); ok {
		r.SteadyBytesPerSec = perSecond(m.timeline.deliveredBetween(from, to), to-from)
	}
}

// perSecond returns the rate of amount over ns nanoseconds, or nil if ns is not positive.
func perSecond(amount float64, ns int64) *float64 {
	if ns <= 0 {
		return nil
	}
	return new(amount * 1e9 / float64(ns))
}

// Disagreement returns a warning if throughput was too uneven to be described by a single rate, and "" otherwise. It
// compares the delivery rates over the whole window, its steady part and its last half.
func (m *Merged) Disagreement() string {
	const tolerance = 0.10 // the warning quotes this value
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
	if highest <= lowest*(1+tolerance) { // also true if no rate is known
		return ""
	}
	return "the flow was not steady, its rates differ by more than 10 %: " + strings.Join(known, ", ")
}

// Interval is one point of a run's time series. It covers 100 ms, or a multiple of 100 ms if Series has joined intervals.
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

// Series returns the time series of the whole run in at most limit intervals; a limit below 1 is treated as 1. To meet the
// limit it joins adjacent intervals, adding their counts and taking percentiles of their merged latencies.
func (m *Merged) Series(limit int) []Interval {
	t := &m.timeline
	n := len(t.published)
	if n == 0 {
		return nil
	}
	groupSize := (n-1)/max(limit, 1) + 1 // n/limit, rounded up
	var out []Interval
	for first := 0; first < n; first += groupSize {
		end := min(first+groupSize, n)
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
