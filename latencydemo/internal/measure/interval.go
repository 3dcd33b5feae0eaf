package measure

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
