package measure

import (
	"iter"
	"math"
	"slices"
	"time"
)

// A subscriber's intervals of 100 ms take too much memory in a run of hours, so its series joins them into longer ones. All counts
// and the bins of the latencies add up exactly. For the episodes, a joined interval also keeps:
//   - its peaks, which are the extremes of those 100 ms that had a long wait or a long silence;
//   - the extremes of one of its 100 ms, chosen by lot, from which follows what is usual for 100 ms.
//
// The work is done between deliveries, a few intervals at a time, so that it takes no more than some microseconds at once.

const (
	// The series of all subscribers share allSeriesBytes, within these limits for each. A third of a share is for the intervals of
	// 100 ms and later for the joined ones, and the rest for their peaks.
	allSeriesBytes                 = 40e6
	minSeriesBytes, maxSeriesBytes = 128e3, 12e6
	maxPeakBytes                   = 1e6
	joinedAtOnce                   = 8 // intervals

	// minPeak is the shortest wait or silence that can be an episode.
	minPeak = int64(20 * time.Millisecond)
)

// seriesBytesOf returns the memory that the series of one of so many subscribers may take.
func seriesBytesOf(subscribers int) int {
	return min(max(allSeriesBytes/max(1, subscribers), minSeriesBytes), maxSeriesBytes)
}

// joinedPart is what a receiverInterval has if it joins several. It follows the extremes, as these varints:
//
//	doublings; nothing else follows if they are 0
//	the number of the drawn 100 ms (delta), the bin of its highest latency, its silence
//	the longest wait and the longest silence that are no peaks, if they reach minPeak
//	the length of the peaks in bytes
//	for each peak: its number (delta), its extremes, the count and the bin of its tail
//
// Lengths of time are in microseconds. The number of a joined interval is that of its first 100 ms with a delivery.
type joinedPart struct {
	doublings   int
	drawn       drawn
	unlisted    unlisted
	packedPeaks []byte
}

// drawn is one 100 ms of a joined interval.
type drawn struct{ number, highest, silenceNs int64 }

// lot returns a pseudo-random number that is the same for all subscribers. The lowest wins.
func (d drawn) lot() uint64 {
	const odd = 0x9e3779b97f4a7c15
	n := uint64(d.number) * odd
	return (n ^ n>>32) * odd
}

// unlisted holds the longest of what the peaks had no room for.
type unlisted struct{ waitNs, silenceNs int64 }

// peak holds the extremes of 100 ms. One of the two may be zero.
type peak struct {
	number int64
	extremes
	tail tail
}

// tail counts the latencies of a peak that lie above a bin, which is just beyond the usual ones.
type tail struct {
	count uint64
	bin   int
}

func (d *seriesDecoder) readJoinedPart(number int64) (j joinedPart) {
	if j.doublings = int(d.readAtMost(maxDoublings)); j.doublings == 0 {
		return j
	}
	j.drawn = drawn{number: d.readIntervalNumber(number), highest: binValue(int(d.readAtMost(binCount - 1)))}
	d.readLength(&j.drawn.silenceNs)
	d.readLength(&j.unlisted.waitNs)
	d.readLength(&j.unlisted.silenceNs)
	if n := d.read(); n > uint64(len(d.unread)) {
		d.fail()
	} else {
		j.packedPeaks, d.unread = d.unread[:n], d.unread[n:]
	}
	return j
}

// peaks yields those of a joined interval, as far as they are well-formed.
func (in *receiverInterval) peaks() iter.Seq[peak] {
	return func(yield func(peak) bool) {
		d, p := seriesDecoder{unread: in.packedPeaks}, peak{number: in.number}
		for len(d.unread) > 0 {
			p.number = d.readIntervalNumber(p.number)
			p.extremes = d.readExtremes(p.number)
			p.tail = tail{count: d.readAtMost(maxPacked), bin: int(d.readAtMost(binCount - 1))}
			if d.malformed || !yield(p) {
				return
			}
		}
	}
}

// joiner makes a series of longer intervals from the intervals that it is given in order.
type joiner struct {
	packedIntervals
	lastMissing int64
	doublings   int
	// The series so far is chunks, followed by packed. In chunks it grows without being copied, and is freed as it is read.
	chunks                      [][]byte
	intervals, bytes, peakBytes int
	waits, silences             peakLengths
	usualHighest                float64 // about the lowest tenth of the highest latencies of 100 ms; 0 before the first

	// The interval in the making. It has no messages before its first part.
	open      receiverInterval
	bins      binCounts
	openPeaks packedIntervals
}

func newJoiner(doublings int) *joiner {
	return &joiner{doublings: doublings, bins: noBinCounts, waits: peakLengths{least: minPeak}, silences: peakLengths{least: minPeak}}
}

