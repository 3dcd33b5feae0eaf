package measure

import (
	"fmt"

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
	Rates     runrecord.Rates // the measured throughput; a rate is nil if there is no data for it
	Intervals []Interval      // the time series at full resolution (100 ms in a run of up to an hour)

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

	traffic, err := newTimeline(senders, receivers, m.Window)
	if err != nil {
		return Merged{}, err
	}
	m.timeline = traffic
	m.Intervals = m.Series(traffic.numIntervals())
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

// includePublishes widens w to cover a publisher that was active from firstAt to lastAt. Both times
// are 0 if it published nothing.
func (w *Window) includePublishes(firstAt, lastAt int64) {
	earliest := w.FirstPublishAt == 0 || firstAt < w.FirstPublishAt
	if firstAt != 0 && earliest {
		w.FirstPublishAt = firstAt
	}
	w.LastPublishAt = max(w.LastPublishAt, lastAt)
}

// DurationNs returns the time from the first publish to the last delivery, or 0 if nothing was delivered.
func (w Window) DurationNs() int64 {
	if w.FirstPublishAt == 0 || w.LastDeliveryAt == 0 {
		return 0
	}
	return max(0, w.LastDeliveryAt-w.FirstPublishAt)
}
