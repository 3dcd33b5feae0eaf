package hist

import (
	"bytes"
	"compress/zlib"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	hdr "github.com/HdrHistogram/hdrhistogram-go"
)

// A Histogram has two serialised forms. Encode and Decode use the standard HdrHistogram format,
// which holds only the buckets. The JSON form wraps that text and adds the exact maximum.

// Encode returns the counts in the compressed HdrHistogram V2 format, encoded as base64.
func (h *Histogram) Encode() (string, error) {
	b, err := h.buckets.Encode(hdr.V2CompressedEncodingCookieBase)
	if err != nil {
		return "", fmt.Errorf("encode histogram: %w", err)
	}
	return string(b), nil
}

// ErrGeometry is returned for an encoded histogram whose range or precision differs
// from New's.
var ErrGeometry = errors.New("histogram has another range or precision")

// Decode parses the output of Encode. The maximum of the result is only accurate to one bucket; use
// the JSON form to preserve the exact maximum.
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

// checkGeometry verifies the range and precision of an encoded histogram. It must run before
// hdr.Decode, which allocates as much memory as the header asks for: 50 MB for a malicious header.
func checkGeometry(text string) error {
	header, err := readHDRHeader(text)
	if err != nil {
		return err
	}
	sameRange := header.Lowest == histogramLowestNs && header.Highest == histogramHighestNs
	if !sameRange || header.Digits != histogramDigits {
		return fmt.Errorf("%w: %d to %d ns, %d digits",
			ErrGeometry, header.Lowest, header.Highest, header.Digits)
	}
	return nil
}

// hdrHeader is the start of the compressed data in the HdrHistogram V2 format. It is big-endian.
type hdrHeader struct {
	Cookie          int32
	PayloadLen      int32
	IndexOffset     int32
	Digits          int32 // significant digits
	Lowest          int64
	Highest         int64
	ConversionRatio float64
}

// readHDRHeader decompresses only the header of an encoded histogram.
func readHDRHeader(text string) (hdrHeader, error) {
	raw, err := base64.StdEncoding.DecodeString(text)
	if err != nil {
		return hdrHeader{}, err
	}
	const prefixLen = 8 // bytes before the compressed data
	if len(raw) < prefixLen {
		return hdrHeader{}, io.ErrUnexpectedEOF
	}
	z, err := zlib.NewReader(bytes.NewReader(raw[prefixLen:]))
	if err != nil {
		return hdrHeader{}, err
	}
	defer z.Close()

	var header hdrHeader
	err = binary.Read(z, binary.BigEndian, &header)
	return header, err
}

// histogramJSON is the JSON form of a Histogram.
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
