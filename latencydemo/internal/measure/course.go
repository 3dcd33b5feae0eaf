package measure

import (
	"cmp"
	"maps"
	"slices"

	"felix/latencydemo/internal/measure/hist"
)

// Course puts the Pieces of a run together while it goes on. It has the recent time in detail, and the whole run in at most
// maxCells intervals. So neither its memory nor the work of any method grows with the length of the run.
//
// Its times are those of the monotonic clock. An interval of 100 ms belongs to a period if it begins in it.
type Course struct {
	payloadLen     int
	startAt        int64
	firstPublishAt int64
	sent, received map[client][]heldPiece
	owed           map[client]owed // to each receiver, when the whole run was last advanced

	// The run until the interval with the number summed. Cell i has the intervals whose number>>doublings is firstCell+i.
	cells             []cell
	firstCell, summed int64
	doublings         int

	scratch binCounts
}

// client identifies a sender by its number, or a receiver.
type client struct {
	id     string
	number uint32 // of a publisher or a stream
}

const maxCells = 512

// cell is the traffic of some adjacent intervals.
type cell struct {
	published, delivered volume
	latencies            packedSum
	highest              int64
	backlog              int64 // bytes, at its end
}

// owed is what has been published for a receiver and has not arrived.
type owed struct {
	bytes   int64 // that it still waits for
	missing int64 // messages that later ones have overtaken
}

func (c *cell) add(other cell, scratch *binCounts) {
	c.published = volume{c.published.messages + other.published.messages, c.published.bytes + other.published.bytes}
	c.delivered = volume{c.delivered.messages + other.delivered.messages, c.delivered.bytes + other.delivered.bytes}
	c.highest = max(c.highest, other.highest)
	if len(other.latencies) > 0 {
		c.latencies.add(other.latencies, scratch)
	}
}

// NewCourse returns the course of a run whose messages have the given mean length.
func NewCourse(payloadLen int) *Course {
	return &Course{
		payloadLen: payloadLen, sent: map[client][]heldPiece{}, received: map[client][]heldPiece{}, owed: map[client]owed{}, scratch: noBinCounts,
	}
}

// Add takes the pieces of each sender and receiver in their order.
func (c *Course) Add(pieces Pieces) error {
	for _, p := range pieces.Sent {
		intervals, err := parseSenderSeries(p.Series)
		if err != nil || len(intervals) == 0 {
			return errSeries
		}
		held := heldPiece{series: p.Series, first: intervals[0].number, last: intervals[len(intervals)-1].number}
		c.sent[client{number: p.Publisher}] = append(c.sent[client{number: p.Publisher}], held)
		c.firstPublishAt = min(cmp.Or(c.firstPublishAt, p.FirstAt), p.FirstAt)
	}
	for _, p := range pieces.Received {
		intervals, err := parseReceiverSeries(p.Series)
		if err != nil {
			return errSeries
		}
		who := client{p.ID, p.Stream}
		if _, known := c.owed[who]; !known {
			c.owed[who] = owed{}
		}
		if n := len(intervals); n > 0 {
			last := intervals[n-1]
			c.received[who] = append(c.received[who], heldPiece{series: p.Series, first: intervals[0].number, last: last.number, missing: last.missing})
		}
	}
	return nil
}

// numberFrom returns the number of the first interval that begins at the given time or later.
func numberFrom(at int64) int64 { return (at + intervalNs - 1) / intervalNs }

// EndOfInterval returns the time by which all intervals that begin before at have ended.
func EndOfInterval(at int64) int64 { return numberFrom(at) * intervalNs }

// addTo adds each interval from the number first until before end to the cell that cellOf chooses.
func (c *Course) addTo(first, end int64, cellOf func(number int64) *cell) {
	within := func(pieces map[client][]heldPiece, do func(series []byte)) {
		for _, held := range pieces {
			for _, p := range held {
				if p.last >= first && p.first < end {
					do(p.series)
				}
			}
		}
	}
	within(c.sent, func(series []byte) {
		intervals, _ := parseSenderSeries(series) // Add has checked it
		for _, in := range intervals {
			for _, s := range in.byStream {
				if first <= in.number && in.number < end {
					cellOf(in.number).add(cell{published: s.volume}, &c.scratch)
				}
			}
		}
	})
	within(c.received, func(series []byte) {
		intervals, _ := parseReceiverSeries(series) // likewise
		for _, in := range intervals {
			if first <= in.number && in.number < end {
				cellOf(in.number).add(cell{delivered: volume{in.messages, in.bytes}, latencies: in.packedBins, highest: in.highest}, &c.scratch)
			}
		}
	})
}

