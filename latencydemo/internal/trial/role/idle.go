package role

import "time"

// IdleWatch detects that a counter, such as the number of delivered messages, has not changed for a
// timeout. The caller polls the counter and passes each value to stalled.
//
// A long gap between two polls does not count as idle time. It means that the caller itself was
// stopped or blocked, and the counter may have changed unnoticed.
type IdleWatch struct {
	timeout   time.Duration
	count     int64     // the most recent value of the counter; -1 before the first poll
	idleSince time.Time // when count last changed, moved forward by any long gaps
	lastPoll  time.Time // when stalled was last called
}

// maxPollGap is the longest gap between two calls of stalled that counts as idle time.
const maxPollGap = 10 * PollEvery

func NewIdleWatch(timeout time.Duration) *IdleWatch {
	now := time.Now()
	return &IdleWatch{timeout: timeout, count: -1, idleSince: now, lastPoll: now}
}

// Stalled records the current value of the counter and reports whether the value has been unchanged
// for the timeout.
func (w *IdleWatch) Stalled(count int64) bool {
	now := time.Now()
	if gap := now.Sub(w.lastPoll); gap > maxPollGap {
		w.idleSince = w.idleSince.Add(gap)
	}
	w.lastPoll = now
	if count != w.count {
		w.count = count
		w.idleSince = now
		return false
	}
	return now.Sub(w.idleSince) > w.timeout
}

// CountAsIdle makes d, which the caller has just spent waiting for an answer, count as idle time.
// Otherwise stalled would ignore d as a long gap. w may be nil.
func (w *IdleWatch) CountAsIdle(d time.Duration) {
	if w != nil {
		w.lastPoll = w.lastPoll.Add(d)
	}
}
