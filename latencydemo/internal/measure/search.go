package measure

import (
	"maps"
	"slices"
	"sort"

	"felix/internal/runrecord"
)

// Search looks for the missing messages of one subscriber among those that a server hands out after the run. It takes at most
// about a bit for each missing message.
type Search struct {
	Complete bool // the caller sets it when the server has handed out all that it holds

	tag     uint32
	stream  uint32
	fillers []*Filler
	lanes   map[uint32]*searchLane // by publisher
	wanted  int64
	found   int64
}

type searchLane struct {
	missing []SeqRange
	found   seqBitmap
}

// NewSearch returns a Search for a.Missing. A message counts only with the tag, and if one of the fillers accepts its content.
func NewSearch(a *SubscriberAccount, tag uint32, fillers []*Filler) *Search {
	s := &Search{tag: tag, stream: a.Result.Stream, fillers: fillers, lanes: map[uint32]*searchLane{}, wanted: a.missingCount()}
	for _, m := range a.Missing {
		l := s.lanes[uint32(m.Publisher)]
		if l == nil {
			l = &searchLane{found: newSeqBitmap()}
			s.lanes[uint32(m.Publisher)] = l
		}
		l.missing = append(l.missing, SeqRange{First: m.FirstSeq, Last: m.LastSeq})
	}
	return s
}

// Offer takes any message of the server, and reports whether it is a missing one that had not been found yet.
func (s *Search) Offer(payload []byte) (isNew bool) {
	stamp, err := ParseStamp(payload)
	l := s.lanes[stamp.Publisher]
	if err != nil || stamp.Tag != s.tag || stamp.Stream != s.stream || stamp.Phase != PhaseMeasure || l == nil {
		return false
	}
	i := sort.Search(len(l.missing), func(i int) bool { return l.missing[i].Last >= stamp.Seq })
	if i == len(l.missing) || l.missing[i].First > stamp.Seq || !anyAccepts(s.fillers, payload) || !l.found.add(stamp.Seq) {
		return false
	}
	s.found++
	return true
}

// Done reports whether every message has been found.
func (s *Search) Done() bool { return s.found == s.wanted }

// NeedsSearch reports whether messages are missing that nobody has reported as dropped.
func (a *SubscriberAccount) NeedsSearch() bool { return a.Unaccounted+a.Unexpected > 0 }

// Apply takes out of a's losses what s has found, and what it could not look for. a must equal the account of NewSearch.
func (a *SubscriberAccount) Apply(s *Search) {
	missing := a.Lost + a.Unexpected
	stored, lost := min(s.found, missing), a.explainedLosses()
	if s.Complete { // the list may lack messages, and have some that were not expected
		lost = max(lost, s.wanted-s.found-a.excludedUnlisted)
	}
	a.FinalRead = &runrecord.FinalRead{Stored: stored, Unknown: max(0, missing-stored-lost)}
	notLost := a.FinalRead.Stored + a.FinalRead.Unknown
	a.Lost -= notLost
	a.Unaccounted = max(a.Unaccounted-notLost, -a.Unexpected) // a client that has dropped a message has left it in the server

	rest := &a.Unknown
	if s.Complete {
		rest = &a.Gone
	}
	a.Gone = nil
	for _, publisher := range slices.Sorted(maps.Keys(s.lanes)) {
		l := s.lanes[publisher]
		absent, listed := l.found.gaps(maxGaps), l.missing
		if len(absent) == maxGaps {
			a.Listed = false
			listed = subtract(listed, []SeqRange{{First: absent[maxGaps-1].Last + 1, Last: MaxSeq}})
		}
		found := subtract(listed, append(absent, SeqRange{First: l.found.head, Last: MaxSeq}))
		a.Stored = a.appendRanges(a.Stored, publisher, found)
		*rest = a.appendRanges(*rest, publisher, subtract(listed, found))
	}
}
