package load

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"felix/internal/optional"
	"felix/internal/phrase"
	"felix/internal/runrecord"
)

// Found is the benchmark session that a command-line argument refers to. A session can measure several states (versions) of
// the source, such as the two arms (sides) of an A/B comparison. State selects one of them.
type Found struct {
	Session *runrecord.Session
	State   string // an arm, or a prefix of a commit ID, tree digest or binary digest; "" for the whole session
}

// SeveralError reports that a commit was measured in several sessions or states, so that the user must choose.
type SeveralError struct {
	Commit string
	List   []string // one entry per candidate: its command-line name and a description
}

func (e *SeveralError) Error() string {
	return fmt.Sprintf("commit %s was measured %d times: %s", e.Commit, len(e.List), strings.Join(e.List, "; "))
}

// Find resolves name to a session below root. The name can be:
//
//   - anything that runrecord.FindSession accepts, such as an id or "latest",
//   - such a name followed by @STATE, or
//   - a commit, given as a prefix of its ID or as a git name (HEAD, a branch, a tag).
//
// If several sessions or states measured the commit, the error is a *SeveralError. To search for a commit, Find has to read
// the records of every session whose session.json does not identify its commit.
func Find(root, name string, say Say) (Found, error) {
	found, err := findSession(root, name, say)
	if err == nil || !errors.Is(err, runrecord.ErrNoSession) {
		return found, err
	}
	commit := name
	isCommitID := commitID.MatchString(name)
	if !isCommitID {
		if commit = resolveGitName(name); commit == "" {
			return Found{}, fmt.Errorf("%w; git does not know a commit of this name either", err)
		}
		say("%s is commit %s", name, phrase.ShortHash(commit))
	}
	states, findErr := statesOfCommit(root, commit, say)
	switch {
	case findErr != nil:
		return Found{}, findErr
	case len(states) == 0 && isCommitID:
		return Found{}, fmt.Errorf("%w; no session measured a commit of this name either", err)
	case len(states) == 0:
		return Found{}, fmt.Errorf("%w: none in %s measured commit %s (%s)",
			runrecord.ErrNoSession, root, phrase.ShortHash(commit), name)
	case len(states) > 1:
		several := &SeveralError{Commit: commit}
		for _, s := range states {
			several.List = append(several.List, s.String())
		}
		return Found{}, several
	}
	return Found{states[0].session, states[0].name()}, nil
}

// findSession resolves a name of the form SESSION or SESSION@STATE.
func findSession(root, name string, say Say) (Found, error) {
	s, broken, err := runrecord.FindSession(root, name)
	state := ""
	at := strings.LastIndexByte(name, '@')
	hasState := at > 0 && at < len(name)-1
	notFound := errors.Is(err, runrecord.ErrNoSession) || errors.Is(err, fs.ErrNotExist) // a missing path gives ErrNotExist
	if hasState && notFound {
		state = name[at+1:]
		s, broken, err = runrecord.FindSession(root, name[:at])
	}
	if err != nil {
		return Found{}, err
	}
	sayBroken(say, broken)
	return Found{Session: s, State: state}, nil
}

// commitID matches a full or abbreviated commit ID. It requires 7 digits, because shorter strings are more likely to be
// words.
var commitID = regexp.MustCompile(`^[0-9a-f]{7,40}$`)

// resolveGitName asks git, in the current directory, for the ID of the commit that name refers to. It returns "" on failure.
func resolveGitName(name string) string {
	if strings.HasPrefix(name, "-") { // git would parse the name as an option
		return ""
	}
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	out, err := exec.CommandContext(ctx, "git", "rev-parse", "--verify", "--quiet", name+"^{commit}").Output()
	if err != nil {
		return ""
	}
	if id := strings.TrimSpace(string(out)); commitID.MatchString(id) {
		return id
	}
	return ""
}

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

// statesOf returns the states that a session measured. A grid session (one that runs a list of cases) has a single build,
// which session.json identifies. Other sessions can have several builds, so their records must be read.
func statesOf(s *runrecord.Session) []sourceState {
	if s.Build.Commit != nil && s.Kind == runrecord.SessionKindGrid {
		return []sourceState{stateOf(s, &s.Build, nil)}
	}
	var states []sourceState
	addState := func(r *Record) error {
		if r.Build.Commit != nil {
			if state := stateOf(s, &r.Build, r.Arm); !slices.Contains(states, state) {
				states = append(states, state)
			}
		}
		return nil
	}
	silent := func(string, ...any) {}                      // the caller rereads the chosen session and prints any warnings then
	_, _ = Read([]*runrecord.Session{s}, addState, silent) // Read fails only if addState does
	return states
}

// stateOf returns the state that b describes. The build's Commit must not be nil.
func stateOf(s *runrecord.Session, b *runrecord.Build, arm *string) sourceState {
	state := sourceState{session: s, commit: *b.Commit, dirty: optional.OrZero(b.Dirty)}
	state.tree = optional.OrZero(b.TreeDigest)
	state.arm = optional.OrZero(arm)
	return state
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
