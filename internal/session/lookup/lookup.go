// Package lookup finds the session that a name on a command line refers to. Every command takes the same names. In the
// order in which they are tried, they are:
//
//   - "latest", or the whole id, the short id or the directory of a session,
//   - a label,
//   - a commit, as the beginning of its id or by any name that git knows in the working directory. It also refers to sessions
//     of the same files. With -DIRTY, it refers to those of uncommitted changes,
//   - the beginning of a session's id, or of its directory's name.
package lookup

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"felix/internal/build"
	"felix/internal/record/store"
	"felix/internal/small/git"
	"felix/internal/small/phrase"
)

// Help lists the names, for the help of a command.
const Help = `SESSION is a label, a commit or tag of the server, an id, a directory, the beginning of an id or of
a directory's name, or latest: the newest session of a grid. matrix sessions list shows them.`

// Finder resolves names among the sessions of one directory.
type Finder struct {
	Root string
	Kind store.SessionKind // if set, a label or a commit refers only to sessions of this kind
	// Exactly makes it an error if several sessions repeat one measurement of a label or a commit. Otherwise the newest
	// of them is meant.
	Exactly bool
	// Joins makes a label or a commit refer to the newest measurement of each case in all its sessions, which store.Join puts
	// together. It is for commands that only read.
	Joins bool
	Say   func(format string, args ...any) // tells the user how a name was understood
	// Beside is what the other side of a comparison may be. Of several sessions, the newest with its cases is then meant.
	Beside []Found
	// Profiles makes a commit refer to its profiled sessions before others. See ordinary.
	Profiles bool

	withStates bool
	seen       func(candidate) // if set, it is called with each one that could be chosen
}

// Found is what a name refers to. A session can measure several states of the source, such as the two arms of an A/B
// comparison. State selects one of them.
type Found struct {
	Session *store.Session
	State   string // an arm, or a prefix of a commit ID, tree digest or binary digest; "" for the whole session
	// Edited is the newest session that has measured uncommitted changes of the named commit in some of the same cases, if it is
	// newer than Session.
	Edited *store.Session
	// Unread has the keys of the cases that the name has only in sessions which cannot be joined with Session. It is set for a
	// side of a comparison.
	Unread []string
	// Commit is set if the name is that of a commit, without -DIRTY.
	Commit Commit
}

// Session returns the session that name refers to.
func (f Finder) Session(name string) (*store.Session, error) {
	found, err := f.find(name)
	return found.Session, err
}

// State is like Session, but a commit refers only to the state that measured it, and name may end in @STATE.
func (f Finder) State(name string) (Found, error) {
	f.withStates = true
	found, err := f.find(name) // the whole name first, because paths, labels and git's names may contain "@"
	at := strings.LastIndexByte(name, '@')
	missing := errors.Is(err, store.ErrNoSession) || errors.Is(err, fs.ErrNotExist)
	if !missing || at <= 0 || at == len(name)-1 {
		return found, err
	}
	f.withStates = false
	found, err = f.find(name[:at])
	found.State, found.Commit = name[at+1:], nil
	return found, err
}

// Dir returns the directory of the session that name refers to, for flags that take a directory. If name is a file, or
// refers to nothing, Dir returns it as it is.
func (f Finder) Dir(name string) (string, error) {
	if _, err := os.Stat(name); err == nil {
		return name, nil
	}
	s, err := f.Session(name)
	switch {
	case err == nil:
		return s.Dir, nil
	case errors.Is(err, store.ErrAmbiguousSession):
		return "", err
	}
	return name, nil
}

// commitID matches a full or abbreviated commit ID. It requires 7 digits, because shorter strings are
// more likely to be words.
var commitID = regexp.MustCompile(`^[0-9a-f]{7,64}$`)

