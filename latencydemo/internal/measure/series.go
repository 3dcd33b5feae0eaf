package measure

import (
	"encoding/binary"
	"errors"
	"math"
	"slices"
)

// A series counts the messages of one Sender or Receiver per interval. In every process, interval k covers
// [k x 100 ms, (k+1) x 100 ms) on the machine's monotonic clock. So Merge can add up the intervals with the same number.

// intervalNs is the length of an interval: 100 ms.
const intervalNs = 100_000_000

// maxIntervals bounds a series: one hour at 100 ms. Intervals without messages are left out and do not count.
const maxIntervals = 36_000

// packedIntervals stores the finished intervals of a series, and knows which interval is the current one. To pack an
// interval means to append its counts to a byte slice, as varints, which saves memory. A series packs the current interval
// when the first message of a later interval arrives.
type packedIntervals struct {
	number     int64  // of the current interval
	end        int64  // when the current interval ends; 0 before the first interval
	begun      int    // how many intervals have begun
	packed     []byte // the finished intervals
	lastPacked int64  // number of the last interval in packed
}

// begin makes the interval that contains now the current one. When the series has maxIntervals, its last interval
// counts all further messages.
func (s *packedIntervals) begin(now int64) {
	s.begun++
	s.number = max(now, 0) / intervalNs
	s.end = (s.number + 1) * intervalNs
	if s.begun >= maxIntervals {
		s.end = math.MaxInt64
	}
}

// packNumber packs the number of the current interval, minus the previous one.
func (s *packedIntervals) packNumber() {
	s.packed = binary.AppendUvarint(s.packed, uint64(s.number-s.lastPacked))
	s.lastPacked = s.number
}

// receiverSeries counts one subscriber's deliveries in each interval, with a small histogram of their latencies. An
// interval is packed as varints: its number (minus the previous one), messages, bytes, the change of missing (signed),
// and how many buckets of the histogram follow. For each bucket there are its number (minus the previous one) and its
// count.
type receiverSeries struct {
	packedIntervals
	messages      uint64
	bytes         uint64
	missing       int64 // how many messages were missing at the last delivery
	missingBefore int64 // missing in the interval that was packed last
	bins          [binCount]uint32
	low, high     int // the lowest and highest bucket in use
}

func newReceiverSeries() *receiverSeries {
	return &receiverSeries{
		packedIntervals: packedIntervals{packed: make([]byte, 0, 4096)},
		low:             binCount,
		high:            -1,
	}
}

// record counts one delivery of so many bytes. missing is how many messages are missing at that time.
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
	used := 0 // buckets that are not empty
	for _, c := range s.bins[s.low : s.high+1] {
		if c != 0 {
			used++
		}
	}
	s.packed = binary.AppendUvarint(s.packed, uint64(used))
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

// senderSeries counts one publisher's messages and bytes per interval and stream. An interval is packed as uvarints:
// its number (minus the previous one), and how many streams follow. For each stream there are its number (minus the
// previous one), messages and bytes.
type senderSeries struct {
	packedIntervals
	byStream []volume
	touched  []uint16 // streams with messages in the current interval
}

// volume is what was published to one stream in one interval.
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
	missing  int64 // how many messages were missing at the interval's last delivery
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

// maxPacked bounds the messages and the bytes of a packed interval. The sum over 65,536 publishers then still fits into
// an int64.
const maxPacked = math.MaxInt64 >> 16

// errSeries means that packed intervals are malformed.
var errSeries = errors.New("malformed interval series")

// varints reads packed numbers. After a malformed one, bad is true, and all further ones are 0.
type varints struct {
	b   []byte
	bad bool
}

func (v *varints) next() uint64 {
	x, n := binary.Uvarint(v.b)
	if n <= 0 {
		v.bad, v.b = true, nil
		return 0
	}
	v.b = v.b[n:]
	return x
}

func (v *varints) nextSigned() int64 {
	x, n := binary.Varint(v.b)
	if n <= 0 {
		v.bad, v.b = true, nil
		return 0
	}
	v.b = v.b[n:]
	return x
}

// nextNumber reads the number of an interval, which is packed as the difference from the previous one.
func (v *varints) nextNumber(previous int64) int64 {
	diff := v.next()
	const highest = math.MaxInt64/intervalNs - 1 // the end of this interval still fits into an int64
	if diff > uint64(highest) || previous > highest-int64(diff) {
		v.bad = true
		return previous
	}
	return previous + int64(diff)
}

func parseReceiverSeries(packed []byte) ([]receiverInterval, error) {
	v := varints{b: packed}
	var intervals []receiverInterval
	var number, missing int64
	for len(v.b) > 0 {
		number = v.nextNumber(number)
		i := receiverInterval{number: number, messages: v.next(), bytes: v.next()}
		missing += v.nextSigned()
		i.missing = missing
		used := v.next()
		if used > binCount || len(intervals) >= maxIntervals {
			return nil, errSeries
		}
		bin := uint64(0)
		for range used {
			bin += v.next()
			count := v.next()
			if v.bad || bin >= binCount || count > math.MaxUint32 {
				return nil, errSeries
			}
			i.bins = append(i.bins, filledBin{bin: int(bin), count: count})
		}
		if v.bad || i.messages > maxPacked || i.bytes > maxPacked {
			return nil, errSeries
		}
		intervals = append(intervals, i)
	}
	return intervals, nil
}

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
		i := senderInterval{number: number}
		stream := uint64(0)
		for range streams {
			stream += v.next()
			n := volume{v.next(), v.next()}
			if v.bad || stream > math.MaxUint16 || n.messages > maxPacked || n.bytes > maxPacked {
				return nil, errSeries
			}
			i.byStream = append(i.byStream, streamCount{stream: uint16(stream), volume: n})
		}
		if v.bad {
			return nil, errSeries
		}
		intervals = append(intervals, i)
	}
	return intervals, nil
}