// peakLengths counts the waits or the silences of the peaks by their length, in four classes for each doubling.
type peakLengths struct {
	least  int64 // that makes a peak
	total  int
	counts [binCount / binsPerClass]int32
}

const binsPerClass = binsPerDoubling / 4

// admit reports whether a length makes a peak. If not, it may raise longestLeftOut.
func (l *peakLengths) admit(ns int64, longestLeftOut *int64) bool {
	if ns >= l.least {
		l.counts[binOf(ns)/binsPerClass]++
		l.total++
	} else if ns >= minPeak {
		*longestLeftOut = max(*longestLeftOut, ns)
	}
	return ns >= l.least
}

// raise excludes the shortest third from now on.
func (l *peakLengths) raise() {
	below := 0
	for class, n := range l.counts {
		if below += int(n); 3*below >= l.total {
			l.least = max(l.least, binValue((class+1)*binsPerClass))
			return
		}
	}
}

func (j *joiner) add(in *receiverInterval) {
	o := &j.open
	if o.messages > 0 && in.number>>j.doublings != o.number>>j.doublings {
		j.flush()
	}
	own := in.drawn
	if in.doublings == 0 {
		own = drawn{in.number, in.highest, in.silenceNs}
	}
	if o.messages == 0 {
		o.number, o.drawn, j.openPeaks.lastPacked = in.number, own, in.number
	} else if own.lot() < o.drawn.lot() {
		o.drawn = own
	}
	o.messages, o.bytes, o.missing = o.messages+in.messages, o.bytes+in.bytes, in.missing
	eachBin(in.packedBins, j.bins.addN)
	if in.slowest.LatencyNs > o.slowest.LatencyNs {
		o.slowest = in.slowest
	}
	if in.silenceNs > o.silenceNs {
		o.silenceNs, o.silenceEnd = in.silenceNs, in.silenceEnd
	}
	o.unlisted = unlisted{max(o.unlisted.waitNs, in.unlisted.waitNs), max(o.unlisted.silenceNs, in.unlisted.silenceNs)}
	if in.doublings == 0 {
		j.addPeak(peak{in.number, in.extremes, j.tailOf(in)})
	}
	for p := range in.peaks() {
		j.addPeak(p)
	}
}

// tailOf returns the tail of an interval of 100 ms, and learns from it what is usual.
func (j *joiner) tailOf(in *receiverInterval) (t tail) {
	const rise, fall = 1.0005, 1.004
	const leastExcess = float64(2 * time.Millisecond)
	switch highest := float64(max(1, in.highest)); {
	case j.usualHighest == 0:
		j.usualHighest = highest
	case highest > j.usualHighest:
		j.usualHighest *= rise
	default:
		j.usualHighest /= fall
	}
	if in.highest >= minPeak {
		t.bin = binOf(min(int64(j.usualHighest+max(j.usualHighest, leastExcess)), in.highest/2))
		t.count = countAbove(in.packedBins, t.bin)
	}
	return t
}

// addPeak keeps those extremes of p that are long enough.
func (j *joiner) addPeak(p peak) {
	if !j.waits.admit(p.slowest.LatencyNs, &j.open.unlisted.waitNs) {
		p.slowest, p.tail = Message{}, tail{}
	}
	if !j.silences.admit(p.silenceNs, &j.open.unlisted.silenceNs) {
		p.silenceNs, p.silenceEnd = 0, 0
	}
	if out := &j.openPeaks; p.extremes != (extremes{}) {
		out.number = p.number
		out.packNumber()
		out.packExtremes(p.extremes)
		out.pack(p.tail.count)
		out.pack(uint64(p.tail.bin))
	}
}

// flush packs the interval in the making.
func (j *joiner) flush() {
	o, peaks := &j.open, j.openPeaks.packed
	if o.messages == 0 {
		return
	}
	before := len(j.packed)
	j.number = o.number
	j.packNumber()
	j.pack(o.messages)
	j.pack(o.bytes)
	j.packSigned(o.missing - j.lastMissing)
	j.bins.flushTo(&j.packedIntervals)
	j.packExtremes(o.extremes)
	j.pack(uint64(j.doublings))
	j.pack(uint64(o.drawn.number - o.number))
	j.pack(uint64(binOf(o.drawn.highest)))
	j.packLength(o.drawn.silenceNs)
	j.packLength(o.unlisted.waitNs)
	j.packLength(o.unlisted.silenceNs)
	j.pack(uint64(len(peaks)))
	j.packed = append(j.packed, peaks...)

	j.lastMissing, j.intervals, j.peakBytes = o.missing, j.intervals+1, j.peakBytes+len(peaks)
	*o, j.openPeaks.packed = receiverInterval{}, peaks[:0]

	const chunkBytes = 8 << 10
	if j.bytes += len(j.packed) - before; len(j.packed) >= chunkBytes {
		j.chunks, j.packed = append(j.chunks, slices.Clone(j.packed)), j.packed[:0]
	}
}

