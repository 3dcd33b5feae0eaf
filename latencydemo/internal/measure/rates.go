package measure

import (
	"fmt"
	"math"
	"strings"
)

// setRates computes the throughput of the run from m's counts, Window and timeline. Rates.RunBytes
// must already be set. A rate is left nil if there is no data to compute it from.
func (m *Merged) setRates() {
	m.setPublishRates()
	m.setDeliveryRates()
	for _, bytes := range m.timeline.backlog {
		m.Rates.PeakBacklogBytes = max(m.Rates.PeakBacklogBytes, bytes)
	}
	if from, to, ok := m.timeline.steadyPeriod(m.Rates.RunBytes); ok {
		m.Rates.SteadyBytesPerSec = m.deliveryRateBetween(from, to)
	}
}

// setPublishRates sets the rates for the period from the first to the last publish.
func (m *Merged) setPublishRates() {
	if m.Window.FirstPublishAt == 0 {
		return // nothing was published
	}
	publishNs := m.Window.LastPublishAt - m.Window.FirstPublishAt
	m.Rates.PublishedMsgsPerSec = perSecond(float64(m.Published), publishNs)
	m.Rates.PublishedBytesPerSec = perSecond(float64(m.Rates.RunBytes), publishNs)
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

// UnsteadyFlowWarning returns a warning if throughput was too uneven to be described by a single rate, and "" otherwise. It
// compares the delivery rates over the whole window, its steady part and its last half.
func (m *Merged) UnsteadyFlowWarning() string {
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
