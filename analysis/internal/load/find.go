// Package load finds the benchmark sessions that the user names, and streams their records. A session is a directory of
// results, with one JSON record per benchmark run.
//
// The package reports everything that it skips: other sessions, broken sessions, malformed lines, duplicate records, and
// records that belong to another session.
package load

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"felix/internal/git"
	"felix/internal/optional"
	"felix/internal/phrase"
	"felix/internal/runrecord"
)

// All is the name that makes Select return every session.
const All = "all"

// Say prints a message for the user. The format must not end with a newline.
type Say func(format string, args ...any)

// Select returns the sessions below root that name refers to, and reports the sessions that it
// leaves out. The name can be:
//   - "all", for every session, oldest first;
//   - "latest", for the newest session that ran a grid of benchmark cases;
//   - anything else that runrecord.FindSession accepts.
func Select(root, name string, say Say) ([]*runrecord.Session, error) {
	if name == All {
		return selectAll(root, say)
	}
	chosen, broken, err := runrecord.FindSession(root, name)
	if err != nil {
		return nil, err
	}
	sayBroken(say, broken)
	if others := otherSessions(root, chosen); len(others) > 0 {
		count := phrase.Count(len(others), "other session")
		say("left out %s of %s: %s", count, root, listSessions(others))
	}
	return []*runrecord.Session{chosen}, nil
}

// selectAll returns every readable session below root, oldest first.
func selectAll(root string, say Say) ([]*runrecord.Session, error) {
	sessions, broken, err := runrecord.Sessions(root)
	if err != nil {
		return nil, err
	}
	sayBroken(say, broken)
	if len(sessions) == 0 {
		return nil, fmt.Errorf("%w in %s", runrecord.ErrNoSession, root)
	}
	slices.Reverse(sessions) // Sessions returns the newest first
	return sessions, nil
}

func sayBroken(say Say, broken []*runrecord.SessionError) {
	for _, b := range broken {
		say("left out: %v", b)
	}
}

// otherSessions returns the sessions below root other than chosen, newest first.
func otherSessions(root string, chosen *runrecord.Session) []*runrecord.Session {
	sessions, _, err := runrecord.Sessions(root)
	if err != nil {
		return nil // the list is only for a notice, which is no reason to fail
	}
	i := slices.IndexFunc(sessions, func(s *runrecord.Session) bool {
		return sameFile(s.Dir, chosen.Dir)
	})
	if i < 0 {
		return nil // chosen is not below root, so the user did not choose among these sessions
	}
	return slices.Delete(sessions, i, i+1)
}

// sameFile reports whether the paths a and b lead to the same file or directory.
func sameFile(a, b string) bool {
	aInfo, aErr := os.Stat(a)
	bInfo, bErr := os.Stat(b)
	return aErr == nil && bErr == nil && os.SameFile(aInfo, bInfo)
}

// listSessions joins the directory names of the first few sessions, and summarises the rest as "N more".
func listSessions(sessions []*runrecord.Session) string {
	const maxListed = 3
	var names []string
	for i, s := range sessions {
		if i == maxListed {
			names = append(names, fmt.Sprintf("%d more", len(sessions)-maxListed))
			break
		}
		names = append(names, filepath.Base(s.Dir))
	}
	return strings.Join(names, ", ")
}

// Describe returns a one-line summary of a session: what it measured and when it started.
func Describe(s *runrecord.Session) string {
	started := s.StartedAt.UTC().Format("2006-01-02 15:04 UTC")
	summary := fmt.Sprintf("%s: %s, started %s", filepath.Base(s.Dir), describePlan(s), started)
	if s.EndedAt == nil && s.Kind != runrecord.SessionKindSingle {
		summary += ", not ended"
	}
	return summary
}

// describePlan returns a text such as "grid smoke, 4 cells x 5 trials". For a session without a
// grid it returns the session's kind.
func describePlan(s *runrecord.Session) string {
	if s.Grid == nil {
		return fmt.Sprintf("kind %s", s.Kind)
	}
	plan := fmt.Sprintf("grid %s, %s", s.Grid.Name, phrase.Count(len(s.Grid.Cells), "cell"))
	if s.Trials != nil {
		plan += " x " + phrase.Count(*s.Trials, "trial")
	}
	return plan
}

