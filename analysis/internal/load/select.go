// Package load finds the sessions that the user names, and reads their records one by one. It reports everything that
// it leaves out: other sessions, broken ones, bad lines, and records that belong elsewhere or were read before.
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

// All is the name by which Select returns every session.
const All = "all"

// Say prints a message for the user. The format has no newline at its end.
type Say func(format string, args ...any)

// Select returns the sessions below root that a user means. Given can be "all", "latest" for the newest grid session, or
// anything else that runrecord.FindSession accepts. With "all" the oldest session comes first. Select reports the sessions
// that it leaves out.
func Select(root, given string, say Say) ([]*runrecord.Session, error) {
	if given == All {
		sessions, broken, err := runrecord.Sessions(root)
		if err != nil {
			return nil, err
		}
		sayBroken(say, broken)
		if len(sessions) == 0 {
			return nil, fmt.Errorf("%w in %s", runrecord.ErrNoSession, root)
		}
		slices.Reverse(sessions) // they were newest first
		return sessions, nil
	}
	chosen, broken, err := runrecord.FindSession(root, given)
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

// otherSessions returns the sessions below root except the chosen one, newest first. It returns none if the chosen session
// lies elsewhere, because then the user did not choose from them. Without a list of sessions there is nothing to report.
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

// sameFile compares files, because two paths can lead to one.
func sameFile(a, b string) bool {
	aInfo, aErr := os.Stat(a)
	bInfo, bErr := os.Stat(b)
	return aErr == nil && bErr == nil && os.SameFile(aInfo, bInfo)
}

// firstNames joins the names of the first sessions, and counts the rest.
func firstNames(sessions []*runrecord.Session) string {
	const most = 3
	var names []string
	for i, s := range sessions {
		if i == most {
			names = append(names, fmt.Sprintf("%d more", len(sessions)-most))
			break
		}
		names = append(names, filepath.Base(s.Dir))
	}
	return strings.Join(names, ", ")
}

// Describe returns one line about a session: what it measured, and when.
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