// whole returns the series so far in one piece.
func (j *joiner) whole() []byte {
	j.flush()
	j.chunks, j.packed = [][]byte{slices.Concat(append(j.chunks, j.packed)...)}, nil
	return j.chunks[0]
}

// addFrom adds up to limit intervals, and returns how many more it could have taken.
func (j *joiner) addFrom(r *receiverReader, limit int) (left int) {
	for ; limit > 0 && len(r.unread) > 0; limit-- {
		if in := r.next(); !r.malformed {
			j.add(&in)
		}
	}
	return limit
}

// restart empties j, and returns what it had, to be added again.
func (j *joiner) restart() (chunks [][]byte) {
	j.flush()
	chunks = append(j.chunks, j.packed)
	j.chunks, j.packedIntervals = nil, packedIntervals{}
	j.lastMissing, j.intervals, j.bytes, j.peakBytes = 0, 0, 0, 0
	j.waits, j.silences = peakLengths{least: j.waits.least}, peakLengths{least: j.silences.least}
	return chunks
}

// joinedTo returns a series whose intervals have so many doublings, which must not be fewer than any of them has.
func joinedTo(doublings int, packed []byte) []byte {
	r := readerOf(packed)
	if first := r; doublings == 0 || first.next().doublings == doublings {
		return packed
	}
	j := newJoiner(doublings)
	j.addFrom(&r, math.MaxInt)
	return j.whole()
}

// archive holds the joined intervals of a receiverSeries.
type archive struct {
	*joiner
	again    [][]byte       // joined intervals that are being joined again; they come before all fine ones
	earlier  receiverReader // of again
	fine     receiverReader // of receiverSeries.packed
	fineRead int            // the bytes that it has read
}

// joinSome moves up to limit intervals into the archive, if the series is old or large enough to have one.
func (s *receiverSeries) joinSome(limit int) {
	age := s.number - s.firstNumber
	if s.archive == nil {
		if s.maxBytes == 0 || doublingsAt(age) == 0 && (len(s.packed) <= s.maxBytes/3 || age < alwaysFineIntervals) {
			return
		}
		s.archive = &archive{joiner: newJoiner(firstCoarseDoubling)}
	}
	a := s.archive
	if len(a.again) == 0 {
		a.makeRoom(doublingsAt(age), s.maxBytes)
	}
	a.fine.unread = s.packed[a.fineRead:]
	a.addFrom(&a.fine, a.addAgain(limit))
	a.fineRead, a.fine.unread = len(s.packed)-len(a.fine.unread), nil

	// What has been read is freed.
	const smallBuffer = 4 << 10
	if a.fineRead == len(s.packed) {
		if a.fineRead, s.packed = 0, s.packed[:0]; cap(s.packed) > smallBuffer {
			s.packed = nil
		}
	}
}

// addAgain adds up to limit of the intervals that are to be joined again, and returns how many more it could have taken.
func (a *archive) addAgain(limit int) (left int) {
	for len(a.again) > 0 && limit > 0 {
		a.earlier.unread = a.again[0]
		limit = a.addFrom(&a.earlier, limit)
		if a.again[0], a.earlier.unread = a.earlier.unread, nil; len(a.again[0]) == 0 {
			a.again[0], a.again = nil, a.again[1:]
		}
	}
	return limit
}

// makeRoom begins to join the archive again, if its intervals are too short for its age, or they or its peaks take too much memory.
func (a *archive) makeRoom(leastDoublings, maxBytes int) {
	forBins := maxBytes / 3
	longer := a.doublings < leastDoublings || a.bytes-a.peakBytes > forBins && a.intervals >= fewestToDouble
	fewerPeaks := a.peakBytes > min(maxBytes-forBins, maxPeakBytes)
	if longer {
		a.doublings = max(a.doublings+1, leastDoublings)
	}
	if fewerPeaks && a.waits.total > a.silences.total {
		a.waits.raise()
	} else if fewerPeaks {
		a.silences.raise()
	}
	if longer || fewerPeaks {
		a.again, a.earlier = a.restart(), receiverReader{}
	}
}

// result returns the whole series, packed.
func (s *receiverSeries) result() []byte {
	s.flush()
	if s.archive == nil {
		return s.packed
	}
	s.joinSome(math.MaxInt)
	return s.archive.whole()
}
