package store

import (
	"errors"
	"fmt"
	"hash/fnv"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// Join returns a session for reading that takes each case from one of several sessions, its members. They must be of one kind, and
// newest first. sourceOf has the member for each case key. What the joined session cannot merge, such as its id and its directory,
// is that of the newest member. It has a Server only if all members have the same.
func Join(newestFirst []*Session, sourceOf map[string]*Session) *Session {
	if len(newestFirst) == 1 {
		return newestFirst[0]
	}
	joined := *newestFirst[0]
	joined.Notes, joined.Limits, joined.Percentiles = nil, nil, nil
	var cases []SessionCase
	var gridNames []string
	for _, s := range slices.Backward(newestFirst) {
		member := s.without(func(key string) bool { return sourceOf[key] != nil && sourceOf[key] != s })
		joined.members = append(joined.members, member)
		if member.Grid != nil {
			cases, gridNames = appendNew(cases, member.Grid.Cases), append(gridNames, member.Grid.Name)
		}
		joined.Notes = appendNew(joined.Notes, s.Notes)
		joined.Limits = appendNew(joined.Limits, s.Limits)
		joined.Percentiles = appendNew(joined.Percentiles, s.Percentiles)
		if optional.OrZero(s.Trials) != optional.OrZero(joined.Trials) {
			joined.Trials = nil
		}
		if s.Label != joined.Label {
			joined.Label = ""
		}
		if s != newestFirst[0] && !s.SameServer(newestFirst[0]) {
			joined.Server = nil
		}
	}
	if joined.Grid != nil {
		grid := *joined.Grid
		grid.Name, grid.Cases = phrase.List(phrase.Distinct(gridNames)), cases
		joined.Grid = &grid
	}
	joined.sourceOf = map[string]*Session{}
	for key, source := range sourceOf {
		joined.sourceOf[key] = joined.members[len(newestFirst)-1-slices.Index(newestFirst, source)]
	}
	return &joined
}

func appendNew[T comparable](list, more []T) []T {
	for _, item := range more {
		if !slices.Contains(list, item) {
			list = append(list, item)
		}
	}
	return list
}

// without returns s without the records and the plan of some cases.
func (s *Session) without(leavesOut func(key string) bool) *Session {
	rest := *s
	rest.leavesOut = leavesOut
	if s.Grid != nil {
		grid := *s.Grid
		grid.Cases = slices.DeleteFunc(slices.Clone(grid.Cases), func(c SessionCase) bool { return leavesOut(c.Key) })
		rest.Grid = &grid
	}
	return &rest
}

// IsJoined reports whether s comes from Join, and stands for several sessions.
func (s *Session) IsJoined() bool { return s.members != nil }

// Members returns the sessions for which s stands, oldest first, each with only the cases that s takes from it. A session that is
// not joined is its own only member.
func (s *Session) Members() []*Session {
	if s.IsJoined() {
		return s.members
	}
	return []*Session{s}
}

// MemberWith returns the member that has the trials of a case, or else the newest.
func (s *Session) MemberWith(key string) *Session {
	if member := s.sourceOf[key]; member != nil {
		return member
	}
	members := s.Members()
	return members[len(members)-1]
}

// FileID returns a short id for the names of files about s. That of a joined session depends on all its members.
func (s *Session) FileID() string {
	if !s.IsJoined() {
		return ShortID(s.SessionID)
	}
	digest := fnv.New32a()
	for _, member := range s.members {
		digest.Write([]byte(member.SessionID))
	}
	return fmt.Sprintf("joined-%08x", digest.Sum32())
}

// SameServer reports whether nothing shows that two sessions have measured different sources of the server.
func (s *Session) SameServer(other *Session) bool {
	a, b := s.measuredFiles(), other.measuredFiles()
	sameFiles := slices.ContainsFunc(a.Trees, func(tree string) bool { return slices.Contains(b.Trees, tree) })
	return sameFiles || a.Commit == b.Commit && !a.Dirty && !b.Dirty
}

// measuredFiles is Measured for all cases, with the tree of the bench if the server is a part of that.
func (s *Session) measuredFiles() Revision {
	r := s.Measured(s.Grid.Keys())
	if r.Trees == nil && r.Commit != "" && r.Commit == optional.OrZero(s.Build.Commit) && s.Build.TreeDigest != nil {
		r.Trees = []string{*s.Build.TreeDigest}
	}
	return r
}

// serverName returns the value of Record.ServerName for the records of s.
func (s *Session) serverName() string {
	switch r := s.Server; {
	case s.Kind == SessionKindAB: // each arm has the build of its server
	case r == nil && s.Label != "":
		return s.Label
	case r == nil || r.Commit == optional.OrZero(s.Build.Commit) && r.Trees == nil:
	case r.Dirty && len(r.Trees) > 0:
		return r.Short() + "-" + phrase.ShortHash(r.Trees[0])
	default:
		return r.Short()
	}
	return ""
}

// runDirOfMembers is RunDir for a joined session.
func (s *Session) runDirOfMembers(runID string) (dir string) {
	for _, member := range s.members {
		dir = member.RunDir(runID)
		if _, err := os.Stat(dir); err == nil {
			break
		}
	}
	return dir
}

// The lines of a joined session are numbered through all its members, as if each had this many.
const linesPerMember = 1 << 24

// readMembers is read for a joined session. It reads the file of each member that has the name of the one at path.
func (rd *SessionReader) readMembers(
	s *Session, path string, decode decoder, onRecord func(line int, r *runrecord.Record) error,
) (total SessionTally, err error) {
	for i, member := range s.members {
		renumbered := func(line int, r *runrecord.Record) error { return onRecord(i*linesPerMember+line, r) }
		tally, err := rd.read(member, filepath.Join(member.Dir, filepath.Base(path)), decode, renumbered)
		total.Add(tally)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return total, err
		}
	}
	return total, nil
}

// fullRecordsOfMembers is FullRecords for a joined session.
func fullRecordsOfMembers(s *Session, lines []int) (map[int]*runrecord.Record, error) {
	ownLines := map[int][]int{}
	for _, line := range lines {
		ownLines[line/linesPerMember] = append(ownLines[line/linesPerMember], line%linesPerMember)
	}
	all := map[int]*runrecord.Record{}
	for i, own := range ownLines {
		records, err := FullRecords(s.members[i], own)
		if err != nil {
			return nil, err
		}
		for line, r := range records {
			all[i*linesPerMember+line] = r
		}
	}
	return all, nil
}

// MixedCommits names the known commits of the members' servers if these differ, and otherwise returns nil.
func (s *Session) MixedCommits() []string {
	known := slices.DeleteFunc(slices.Clone(s.members), func(member *Session) bool { return member.measuredFiles().Commit == "" })
	if !slices.ContainsFunc(known, func(member *Session) bool { return member != known[0] && !member.SameServer(known[0]) }) {
		return nil
	}
	return phrase.Distinct(phrase.Each(known, func(member *Session) string { return member.measuredFiles().Short() }))
}
