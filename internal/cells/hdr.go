package cells

import (
	"bytes"
	"compress/zlib"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"sync"

	"felix/internal/runrecord"
)

// This file merges the latency histograms of benchmark runs, so that percentiles can be computed across runs. The
// histograms use the compressed V2 encoding of HdrHistogram, and cover 1 ns to 1 h with 3 significant digits.
//
// Buckets are grouped into blocks of blockSize. In the first two blocks a bucket is 1 ns wide. The width doubles with each
// further block.
const (
	hdrLowest  = 1
	hdrHighest = 3_600_000_000_000
	hdrDigits  = 3
	blockSize  = 1024
	hdrBuckets = 33 * blockSize

	// The format's magic numbers. Bits 4 to 7 hold the word size. Every writer sets 0x10, and readers ignore it.
	magicCompressed = 0x1c849304 | 0x10
	magicPlain      = 0x1c849303 | 0x10
	magicMask       = ^uint32(0xf0)

	// Size of the header before the compressed data: magic number, length.
	outerHeader = 4 + 4
	// Size of the header before the counts: magic number, length, index offset, digits, lowest and highest value, conversion
	// ratio.
	innerHeader = 4 + 4 + 4 + 4 + 8 + 8 + 8

	// Byte offsets of header fields.
	lengthOffset  = 4 // in both headers
	digitsOffset  = 12
	lowestOffset  = 16
	highestOffset = 24

	// Counts are encoded as varints of up to 9 bytes. The first 8 bytes match Go's varint, which is enough for counts
	// below 2^55. No run reaches that limit.
	maxCountBytes  = 9
	maxVarintBytes = 8
	countLimit     = 1 << 55
)

var (
	errRange   = fmt.Errorf("not of 1 ns to 1 h with %d digits", hdrDigits)
	errDamaged = errors.New("damaged")
)

// merger sums histograms. It reads the compressed counts directly instead of expanding each histogram to its 33,792 buckets.
// Merging five histograms takes 0.2 ms this way, compared with 3 ms with the hdrhistogram library.
type merger struct {
	counts [hdrBuckets]int64
	used   [hdrBuckets / blockSize]bool // whether a block has any non-zero count
	n      int64                        // sum of the counts

	// Scratch state, reused between calls.
	payload bytes.Buffer
	inflate io.ReadCloser
	deflate *zlib.Writer
}

// mergers pools merger values, which take 270 KiB each and are needed only briefly. Call reset after Get.
var mergers = sync.Pool{New: func() any { return new(merger) }}

func (m *merger) reset() {
	for block, used := range m.used {
		if used {
			clear(m.counts[block*blockSize : (block+1)*blockSize])
		}
	}
	m.used, m.n = [len(m.used)]bool{}, 0
}

// add adds a compressed histogram, already decoded from base64, to the sum. It returns an upper bound for the histogram's
// largest sample, or -1 if the histogram is empty. After an error, the sum may include part of the histogram.
func (m *merger) add(packed []byte) (maxNs int64, err error) {
	payload, err := m.unpack(packed)
	if err != nil {
		return 0, err
	}
	lastNonEmpty := -1
	bucket := 0
	for len(payload) > 0 {
		number, size := binary.Varint(payload)
		if size <= 0 || size > maxVarintBytes {
			return 0, errDamaged
		}
		payload = payload[size:]
		if number < 0 { // a run of -number empty buckets
			if -number > int64(hdrBuckets-bucket) {
				return 0, errDamaged
			}
			bucket += int(-number)
			continue
		}
		if bucket >= hdrBuckets || number > math.MaxInt64-m.n {
			return 0, errDamaged
		}
		if number > 0 {
			m.counts[bucket] += number
			m.used[bucket/blockSize] = true
			m.n += number
			lastNonEmpty = bucket
		}
		bucket++
	}
	if lastNonEmpty < 0 {
		return -1, nil
	}
	return bucketTop(lastNonEmpty), nil
}

