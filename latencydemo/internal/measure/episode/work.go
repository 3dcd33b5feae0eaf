package episode

import (
	"slices"
	"sort"

	"felix/internal/record/runrecord"
)

// Spells are the times in which one subscriber has worked on message after message, for the time that --slow gives. They are in
// the order of time.
type Spells []Span

// cover reports whether the subscriber has worked for nearly all of a wait. The server then cannot have made that wait: while it
// stalls, the subscriber runs out of work.
func (spells Spells) cover(wait Span) bool {
	const nearlyAll = 0.8
	var worked int64
	first := sort.Search(len(spells), func(i int) bool { return spells[i].To > wait.From })
	for i := first; i < len(spells) && spells[i].From < wait.To; i++ {
		worked += spells[i].Overlap(wait)
	}
	return worked > 0 && float64(worked) >= nearlyAll*float64(wait.Length())
}

// queuedForWork reports whether the messages of a stretch have waited for their own subscribers, as they do after a burst. sign is
// what else was seen meanwhile. A server that did not run is worth knowing of even then.
func (f *finder) queuedForWork(s *stretch, sign runrecord.EpisodeSign) bool {
	if sign == runrecord.SignFrozen || sign == runrecord.SignGone || sign == runrecord.SignKilled {
		return false
	}
	wait := s.Span
	if s.worst.ExcessNs > 0 {
		wait = s.worst.Span
	}
	working := 0
	for _, members := range f.Work {
		if slices.ContainsFunc(members, func(spells Spells) bool { return spells.cover(wait) }) {
			working++
		}
	}
	return working >= max(1, s.hit)
}
