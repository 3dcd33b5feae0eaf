package hist

// Least returns the smallest sample, to the precision of a bucket, or 0 if there is none.
func (h *Histogram) Least() int64 {
	if h.N() == 0 {
		return 0
	}
	return h.bucketTopAt(1)
}