// Between returns a recent period as one interval, without its time and its backlog.
func (c *Course) Between(from, to int64) Interval {
	var sum cell
	c.addTo(numberFrom(from), numberFrom(to), func(int64) *cell { return &sum })
	var latencies latencyBins
	latencies.add(sum.latencies)
	joined := Interval{
		Published: sum.published.messages, PublishedBytes: sum.published.bytes,
		Delivered: sum.delivered.messages, DeliveredBytes: sum.delivered.bytes,
		P50Ns: latencies.perMille(500), P99Ns: latencies.perMille(990),
	}
	if joined.Delivered > 0 {
		joined.MaxNs = &sum.highest
	}
	return joined
}

// Advance adds the time until to to the whole run, which has begun at start. All pieces of that time must have been added.
func (c *Course) Advance(start, to int64) {
	if c.cells == nil {
		c.startAt, c.firstCell = start, start/intervalNs
		c.summed = c.firstCell
	}
	end := numberFrom(to)
	if end <= c.summed {
		return
	}
	for (end-1)>>c.doublings-c.firstCell >= maxCells {
		c.joinCells()
	}
	for int64(len(c.cells)) <= (end-1)>>c.doublings-c.firstCell {
		c.cells = append(c.cells, cell{})
	}
	c.addTo(c.summed, end, func(number int64) *cell { return &c.cells[number>>c.doublings-c.firstCell] })
	c.setBacklog(end)
	c.summed = end
}

// setBacklog gives the cells that have the intervals from c.summed until before end their Interval.BacklogBytes.
func (c *Course) setBacklog(end int64) {
	base := c.summed >> c.doublings
	cells := c.cells[base-c.firstCell:]
	isNew := func(number int64) bool { return c.summed <= number && number < end }
	ofStream := func(all map[uint32][]int64, stream uint32) []int64 {
		if all[stream] == nil {
			all[stream] = make([]int64, len(cells))
		}
		return all[stream]
	}
	published, slowest := map[uint32][]int64{}, map[uint32][]int64{} // bytes, by stream and cell
	for _, held := range c.sent {
		intervals, _ := parseSenderSeries(joinPieces(piecesFrom(held, c.summed), false)) // Add has checked them
		for _, in := range intervals {
			for _, s := range in.byStream {
				if isNew(in.number) {
					ofStream(published, s.stream)[in.number>>c.doublings-base] += int64(s.bytes)
				}
			}
		}
	}
	change := make([]int64, len(cells))
	for who, o := range c.owed {
		copy(change, ofStream(published, who.number))
		intervals, _ := parseReceiverSeries(joinPieces(piecesFrom(c.received[who], c.summed), true)) // likewise
		for _, in := range intervals {
			if isNew(in.number) {
				change[in.number>>c.doublings-base] -= int64(in.bytes) + (in.missing-o.missing)*int64(c.payloadLen)
				o.missing = in.missing
			}
		}
		most := ofStream(slowest, who.number)
		for i := range change {
			o.bytes += change[i]
			most[i] = max(most[i], o.bytes)
		}
		c.owed[who] = o
	}
	for i := range cells {
		cells[i].backlog = 0
		for _, most := range slowest {
			cells[i].backlog += most[i]
		}
	}
}

// piecesFrom leaves out the pieces that end before the interval with the given number.
func piecesFrom(held []heldPiece, number int64) []heldPiece {
	for len(held) > 0 && held[0].last < number {
		held = held[1:]
	}
	return held
}

// joinCells doubles the length of the cells.
func (c *Course) joinCells() {
	var joined []cell
	for i, half := range c.cells {
		if i == 0 || (c.firstCell+int64(i))%2 == 0 {
			joined = append(joined, cell{})
		}
		joined[len(joined)-1].add(half, &c.scratch)
		joined[len(joined)-1].backlog = half.backlog
	}
	c.cells, c.firstCell, c.doublings = joined, c.firstCell>>1, c.doublings+1
}

