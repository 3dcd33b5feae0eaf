package lag

import (
	"cmp"
	"slices"
	"time"
)

const (
	// MinGrowth is the least lag that tells a rate which is too high from the noise of a machine.
	MinGrowth = 50 * time.Millisecond
	// level is by how much two lags may differ and still be the same.
	level = 10 * time.Millisecond
	// fewestPoints is the least that shows a trend.
	fewestPoints = 5
	// shortestSlowdown is the least part of the load in which a system can be seen to have slowed down for good.
	shortestSlowdown = 800 * time.Millisecond
	// longestNoise is the longest time for which the pauses of a busy machine may keep a sound system behind.
	longestNoise = 2 * time.Second
)

// Growth describes a lag that has not come back.
type Growth struct {
	For time.Duration // since the system was last level with its schedule, as far as the growth shows
	To  time.Duration // the longest wait of a message in that time
}

// Growth returns nil unless the system fell further and further behind, by more than least.
func (s Series) Growth(least time.Duration) *Growth {
	if len(s.points) == 0 {
		return nil
	}
	// Some servers are quick as soon as the publishers rest, so a lag that has grown for long is judged without the drain.
	grewUntil := func(end time.Duration) *Growth {
		return s.findGrowth(s.until(end), least, func(t stretch) bool { return t.length() >= min(end/2, s.patience)+s.burst })
	}
	// A later one counts if the drain, too, was slower than the schedule.
	neverFaster := func(t stretch) bool {
		lasted := s.lastDue-t.points[0].due >= min(s.lastDue/2, shortestSlowdown) || t.length() >= s.patience
		return lasted && !t.comesBack()
	}
	return cmp.Or(grewUntil(s.loadEnd), grewUntil(s.lastDue), s.findGrowth(s.points, least, neverFaster), s.lengthening(least), s.starvation())
}

// until returns the points up to a time, with the end of a stall that spans it.
func (s Series) until(end time.Duration) []point {
	n := s.indexAt(end)
	if 0 < n && n < len(s.points) && s.points[n].lag > s.points[n-1].lag {
		n++
	}
	return s.points[:n]
}

// lengthening describes stalls that got ever longer through the run, or returns nil. A quota that is renewed at fixed times does that:
// the system catches up after each, but has less of its quota left, until it no longer can.
func (s Series) lengthening(least time.Duration) *Growth {
	const parts = 5
	part := s.lastDue / parts
	if s.lastDue < longestNoise || part < s.cycle {
		return nil
	}
	var peaks [parts]time.Duration
	for _, p := range s.points {
		i := min(max(0, p.due/part), parts-1)
		peaks[i] = max(peaks[i], p.lag)
	}
	rise := peaks[parts-1] - peaks[0]
	for i := 1; i < parts; i++ {
		if peaks[i]-peaks[i-1] < rise/(2*parts) {
			return nil
		}
	}
	if rise <= max(2*least, part/10) {
		return nil
	}
	return stretch{points: s.points}.describe()
}

// findGrowth tries ever shorter ends of the points, so that nothing that has happened before hides a growth.
func (s Series) findGrowth(points []point, least time.Duration, counts func(stretch) bool) *Growth {
	for from := 0; len(points)-from >= fewestPoints; from += (len(points) - from) / 3 {
		if t := lastStretch(points, from); t.length() >= s.shortest && counts(t) && t.grows(least) {
			return t.describe()
		}
	}
	return nil
}

// starvation describes subscribers that got nothing for as long as the publishers were busy, or returns nil. That has the shape of a
// stall across the end, but is too long for one, or takes most of the run and ends with the load.
func (s Series) starvation() *Growth {
	const most, endsWithLoad, timesPatience = 0.7, 250 * time.Millisecond, 4
	i := s.indexAt(s.loadEnd)
	if i == len(s.points) {
		return nil
	}
	resumed := s.points[i]
	began := resumed.due
	if i > 0 {
		began = max(began, s.points[i-1].at)
	}
	waited := s.lastDue - began - s.burst
	tookMost := waited.Seconds() >= most*s.lastDue.Seconds()
	suspect := waited > s.patience || waited > longestNoise && resumed.at < s.lastDue+endsWithLoad
	if tookMost && suspect || waited > timesPatience*s.patience {
		return &Growth{For: resumed.at - began, To: resumed.at - resumed.due}
	}
	return nil
}

// LateEnd returns by how much the last message was late for a passing reason: a stall, or a burst that the system was working off.
// It is meant for a series without a Growth.
func (s Series) LateEnd() time.Duration {
	if len(s.points) == 0 {
		return 0
	}
	t := lastStretch(s.points, 0)
	gained := t.last().lag - lowest(s.points) - t.longestStall()
	if t.comesBack() && s.Growth(level) == nil || t.hasPrecedent(gained) {
		gained = 0
	}
	return max(0, s.excessEnd-max(0, gained))
}

// LongestStall returns the most that one standstill has added to the lag since the system was last level with its schedule.
func (s Series) LongestStall() time.Duration {
	if len(s.points) == 0 {
		return 0
	}
	return lastStretch(s.points, 0).longestStall()
}

// indexAt returns the index of the first point at or after a time.
func (s Series) indexAt(at time.Duration) int {
	i, _ := slices.BinarySearchFunc(s.points, at, func(p point, at time.Duration) int { return cmp.Compare(p.at, at) })
	return i
}
