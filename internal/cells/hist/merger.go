package hist

import (
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"math"
	"sync"

	"felix/internal/runrecord"
)

// Buckets are grouped into blocks of 1024. In the first two blocks a bucket is 1 ns wide. The width
// doubles with each further block:
//
//	buckets 0-2047     hold 0-2047 ns     1 ns each
//	buckets 2048-3071  hold 2048-4095 ns  2 ns each
//	buckets 3072-4095  hold 4096-8191 ns  4 ns each
const (
	hdrLowest  = 1                 // ns
	hdrHighest = 3_600_000_000_000 // ns
	hdrDigits  = 3

	blockSize  = 1024
	hdrBlocks  = 33 // enough to reach hdrHighest
	hdrBuckets = hdrBlocks * blockSize
)

// An encoded histogram lists its counts as signed varints, from the first bucket on. A negative
// number -n stands for n empty buckets: 5, -3, 2 means 5, 0, 0, 0, 2.
//
// The format's varints take up to 9 bytes. The first 8 bytes match Go's varint, which is enough for
// counts below 2^55. No run reaches that limit.
const (
	maxCountBytes  = 9
	maxVarintBytes = 8
	countLimit     = 1 << 55
)

// merger sums histograms. It reads the encoded counts directly instead of expanding each histogram
// to its 33,792 buckets. For a session of 1,000 cells with 5 trials each, analysis aggregate takes
// 2.7 s of CPU time this way, and 5.2 s with the hdrhistogram library. BenchmarkMerge compares the
// two.
type merger struct {
	counts    [hdrBuckets]int64
	blockUsed [hdrBlocks]bool // whether a block has any non-zero count
	n         int64           // sum of the counts
	codec     hdrCodec
}

// mergers pools merger values, which take 270 KiB each and are needed only briefly.
var mergers = sync.Pool{New: func() any { return new(merger) }}

// borrowMerger returns an empty merger from the pool. Call release when done with it.
func borrowMerger() *merger {
	m := mergers.Get().(*merger)
	m.reset()
	return m
}

func (m *merger) release() { mergers.Put(m) }

func (m *merger) reset() {
	for block, used := range m.blockUsed {
		if used {
			clear(m.countsOf(block))
		}
	}
	clear(m.blockUsed[:])
	m.n = 0
}

func (m *merger) countsOf(block int) []int64 {
	return m.counts[block*blockSize : (block+1)*blockSize]
}

// add adds a compressed histogram, already decoded from base64, to the sum. It returns an upper
// bound for the histogram's largest sample, or -1 if the histogram is empty. After an error, the
// sum may include part of the histogram.
func (m *merger) add(packed []byte) (maxNs int64, err error) {
	encoded, err := m.codec.unpack(packed)
	if err != nil {
		return 0, err
	}
	maxNs = -1
	bucket := 0
	for len(encoded) > 0 {
		count, size := binary.Varint(encoded)
		if size <= 0 || size > maxVarintBytes {
			return 0, errDamaged
		}
		encoded = encoded[size:]

		if count < 0 {
			emptyBuckets := -count
			if emptyBuckets > int64(hdrBuckets-bucket) {
				return 0, errDamaged
			}
			bucket += int(emptyBuckets)
			continue
		}
		sumOverflows := count > math.MaxInt64-m.n
		if bucket >= hdrBuckets || sumOverflows {
			return 0, errDamaged
		}
		if count > 0 {
			m.counts[bucket] += count
			m.blockUsed[bucket/blockSize] = true
			m.n += count
			maxNs = bucketTop(bucket)
		}
		bucket++
	}
	return maxNs, nil
}

// percentile returns a nearest-rank percentile of the sum, capped at maxNs. For example, perMille
// 990 gives the p99. The result is nil if fewer than runrecord.MinSamplesBeyond samples lie beyond
// the percentile.
func (m *merger) percentile(perMille, maxNs int64) *int64 {
	rank := nearestRank(m.n, perMille)
	if m.n-rank < runrecord.MinSamplesBeyond {
		return nil
	}
	seen := int64(0)
	for block, used := range m.blockUsed {
		if !used {
			continue
		}
		for i, count := range m.countsOf(block) {
			seen += count
			if seen >= rank {
				ns := min(bucketTop(block*blockSize+i), maxNs)
				return &ns
			}
		}
	}
	return nil // not reached, because the rank is below n
}

// nearestRank returns n * perMille / 1000, rounded up. The product could overflow, so n is split
// into thousands and a remainder.
func nearestRank(n, perMille int64) int64 {
	thousands, remainder := n/1000, n%1000
	return thousands*perMille + (remainder*perMille+999)/1000
}

// bucketTop returns the largest value that falls into the bucket.
func bucketTop(bucket int) int64 {
	block, offset := bucket/blockSize, bucket%blockSize
	if block == 0 {
		return int64(offset)
	}
	width := int64(1) << (block - 1)
	blockStart := blockSize * width // each block is as wide as all earlier blocks together
	bucketStart := blockStart + int64(offset)*width
	return bucketStart + width - 1
}

// encode returns the sum as a compressed histogram, in base64.
func (m *merger) encode() (string, error) {
	counts, err := m.encodeCounts()
	if err != nil {
		return "", err
	}
	packed, err := m.codec.pack(counts)
	if err != nil {
		return "", err
	}
	return base64.StdEncoding.EncodeToString(packed), nil
}

// encodeCounts encodes the counts up to the last non-zero bucket.
func (m *merger) encodeCounts() ([]byte, error) {
	if m.n == 0 {
		return []byte{0}, nil // an empty histogram still has its first bucket
	}
	var out []byte
	emptyBuckets := int64(0) // since the last non-zero count
	for block, used := range m.blockUsed {
		if !used {
			emptyBuckets += blockSize
			continue
		}
		for _, count := range m.countsOf(block) {
			if count == 0 {
				emptyBuckets++
				continue
			}
			if count >= countLimit { // the add method could not decode this count
				return nil, fmt.Errorf("%d samples in one bucket", count)
			}
			out = appendEmptyBuckets(out, emptyBuckets)
			out = binary.AppendVarint(out, count)
			emptyBuckets = 0
		}
	}
	return out, nil
}

func appendEmptyBuckets(out []byte, n int64) []byte {
	switch n {
	case 0:
		return out
	case 1:
		return append(out, 0) // a single empty bucket is an ordinary count
	}
	return binary.AppendVarint(out, -n)
}
