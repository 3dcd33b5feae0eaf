package measure

import (
	"sort"
	"time"
)

// Overdue counts the lost deliveries of l that should have arrived before the given time, in whatever order messages come.
// senders and l must be about the results that m has merged.
//
// A message is overdue if its subscriber was still receiving others when grace and twice its highest latency so far had passed.
// So neither a backlog nor a standstill makes one overdue.
func (m *Merged) Overdue(senders []SenderResult, l Ledger, at int64, grace time.Duration) (n int64) {
	t := &m.timeline
	published := t.publishedByRoute(senders)
	timed := map[string][]byte{}
	for _, r := range t.receivers {
		timed[r.ID] = r.Series
	}
	for _, a := range l.Subscribers {
		flowedAt, slowest := t.deliveriesUntil(timed[a.ID], at)
		deadline := flowedAt - 2*slowest - int64(grace)
		var overdue int64
		for _, missing := range a.Missing {
			early := published[route{uint32(missing.Publisher), uint32(missing.Stream)}].until(deadline)
			if early > missing.FirstSeq {
				overdue += int64(min(early, missing.LastSeq+1) - missing.FirstSeq)
			}
		}
		n += min(overdue, a.Lost)
	}
	return n
}

// deliveriesUntil looks at the intervals of a subscriber's series that were over at the given time. It returns the start of the
// last one, and their highest latency. Both are 0 if there is none.
func (t *timeline) deliveriesUntil(series []byte, at int64) (flowedAt, slowest int64) {
	intervals, _ := parseReceiverSeries(series) // survey has checked it
	for _, interval := range intervals {
		if i := t.indexOf(interval.number); t.intervalEnd(i) <= at {
			flowedAt, slowest = t.intervalStart(i), max(slowest, interval.highest)
		}
	}
	return flowedAt, slowest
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