func (f Finder) find(name string) (Found, error) {
	s, broken, notFound := store.FindSession(f.Root, name)
	for _, b := range broken { // the user may have meant one of these
		f.Say("left out: %v", b)
	}
	if name == "" || name == store.Latest || s != nil && isWholeName(s, name) {
		return Found{Session: s}, notFound
	}
	sessions, _, _ := store.Sessions(f.Root) // FindSession has reported an error, unless name is a path
	sessions = slices.DeleteFunc(sessions, func(s *store.Session) bool { return f.Kind != "" && s.Kind != f.Kind })
	if labelled := withLabel(sessions, name); len(labelled) > 0 {
		return f.choose(fmt.Sprintf("label %q", name), labelled)
	}

	ref, onlyDirty := strings.CutSuffix(name, store.DirtySuffix)
	commit, _ := here.Commit(ref) // "" if git or the name is unknown
	isKnown, isRef := commit != "", commit != "" && !git.Abbreviates(ref, commit)
	if isRef {
		f.Say("%s is commit %s", ref, phrase.ShortHash(commit))
	} else if commit == "" && s == nil && commitID.MatchString(ref) {
		commit = ref
	}
	w := wanted{id: commit, onlyDirty: onlyDirty}
	if commit != "" {
		w.trees = build.TreesOfCommit("", commit)
	}
	if measured := withCommit(sessions, w, f.withStates); len(measured) > 0 {
		measured, err := f.ordinary(w, measured)
		if err != nil {
			return Found{}, err
		}
		found, err := f.choose(w.String(), measured)
		if !onlyDirty {
			found.Commit = w.isBuild
		}
		return found, err
	}
	var ancestor string
	if isKnown && !onlyDirty {
		ancestor = measuredAncestor(sessions, commit)
	}

	switch {
	case isRef: // a session whose name only begins like a tag would be taken for that commit
		none := "none"
		if f.Kind != "" {
			none += " of kind " + f.Kind.String()
		}
		return Found{}, fmt.Errorf("%w: %s in %s measured %s (%s)%s", store.ErrNoSession, none, f.Root, w, name, ancestor)
	case !errors.Is(notFound, store.ErrNoSession):
		return Found{Session: s}, notFound
	case commit == "":
		return Found{}, fmt.Errorf("%w; git does not know a commit of this name either", notFound)
	}
	return Found{}, fmt.Errorf("%w; no session measured a commit of this name either%s", notFound, ancestor)
}

// isWholeName reports whether name is more than the beginning of a name of s.
func isWholeName(s *store.Session, name string) bool {
	return slices.Contains([]string{s.SessionID, store.ShortID(s.SessionID), s.Dir, filepath.Base(s.Dir)}, name)
}

// AmbiguousError reports that a label or a commit was measured in several sessions or states, so that the user must
// choose. It is a runrecord.ErrAmbiguousSession.
type AmbiguousError struct {
	what       string
	candidates []candidate
}

func (e *AmbiguousError) Error() string {
	return fmt.Sprintf("%s was measured %d times: %s", e.what, len(e.candidates), list(e.candidates))
}

func (e *AmbiguousError) Unwrap() error { return store.ErrAmbiguousSession }

// choose returns the candidate that is meant by what, a label or a commit. The candidates are newest first.
func (f Finder) choose(what string, all []candidate) (Found, error) {
	// Uncommitted changes stand in for a commit only if nothing else does.
	candidates := asCloseAs(sameFiles, all)
	single := candidates
	if f.Joins {
		candidates = f.join(single)
	}
	if f.seen != nil {
		for _, c := range slices.Concat(single, slices.DeleteFunc(slices.Clone(candidates), func(c candidate) bool { return !c.session.IsJoined() })) {
			f.seen(c)
		}
	}
	eligible := candidates
	differs := func(newest, c candidate) bool { return f.Exactly || !c.repeats(newest) }
	var fit []candidate
	if len(candidates) > 1 && len(f.Beside) > 0 {
		fit = fittest(candidates, f.Beside)
	}
	if len(fit) > 0 {
		candidates, differs = fit, func(newest, c candidate) bool { return c.session == newest.session || c.kinship == edited }
	} else {
		candidates = asCloseAs(itself, candidates)
		if f.Joins {
			candidates = preferGrids(candidates)
		}
	}
	newest := candidates[0]
	if slices.ContainsFunc(candidates[1:], func(c candidate) bool { return differs(newest, c) }) {
		return Found{}, &AmbiguousError{what, candidates}
	}
	id := store.ShortID(newest.session.SessionID)
	if newest.session.IsJoined() {
		f.sayJoined(what, newest.session)
	} else if newest.kinship == sameFiles {
		f.Say("%s has the files that were measured in session %s", what, newest)
	} else if len(all) > 1 || newest.commit == "" { // a label may look like a commit
		f.Say("%s is session %s", what, id)
	}
	if others := slices.DeleteFunc(slices.Clone(all), newest.includes); len(others) > 0 {
		f.Say("left out as older%s or dirty: %s", phrase.Either(len(fit) > 0, ", less alike", ""), list(others))
	}
	if newest.kinship == edited {
		f.Say("warning: session %s measured %s with uncommitted changes", id, what)
	}
	found := newest.found()
	if len(f.Beside) > 0 {
		found.Edited = newerEdit(all, newest, f.Beside)
		found.Unread = casesBeyond(newest, eligible)
	}
	return found, nil
}

// asCloseAs returns the candidates with at least that kinship, or all if there are none.
func asCloseAs(k kinship, all []candidate) []candidate {
	if kin := slices.DeleteFunc(slices.Clone(all), func(c candidate) bool { return c.kinship > k }); len(kin) > 0 {
		return kin
	}
	return all
}

// newerEdit returns the value of Found.Edited.
func newerEdit(all []candidate, chosen candidate, others []Found) *store.Session {
	for _, c := range all[:slices.IndexFunc(all, chosen.includes)] {
		if c.kinship == edited && c.whole && len(fittest([]candidate{c}, others)) > 0 {
			return c.session
		}
	}
	return nil
}
