package episode

import (
	"cmp"
	"slices"
	"sort"

	"felix/internal/judge/causes"
	"felix/internal/record/runrecord"
	"felix/latencydemo/internal/measure"
)

// stretch is an episode in the making.
type stretch struct {
	Span
	flag  string       // that holds its subscribers back; "" if it is not planned
	worst causes.Stall // zero if it has only a low rate or raised latencies

	besidesWorstNs int64 // the excess of its other waits, as far as they lie apart

	lostNs int64 // for how long a standstill would do the harm of its low rate or its raised latencies
	raised bool
	rate   *runrecord.EpisodeRate

	// What it did to the messages.
	messages, aboveP99 int64
	slowest            measure.Message
	maxNs, silentNs    int64
	hit                int
	hitIDs             []string
	lastHit            int // the number of the subscriber that hit has counted last, from 1
	othersMaxNs        *int64
}

// joinWithin is the distance below which stretches are one. A series has only one wait of each interval.
const joinWithin = 100 * ms

// joined sorts the stretches, and makes one of those that are close. It reuses the slice.
func joined(all []stretch) []stretch {
	slices.SortFunc(all, func(a, b stretch) int { return cmp.Compare(a.From, b.From) })
	out := all[:0]
	for i := range all {
		if n := len(out); n > 0 && all[i].From-out[n-1].To < joinWithin {
			out[n-1].extend(&all[i])
		} else {
			out = append(out, all[i])
		}
	}
	return out
}

// extended adds s to the last of all if the two overlap, and otherwise appends it. So a long episode takes one element.
func extended(all []stretch, s stretch) []stretch {
	if n := len(all); n > 0 && all[n-1].Touches(s.Span) {
		all[n-1].extend(&s)
		return all
	}
	return append(all, s)
}

func (s *stretch) extend(o *stretch) {
	if s.Touches(o.Span) {
		s.besidesWorstNs = max(s.besidesWorstNs, o.besidesWorstNs)
	} else {
		s.besidesWorstNs += o.besidesWorstNs + min(s.worst.ExcessNs, o.worst.ExcessNs)
	}
	s.Span = s.Including(o.Span)
	if o.worst.ExcessNs > s.worst.ExcessNs {
		s.worst = o.worst
	}
	s.flag, s.rate, s.raised = cmp.Or(s.flag, o.flag), cmp.Or(s.rate, o.rate), s.raised || o.raised
	s.lostNs += o.lostNs
}

// touching returns the first of the joined stretches that touches s, or nil.
func touching(all []stretch, s Span) *stretch {
	i := sort.Search(len(all), func(i int) bool { return all[i].To >= s.From })
	if i == len(all) || !all[i].Touches(s) {
		return nil
	}
	return &all[i]
}

// pile collects stretches, and joins them often enough that thousands of subscribers take little memory.
type pile struct {
	stretches []stretch
	wasJoined int
}

func (p *pile) add(s ...stretch) {
	const slack = 1024
	if p.stretches = append(p.stretches, s...); len(p.stretches) > 2*p.wasJoined+slack {
		p.wasJoined = len(p.join())
	}
}

func (p *pile) join() []stretch {
	p.stretches = joined(p.stretches)
	return p.stretches
}

// noteHit counts a subscriber once.
func (s *stretch) noteHit(number int, id string) {
	const maxIDs = 4
	if s.lastHit == number {
		return
	}
	s.lastHit = number
	if s.hit++; s.hit <= maxIDs {
		s.hitIDs = append(s.hitIDs, id)
	}
}
