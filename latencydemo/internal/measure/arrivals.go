package measure

import (
	"iter"
	"math"
	"time"

	"felix/latencydemo/internal/measure/stamped"
)

// An interval is too coarse to tell when a wait began. So the series of a subscriber also has the extremes of each interval:
// its slowest message, and its longest time without a delivery.

// MinWait is the shortest latency, and the shortest time without a delivery, whose moment a series keeps.
const MinWait = 5 * time.Millisecond

// Message is one delivery. The zero value is none.
type Message struct {
	DueNs             int64
	LatencyNs         int64
	SentLateNs        int64 // the part of the latency before the client got the message
	Publisher, Stream uint32
	Seq               uint64
}

// extremes are those of one interval, with times on the monotonic clock.
type extremes struct {
	slowest               Message
	silenceNs, silenceEnd int64
}

// packExtremes appends those of the current interval in microseconds. One that is below MinWait takes a single 0.
//
//	latency, due time since the start of the interval (signed), sent late by, publisher, stream, sequence number
//	silence, its end since the start of the interval (signed)
func (s *packedIntervals) packExtremes(e extremes) {
	const unit = int64(time.Microsecond)
	start := s.number * intervalNs
	if m := e.slowest; m.LatencyNs < int64(MinWait) {
		s.pack(0)
	} else {
		s.packLength(m.LatencyNs)
		s.packSigned((m.DueNs - start) / unit)
		s.packLength(m.SentLateNs)
		s.pack(uint64(m.Publisher))
		s.pack(uint64(m.Stream))
		s.pack(m.Seq)
	}
	if e.silenceNs < int64(MinWait) {
		s.pack(0)
	} else {
		s.packLength(e.silenceNs)
		s.packSigned((e.silenceEnd - start) / unit)
	}
}

func (s *packedIntervals) packLength(ns int64) { s.pack(uint64(max(0, ns) / int64(time.Microsecond))) }

// readExtremes reads those of the interval with the given number.
func (d *seriesDecoder) readExtremes(number int64) (e extremes) {
	const unit = int64(time.Microsecond)
	start := number * intervalNs
	if m := &e.slowest; d.readLength(&m.LatencyNs) {
		m.DueNs = start + d.readSigned()*unit
		d.readLength(&m.SentLateNs)
		m.Publisher = uint32(d.readAtMost(stamped.MaxStampPublishers))
		m.Stream = uint32(d.readAtMost(stamped.MaxStampStreams))
		m.Seq = d.read()
	}
	if d.readLength(&e.silenceNs) {
		e.silenceEnd = start + d.readSigned()*unit
	}
	return e
}

// readLength reads microseconds into ns, and reports whether there were any.
func (d *seriesDecoder) readLength(ns *int64) bool {
	const maxMicroseconds = (1<<63 - 1) / uint64(time.Microsecond)
	*ns = int64(d.readAtMost(maxMicroseconds)) * int64(time.Microsecond)
	return *ns > 0
}

// Arrivals is what one subscriber has received in one interval, or in a peak of one. Times count from the first measured publish.
type Arrivals struct {
	Index          int // in Merged.Intervals
	StartNs, EndNs int64
	Messages       int64 // 0 for a peak
	MaxNs          int64
	// Slowest and SilenceNs, the longest time before a delivery, are zero if they are below MinWait.
	Slowest                 Message
	SilenceNs, SilenceEndNs int64

	// These are MaxNs and SilenceNs of 100 ms: in a longer interval, of a part that was chosen by lot.
	SampleMaxNs, SampleSilenceNs int64
	// These are the longest wait and the longest silence that Peaks had no room for.
	UnlistedWaitNs, UnlistedSilenceNs int64

	packedBins []byte
	tail       tail              // of a peak
	joined     *receiverInterval // nil for 100 ms
	zero       int64             // the first measured publish
}

// Above returns how many of the messages took longer than ns, which it takes to within 3 %. For a peak it assumes that the
// latencies beyond the usual ones are spread evenly, as they are after a pause.
func (a *Arrivals) Above(ns int64) int64 {
	switch from := binValue(a.tail.bin); {
	case a.MaxNs <= ns:
		return 0
	case a.packedBins != nil:
		return int64(countAbove(a.packedBins, binOf(ns)))
	case ns <= from:
		return int64(a.tail.count)
	default:
		return int64(math.Ceil(float64(a.tail.count) * float64(a.MaxNs-ns) / float64(a.MaxNs-from)))
	}
}

// Peaks yields the parts of a that can have a wait or a silence of their own. That is all of an interval of 100 ms. A longer one has
// a peak for each 100 ms with a long wait or silence, and otherwise stands for its longest itself.
func (a *Arrivals) Peaks() iter.Seq[*Arrivals] {
	return func(yield func(*Arrivals) bool) {
		if a.joined == nil {
			yield(a)
			return
		}
		rest := *a
		var part Arrivals
		for p := range a.joined.peaks() {
			start := p.number*intervalNs - a.zero
			part = Arrivals{Index: a.Index, StartNs: start, EndNs: start + intervalNs, MaxNs: p.slowest.LatencyNs, tail: p.tail, zero: a.zero}
			if part.setExtremes(p.extremes); part.MaxNs > 0 {
				rest.Slowest = Message{}
			}
			if part.SilenceNs > 0 {
				rest.SilenceNs, rest.SilenceEndNs = 0, 0
			}
			if !yield(&part) {
				return
			}
		}
		if rest.MaxNs = rest.Slowest.LatencyNs; rest.MaxNs > 0 || rest.SilenceNs > 0 {
			yield(&rest)
		}
	}
}

func (a *Arrivals) setExtremes(e extremes) {
	if e.slowest.LatencyNs > 0 {
		a.Slowest = e.slowest
		a.Slowest.DueNs -= a.zero
	}
	if e.silenceNs > 0 {
		a.SilenceNs, a.SilenceEndNs = e.silenceNs, e.silenceEnd-a.zero
	}
}

// Subscribers yields the id of each subscriber or group, with its intervals that have deliveries. Without subscribers, it yields
// the completed messages of each publisher. The slice is valid until the next one is yielded.
func (m *Merged) Subscribers() iter.Seq2[string, []Arrivals] {
	t := &m.timeline
	return func(yield func(string, []Arrivals) bool) {
		list := make([]Arrivals, 0, t.numIntervals())
		for i := range t.receivers {
			list = list[:0]
			for r := readerOf(joinedTo(t.doublings, t.receivers[i].Series)); len(r.unread) > 0; {
				list = append(list, t.arrivals(r.next()))
			}
			if !yield(t.receivers[i].ID, list) {
				return
			}
		}
	}
}

func (t *timeline) arrivals(in receiverInterval) Arrivals {
	i, zero := t.indexOf(in.number), t.window.FirstPublishAt
	a := Arrivals{
		Index: i, StartNs: t.intervalStart(i) - zero, EndNs: t.intervalEnd(i) - zero, Messages: int64(in.messages), MaxNs: in.highest,
		SampleMaxNs: in.highest, SampleSilenceNs: in.silenceNs, packedBins: in.packedBins, zero: zero,
	}
	a.setExtremes(in.extremes)
	if in.doublings > 0 {
		a.joined, a.SampleMaxNs, a.SampleSilenceNs = new(in), in.drawn.highest, in.drawn.silenceNs
		a.UnlistedWaitNs, a.UnlistedSilenceNs = in.unlisted.waitNs, in.unlisted.silenceNs
	}
	return a
}

// IntervalNs returns the length of each of Intervals.
func (m *Merged) IntervalNs() int64 { return intervalNs << m.timeline.doublings }
