package runrecord

// Checkpoint holds the statistics of one bounded place on a message's path, where messages can wait or be dropped.
// Checkpoints 1 and 2 are in the publishing client, 3 to 6 in the broker, and 7 in the subscribing client. The statistics
// cover the measurement.
type Checkpoint struct {
	Number    int    `json:"number"`
	Name      string `json:"name"`
	Bound     string `json:"bound"`      // the limits as text, such as "64 batches"
	Policy    string `json:"policy"`     // what happens when the checkpoint is full
	HighWater *int64 `json:"high_water"` // maximum length of any of its queues since the process started
	BlockedNs *int64 `json:"blocked_ns"`
	Dropped   *int64 `json:"dropped"` // messages at checkpoints 1 to 4, deliveries from 5 on

	// The limits of each queue. Null means that there is no such limit.
	BoundItems     *int64 `json:"bound_items,omitempty"`
	BoundBytes     *int64 `json:"bound_bytes,omitempty"`
	HighWaterBytes *int64 `json:"high_water_bytes,omitempty"`

	// At checkpoint 3 each connection has its own limit, which may be reached first.
	ConnBoundBytes     *int64 `json:"conn_bound_bytes,omitempty"`
	ConnHighWaterBytes *int64 `json:"conn_high_water_bytes,omitempty"` // maximum over all connections

	Rejected *int64 `json:"rejected,omitempty"` // messages that the broker refused as `overloaded`
}

// Wakeup counts how often a loop woke up, and how much work it found.
type Wakeup struct {
	Place          string    `json:"place"` // name of the loop, such as "writer_wake"
	Count          int64     `json:"count"`
	ItemsPerWakeup *float64  `json:"items_per_wakeup"` // mean
	BytesPerWakeup *float64  `json:"bytes_per_wakeup"` // mean
	ItemsHist      Histogram `json:"items_hist"`
	BytesHist      Histogram `json:"bytes_hist"`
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