// Forget drops the details of the time before at.
func (c *Course) Forget(at int64) {
	for _, pieces := range []map[client][]heldPiece{c.sent, c.received} {
		for who, held := range pieces {
			pieces[who] = slices.DeleteFunc(held, func(p heldPiece) bool { return p.last < at/intervalNs })
		}
	}
}

// DetailBytes returns the size of the recent time.
func (c *Course) DetailBytes() (n int) {
	for _, pieces := range []map[client][]heldPiece{c.sent, c.received} {
		for _, held := range pieces {
			for _, p := range held {
				n += len(p.series)
			}
		}
	}
	return n
}

// Recent merges the time that has not been forgotten, as a run whose load has lasted until loadEnd. It has no histograms.
func (c *Course) Recent(loadEnd int64) (Merged, error) {
	inOrder := func(pieces map[client][]heldPiece) []client {
		return slices.SortedFunc(maps.Keys(pieces), func(a, b client) int { return cmp.Or(cmp.Compare(a.number, b.number), cmp.Compare(a.id, b.id)) })
	}
	var senders []SenderResult
	for _, who := range inOrder(c.sent) {
		senders = append(senders, SenderResult{
			Publisher: who.number, PayloadLen: c.payloadLen, FirstAt: c.firstPublishAt, LastAt: loadEnd, Series: joinPieces(c.sent[who], false),
		})
	}
	var receivers []ReceiverResult
	for _, who := range inOrder(c.received) {
		receivers = append(receivers, ReceiverResult{
			ID: who.id, Stream: who.number, PayloadLen: c.payloadLen, LastAt: c.summed * intervalNs, Series: joinPieces(c.received[who], true),
		})
	}
	m, err := Merge(senders, receivers)
	for _, in := range m.Intervals {
		m.Delivered += in.Delivered
	}
	return m, err
}

// Whole returns the run as far as it has advanced, with a load that has lasted until loadEnd. It knows no single subscribers.
// Of the histograms it has only EndToEnd, which is as accurate as the percentiles of an Interval.
func (c *Course) Whole(loadEnd int64) Merged {
	m := Merged{
		EndToEnd: hist.New(),
		Window:   Window{FirstPublishAt: cmp.Or(c.firstPublishAt, c.startAt), LastPublishAt: loadEnd, LastDeliveryAt: c.summed * intervalNs},
	}
	var sum cell
	for _, part := range c.cells {
		sum.add(part, &c.scratch)
	}
	m.Offered, m.Published, m.Rates.RunBytes = sum.published.messages, sum.published.messages, int64(sum.published.bytes)
	m.Delivered, m.DeliveredBytes = sum.delivered.messages, sum.delivered.bytes
	var latencies latencyBins
	latencies.add(sum.latencies)
	if highest := &latencies[binOf(sum.highest)]; *highest > 0 { // that one is known exactly
		*highest--
		m.EndToEnd.Record(sum.highest)
	}
	for bin, count := range latencies {
		m.EndToEnd.RecordN(min(binValue(bin), sum.highest), int64(count))
	}
	c.drawCells(&m)
	m.setRates()
	m.Rates.SteadyBytesPerSec, m.Rates.LastHalfBytesPerSec, m.Rates.DrainShare = nil, nil, nil
	return m
}

// drawCells gives m its intervals. It leaves out a last cell that is not yet full, whose rates would seem to fall.
func (c *Course) drawCells(m *Merged) {
	t := timeline{firstNumber: c.firstCell, doublings: c.doublings, payloadLen: c.payloadLen, window: m.Window}
	for _, part := range c.cells[:min(int64(len(c.cells)), max(0, c.summed>>c.doublings-c.firstCell))] {
		t.published, t.publishedBytes = append(t.published, part.published.messages), append(t.publishedBytes, part.published.bytes)
		t.delivered, t.deliveredBytes = append(t.delivered, part.delivered.messages), append(t.deliveredBytes, part.delivered.bytes)
		t.latencies, t.highest, t.backlog = append(t.latencies, part.latencies), append(t.highest, part.highest), append(t.backlog, part.backlog)
	}
	m.timeline = t
	m.Intervals = m.Series(t.numIntervals())
}