// unpack decompresses a histogram, checks its headers and returns the encoded counts. The result is valid until the next
// call.
func (m *merger) unpack(packed []byte) ([]byte, error) {
	if len(packed) < outerHeader || binary.BigEndian.Uint32(packed)&magicMask != magicCompressed&magicMask {
		return nil, errDamaged
	}
	compressed := packed[outerHeader:]
	size := binary.BigEndian.Uint32(packed[lengthOffset:])
	if int64(size) > int64(len(compressed)) {
		return nil, errDamaged
	}
	src := bytes.NewReader(compressed[:size])
	if m.inflate == nil {
		z, err := zlib.NewReader(src)
		if err != nil {
			return nil, err
		}
		m.inflate = z
	} else if err := m.inflate.(zlib.Resetter).Reset(src, nil); err != nil {
		return nil, err
	}
	m.payload.Reset()
	// The limit stops a damaged or hostile histogram from exhausting memory.
	const maxPayload = innerHeader + maxCountBytes*hdrBuckets
	if _, err := m.payload.ReadFrom(io.LimitReader(m.inflate, maxPayload+1)); err != nil {
		return nil, err
	}
	b := m.payload.Bytes()
	if len(b) < innerHeader || binary.BigEndian.Uint32(b)&magicMask != magicPlain&magicMask {
		return nil, errDamaged
	}
	digits := binary.BigEndian.Uint32(b[digitsOffset:])
	lowest := binary.BigEndian.Uint64(b[lowestOffset:])
	highest := binary.BigEndian.Uint64(b[highestOffset:])
	if digits != hdrDigits || lowest != hdrLowest || highest != hdrHighest {
		return nil, errRange
	}
	counts := b[innerHeader:]
	if int64(binary.BigEndian.Uint32(b[lengthOffset:])) != int64(len(counts)) {
		return nil, errDamaged
	}
	return counts, nil
}

// percentile returns a nearest-rank percentile of the sum, capped at maxNs. For example, perMille 990 gives the p99. The
// result is nil if fewer than runrecord.MinSamplesBeyond samples lie beyond the percentile.
func (m *merger) percentile(perMille, maxNs int64) *int64 {
	// rank = ceil(n * perMille / 1000). The product could overflow, so n is split into thousands and a remainder.
	rank := m.n/1000*perMille + (m.n%1000*perMille+999)/1000
	if m.n-rank < runrecord.MinSamplesBeyond {
		return nil
	}
	seen := int64(0)
	for block, used := range m.used {
		if !used {
			continue
		}
		for i := block * blockSize; i < (block+1)*blockSize; i++ {
			seen += m.counts[i]
			if seen >= rank {
				value := min(bucketTop(i), maxNs)
				return &value
			}
		}
	}
	return nil // not reached, because the rank is below n
}

// bucketTop returns the largest value that falls into bucket i.
func bucketTop(i int) int64 {
	if i < 2*blockSize {
		return int64(i)
	}
	doublings := i/blockSize - 1 // the bucket is 2^doublings ns wide
	return int64(blockSize+i%blockSize+1)<<doublings - 1
}

// encode returns the sum in the compressed V2 encoding, as base64.
func (m *merger) encode() (string, error) {
	plain := binary.BigEndian.AppendUint32(nil, magicPlain)
	plain = binary.BigEndian.AppendUint32(plain, 0) // the length of the counts, set below
	plain = binary.BigEndian.AppendUint32(plain, 0) // index offset
	plain = binary.BigEndian.AppendUint32(plain, hdrDigits)
	plain = binary.BigEndian.AppendUint64(plain, hdrLowest)
	plain = binary.BigEndian.AppendUint64(plain, hdrHighest)
	plain = binary.BigEndian.AppendUint64(plain, math.Float64bits(1)) // conversion ratio
	plain, err := m.appendCounts(plain)
	if err != nil {
		return "", err
	}
	binary.BigEndian.PutUint32(plain[lengthOffset:], uint32(len(plain)-innerHeader))

	var out bytes.Buffer
	out.Write(make([]byte, outerHeader)) // set below
	if m.deflate == nil {
		m.deflate = zlib.NewWriter(&out)
	} else {
		m.deflate.Reset(&out)
	}
	if _, err := m.deflate.Write(plain); err != nil {
		return "", err
	}
	if err := m.deflate.Close(); err != nil {
		return "", err
	}
	packed := out.Bytes()
	binary.BigEndian.PutUint32(packed, magicCompressed)
	binary.BigEndian.PutUint32(packed[lengthOffset:], uint32(len(packed)-outerHeader))
	return base64.StdEncoding.EncodeToString(packed), nil
}

// appendCounts appends the encoded counts, up to the last non-zero bucket. A run of n > 1 empty buckets is written as -n.
func (m *merger) appendCounts(out []byte) ([]byte, error) {
	if m.n == 0 {
		return append(out, 0), nil // an empty histogram still has its first bucket
	}
	empty := int64(0) // length of the current run of empty buckets
	for block, used := range m.used {
		if !used {
			empty += blockSize
			continue
		}
		for _, count := range m.counts[block*blockSize : (block+1)*blockSize] {
			if count == 0 {
				empty++
				continue
			}
			if count >= countLimit { // the add method could not decode this count
				return nil, fmt.Errorf("%d samples in one bucket", count)
			}
			switch {
			case empty == 1:
				out = append(out, 0)
			case empty > 1:
				out = binary.AppendVarint(out, -empty)
			}
			empty = 0
			out = binary.AppendVarint(out, count)
		}
	}
	return out, nil
}
