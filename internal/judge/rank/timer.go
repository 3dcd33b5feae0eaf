package rank

import (
	"slices"
	"time"

	"felix/internal/record/runrecord"
)

// A trial that spans one period of a server's timer has one sync or none, by chance.
const (
	timerPeriods = 3
	// longestForTimer is the most that a ranking gives to a trial for that, without being asked.
	longestForTimer = 10 * time.Second
)

// SyncPeriod returns the period of the timer by which the server syncs its files, or 0.
func (s *Server) SyncPeriod() time.Duration {
	if t := s.described(); t != nil {
		return time.Duration(t.Config.SyncPeriodNs)
	}
	return 0
}

// isShorter reports whether a trial has measured for less than d. A window ends with its last message, and so a little early.
func isShorter(t *runrecord.Record, d time.Duration) bool {
	return t.Valid && time.Duration(t.Rates.WindowNs) < d*9/10
}

// TimeForTimers returns how long all trials must last so that they span several periods of each server's timer, or 0 if they do
// so already. It goes by the warm-up, and makes no trial shorter than it was there.
func (r *Ranking) TimeForTimers() (needed time.Duration) {
	var longest time.Duration
	for i := range r.Servers {
		s := &r.Servers[i]
		for _, t := range where(s.trials, isWarmUp) {
			longest = max(longest, time.Duration(t.Rates.WindowNs).Round(time.Second))
			if own := timerPeriods * s.SyncPeriod(); own <= longestForTimer && (isShorter(t, own) || !t.Valid) {
				needed = max(needed, own)
			}
		}
	}
	if needed == 0 {
		return 0
	}
	return max(needed, longest)
}

// HasShortTimer reports whether a server has a timer that a trial can span.
func (r *Ranking) HasShortTimer() bool {
	return slices.ContainsFunc(r.Servers, func(s Server) bool { return s.SyncPeriod() > 0 && timerPeriods*s.SyncPeriod() <= longestForTimer })
}

// MissedTimer returns how long the trials of a server would have to be to span several periods of its timer, or 0 if they do. A
// timer of minutes matters only among levels that differ in it.
func (r *Ranking) MissedTimer(s *Server) time.Duration {
	needed := timerPeriods * s.SyncPeriod()
	varied := r.OfLevels() && slices.ContainsFunc(r.Ranked(), func(other Server) bool { return other.SyncPeriod() != s.SyncPeriod() })
	short := where(s.counted, func(t *runrecord.Record) bool { return isShorter(t, needed) })
	if r.Objective != "" || len(short) == 0 || needed > longestForTimer && !varied {
		return 0
	}
	return needed
}
