package hist

import (
	"bytes"
	"compress/zlib"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
)

// hdrCodec reads and writes the compressed V2 encoding of HdrHistogram, which wraps the encoded
// counts of a histogram in two big-endian headers:
//
//	outerHeader, zlib(innerHeader, counts)
//
// The zero value is ready to use. It reuses its buffer and zlib state between calls.
type hdrCodec struct {
	plain  bytes.Buffer // the result of the latest decompression
	reader io.ReadCloser
	writer *zlib.Writer
}

type outerHeader struct {
	Magic  uint32
	Length uint32 // of the compressed data, in bytes
}

type innerHeader struct {
	Magic           uint32
	Length          uint32 // of the counts, in bytes
	IndexOffset     uint32
	Digits          uint32
	Lowest          uint64
	Highest         uint64
	ConversionRatio float64
}

// Bits 4 to 7 of a magic number hold the word size. Every writer sets 0x10, and readers ignore it.
const (
	outerMagic   = 0x1c849304 | 0x10
	innerMagic   = 0x1c849303 | 0x10
	wordSizeBits = 0xf0
)

func sameMagic(a, b uint32) bool { return a&^wordSizeBits == b&^wordSizeBits }

var (
	errRange   = fmt.Errorf("not of 1 ns to 1 h with %d digits", hdrDigits)
	errDamaged = errors.New("damaged")
)

// unpack decompresses a histogram, checks its headers and returns the encoded counts. The result is
// valid until the next call.
func (c *hdrCodec) unpack(packed []byte) (counts []byte, err error) {
	var outer outerHeader
	outerSize, err := binary.Decode(packed, binary.BigEndian, &outer)
	if err != nil || !sameMagic(outer.Magic, outerMagic) {
		return nil, errDamaged
	}
	compressed := packed[outerSize:]
	if int64(outer.Length) > int64(len(compressed)) {
		return nil, errDamaged
	}
	plain, err := c.decompress(compressed[:outer.Length])
	if err != nil {
		return nil, err
	}

	var inner innerHeader
	innerSize, err := binary.Decode(plain, binary.BigEndian, &inner)
	if err != nil || !sameMagic(inner.Magic, innerMagic) {
		return nil, errDamaged
	}
	if inner.Digits != hdrDigits || inner.Lowest != hdrLowest || inner.Highest != hdrHighest {
		return nil, errRange
	}
	counts = plain[innerSize:]
	if int64(inner.Length) != int64(len(counts)) {
		return nil, errDamaged
	}
	return counts, nil
}

// pack is the inverse of unpack.
func (c *hdrCodec) pack(counts []byte) ([]byte, error) {
	inner := innerHeader{
		Magic:           innerMagic,
		Length:          uint32(len(counts)),
		Digits:          hdrDigits,
		Lowest:          hdrLowest,
		Highest:         hdrHighest,
		ConversionRatio: 1,
	}
	plain, err := withHeader(inner, counts)
	if err != nil {
		return nil, err
	}
	compressed, err := c.compress(plain)
	if err != nil {
		return nil, err
	}
	outer := outerHeader{Magic: outerMagic, Length: uint32(len(compressed))}
	return withHeader(outer, compressed)
}

func withHeader(header any, body []byte) ([]byte, error) {
	out, err := binary.Append(nil, binary.BigEndian, header)
	if err != nil {
		return nil, err
	}
	return append(out, body...), nil
}

func (c *hdrCodec) decompress(compressed []byte) ([]byte, error) {
	if err := c.resetReader(bytes.NewReader(compressed)); err != nil {
		return nil, err
	}
	// The limit stops a damaged or hostile histogram from exhausting memory.
	maxValidSize := int64(binary.Size(innerHeader{})) + maxCountBytes*hdrBuckets
	c.plain.Reset()
	if _, err := c.plain.ReadFrom(io.LimitReader(c.reader, maxValidSize+1)); err != nil {
		return nil, err
	}
	return c.plain.Bytes(), nil
}

func (c *hdrCodec) resetReader(src io.Reader) error {
	if c.reader != nil {
		return c.reader.(zlib.Resetter).Reset(src, nil)
	}
	reader, err := zlib.NewReader(src)
	if err != nil {
		return err
	}
	c.reader = reader
	return nil
}

func (c *hdrCodec) compress(plain []byte) ([]byte, error) {
	var out bytes.Buffer
	if c.writer == nil {
		c.writer = zlib.NewWriter(&out)
	} else {
		c.writer.Reset(&out)
	}
	if _, err := c.writer.Write(plain); err != nil {
		return nil, err
	}
	if err := c.writer.Close(); err != nil {
		return nil, err
	}
	return out.Bytes(), nil
}
