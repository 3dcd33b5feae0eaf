package load

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"felix/internal/optional"
	"felix/internal/phrase"
	"felix/internal/runrecord"
)

// sourceState is one state of the source that a session measured.
type sourceState struct {
	session *runrecord.Session
	commit  string
	tree    string // digest of the source files; "" if unknown
	arm     string // side of a comparison; "" if nothing was compared
	dirty   bool   // whether the source had uncommitted changes
}

// statesOfCommit searches all sessions below root for states whose commit ID starts with commitPrefix.
func statesOfCommit(root, commitPrefix string, say Say) ([]sourceState, error) {
	sessions, broken, err := runrecord.Sessions(root)
	if err != nil {
		return nil, err
	}
	sayBroken(say, broken)
	var matches []sourceState
	for _, session := range sessions {
		for _, s := range statesOf(session) {
			if strings.HasPrefix(s.commit, commitPrefix) {
				matches = append(matches, s)
			}
		}
	}
	return matches, nil
}

// statesOf returns the states that a session measured. A grid session has a single build, which
// session.json identifies. Other sessions can have several builds, so their records must be read.
func statesOf(s *runrecord.Session) []sourceState {
	if s.Build.Commit != nil && s.Kind == runrecord.SessionKindGrid {
		return []sourceState{stateOf(s, &s.Build, nil)}
	}
	var states []sourceState
	addState := func(r *Record) error {
		if r.Build.Commit == nil {
			return nil
		}
		if state := stateOf(s, &r.Build, r.Arm); !slices.Contains(states, state) {
			states = append(states, state)
		}
		return nil
	}
	// Warnings can wait until the chosen session is read again. Read fails only if addState does.
	silent := func(string, ...any) {}
	_, _ = Read([]*runrecord.Session{s}, addState, silent)
	return states
}

// stateOf returns the state that b describes. The build's Commit must not be nil.
func stateOf(s *runrecord.Session, b *runrecord.Build, arm *string) sourceState {
	return sourceState{
		session: s,
		commit:  *b.Commit,
		tree:    optional.OrZero(b.TreeDigest),
		arm:     optional.OrZero(arm),
		dirty:   optional.OrZero(b.Dirty),
	}
}

// name returns the STATE part of SESSION@STATE that selects s.
func (s sourceState) name() string {
	return cmp.Or(s.arm, s.tree, s.commit)
}

// String returns the state's command-line name, followed by its directory and commit in parentheses.
func (s sourceState) String() string {
	name := s.name()
	if s.arm == "" { // name is a digest or commit ID
		name = phrase.ShortHash(name)
	}
	const shortCommitLen = 9
	commit := s.commit[:min(len(s.commit), shortCommitLen)]
	if s.dirty {
		commit += "-DIRTY"
	}
	sessionID := runrecord.ShortID(s.session.SessionID)
	return fmt.Sprintf("%s@%s (%s, commit %s)", sessionID, name, filepath.Base(s.session.Dir), commit)
}
