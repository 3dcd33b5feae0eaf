package measure

import (
	"encoding/binary"
	"errors"
	"math"
	"slices"
)

// This file records how traffic changes over the course of a run. Each Sender and Receiver counts its messages in a series
// of 100 ms intervals. Interval k covers [k x 100 ms, (k+1) x 100 ms) on the machine's monotonic clock in every process, so
// Merge can add up intervals that have the same number.

// intervalNs is the length of an interval: 100 ms.
const intervalNs = 100_000_000

// maxIntervals is the maximum length of a series: one hour of intervals. Empty intervals are not stored and do not count.
const maxIntervals = 36_000

// packedIntervals is the state common to receiverSeries and senderSeries. To save memory, finished intervals are packed
// into a byte slice as varints. The current interval is packed when the first message of a later interval is recorded.
type packedIntervals struct {
	number     int64  // number of the current interval
	end        int64  // end time of the current interval; 0 before the first interval
	begun      int    // count of intervals begun so far
	packed     []byte // the finished intervals
	lastPacked int64  // number of the last interval in packed
}

// begin starts the interval that contains the time now. Once the series reaches maxIntervals, the last interval never ends
// and absorbs all further messages.
func (s *packedIntervals) begin(now int64) {
	s.begun++
	s.number = max(now, 0) / intervalNs
	s.end = (s.number + 1) * intervalNs
	if s.begun >= maxIntervals {
		s.end = math.MaxInt64
	}
}

// packNumber appends the number of the current interval, as a delta from the previous packed interval.
func (s *packedIntervals) packNumber() {
	s.packed = binary.AppendUvarint(s.packed, uint64(s.number-s.lastPacked))
	s.lastPacked = s.number
}

// receiverSeries counts one subscriber's deliveries per interval, with a small histogram of their latencies. Each interval
// is packed as these varints, where a delta is the difference from the previous value:
//
//	interval number (delta), messages, bytes, missing messages (signed delta), bucket count
//	for each non-empty bucket: bucket number (delta), sample count
type receiverSeries struct {
	packedIntervals
	messages      uint64
	bytes         uint64
	missing       int64            // messages missing as of the latest delivery
	missingBefore int64            // value of missing in the last packed interval
	bins          [binCount]uint32 // latency histogram, indexed by binOf
	low, high     int              // the lowest and highest bucket in use
}

func newReceiverSeries() *receiverSeries {
	return &receiverSeries{
		packedIntervals: packedIntervals{packed: make([]byte, 0, 4096)},
		low:             binCount,
		high:            -1,
	}
}

// record counts one delivery with the given latency and size. missing is the subscriber's current number of missing
// messages.
func (s *receiverSeries) record(now, latency, missing int64, bytes uint64) {
	if now >= s.end {
		s.flush()
		s.begin(now)
	}
	s.messages++
	s.bytes += bytes
	s.missing = missing
	bin := binOf(latency)
	s.bins[bin]++
	s.low = min(s.low, bin)
	s.high = max(s.high, bin)
}

// flush packs the current interval and clears the counters.
func (s *receiverSeries) flush() {
	if s.messages == 0 {
		return
	}
	s.packNumber()
	s.packed = binary.AppendUvarint(s.packed, s.messages)
	s.packed = binary.AppendUvarint(s.packed, s.bytes)
	s.packed = binary.AppendVarint(s.packed, s.missing-s.missingBefore)
	s.missingBefore = s.missing
	usedBins := 0 // non-empty buckets
	for _, c := range s.bins[s.low : s.high+1] {
		if c != 0 {
			usedBins++
		}
	}
	s.packed = binary.AppendUvarint(s.packed, uint64(usedBins))
	prev := 0
	for bin := s.low; bin <= s.high; bin++ {
		if s.bins[bin] == 0 {
			continue
		}
		s.packed = binary.AppendUvarint(s.packed, uint64(bin-prev))
		s.packed = binary.AppendUvarint(s.packed, uint64(s.bins[bin]))
		prev = bin
		s.bins[bin] = 0
	}
	s.messages, s.bytes = 0, 0
	s.low, s.high = binCount, -1
}

// senderSeries counts one publisher's messages and bytes per interval and stream. Each interval is packed as these
// uvarints:
//
//	interval number (delta), stream count
//	for each stream with messages: stream number (delta), messages, bytes
type senderSeries struct {
	packedIntervals
	byStream []volume
	touched  []uint16 // streams with messages in the current interval
}

// volume is the amount published to one stream in one interval.
type volume struct{ messages, bytes uint64 }

func newSenderSeries(streams int) *senderSeries {
	return &senderSeries{
		packedIntervals: packedIntervals{packed: make([]byte, 0, 1024)},
		byStream:        make([]volume, streams),
		touched:         make([]uint16, 0, streams),
	}
}

