package runrecord

// Wakeup counts how often a loop woke up, and how much work it found.
type Wakeup struct {
	Place          string    `json:"place"`            // name of the loop, such as "writer_wake"
	Count          int64     `json:"count"`            // number of wake-ups
	ItemsPerWakeup *float64  `json:"items_per_wakeup"` // mean number of items found
	BytesPerWakeup *float64  `json:"bytes_per_wakeup"` // mean number of bytes found
	ItemsHist      Histogram `json:"items_hist"`       // pairs of a bucket's lowest number of items and its wake-ups
	BytesHist      Histogram `json:"bytes_hist"`       // the same for bytes
}

// wakesGoroutine is false for the steps of Felix's broker that a goroutine takes when it is running already. Its wake-up is
// counted at another place.
func (w *Wakeup) wakesGoroutine() bool {
	return w.Place != "publish_inline" && w.Place != "feeder_step" && w.Place != "writer_write"
}

// Histogram counts wake-ups by the amount of work found. Each element is {lower bound of a bucket, number of wake-ups}. The
// buckets are 0, 1, 2 to 3, 4 to 7 and so on. Empty buckets are omitted. Older records have null.
type Histogram [][2]int64

// Of returns the number of wake-ups in the bucket that starts at lowerBound.
func (h Histogram) Of(lowerBound int64) int64 {
	for _, bucket := range h {
		if bucket[0] == lowerBound {
			return bucket[1]
		}
	}
	return 0
}

// WriteTrace sums up all writes to one subscriber since the warm-up. A cycle lasts from the start of one write to that of the
// next. A percentile is null if there are too few writes.
type WriteTrace struct {
	Subscriber string `json:"subscriber"` // ID of the subscriber
	Writes     int64  `json:"writes"`     // number of writes
	Stored     int64  `json:"stored"`     // how many of them are in WritesFile
	Inline     int64  `json:"inline"`     // writes for which the writer was not woken
	Messages   int64  `json:"messages"`   // messages in all writes
	Bytes      int64  `json:"bytes"`      // size of all writes

	P50Bytes   *int64 `json:"p50_bytes"`    // median size of a write
	MaxBytes   int64  `json:"max_bytes"`    // size of the largest write
	P50CycleNs *int64 `json:"p50_cycle_ns"` // median length of a cycle
	P99CycleNs *int64 `json:"p99_cycle_ns"` // 99th percentile of the cycles

	// CyclesNs is the length of all cycles, of which there is one fewer than Writes. The next two are parts of it.
	CyclesNs int64 `json:"cycles_ns"`
	SleptNs  int64 `json:"slept_ns"` // the part in which the writer had nothing to write
	TookNs   int64 `json:"took_ns"`  // the part until QUIC had accepted the writes
}