// Found is the benchmark session that a command-line argument refers to. A session can measure several
// states of the source, such as the two arms of an A/B comparison. State selects one of them.
type Found struct {
	Session *runrecord.Session
	State   string // an arm, or a prefix of a commit ID, tree digest or binary digest; "" for the whole session
}

// AmbiguousCommitError reports that a commit was measured in several sessions or states, so that the user must choose.
type AmbiguousCommitError struct {
	Commit string
	List   []string // one entry per candidate: its command-line name and a description
}

func (e *AmbiguousCommitError) Error() string {
	return fmt.Sprintf("commit %s was measured %d times: %s", e.Commit, len(e.List), strings.Join(e.List, "; "))
}

// Find resolves name to a session below root. The name can be:
//
//   - anything that runrecord.FindSession accepts, such as an id or "latest",
//   - such a name followed by @STATE, or
//   - a commit, given as a prefix of its ID or as a git name (HEAD, a branch, a tag).
//
// If several sessions or states measured the commit, the error is a *AmbiguousCommitError. To search for a
// commit, Find has to read the records of every session whose session.json does not identify its commit.
func Find(root, name string, say Say) (Found, error) {
	found, err := findBySessionName(root, name, say)
	if errors.Is(err, runrecord.ErrNoSession) {
		return findByCommit(root, name, err, say)
	}
	return found, err
}

// findBySessionName resolves a name of the form SESSION or SESSION@STATE. It tries the whole name
// first, because a path may contain "@".
func findBySessionName(root, name string, say Say) (Found, error) {
	var state string
	session, broken, err := runrecord.FindSession(root, name)
	if sessionName, suffix, ok := cutState(name); ok && isNotFound(err) {
		state = suffix
		session, broken, err = runrecord.FindSession(root, sessionName)
	}
	if err != nil {
		return Found{}, err
	}
	sayBroken(say, broken)
	return Found{Session: session, State: state}, nil
}

// cutState splits SESSION@STATE at the last "@". It reports false unless both parts are present.
func cutState(name string) (session, state string, ok bool) {
	at := strings.LastIndexByte(name, '@')
	if at < 0 {
		return "", "", false
	}
	session, state = name[:at], name[at+1:]
	return session, state, session != "" && state != ""
}

// isNotFound reports whether err means that there is no session of that name, or at that path.
func isNotFound(err error) bool {
	return errors.Is(err, runrecord.ErrNoSession) || errors.Is(err, fs.ErrNotExist)
}

// findByCommit returns the only state that measured the named commit. The user may have meant a session
// after all, so two of the errors wrap noSession, which says why name is not a session.
func findByCommit(root, name string, noSession error, say Say) (Found, error) {
	commit := name
	isCommitID := commitID.MatchString(name)
	if !isCommitID {
		commit = resolveGitName(name)
		if commit == "" {
			return Found{}, fmt.Errorf("%w; git does not know a commit of this name either", noSession)
		}
		say("%s is commit %s", name, phrase.ShortHash(commit))
	}

	states, err := statesOfCommit(root, commit, say)
	if err != nil {
		return Found{}, err
	}
	switch {
	case len(states) == 1:
		return Found{Session: states[0].session, State: states[0].name()}, nil
	case len(states) > 1:
		return Found{}, newAmbiguousCommitError(commit, states)
	case isCommitID:
		return Found{}, fmt.Errorf("%w; no session measured a commit of this name either", noSession)
	}
	return Found{}, fmt.Errorf("%w: none in %s measured commit %s (%s)",
		runrecord.ErrNoSession, root, phrase.ShortHash(commit), name)
}

func newAmbiguousCommitError(commit string, candidates []sourceState) *AmbiguousCommitError {
	e := &AmbiguousCommitError{Commit: commit}
	for _, state := range candidates {
		e.List = append(e.List, state.String())
	}
	return e
}

// commitID matches a full or abbreviated commit ID. It requires 7 digits, because shorter strings are
// more likely to be words.
var commitID = regexp.MustCompile(`^[0-9a-f]{7,40}$`)

// resolveGitName asks git, in the current directory, for the ID of the commit that name refers to. It
// returns "" if git fails or does not know the name.
func resolveGitName(name string) string {
	id, _ := git.Runner{Timeout: git.QueryTimeout}.Commit(name) // "" if it fails
	return id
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
	_, _ = Read([]*runrecord.Session{s}, addState, SayNothing)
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

// SayNothing discards messages. It is for reading records a second time, when their problems have been reported.
func SayNothing(string, ...any) {}
