package measure

import (
	"math"
	"sort"
	"time"

	"felix/internal/judge/causes"
	"felix/internal/record/runrecord"
)

// OutageCost is what one outage has done to the messages.
type OutageCost struct{ Lost, InDoubt, Refused int64 }

// CostsOf divides the lost deliveries of l and the failed publishes among outages, which are in chronological order. A range of
// them belongs to an outage if any of it was published during that, or up to underWay before. So a subscriber that was behind loses
// its backlog to the outage. alone is that of SenderConfig.
func (m *Merged) CostsOf(outages []causes.Span, underWay time.Duration, senders []SenderResult, l Ledger, alone bool) []OutageCost {
	const takesEffect = int64(time.Second) // after which all nodes know of a new subscription
	published, costs := m.timeline.publishedByRoute(senders), make([]OutageCost, len(outages))
	streamsOf := map[uint32]uint64{}
	for _, s := range senders {
		streamsOf[s.Publisher] = uint64(len(s.Streams))
	}
	costOf := func(r route, seqs SeqRange) *OutageCost {
		if alone { // a publisher has one series for its streams, which it takes in turn
			r.stream, seqs = r.publisher, SeqRange{First: seqs.First * streamsOf[r.publisher], Last: (seqs.Last + 1) * streamsOf[r.publisher]}
		}
		from, to := published[r].timeOf(seqs.First)-m.IntervalNs(), published[r].timeOf(seqs.Last+1)
		i := sort.Search(len(outages), func(i int) bool { return outages[i].To+takesEffect >= from })
		if i == len(outages) || outages[i].From-int64(underWay) > to {
			return &OutageCost{}
		}
		return &costs[i]
	}
	for _, a := range l.Subscribers {
		left := a.Lost
		for _, gone := range a.Gone {
			n := min(left, int64(gone.LastSeq-gone.FirstSeq+1))
			costOf(route{uint32(gone.Publisher), uint32(gone.Stream)}, SeqRange{First: gone.FirstSeq, Last: gone.LastSeq}).Lost += n
			left -= n
		}
	}
	for _, s := range senders {
		for _, sent := range s.Streams {
			for _, seqs := range Subtract(sent.Excluded, sent.InDoubt) {
				costOf(route{s.Publisher, sent.Stream}, seqs).Refused += int64(seqs.Last - seqs.First + 1)
			}
			for _, seqs := range sent.InDoubt {
				costOf(route{s.Publisher, sent.Stream}, seqs).InDoubt += int64(seqs.Last - seqs.First + 1)
			}
		}
	}
	return costs
}

// timeOf returns the end of the interval in which a message was published, or a time after all others if it never was.
func (totals runningTotals) timeOf(seq uint64) int64 {
	if i := sort.Search(len(totals), func(i int) bool { return totals[i].messages > seq }); i < len(totals) {
		return totals[i].at
	}
	return Never
}

// Never is later than any time of a run, and leaves room for sums.
const Never = math.MaxInt64 / 4

// CaughtUpAt returns when the messages that an outage has held up were worked off: none from before its end arrives any more, and
// the latency has stopped falling. Some may come long after all others, as when a group gets them again.
func (m *Merged) CaughtUpAt(outageEnd int64) int64 {
	t, at, highestBefore := &m.timeline, outageEnd, int64(math.MaxInt64)
	catchingUp := true
	for i := sort.Search(t.numIntervals(), func(i int) bool { return t.intervalEnd(i) > outageEnd }); i < t.numIntervals(); i++ {
		if t.delivered[i] == 0 {
			continue
		}
		heldUp := t.intervalStart(i)-t.highest[i] < outageEnd
		draining := catchingUp && intervalNs/10 < t.highest[i] && t.highest[i] < highestBefore
		if catchingUp = heldUp || draining; catchingUp {
			at, highestBefore = t.intervalEnd(i), t.highest[i]
		}
	}
	return at
}

// Without returns the figures of the intervals that overlap none of the spans, which are in chronological order.
func (m *Merged) Without(spans []causes.Span) (rest runrecord.Undisturbed) {
	t, latencies, highest := &m.timeline, latencyBins{}, int64(0)
	run := causes.Span{From: m.Window.FirstPublishAt, To: max(m.Window.LastDeliveryAt, m.Window.LoadEndAt)}
	for i := range t.numIntervals() {
		interval := causes.Span{From: t.intervalStart(i), To: t.intervalEnd(i)}
		for len(spans) > 0 && spans[0].To <= interval.From {
			spans = spans[1:]
		}
		if len(spans) == 0 || spans[0].From >= interval.To {
			rest.Ns, highest = rest.Ns+interval.Overlap(run), max(highest, t.highest[i])
			rest.Messages, rest.Bytes = rest.Messages+int64(t.delivered[i]), rest.Bytes+int64(t.deliveredBytes[i])
			latencies.add(t.latencies[i])
		}
	}
	percentile := func(perMille int64) *int64 {
		if ns := latencies.perMille(perMille); ns != nil {
			return new(min(*ns, highest))
		}
		return nil
	}
	if rest.Messages > 0 {
		rest.Latency = &runrecord.Distribution{
			N: rest.Messages, P50Ns: percentile(500), P90Ns: percentile(900), P99Ns: percentile(990), P999Ns: percentile(999), MaxNs: &highest,
		}
	}
	return rest
}
