package measure

import (
	"encoding/binary"
	"errors"
	"math"

	"felix/latencydemo/internal/measure/stamped"
)

// This file decodes the time series that publishers and subscribers send with their results. The two
// formats are described at receiverSeries and senderSeries. The input comes from another process, so
// every count and index is checked.

// maxPacked is the largest message or byte count accepted in a packed interval. It ensures that the
// sum over all publishers fits into an int64.
const maxPacked = math.MaxInt64 / stamped.MaxStampPublishers

// maxIntervalNumber is low enough that the end time of an interval of any length fits into an int64.
const maxIntervalNumber = math.MaxInt64 / intervalNs / 2

// errSeries is returned for malformed packed intervals.
var errSeries = errors.New("malformed interval series")

// receiverInterval is an unpacked interval of a receiverSeries.
type receiverInterval struct {
	number   int64
	messages uint64
	bytes    uint64
	missing  int64 // messages missing as of the interval's last delivery
	// packedBins is the latency histogram, checked but still packed: unpacked, it would take eight times the memory.
	packedBins []byte
	highest    int64 // latency
	extremes
	joinedPart
}

// senderInterval is an unpacked interval of a senderSeries.
type senderInterval struct {
	number   int64
	byStream []streamCount
}

// streamCount is the amount published to one stream in a senderInterval.
type streamCount struct {
	stream uint32
	volume
}

// receiverReader unpacks the intervals of a receiverSeries one by one.
type receiverReader struct {
	seriesDecoder
	number, missing int64 // of the previous interval
}

func readerOf(packed []byte) receiverReader {
	return receiverReader{seriesDecoder: seriesDecoder{unread: packed}}
}

func (r *receiverReader) next() (in receiverInterval) {
	in.number = r.readIntervalNumber(r.number)
	in.messages = r.readAtMost(maxPacked)
	in.bytes = r.readAtMost(maxPacked)
	in.missing = r.missing + r.readSigned()
	atBins, highestBin := r.unread, 0
	r.readBins(func(bin int, _ uint64) { highestBin = bin })
	in.packedBins, in.highest = atBins[:len(atBins)-len(r.unread)], binValue(highestBin)
	if in.extremes = r.readExtremes(in.number); in.slowest.LatencyNs > 0 {
		in.highest = in.slowest.LatencyNs
	}
	in.joinedPart = r.readJoinedPart(in.number)
	r.number, r.missing = in.number, in.missing
	return in
}

// parseReceiverSeries unpacks all intervals of a receiverSeries.
func parseReceiverSeries(packed []byte) (intervals []receiverInterval, _ error) {
	for r := readerOf(packed); len(r.unread) > 0; {
		if intervals = append(intervals, r.next()); r.malformed || len(intervals) > maxIntervals {
			return nil, errSeries
		}
	}
	return intervals, nil
}

// eachBin calls do for every non-empty bin of histograms that were packed one after the other, and have been checked.
func eachBin(packedBins []byte, do func(bin int, count uint64)) {
	for d := (seriesDecoder{unread: packedBins}); len(d.unread) > 0; {
		d.readBins(do)
	}
}

// countAbove returns the samples of such histograms that lie above a bin.
func countAbove(packedBins []byte, limit int) (n uint64) {
	eachBin(packedBins, func(bin int, count uint64) {
		if bin > limit {
			n += count
		}
	})
	return n
}

// parseSenderSeries unpacks the intervals written by senderSeries.flush.
func parseSenderSeries(packed []byte) ([]senderInterval, error) {
	d := seriesDecoder{unread: packed}
	var intervals []senderInterval
	var number int64
	for len(d.unread) > 0 {
		number = d.readIntervalNumber(number)
		byStream := d.readStreamCounts()
		if d.malformed || len(intervals) >= maxIntervals {
			return nil, errSeries
		}
		intervals = append(intervals, senderInterval{number: number, byStream: byStream})
	}
	return intervals, nil
}

// seriesDecoder reads a packed series. Errors are sticky: after malformed input, every further varint
// reads as 0, so the caller needs to check malformed only once per interval.
type seriesDecoder struct {
	unread    []byte
	malformed bool
}

// readIntervalNumber reads a delta and returns the interval number that it encodes.
func (d *seriesDecoder) readIntervalNumber(previous int64) int64 {
	maxDelta := uint64(maxIntervalNumber - previous)
	return previous + int64(d.readAtMost(maxDelta))
}

// readBins reads the latency histogram of a receiverInterval, and calls each for every non-empty bin.
func (d *seriesDecoder) readBins(each func(bin int, count uint64)) {
	var bin uint64
	for range d.readAtMost(binCount) {
		bin += d.read()
		count := d.readAtMost(maxPacked)
		if d.malformed || bin >= binCount {
			d.fail()
			return
		}
		each(int(bin), count)
	}
}

// readStreamCounts reads the volume of each stream in a senderInterval.
func (d *seriesDecoder) readStreamCounts() []streamCount {
	var counts []streamCount
	var stream uint64
	for range d.readAtMost(stamped.MaxStampStreams) {
		stream += d.read()
		var published volume
		published.messages = d.readAtMost(maxPacked)
		published.bytes = d.readAtMost(maxPacked)
		if d.malformed || stream >= stamped.MaxStampStreams {
			d.fail()
			return nil
		}
		counts = append(counts, streamCount{stream: uint32(stream), volume: published})
	}
	return counts
}

// readAtMost is like read, but treats a value above limit as malformed.
func (d *seriesDecoder) readAtMost(limit uint64) uint64 {
	value := d.read()
	if value > limit {
		d.fail()
		return 0
	}
	return value
}

func (d *seriesDecoder) read() uint64 {
	value, n := binary.Uvarint(d.unread)
	if n <= 0 {
		d.fail()
		return 0
	}
	d.unread = d.unread[n:]
	return value
}

func (d *seriesDecoder) readSigned() int64 {
	value, n := binary.Varint(d.unread)
	if n <= 0 {
		d.fail()
		return 0
	}
	d.unread = d.unread[n:]
	return value
}

func (d *seriesDecoder) err() error {
	if d.malformed {
		return errSeries
	}
	return nil
}

func (d *seriesDecoder) fail() {
	d.malformed = true
	d.unread = nil
}
