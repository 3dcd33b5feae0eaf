// Package finalread looks for the missing messages of a trial among those that a server still holds, to tell stored from lost.
package finalread

import (
	"errors"
	"maps"
	"slices"
	"sort"

	"felix/internal/record/runrecord"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/stamped"
)

// Search looks for the missing messages of one subscriber among those that a server hands out after the run. It takes at most
// about two bits for each message.
type Search struct {
	Complete bool // the caller sets it when the server has handed out all that it holds

	phase   stamped.Phase
	warmup  *Search // nil until AddWarmup
	census  census
	trimmed trimmed // set by AllowFor
	sorter  measure.Sorter
	lanes   map[uint32]*searchLane // by publisher
	wanted  int64
	found   int64
}

type searchLane struct {
	missing   []measure.SeqRange
	found     measure.SeqBitmap
	keptFrom  uint64             // messages before this one may be gone with the start of the log
	displaced []measure.SeqRange // those that later messages of their subjects have replaced
}

// NewSearch returns a Search for a.Missing. A message counts only with the tag, and if one of the fillers accepts its content.
func NewSearch(a *measure.SubscriberAccount, tag uint32, fillers []*stamped.Filler) *Search {
	s := &Search{
		phase: stamped.PhaseMeasure, sorter: measure.Sorter{Tag: tag, Stream: a.Result.Stream, Fillers: fillers, Form: stamped.FormOf(fillers)},
		lanes: map[uint32]*searchLane{}, wanted: a.MissingCount(),
	}
	for _, m := range a.Missing {
		l := s.lanes[uint32(m.Publisher)]
		if l == nil {
			l = &searchLane{found: measure.NewSeqBitmap()}
			s.lanes[uint32(m.Publisher)] = l
		}
		l.missing = append(l.missing, measure.SeqRange{First: m.FirstSeq, Last: m.LastSeq})
	}
	return s
}

// AddWarmup makes s look for the missing messages of the same subscriber's warm-up too.
func (s *Search) AddWarmup(a *measure.SubscriberAccount) {
	s.warmup = NewSearch(a, s.sorter.Tag, s.sorter.Fillers)
	s.warmup.phase, s.warmup.sorter.Stream = stamped.PhaseWarmup, s.sorter.Stream
}

// Share makes s count the messages of other people. See measure.ReceiverConfig.Shared.
func (s *Search) Share(tags *stamped.Tags) { s.sorter.Shared = tags }

// OnIntruder sets measure.Sorter.Intruded.
func (s *Search) OnIntruder(intruded func()) { s.sorter.Intruded = intruded }

// Others returns how many messages of other people the server has handed out.
func (s *Search) Others() int64 { return s.census.mostOthers() }

// Of returns the part of a finished Search that is about one phase, or nil if there is none. s may be nil.
func (s *Search) Of(phase stamped.Phase) *Search {
	switch {
	case s == nil || s.phase == phase:
		return s
	case s.warmup == nil:
		return nil
	}
	part := *s.warmup
	part.Complete = s.Complete
	return &part
}

// Rewind says that the server begins to hand out its messages, perhaps not for the first time.
func (s *Search) Rewind() {
	s.census.rewind()
	if s.warmup != nil {
		s.warmup.Rewind()
	}
}

// Offer takes any message of the server, and reports whether it is a missing one that had not been found yet.
func (s *Search) Offer(payload []byte) (isNew bool) {
	stamp, err := s.sorter.Form.Parse(payload)
	switch {
	case errors.Is(err, stamped.ErrStampShort) || stamp.Tag != s.sorter.Tag: // others may use the stream too
		if s.sorter.FromOthers(payload) {
			s.census.others++
		}
	case stamp.Phase == stamped.PhaseWarmup && s.phase != stamped.PhaseWarmup:
		return s.warmup != nil && s.warmup.Offer(payload)
	case stamp.Stream != s.sorter.Stream:
		s.OfferMisaddressed()
	case err != nil || !measure.AnyAccepts(s.sorter.Fillers, payload):
		s.census.reading.Corrupt++
	default:
		isNew = s.find(stamp)
		s.census.count(stamp, isNew)
	}
	return isNew
}

// OfferMisaddressed takes the place of Offer for a message that has come under a wrong name.
func (s *Search) OfferMisaddressed() { s.census.reading.Misaddressed++ }

func (s *Search) find(stamp stamped.Stamp) (isNew bool) {
	l := s.lanes[stamp.Publisher]
	if l == nil {
		return false
	}
	i := sort.Search(len(l.missing), func(i int) bool { return l.missing[i].Last >= stamp.Seq })
	if i == len(l.missing) || l.missing[i].First > stamp.Seq || !l.found.Add(stamp.Seq) {
		return false
	}
	s.found++
	return true
}

// Stream returns the stream of its subscriber.
func (s *Search) Stream() int { return int(s.sorter.Stream) }

// Found returns how many of the missing messages of its own phase the search has found.
func (s *Search) Found() int64 { return s.found }

// Done reports whether every message has been found.
func (s *Search) Done() bool { return s.found == s.wanted && (s.warmup == nil || s.warmup.Done()) }

// Flaws returns what was wrong with the messages that the server has handed out.
func (s *Search) Flaws() Flaws { return s.census.flaws() }

// ApplyTo takes out of a's losses what s has found, and what it could not look for. a must equal the account of NewSearch.
func (s *Search) ApplyTo(a *measure.SubscriberAccount) {
	missing := a.Lost
	stored, lost := min(s.found, missing), a.ExplainedLosses()
	if s.Complete { // the list may lack messages, and have some that were not expected
		lost = max(lost, s.wanted-s.found-a.ExcludedUnlisted-s.trimmed.unexplained)
	}
	a.FinalRead = &runrecord.FinalRead{Stored: stored, Unknown: max(0, missing-stored-lost)}
	notLost := a.FinalRead.Stored + a.FinalRead.Unknown
	a.Lost -= notLost
	a.Unaccounted = max(a.Unaccounted-notLost, 0) // a client that has dropped a message has left it in the server
	a.FinalRead.Removed = min(s.trimmed.removed, a.Lost)
	countRemovedAsDropped(a, a.FinalRead.Removed)
	a.Listed = a.Listed && !s.trimmed.unlisted

	rest := &a.Unknown
	if s.Complete {
		rest = &a.Gone
	}
	a.Gone = nil
	for _, publisher := range slices.Sorted(maps.Keys(s.lanes)) {
		l := s.lanes[publisher]
		found, absent, complete := l.found.Divide(l.missing)
		a.Listed = a.Listed && complete
		a.Stored = a.AppendRanges(a.Stored, publisher, found)
		notFound := measure.Subtract(absent, l.displaced)
		beforeStart := measure.Subtract(notFound, []measure.SeqRange{{First: l.keptFrom, Last: stamped.MaxSeq}})
		*rest = a.AppendRanges(*rest, publisher, measure.Subtract(notFound, beforeStart))
		if s.trimmed.unexplained > 0 {
			a.Unknown = a.AppendRanges(a.Unknown, publisher, beforeStart)
		}
	}
}
