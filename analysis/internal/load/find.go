// Package load finds the benchmark sessions that the user names, and streams their records. A session is a directory of
// results, with one JSON record per benchmark run.
//
// The package reports everything that it skips: other sessions, broken sessions, malformed lines, duplicate records, and
// records that belong to another session.
package load

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"felix/internal/cli"
	"felix/internal/record/store"
	"felix/internal/session/lookup"
	"felix/internal/small/phrase"
)

// All is the name that makes Select return every session.
const All = "all"

// Say prints a message for the user. The format must not end with a newline.
type Say func(format string, args ...any)

// Select returns the sessions below root that name refers to, and reports the sessions that it
// leaves out. The name is "all", for every session, oldest first, or one that Whole accepts.
func Select(root, name string, say Say) ([]*store.Session, error) {
	if name == All {
		return selectAll(root, say)
	}
	chosen, err := Whole(root, name, say)
	if err != nil {
		return nil, err
	}
	if others := otherSessions(root, chosen); len(others) > 0 && !chosen.IsPart() {
		count := phrase.Count(len(others), "other session")
		say("left out %s of %s: %s", count, root, listSessions(others))
	}
	return []*store.Session{chosen}, nil
}

// selectAll returns every readable session below root, oldest first.
func selectAll(root string, say Say) ([]*store.Session, error) {
	sessions, broken, err := store.Sessions(root)
	if err != nil {
		return nil, err
	}
	for _, b := range broken {
		say("left out: %v", b)
	}
	if len(sessions) == 0 {
		return nil, fmt.Errorf("%w in %s", store.ErrNoSession, root)
	}
	slices.Reverse(sessions) // Sessions returns the newest first
	return sessions, nil
}

// otherSessions returns the sessions below root other than chosen, newest first.
func otherSessions(root string, chosen *store.Session) []*store.Session {
	sessions, _, err := store.Sessions(root)
	if err != nil {
		return nil // the list is only for a notice, which is no reason to fail
	}
	isChosen := func(s *store.Session) bool {
		return slices.ContainsFunc(chosen.Members(), func(member *store.Session) bool { return SameFile(s.Dir, member.Dir) })
	}
	if !slices.ContainsFunc(sessions, isChosen) {
		return nil // chosen is not below root, so the user did not choose among these sessions
	}
	return slices.DeleteFunc(sessions, isChosen)
}

// SameFile reports whether the paths a and b lead to the same file or directory.
func SameFile(a, b string) bool {
	aInfo, aErr := os.Stat(a)
	bInfo, bErr := os.Stat(b)
	return aErr == nil && bErr == nil && os.SameFile(aInfo, bInfo)
}

// listSessions joins the directory names of the first few sessions, and counts the rest.
func listSessions(sessions []*store.Session) string {
	const maxListed = 3
	names := phrase.Each(sessions, func(s *store.Session) string { return filepath.Base(s.Dir) })
	return strings.Join(phrase.FirstFew(names, maxListed), ", ")
}

// Describe returns a one-line summary of a session: what it measured and when it started.
func Describe(s *store.Session) string {
	started := s.StartedAt.UTC().Format("2006-01-02 15:04 UTC")
	summary := fmt.Sprintf("%s: %s, started %s", s.Name(), describePlan(s), started)
	if s.Server != nil && s.Kind != store.SessionKindAB { // the arms of a comparison may differ
		summary += ", commit " + s.Server.Short()
	}
	if s.EndedAt == nil && s.Kind != store.SessionKindSingle {
		summary += ", not ended"
	}
	return summary
}

// describePlan returns a text such as "grid smoke, 4 cases x 5 trials". For a session without a
// grid it returns the session's kind.
func describePlan(s *store.Session) string {
	if s.Unfinished {
		return "an unfinished run"
	}
	if s.OnlyRun != "" {
		return "only run " + s.OnlyRun
	}
	if s.Grid == nil {
		return fmt.Sprintf("kind %s", s.Kind)
	}
	plan := fmt.Sprintf("grid %s, %s", s.Grid.Name, phrase.Count(len(s.Grid.Cases), "case"))
	if s.Trials != nil && !s.Grid.Adaptive {
		plan += " x " + phrase.Count(*s.Trials, "trial")
	}
	return plan
}

// Found is the session that a command-line argument refers to, or one state of it.
type Found = lookup.Found

// Find resolves name to a session below root, to one state of it, to one run, or to a file of records. Every subcommand
// finds its input with Find or Whole, so that all take the same names.
func Find(root, name string, say Say) (Found, error) {
	return find(lookup.Finder{Root: root, Joins: true, Say: say}, name)
}

func find(finder lookup.Finder, name string) (Found, error) {
	found, err := finder.State(name)
	if err != nil {
		found = Found{}
		found.Session, err = orPart(finder.Root, name, err)
	}
	return found, err
}

// FindSides is Find for a base and its heads. Of several measurements of a case, a name refers to the newest that fits the other side.
func FindSides(root string, names []string, say Say) (sides []Found, err error) {
	if len(names) == 1 {
		only, err := Find(root, names[0], say)
		return []Found{only}, err
	}
	bases := lookup.Finder{Root: root, Joins: true}.Meanings(names[0])
	if len(bases) == 0 {
		base, err := Find(root, names[0], SayNothing)
		if err != nil {
			_, err = Find(root, names[0], say)
			return nil, err
		}
		bases = []Found{base}
	}
	var aboutHeads []string // follows what is said of base
	sayLater := func(format string, args ...any) { aboutHeads = append(aboutHeads, fmt.Sprintf(format, args...)) }
	defer func() {
		for _, text := range aboutHeads {
			say("%s", text)
		}
	}()
	for _, name := range names[1:] {
		head, err := find(lookup.Finder{Root: root, Joins: true, Say: sayLater, Beside: bases}, name)
		if err != nil {
			return nil, err
		}
		sides = append(sides, head)
	}
	base, err := find(lookup.Finder{Root: root, Joins: true, Say: say, Beside: sides}, names[0])
	return slices.Insert(sides, 0, base), err
}

// Whole is Find for a subcommand that cannot select a state. A commit refers to all of the session that measured it.
func Whole(root, name string, say Say) (*store.Session, error) {
	return whole(lookup.Finder{Root: root, Joins: true, Say: say}, name)
}

// Profiled is Whole for a subcommand that reads profiles.
func Profiled(root, name string, say Say) (*store.Session, error) {
	return whole(lookup.Finder{Root: root, Joins: true, Profiles: true, Say: say}, name)
}

func whole(finder lookup.Finder, name string) (*store.Session, error) {
	s, err := finder.Session(name)
	if err == nil {
		return s, nil
	}
	if strings.Contains(name, "@") {
		finder.Say = SayNothing
		if found, err := finder.State(name); err == nil && found.State != "" {
			return nil, cli.Usagef("compare, explain A B and report take SESSION@STATE", "%s: want a whole session, without @STATE", name)
		}
	}
	return orPart(finder.Root, name, err)
}

// orPart returns the run or the file that a name refers to, after the search for a session has failed with noSession.
func orPart(root, name string, noSession error) (*store.Session, error) {
	if errors.Is(noSession, store.ErrAmbiguousSession) {
		return nil, noSession
	}
	part, err := findPart(root, name)
	if part == nil && err == nil {
		return nil, noSession
	}
	return part, err
}

// SayNothing discards messages. It is for reading records a second time, when their problems have been reported.
func SayNothing(string, ...any) {}
