package control

import "felix/latencydemo/internal/trial/role"

// laggards finds the subscribers that get nothing, although others of their stream have got further. Times are those of the polls.
type laggards struct {
	fanout int
	all    []laggard // by subscriber
}

type laggard struct {
	received, receivedAt int64
	behindSince          int64 // 0 unless it is one
}

func (l *laggards) update(now int64, subs []role.SubscriberProgress) {
	if l.fanout < 2 || len(subs)%l.fanout != 0 {
		return
	}
	if len(l.all) != len(subs) {
		l.all = make([]laggard, len(subs))
	}
	for first := 0; first < len(subs); first += l.fanout {
		var furthest int64
		for i := first; i < first+l.fanout; i++ {
			furthest = max(furthest, subs[i].Passed)
		}
		for i := first; i < first+l.fanout; i++ {
			switch one := &l.all[i]; {
			case subs[i].Measured != one.received:
				*one = laggard{received: subs[i].Measured, receivedAt: now}
			case subs[i].Passed < furthest && one.behindSince == 0:
				one.behindSince = now
			}
		}
	}
}

// since returns when the first of those that have got nothing after the given time fell behind, or 0 if there is none.
func (l *laggards) since(nothingAfter int64) (earliest int64) {
	for _, one := range l.all {
		if one.behindSince != 0 && one.receivedAt <= nothingAfter && (earliest == 0 || one.behindSince < earliest) {
			earliest = one.behindSince
		}
	}
	return earliest
}
