package measure

import (
	"slices"
	"sort"
	"time"
)

// EarlyLosses counts the lost deliveries that were missing before some moment, in whatever order messages come.
type EarlyLosses struct {
	// A message is overdue if its subscriber was still receiving others when a grace and twice its highest latency so far had
	// passed. So neither a backlog nor a standstill makes one overdue.
	Overdue int64
	// A message is late if its subscriber was still receiving others when its latency at the best of times had passed. It may
	// have been lost by then, or only slow. The overdue ones are late too.
	Late int64
}

// LossesBefore returns the losses of l that were missing before the given time. senders and l must be about the results that m
// has merged.
func (m *Merged) LossesBefore(senders []SenderResult, l Ledger, at int64, grace time.Duration) (early EarlyLosses) {
	t := &m.timeline
	published := t.publishedByRoute(senders)
	timed := map[string][]byte{}
	for _, r := range t.receivers {
		timed[r.ID] = r.Series
	}
	for _, a := range l.Subscribers {
		lostUntil := func(deadline int64) (n int64) {
			for _, missing := range a.Missing {
				sent := published[route{uint32(missing.Publisher), uint32(missing.Stream)}].until(deadline)
				if sent > missing.FirstSeq {
					n += int64(min(sent, missing.LastSeq+1) - missing.FirstSeq)
				}
			}
			return min(n, a.Lost)
		}
		if flowedAt, peaks := t.deliveriesUntil(timed[a.ID], at); len(peaks) > 0 {
			early.Overdue += lostUntil(flowedAt - 2*slices.Max(peaks) - int64(grace))
			early.Late += lostUntil(flowedAt - slices.Min(peaks))
		}
	}
	return early
}

// deliveriesUntil looks at the intervals of a subscriber's series that were over at the given time. It returns the start of the
// last one, and the highest latency of each.
func (t *timeline) deliveriesUntil(series []byte, at int64) (flowedAt int64, peaks []int64) {
	intervals, _ := parseReceiverSeries(series) // survey has checked it
	for _, interval := range intervals {
		if i := t.indexOf(interval.number); t.intervalEnd(i) <= at {
			flowedAt, peaks = t.intervalStart(i), append(peaks, interval.highest)
		}
	}
	return flowedAt, peaks
}

// route names the messages that share their sequence numbers.
type route struct{ publisher, stream uint32 }

// runningTotals counts the messages of a route at ascending times. All sequence numbers below a total had been used by then.
type runningTotals []runningTotal

type runningTotal struct {
	at       int64
	messages uint64
}

func (totals runningTotals) until(at int64) uint64 {
	if later := sort.Search(len(totals), func(i int) bool { return totals[i].at > at }); later > 0 {
		return totals[later-1].messages
	}
	return 0
}

func (t *timeline) publishedByRoute(senders []SenderResult) map[route]runningTotals {
	published := map[route]runningTotals{}
	for _, sender := range senders {
		intervals, _ := parseSenderSeries(sender.Series) // survey has checked it
		for _, interval := range intervals {
			end := t.intervalEnd(t.indexOf(interval.number))
			for _, sent := range interval.byStream {
				r := route{sender.Publisher, sent.stream}
				published[r] = append(published[r], runningTotal{end, published[r].until(end) + sent.messages})
			}
		}
	}
	return published
}
