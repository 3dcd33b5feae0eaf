package load

import (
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

	"cmp"

	"felix/internal/optional"
	"felix/internal/phrase"
	"felix/internal/runrecord"
)

// Found is a session that the user named. A session can measure several states of the source, such as the two arms of a
// comparison. State then says which one the user means.
type Found struct {
	Session *runrecord.Session
	State   string // an arm, or the beginning of a commit, tree digest or binary digest; "" means the whole session
}

// SeveralError reports that a commit was measured in several sessions or states, so that the user must choose.
type SeveralError struct {
	Commit string
	List   []string // each with its name for the command line, and a description
}

func (e *SeveralError) Error() string {
	return fmt.Sprintf("commit %s was measured %d times: %s", e.Commit, len(e.List), strings.Join(e.List, "; "))
}

// Find returns the session that the user names. The name can be:
//
//   - anything that runrecord.FindSession accepts, such as an id or "latest",
//   - the same with @STATE appended, or
//   - a commit, by the beginning of its id or by its name in git (HEAD, a branch, a tag).
//
// A commit must have been measured in one state by one session. Otherwise the error is a *SeveralError. To look for it,
// Find reads the records of sessions whose session.json does not tell the commit.
func Find(root, name string, say Say) (Found, error) {
	found, err := findSession(root, name, say)
	if err == nil || !errors.Is(err, runrecord.ErrNoSession) {
		return found, err
	}
	commit := name
	isCommitID := commitID.MatchString(name)
	if !isCommitID {
		if commit = commitNamed(name); commit == "" {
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
		return Found{}, fmt.Errorf("%w: none in %s measured commit %s (%s)", runrecord.ErrNoSession, root, phrase.ShortHash(commit), name)
	case len(states) > 1:
		several := &SeveralError{Commit: commit}
		for _, s := range states {
			several.List = append(several.List, s.String())
		}
		return Found{}, several
	}
	return Found{states[0].session, states[0].name()}, nil
}

// findSession finds a session by its own name, with or without @STATE.
func findSession(root, name string, say Say) (Found, error) {
	s, broken, err := runrecord.FindSession(root, name)
	state := ""
	at := strings.LastIndexByte(name, '@')
	hasState := at > 0 && at < len(name)-1
	notFound := errors.Is(err, runrecord.ErrNoSession) || errors.Is(err, fs.ErrNotExist) // a path gives ErrNotExist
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

// An abbreviated id must have at least 7 digits. Shorter ones are more likely ordinary words.
var commitID = regexp.MustCompile(`^[0-9a-f]{7,40}$`)

// commitNamed asks git which commit a name means in the current directory. It returns "" if git does not know.
func commitNamed(name string) string {
	if strings.HasPrefix(name, "-") { // git would take it for an option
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
	dirty   bool   // whether the source had changes that are in no commit
}

// statesOfCommit returns the states of all sessions below root whose commit begins with the given digits.
func statesOfCommit(root, commit string, say Say) ([]sourceState, error) {
	sessions, broken, err := runrecord.Sessions(root)
	if err != nil {
		return nil, err
	}
	sayBroken(say, broken)
	var found []sourceState
	for _, session := range sessions {
		for _, s := range statesOf(session) {
			if strings.HasPrefix(s.commit, commit) {
				found = append(found, s)
			}
		}
	}
	return found, nil
}

// statesOf returns the states that a session measured. A grid session, which runs a list of cases, has one build, and
// session.json names it. Other sessions can have several builds, which only the records name.
func statesOf(s *runrecord.Session) []sourceState {
	if s.Build.Commit != nil && s.Kind == runrecord.SessionKindGrid {
		return []sourceState{stateOf(s, &s.Build, nil)}
	}
	var states []sourceState
	add := func(r *Record) error {
		if r.Build.Commit != nil {
			if state := stateOf(s, &r.Build, r.Arm); !slices.Contains(states, state) {
				states = append(states, state)
			}
		}
		return nil
	}
	silent := func(string, ...any) {}                 // the caller reads the chosen session again, and prints the remarks then
	_, _ = Read([]*runrecord.Session{s}, add, silent) // returns only errors of add, which has none
	return states
}

// stateOf needs a build with a known commit.
func stateOf(s *runrecord.Session, b *runrecord.Build, arm *string) sourceState {
	state := sourceState{session: s, commit: *b.Commit, dirty: optional.OrZero(b.Dirty)}
	state.tree = optional.OrZero(b.TreeDigest)
	state.arm = optional.OrZero(arm)
	return state
}

// name returns what selects the state within its session, as in SESSION@STATE.
func (s sourceState) name() string {
	return cmp.Or(s.arm, s.tree, s.commit)
}

// String describes the state, and begins with its name for the command line.
func (s sourceState) String() string {
	name := s.name()
	if s.arm == "" { // it is a digest
		name = phrase.ShortHash(name)
	}
	commit := s.commit[:min(len(s.commit), 9)]
	if s.dirty {
		commit += "-DIRTY"
	}
	return fmt.Sprintf("%s@%s (%s, commit %s)", runrecord.ShortID(s.session.SessionID), name, filepath.Base(s.session.Dir), commit)
}
