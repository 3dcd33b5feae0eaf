package drive

import (
	"time"

	"felix/internal/plan/workload"
	"felix/latencydemo/internal/trial/runplan"
)

// streamLeads is the part of a lead that keeps each stream within what the queue of a subscriber holds. A publisher that waits
// for its stream lets those of other streams pass.
type streamLeads struct {
	most int64 // bytes of each; 0 if only the limit of all streams applies
	all  []streamLead
	line int // counts the times that the waiting publishers have tried for room
}

type streamLead struct {
	ahead   int64         // bytes that are admitted and not passed
	fullIn  int           // the latest streamLeads.line in which a publisher found no room
	silence time.Duration // for which it has been full without any progress of its subscribers
}

func newStreamLeads(c *workload.Case, safe runplan.SafeBacklog) streamLeads {
	s := streamLeads{all: make([]streamLead, c.AllStreams()), line: 1}
	if c.Lead == 0 && len(s.all) > 1 {
		s.most = safe.PerStream
	}
	return s
}

func (s *streamLeads) restartLine() { s.line++ }

// admits reports whether a stream has room for bytes more. Once it has refused, it refuses all who are behind in the line.
func (s *streamLeads) admits(stream int, bytes int64) bool {
	one := &s.all[stream]
	if !s.hasRoom(stream, bytes) {
		one.fullIn = s.line
	}
	return one.fullIn != s.line
}

func (s *streamLeads) hasRoom(stream int, bytes int64) bool {
	ahead := s.all[stream].ahead
	return s.most == 0 || ahead == 0 || ahead+bytes <= s.most
}

// tickStreams acts on the full streams whose subscribers are silent while those of others go on.
func (l *lead) tickStreams() {
	if othersSilent := l.silence >= firstProbe; l.streams.most == 0 || othersSilent {
		return
	}
	due := map[int]bool{}
	for i := range l.streams.all {
		s := &l.streams.all[i]
		if s.fullIn != l.streams.line {
			continue
		}
		s.silence += leadTick
		if s.silence > l.patience {
			l.stall(i)
		} else if s.silence%maxProbePause == firstProbe {
			due[i] = true
		}
	}
	if len(due) > 0 {
		l.probe(func(ln *lane) bool { return due[ln.stream] })
	}
}
