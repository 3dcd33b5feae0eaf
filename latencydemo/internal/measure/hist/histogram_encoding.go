package hist

import (
	"encoding/json"
	"fmt"
	"math"

	hdr "github.com/HdrHistogram/hdrhistogram-go"
)

// A Histogram has two serialised forms. Encode uses the standard HdrHistogram format,
// which holds only the buckets. The JSON form is for the processes of a trial. It adds the exact maximum, and its cost
// follows the buckets in use.

// Encode returns the counts in the compressed HdrHistogram V2 format, encoded as base64.
func (h *Histogram) Encode() (string, error) {
	dense := hdr.New(histogramLowestNs, histogramHighestNs, histogramDigits)
	for bucket, n := range h.buckets.all() {
		lowest, _ := bucketRange(bucket)
		if err := dense.RecordValues(lowest, n); err != nil {
			return "", fmt.Errorf("encode histogram: %w", err)
		}
	}
	b, err := dense.Encode(hdr.V2CompressedEncodingCookieBase)
	if err != nil {
		return "", fmt.Errorf("encode histogram: %w", err)
	}
	return string(b), nil
}

// addChecked adds a count that was read from outside.
func (h *Histogram) addChecked(bucket, n int64) error {
	if n == 0 {
		return nil
	}
	if bucket < 0 || bucket > int64(bucketOf(histogramHighestNs)) || n < 0 || n > math.MaxInt64-h.N() {
		return fmt.Errorf("decode histogram: %d samples in bucket %d", n, bucket)
	}
	h.buckets.add(int(bucket), n)
	return nil
}

// histogramJSON is the JSON form of a Histogram.
type histogramJSON struct {
	N      int64      `json:"n"`
	MaxNs  int64      `json:"max_ns"`
	Counts [][2]int64 `json:"counts"` // bucket and count
}

// MarshalJSON implements json.Marshaler.
func (h *Histogram) MarshalJSON() ([]byte, error) {
	j := histogramJSON{N: h.N(), MaxNs: h.max}
	for bucket, n := range h.buckets.all() {
		j.Counts = append(j.Counts, [2]int64{int64(bucket), n})
	}
	return json.Marshal(j)
}

// UnmarshalJSON implements json.Unmarshaler.
func (h *Histogram) UnmarshalJSON(b []byte) error {
	var j histogramJSON
	if err := json.Unmarshal(b, &j); err != nil {
		return err
	}
	*h = Histogram{max: j.MaxNs}
	for _, count := range j.Counts {
		if err := h.addChecked(count[0], count[1]); err != nil {
			return err
		}
	}
	if h.N() != j.N {
		return fmt.Errorf("decode histogram: %d samples, but n says %d", h.N(), j.N)
	}
	return nil
}
