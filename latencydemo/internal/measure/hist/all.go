package hist

import "iter"

// All yields the recorded durations, as precise as their buckets, with their counts.
func (h *Histogram) All() iter.Seq2[int64, int64] {
	return func(yield func(ns, n int64) bool) {
		for bucket, n := range h.buckets.all() {
			if lowest, _ := bucketRange(bucket); !yield(lowest, n) {
				return
			}
		}
	}
}