func (s *senderSeries) record(now int64, stream uint16, messages, bytes uint64) {
	if now >= s.end {
		s.flush()
		s.begin(now)
	}
	total := &s.byStream[stream]
	if total.messages == 0 && messages > 0 {
		s.touched = append(s.touched, stream)
	}
	total.messages += messages
	total.bytes += bytes
}

// flush packs the current interval and clears the counters.
func (s *senderSeries) flush() {
	if len(s.touched) == 0 {
		return
	}
	slices.Sort(s.touched)
	s.packNumber()
	s.packed = binary.AppendUvarint(s.packed, uint64(len(s.touched)))
	prev := uint16(0)
	for _, stream := range s.touched {
		s.packed = binary.AppendUvarint(s.packed, uint64(stream-prev))
		s.packed = binary.AppendUvarint(s.packed, s.byStream[stream].messages)
		s.packed = binary.AppendUvarint(s.packed, s.byStream[stream].bytes)
		s.byStream[stream] = volume{}
		prev = stream
	}
	s.touched = s.touched[:0]
}

// receiverInterval is an unpacked interval of a receiverSeries.
type receiverInterval struct {
	number   int64
	messages uint64
	bytes    uint64
	missing  int64 // messages missing as of the interval's last delivery
	bins     []filledBin
}

// senderInterval is an unpacked interval of a senderSeries.
type senderInterval struct {
	number   int64
	byStream []streamCount
}

type streamCount struct {
	stream uint16
	volume
}

// maxPacked is the largest message or byte count accepted in a packed interval. It ensures that the sum over 65,536
// publishers fits into an int64.
const maxPacked = math.MaxInt64 >> 16

// errSeries is returned for malformed packed intervals.
var errSeries = errors.New("malformed interval series")

// varints decodes a sequence of varints. Errors are sticky: after a malformed varint, every further read returns 0.
type varints struct {
	b         []byte // unread input
	malformed bool
}

func (v *varints) next() uint64 {
	x, n := binary.Uvarint(v.b)
	if n <= 0 {
		v.malformed, v.b = true, nil
		return 0
	}
	v.b = v.b[n:]
	return x
}

func (v *varints) nextSigned() int64 {
	x, n := binary.Varint(v.b)
	if n <= 0 {
		v.malformed, v.b = true, nil
		return 0
	}
	v.b = v.b[n:]
	return x
}

// nextNumber reads a delta and returns the interval number that it encodes.
func (v *varints) nextNumber(previous int64) int64 {
	delta := v.next()
	const maxNumber = math.MaxInt64/intervalNs - 1 // the last interval whose end time fits into an int64
	if delta > uint64(maxNumber) || previous > maxNumber-int64(delta) {
		v.malformed = true
		return previous
	}
	return previous + int64(delta)
}

// parseReceiverSeries unpacks the intervals written by receiverSeries.flush.
func parseReceiverSeries(packed []byte) ([]receiverInterval, error) {
	v := varints{b: packed}
	var intervals []receiverInterval
	var number, missing int64
	for len(v.b) > 0 {
		number = v.nextNumber(number)
		interval := receiverInterval{number: number, messages: v.next(), bytes: v.next()}
		missing += v.nextSigned()
		interval.missing = missing
		usedBins := v.next()
		if usedBins > binCount || len(intervals) >= maxIntervals {
			return nil, errSeries
		}
		bin := uint64(0)
		for range usedBins {
			bin += v.next()
			count := v.next()
			if v.malformed || bin >= binCount || count > math.MaxUint32 {
				return nil, errSeries
			}
			interval.bins = append(interval.bins, filledBin{bin: int(bin), count: count})
		}
		if v.malformed || interval.messages > maxPacked || interval.bytes > maxPacked {
			return nil, errSeries
		}
		intervals = append(intervals, interval)
	}
	return intervals, nil
}

// parseSenderSeries unpacks the intervals written by senderSeries.flush.
func parseSenderSeries(packed []byte) ([]senderInterval, error) {
	v := varints{b: packed}
	var intervals []senderInterval
	var number int64
	for len(v.b) > 0 {
		number = v.nextNumber(number)
		streams := v.next()
		if streams > math.MaxUint16+1 || len(intervals) >= maxIntervals {
			return nil, errSeries
		}
		interval := senderInterval{number: number}
		stream := uint64(0)
		for range streams {
			stream += v.next()
			n := volume{messages: v.next(), bytes: v.next()}
			if v.malformed || stream > math.MaxUint16 || n.messages > maxPacked || n.bytes > maxPacked {
				return nil, errSeries
			}
			interval.byStream = append(interval.byStream, streamCount{stream: uint16(stream), volume: n})
		}
		if v.malformed {
			return nil, errSeries
		}
		intervals = append(intervals, interval)
	}
	return intervals, nil
}
