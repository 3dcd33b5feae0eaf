package transport

import (
	"encoding/json"
	"math/bits"
	"sync"
)

// Wakeups measures how well a goroutine batches its work: how often it woke up, and how many items and
// bytes it handled each time. Many items per wake-up are cheap. At one item per wake-up, every item
// pays the full cost of waking the goroutine.
type Wakeups struct {
	Count uint64 `json:"count"` // wake-ups
	Items uint64 `json:"items"` // datagrams, frames or batches
	Bytes uint64 `json:"bytes"`
	// ItemsHist and BytesHist are the distributions of items and bytes per wake-up.
	ItemsHist WorkHistogram `json:"items_hist,omitzero"`
	BytesHist WorkHistogram `json:"bytes_hist,omitzero"`
}

// Record counts one wake-up.
func (w *Wakeups) Record(items, bytes uint64) {
	w.Count++
	w.Items += items
	w.Bytes += bytes
	w.ItemsHist[bucketOf(items)]++
	w.BytesHist[bucketOf(bytes)]++
}

// WakeupWork is the running total for one wake-up, for goroutines that receive items one at a time. See
// Wakeups.AddItem.
type WakeupWork struct{ items, bytes uint64 }

// AddItem adds one item to a wake-up that was started with Record(0, 0). It updates current, the
// wake-up's running total, which must be zero before the first item.
func (w *Wakeups) AddItem(current *WakeupWork, bytes uint64) {
	w.Items++
	w.Bytes += bytes
	w.ItemsHist[bucketOf(current.items)]-- // the wake-up moves to the bucket of its new total
	w.BytesHist[bucketOf(current.bytes)]--
	current.items++
	current.bytes += bytes
	w.ItemsHist[bucketOf(current.items)]++
	w.BytesHist[bucketOf(current.bytes)]++
}

// Add adds the counts of v.
func (w *Wakeups) Add(v Wakeups) {
	w.Count += v.Count
	w.Items += v.Items
	w.Bytes += v.Bytes
	for i := range w.ItemsHist {
		w.ItemsHist[i] += v.ItemsHist[i]
		w.BytesHist[i] += v.BytesHist[i]
	}
}

// Sub subtracts the counts of v, an earlier snapshot of w.
func (w *Wakeups) Sub(v Wakeups) {
	w.Count -= v.Count
	w.Items -= v.Items
	w.Bytes -= v.Bytes
	for i := range w.ItemsHist {
		w.ItemsHist[i] -= v.ItemsHist[i]
		w.BytesHist[i] -= v.BytesHist[i]
	}
}

// A WorkHistogram counts wake-ups by amount of work, in power-of-two buckets. Bucket 0 counts wake-ups
// without work, and bucket i counts amounts from 2^(i-1) to 2^i - 1. The last bucket also counts all
// larger amounts.
type WorkHistogram [32]uint64

func bucketOf(amount uint64) int { return min(bits.Len64(amount), len(WorkHistogram{})-1) }

// Buckets returns {lower bound, number of wake-ups} for each non-empty bucket.
func (h *WorkHistogram) Buckets() [][2]int64 {
	var out [][2]int64
	for i, n := range h {
		if n > 0 {
			lowerBound := (int64(1) << i) / 2 // 0, 1, 2, 4 and so on
			out = append(out, [2]int64{lowerBound, int64(n)})
		}
	}
	return out
}

// MarshalJSON encodes the histogram as an array, omitting trailing zeros.
func (h WorkHistogram) MarshalJSON() ([]byte, error) {
	n := len(h)
	for n > 0 && h[n-1] == 0 {
		n--
	}
	return json.Marshal(h[:n])
}

// A WakeupMeter is a Wakeups counter that is safe for concurrent use. Locking is negligible: it takes
// nanoseconds, whereas a wake-up takes tens of microseconds.
type WakeupMeter struct {
	mu      sync.Mutex
	counted Wakeups
}

// Record counts one wake-up.
func (m *WakeupMeter) Record(items, bytes uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.counted.Record(items, bytes)
}

// Snapshot returns the counts so far.
func (m *WakeupMeter) Snapshot() Wakeups {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.counted
}
