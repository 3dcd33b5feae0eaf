package measure

import (
	"cmp"
	"fmt"

	"felix/internal/record/runrecord"
	"felix/latencydemo/internal/measure/hist"
)

// Merged holds the overall counts, latencies and rates of a benchmark run, combined from the results of all its publishers
// and subscribers. The warm-up is excluded. A message for three subscribers counts as three deliveries. Without
// subscribers, each completed publish counts as one.
type Merged struct {
	Offered   uint64           // all messages, including refused and failed ones
	Published uint64           // Offered - Refused - Failed
	Refused   map[string]int64 // messages with a negative ack, by cause
	Failed    map[string]int64 // messages with a send error, by cause

	Delivered      uint64 // messages, counted once per subscriber
	DeliveredBytes uint64

	// Latencies. The histograms of all processes are merged, never averaged. None is nil.
	EndToEnd     *hist.Histogram // scheduled send time to receipt
	Network      *hist.Histogram // actual send time to receipt
	PublishDelay *hist.Histogram // scheduled send time to actual send time
	AckRTT       *hist.Histogram // actual send time to arrival of the ack

	Steps MergedSteps

	Window    Window
	Rates     runrecord.Rates // the measured throughput; a rate is nil if there is no data for it
	Intervals []Interval      // the time series at full resolution (100 ms, unless the run is long)

	timeline timeline // the raw data from which Series builds intervals
}

// Merge combines the results of all senders and receivers of one run. It returns an error if the results are malformed or
// come from different runs.
func Merge(senders []SenderResult, receivers []ReceiverResult) (Merged, error) {
	m := Merged{
		Refused:      map[string]int64{},
		Failed:       map[string]int64{},
		EndToEnd:     hist.New(),
		Network:      hist.New(),
		PublishDelay: hist.New(),
		AckRTT:       hist.New(),
	}
	for _, s := range senders {
		if err := m.addSender(s); err != nil {
			return Merged{}, fmt.Errorf("publisher %d: %w", s.Publisher, err)
		}
		if s.Completed != nil {
			receivers = append(receivers, *s.Completed)
		}
	}
	for _, r := range receivers {
		if err := m.addReceiver(r); err != nil {
			return Merged{}, fmt.Errorf("subscriber %s: %w", r.ID, err)
		}
	}

	traffic, err := newTimeline(senders, receivers, m.Window)
	if err != nil {
		return Merged{}, err
	}
	m.timeline = traffic
	m.Intervals = m.Series(traffic.numIntervals())
	traffic.addJoinedPercentiles(m.Intervals)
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
	m.Window.includePublishes(s.FirstAt, s.LastAt)
	m.Window.LastDueAt = max(m.Window.LastDueAt, s.LastDueAt)
	m.Window.LastLateNs = max(m.Window.LastLateNs, s.LastAt-s.LastDueAt)
	if s.Steps != nil {
		m.Window.LoadEndAt = max(m.Window.LoadEndAt, s.Steps.EndAt)
	}
	if err := cmp.Or(m.PublishDelay.Merge(s.PublishDelay), m.Steps.addSent(s.Steps)); err != nil {
		return err
	}
	return m.AckRTT.Merge(s.AckRTT)
}

func (m *Merged) addReceiver(r ReceiverResult) error {
	m.Delivered += r.Delivered
	m.DeliveredBytes += r.DeliveredBytes
	m.Window.LastDeliveryAt = max(m.Window.LastDeliveryAt, r.LastAt)
	if err := cmp.Or(m.EndToEnd.Merge(r.EndToEnd), m.Steps.addReceived(r.Steps)); err != nil {
		return err
	}
	return m.Network.Merge(r.Network)
}

// Window is the period over which throughput is computed, in nanoseconds on the machine's monotonic clock. A time is 0 if
// nothing was published or delivered.
type Window struct {
	FirstPublishAt int64 // send time of the first measured message; under a profile, the start of its first cycle
	LastPublishAt  int64 // when the client library accepted the last message
	LastDeliveryAt int64

	LastDueAt  int64 // when the last message was due
	LastLateNs int64 // the most by which a publisher was behind its schedule when it ended
	LoadEndAt  int64 // of a profile, whose last step may be silent; otherwise 0
}

// includePublishes widens w to cover a publisher that was active from firstAt to lastAt. Both times
// are 0 if it published nothing.
func (w *Window) includePublishes(firstAt, lastAt int64) {
	earliest := w.FirstPublishAt == 0 || firstAt < w.FirstPublishAt
	if firstAt != 0 && earliest {
		w.FirstPublishAt = firstAt
	}
	w.LastPublishAt = max(w.LastPublishAt, lastAt)
}

// DurationNs returns the time from the first publish to the last delivery or the end of a profile, or 0 if nothing was delivered.
func (w Window) DurationNs() int64 {
	if w.FirstPublishAt == 0 || w.LastDeliveryAt == 0 {
		return 0
	}
	return max(0, max(w.LastDeliveryAt, w.LoadEndAt)-w.FirstPublishAt)
}

// setRates computes the throughput of the run from m's counts, Window and timeline. Rates.RunBytes
// must already be set. A rate is left nil if there is no data to compute it from.
func (m *Merged) setRates() {
	if w := m.Window; w.FirstPublishAt != 0 { // otherwise nothing was published
		publishingNs := max(w.LastPublishAt, w.LoadEndAt) - w.FirstPublishAt
		m.Rates.PublishedMsgsPerSec = perSecond(float64(m.Published), publishingNs)
		m.Rates.PublishedBytesPerSec = perSecond(float64(m.Rates.RunBytes), publishingNs)
	}
	m.setDeliveryRates()
	for _, bytes := range m.timeline.backlog {
		m.Rates.PeakBacklogBytes = max(m.Rates.PeakBacklogBytes, bytes)
	}
	if from, to, ok := m.timeline.steadyPeriod(m.Rates.RunBytes); ok {
		m.Rates.SteadyBytesPerSec = m.deliveryRateBetween(from, to)
	}
}

// setDeliveryRates sets the rates for the whole Window. They are totals over all subscribers.
func (m *Merged) setDeliveryRates() {
	windowNs := m.Window.DurationNs()
	m.Rates.WindowNs = windowNs
	if windowNs <= 0 {
		return
	}
	m.Rates.DeliveredMsgsPerSec = perSecond(float64(m.Delivered), windowNs)
	m.Rates.DeliveredBytesPerSec = perSecond(float64(m.DeliveredBytes), windowNs)

	middle := m.Window.FirstPublishAt + windowNs/2
	m.Rates.LastHalfBytesPerSec = m.deliveryRateBetween(middle, m.Window.LastDeliveryAt)

	// The drain is the time spent delivering after the last publish.
	drainNs := max(0, m.Window.LastDeliveryAt-m.Window.LastPublishAt)
	m.Rates.DrainShare = new(float64(drainNs) / float64(windowNs))
}

// deliveryRateBetween returns the bytes delivered per second in the period (from, to].
func (m *Merged) deliveryRateBetween(from, to int64) *float64 {
	return perSecond(m.timeline.deliveredBetween(from, to), to-from)
}

// perSecond returns the rate of amount over ns nanoseconds, or nil if ns is not positive.
func perSecond(amount float64, ns int64) *float64 {
	if ns <= 0 {
		return nil
	}
	return new(amount * 1e9 / float64(ns))
}
