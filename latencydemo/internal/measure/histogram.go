package measure

import (
	"bytes"
	"compress/zlib"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"

	hdr "github.com/HdrHistogram/hdrhistogram-go"

	"felix/internal/runrecord"
)

// Histogram records the distribution of latencies, in nanoseconds. It wraps an HdrHistogram and also tracks the exact
// maximum. The zero value is not usable; call NewHistogram. A Histogram is not safe for concurrent use.
//
// A Histogram is marshalled to JSON as {"n", "max_ns", "hdr"}, without loss.
type Histogram struct {
	buckets *hdr.Histogram
	max     int64 // exact, unlike the buckets
}

// Every histogram covers 1 ns to 1 h with 3 significant digits, so values are accurate to 0.1 %. This takes 1,024 buckets
// per power of two, or 270 KiB in total. A run touches only a few of the buckets.
const (
	histogramLowestNs  = 1
	histogramHighestNs = 3_600_000_000_000
	histogramDigits    = 3
)

// NewHistogram returns an empty histogram.
func NewHistogram() *Histogram {
	return &Histogram{buckets: hdr.New(histogramLowestNs, histogramHighestNs, histogramDigits)}
}

// Record counts one duration. A negative duration counts as 0, and one above 1 h as 1 h.
func (h *Histogram) Record(ns int64) { h.RecordN(ns, 1) }

// RecordN counts n messages with the same duration. It does nothing if n <= 0.
func (h *Histogram) RecordN(ns, n int64) {
	if n <= 0 {
		return
	}
	h.max = max(h.max, ns)
	ns = min(max(ns, 0), histogramHighestNs)
	// With ns clamped to the range, RecordValues fails only if the total count overflows an int64.
	_ = h.buckets.RecordValues(ns, n)
}

// N returns the number of recorded durations.
func (h *Histogram) N() int64 { return h.buckets.TotalCount() }

// Merge adds the counts of other, which may be nil, to h. If the total count would overflow an int64, Merge returns an
// error and leaves h partly merged.
func (h *Histogram) Merge(other *Histogram) error {
	if other == nil {
		return nil
	}
	if dropped := h.buckets.Merge(other.buckets); dropped != 0 {
		return fmt.Errorf("merge histograms: %d samples do not fit", dropped)
	}
	h.max = max(h.max, other.max)
	return nil
}

// Summary returns the count, percentiles and maximum of h. It leaves the HDR field empty. A percentile is nil unless at
// least 10 samples lie beyond it: p50 needs 20 samples, p90 100, p99 1,000 and p999 10,000. The maximum is nil if h is
// empty.
func (h *Histogram) Summary() runrecord.Distribution {
	s := runrecord.Distribution{
		N:      h.N(),
		P50Ns:  h.perMille(500),
		P90Ns:  h.perMille(900),
		P99Ns:  h.perMille(990),
		P999Ns: h.perMille(999),
	}
	if s.N > 0 {
		s.MaxNs = new(h.max)
	}
	return s
}

// perMille returns the p/1000 quantile by the nearest-rank method; for example, perMille(990) is the 99th percentile. It
// returns nil if too few samples lie beyond the quantile.
func (h *Histogram) perMille(p int64) *int64 {
	n := h.N()
	rank, ok := percentileRank(n, p)
	if !ok {
		return nil
	}
	// ValueAtPercentile converts the percentile back to a rank by rounding. Asking for a quarter of a rank less yields the
	// intended rank regardless of floating-point error.
	percent := (float64(rank) - 0.25) / float64(n) * 100
	bucketTop := h.buckets.ValueAtPercentile(percent)
	return new(min(bucketTop, max(h.max, 0))) // the top of a bucket can exceed the exact maximum
}

// percentileRank returns the 1-based position of the p/1000 quantile among n sorted samples. ok reports whether enough
// samples lie beyond that position for the quantile to be meaningful.
func percentileRank(n, p int64) (rank int64, ok bool) {
	if n <= 0 || n > math.MaxInt64/1000 { // the products below would overflow
		return 0, false
	}
	if beyond := n * (1000 - p) / 1000; beyond < runrecord.MinSamplesBeyond {
		return 0, false
	}
	return (n*p + 999) / 1000, true // rounded up
}

// Encode returns the counts in the compressed HdrHistogram V2 format, encoded as base64.
func (h *Histogram) Encode() (string, error) {
	b, err := h.buckets.Encode(hdr.V2CompressedEncodingCookieBase)
	if err != nil {
		return "", fmt.Errorf("encode histogram: %w", err)
	}
	return string(b), nil
}

// ErrHistogramGeometry is returned for an encoded histogram whose range or precision differs from NewHistogram's.
var ErrHistogramGeometry = errors.New("histogram has another range or precision")

// Decode parses the output of Encode. The maximum of the result is only accurate to one bucket; use the JSON form to
// preserve the exact maximum.
func Decode(text string) (*Histogram, error) {
	if err := checkGeometry(text); err != nil {
		return nil, fmt.Errorf("decode histogram: %w", err)
	}
	d, err := hdr.Decode([]byte(text))
	if err != nil {
		return nil, fmt.Errorf("decode histogram: %w", err)
	}
	h := &Histogram{buckets: d}
	if h.N() > 0 {
		h.max = min(d.Max(), histogramHighestNs)
	}
	return h, nil
}

// checkGeometry verifies the range and precision in the header of an encoded histogram. It must run before hdr.Decode,
// which allocates as much memory as the header asks for: 50 MB for a malicious header.
func checkGeometry(text string) error {
	raw, err := base64.StdEncoding.DecodeString(text)
	if err != nil {
		return err
	}
	const prefixLen = 8 // bytes before the compressed data
	if len(raw) < prefixLen {
		return io.ErrUnexpectedEOF
	}
	z, err := zlib.NewReader(bytes.NewReader(raw[prefixLen:]))
	if err != nil {
		return err
	}
	defer z.Close()
	// The V2 header is: cookie (4 bytes), payload length (4), index offset (4), significant digits (4),
	// lowest value (8), highest value (8), conversion ratio (8).
	var header [40]byte
	if _, err := io.ReadFull(z, header[:]); err != nil {
		return err
	}
	digits := int32(binary.BigEndian.Uint32(header[12:]))
	lowest := int64(binary.BigEndian.Uint64(header[16:]))
	highest := int64(binary.BigEndian.Uint64(header[24:]))
	if digits != histogramDigits || lowest != histogramLowestNs || highest != histogramHighestNs {
		return fmt.Errorf("%w: %d to %d ns, %d digits", ErrHistogramGeometry, lowest, highest, digits)
	}
	return nil
}

type histogramJSON struct {
	N     int64  `json:"n"`
	MaxNs int64  `json:"max_ns"`
	HDR   string `json:"hdr"`
}

// MarshalJSON implements json.Marshaler.
func (h *Histogram) MarshalJSON() ([]byte, error) {
	text, err := h.Encode()
	if err != nil {
		return nil, err
	}
	return json.Marshal(histogramJSON{N: h.N(), MaxNs: h.max, HDR: text})
}

// UnmarshalJSON implements json.Unmarshaler.
func (h *Histogram) UnmarshalJSON(b []byte) error {
	var j histogramJSON
	if err := json.Unmarshal(b, &j); err != nil {
		return err
	}
	d, err := Decode(j.HDR)
	if err != nil {
		return err
	}
	if d.N() != j.N {
		return fmt.Errorf("decode histogram: %d samples, but n says %d", d.N(), j.N)
	}
	*h = Histogram{buckets: d.buckets, max: j.MaxNs}
	return nil
}
