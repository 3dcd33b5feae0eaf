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

// Histogram counts durations. The zero value is not usable: call NewHistogram. Only one goroutine at a time may use a
// Histogram.
//
// Its JSON form is {"n", "max_ns", "hdr"}. Decoding gives an equal Histogram.
type Histogram struct {
	buckets *hdr.Histogram
	max     int64 // exact, unlike the buckets
}

// Every histogram covers 1 ns to 1 h with 3 significant digits, so that a value is exact to 0.1 %. That takes 1,024
// buckets for each doubling of the value, 270 KiB in all. A run touches only a few of them.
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
	// ns is in range now. So the call fails only if the total passes 2^63.
	_ = h.buckets.RecordValues(ns, n)
}

// N returns how many durations were recorded.
func (h *Histogram) N() int64 { return h.buckets.TotalCount() }

// Merge adds the counts of other. If the total would pass 2^63, it fails after adding a part of them.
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

// Summary describes h by a few numbers, without HDR. A percentile is nil unless at least 10 samples lie beyond it: p50
// needs 20 samples, p90 100, p99 1,000 and p999 10,000. Without samples, the maximum is nil.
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

// perMille returns the value at p/1000 by the nearest rank, or nil if too few samples lie beyond it.
func (h *Histogram) perMille(p int64) *int64 {
	n := h.N()
	rank, ok := percentileRank(n, p)
	if !ok {
		return nil
	}
	// The library multiplies the percentile with n and rounds to the nearest rank. A quarter below the wanted rank is
	// rounded up to it, whatever the error of the floating-point numbers.
	percent := (float64(rank) - 0.25) / float64(n) * 100
	return new(min(h.buckets.ValueAtPercentile(percent), max(h.max, 0))) // the top of a bucket can lie above the maximum
}

// percentileRank returns the nearest rank of p/1000 among n samples, counted from 1, and whether enough samples lie
// beyond it.
func percentileRank(n, p int64) (rank int64, ok bool) {
	if n <= 0 || n > math.MaxInt64/1000 { // the products below would overflow
		return 0, false
	}
	if beyond := n * (1000 - p) / 1000; beyond < runrecord.MinSamplesBeyond {
		return 0, false
	}
	return (n*p + 999) / 1000, true // rounded up
}

// Encode returns the counts in the format HdrHistogram V2, compressed and in base64.
func (h *Histogram) Encode() (string, error) {
	b, err := h.buckets.Encode(hdr.V2CompressedEncodingCookieBase)
	if err != nil {
		return "", fmt.Errorf("encode histogram: %w", err)
	}
	return string(b), nil
}

// ErrHistogramGeometry means that a text holds a histogram with another range or precision.
var ErrHistogramGeometry = errors.New("histogram has another range or precision")

// Decode reads a text that Encode returned. Its maximum is only as exact as a bucket. The JSON form has the exact maximum.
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

// checkGeometry checks the range and the precision in the header of an encoded histogram. The library would allocate the
// memory that the header asks for, and a hostile one can ask for 50 MB.
func checkGeometry(text string) error {
	packed, err := base64.StdEncoding.DecodeString(text)
	if err != nil {
		return err
	}
	const prefix = 8 // bytes before the compressed data
	if len(packed) < prefix {
		return io.ErrUnexpectedEOF
	}
	z, err := zlib.NewReader(bytes.NewReader(packed[prefix:]))
	if err != nil {
		return err
	}
	defer z.Close()
	var header [40]byte // three numbers of 4 bytes, the three below, and a ratio of 8 bytes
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
