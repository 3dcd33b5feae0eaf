package runrecord

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Latest is the query for which FindSession returns the newest session of kind SessionKindGrid.
const Latest = "latest"

// FindSession wraps these errors.
var (
	ErrNoSession        = errors.New("no such session")
	ErrAmbiguousSession = errors.New("several sessions match")
)

// Sessions returns the sessions in the immediate subdirectories of root, newest first. A session is a series of benchmark
// runs, stored as a directory with a session.json and a file of records.
//
// The broken list, sorted by name, reports directories that have an unreadable session.json, or records but no session.json.
// Other directories are skipped. A missing root is treated as empty.
func Sessions(root string) (sessions []*Session, broken []*SessionError, err error) {
	entries, err := os.ReadDir(root)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil, nil
	}
	if err != nil {
		return nil, nil, fmt.Errorf("list sessions: %w", err)
	}
	for _, e := range entries {
		dir := filepath.Join(root, e.Name())
		if st, err := os.Stat(dir); err != nil || !st.IsDir() { // unlike e.IsDir, Stat follows symbolic links
			continue
		}
		s, err := ReadSession(dir)
		if err == nil {
			sessions = append(sessions, s)
			continue
		}
		if errors.Is(err, fs.ErrNotExist) {
			if _, statErr := os.Stat(filepath.Join(dir, RecordsFile)); statErr != nil {
				continue // neither session.json nor records: not a session directory
			}
		}
		var sessionErr *SessionError
		if errors.As(err, &sessionErr) { // always true for errors from ReadSession
			broken = append(broken, sessionErr)
		}
	}
	slices.SortStableFunc(sessions, func(a, b *Session) int {
		return cmp.Or(b.StartedAt.Compare(a.StartedAt), strings.Compare(b.SessionID, a.SessionID))
	})
	return sessions, broken, nil
}

// FindSession returns the session that query, typically a command-line argument, refers to. The query can be:
//
//   - "latest", for the newest session of kind grid below root,
//   - the id of a session below root, a prefix of the id, or its last 8 digits (ShortID),
//   - the name of a session's directory below root, or a prefix of the name, or
//   - the path of a session's directory anywhere.
//
// FindSession also returns the broken directories that Sessions found, because one of them may be newer than the latest
// readable session. The list is nil if query is a path.
func FindSession(root, query string) (*Session, []*SessionError, error) {
	if query == "" {
		return nil, nil, fmt.Errorf("%w: give an id or the beginning of one, %q, or a directory", ErrNoSession, Latest)
	}
	isPath := strings.ContainsRune(filepath.ToSlash(query), '/') || query == "." || query == ".."
	if isPath {
		s, err := ReadSession(query)
		return s, nil, err
	}
	sessions, broken, err := Sessions(root)
	if err != nil {
		return nil, nil, err
	}
	if query == Latest {
		i := slices.IndexFunc(sessions, func(s *Session) bool { return s.Kind == SessionKindGrid }) // sorted newest first
		if i < 0 {
			return nil, broken, fmt.Errorf("%w: no grid session in %s%s", ErrNoSession, root, availableSessionsText(sessions))
		}
		return sessions[i], broken, nil
	}
	matches := matchSessions(sessions, query)
	if len(matches) == 1 {
		return matches[0], broken, nil
	}
	if len(matches) > 1 {
		return nil, broken, fmt.Errorf("%w: %q is the beginning of %s", ErrAmbiguousSession, query, sessionListText(matches))
	}
	for _, b := range broken {
		if strings.HasPrefix(filepath.Base(b.Dir), query) {
			return nil, broken, b // probably the intended session, so report why it cannot be read
		}
	}
	if s, err := ReadSession(query); err == nil { // a path without a slash: a directory in the working directory
		return s, nil, nil
	}
	return nil, broken, fmt.Errorf("%w: %q in %s%s", ErrNoSession, query, root, availableSessionsText(sessions))
}

// matchSessions returns the sessions whose id or directory name starts with query, or whose short id equals query. An exact
// match of an id or a directory name is returned alone.
func matchSessions(sessions []*Session, query string) []*Session {
	var matches []*Session
	for _, s := range sessions {
		dirName := filepath.Base(s.Dir)
		if query == s.SessionID || query == dirName {
			return []*Session{s}
		}
		if strings.HasPrefix(s.SessionID, query) || strings.HasPrefix(dirName, query) || query == ShortID(s.SessionID) {
			matches = append(matches, s)
		}
	}
	return matches
}

// availableSessionsText returns the end of a "no such session" message, which lists the sessions that do exist.
func availableSessionsText(sessions []*Session) string {
	if len(sessions) == 0 {
		return ", which holds no session"
	}
	return "; there is " + sessionListText(sessions)
}

// sessionListText formats the first few sessions for an error message.
func sessionListText(sessions []*Session) string {
	const maxListed = 5
	var names []string
	for i, s := range sessions {
		if i == maxListed {
			names = append(names, fmt.Sprintf("%d more", len(sessions)-maxListed))
			break
		}
		names = append(names, fmt.Sprintf("%s (%s, %s)", s.SessionID, s.Kind, filepath.Base(s.Dir)))
	}
	return strings.Join(names, ", ")
}
