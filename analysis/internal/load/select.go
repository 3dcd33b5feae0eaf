// Package load finds the benchmark sessions that the user names, and streams their records. A session is a directory of
// results, with one JSON record per benchmark run.
//
// The package reports everything that it skips: other sessions, broken sessions, malformed lines, duplicate records, and
// records that belong to another session.
package load

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"felix/internal/phrase"
	"felix/internal/runrecord"
)

// All is the name that makes Select return every session.
const All = "all"

// Say prints a message for the user. The format must not end with a newline.
type Say func(format string, args ...any)

// Select returns the sessions below root that name refers to, and reports the sessions that it leaves out. The name can be
// "all" for every session, oldest first; "latest" for the newest session that ran a grid (a list of benchmark cases); or
// anything else that runrecord.FindSession accepts.
func Select(root, name string, say Say) ([]*runrecord.Session, error) {
	if name == All {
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
	chosen, broken, err := runrecord.FindSession(root, name)
	if err != nil {
		return nil, err
	}
	sayBroken(say, broken)
	if others := otherSessions(root, chosen); len(others) > 0 {
		say("left out %s of %s: %s", phrase.Count(len(others), "other session"), root, firstNames(others))
	}
	return []*runrecord.Session{chosen}, nil
}

func sayBroken(say Say, broken []*runrecord.SessionError) {
	for _, b := range broken {
		say("left out: %v", b)
	}
}

// otherSessions returns the sessions below root other than chosen, newest first. It returns nil if chosen is not below root,
// because the user then did not choose among these sessions. It also returns nil if root cannot be listed.
func otherSessions(root string, chosen *runrecord.Session) []*runrecord.Session {
	sessions, _, err := runrecord.Sessions(root)
	if err != nil {
		return nil
	}
	i := slices.IndexFunc(sessions, func(s *runrecord.Session) bool { return sameFile(s.Dir, chosen.Dir) })
	if i < 0 {
		return nil
	}
	return slices.Delete(sessions, i, i+1)
}

// sameFile reports whether the paths a and b lead to the same file or directory.
func sameFile(a, b string) bool {
	aInfo, aErr := os.Stat(a)
	bInfo, bErr := os.Stat(b)
	return aErr == nil && bErr == nil && os.SameFile(aInfo, bInfo)
}

// firstNames joins the directory names of the first few sessions, and summarises the rest as "N more".
func firstNames(sessions []*runrecord.Session) string {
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
	var b strings.Builder
	b.WriteString(filepath.Base(s.Dir))
	if s.Grid != nil {
		fmt.Fprintf(&b, ": grid %s, %s", s.Grid.Name, phrase.Count(len(s.Grid.Cells), "cell"))
		if s.Trials != nil {
			fmt.Fprintf(&b, " x %s", phrase.Count(*s.Trials, "trial"))
		}
	} else {
		fmt.Fprintf(&b, ": kind %s", s.Kind)
	}
	fmt.Fprintf(&b, ", started %s", s.StartedAt.UTC().Format("2006-01-02 15:04 UTC"))
	if s.EndedAt == nil && s.Kind != runrecord.SessionKindSingle {
		b.WriteString(", not ended")
	}
	return b.String()
}
