package load

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/small/phrase"
)

// PartHelp continues lookup.Help with the names that only analysis takes.
const PartHelp = `A label or a commit stands for the newest measurement of each case in all its sessions.
In place of a session may stand one run, by its directory or by at least 8 digits from either end
of its id, or a file of records, as latencydemo --json writes it.`

// partOfRunID matches what may be a run's id, or one of its ends. For other names no records are searched.
var partOfRunID = regexp.MustCompile(`^[0-9a-f-]{8,36}$`)

// findPart returns the run or the file that name refers to, as a session of its own. It returns nil and no error if there is
// none.
func findPart(root, name string) (*store.Session, error) {
	info, err := os.Stat(name)
	switch {
	case err == nil && info.Mode().IsRegular():
		return sessionOfFile(name)
	case err == nil:
		return runInDir(name)
	case partOfRunID.MatchString(name):
		sessions, _, err := store.Sessions(root)
		if err != nil {
			return nil, err
		}
		return findRun(sessions, name)
	}
	return nil, nil
}

// sessionOfFile returns the session whose description or records are at path, or else one that holds only that file.
func sessionOfFile(path string) (*store.Session, error) {
	if name := filepath.Base(path); name == store.SessionFile || name == store.RecordsFile {
		if s, err := store.ReadSession(filepath.Dir(path)); err == nil {
			return s, nil
		}
	}
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	var s *store.Session
	err = store.ReadSummaries(file, path, func(_ int, r *runrecord.Record) error {
		s = &store.Session{
			SessionID: r.RunID, Kind: store.SessionKindSingle, StartedAt: r.StartedAt, Host: r.Host, Build: r.Build,
			Command: r.Command, Dir: filepath.Dir(path), OnlyFile: path,
		}
		return io.EOF // the first record is enough
	}, func(*store.SyntaxError) {})
	switch {
	case s != nil:
		return s, nil
	case err != nil:
		return nil, err
	}
	return nil, fmt.Errorf("%w: %s is a file without records", store.ErrNoSession, path)
}

// runInDir returns the run whose files are in dir, which is SESSION/runs/RUN_ID.
func runInDir(dir string) (*store.Session, error) {
	absolute, err := filepath.Abs(dir)
	if err != nil || filepath.Base(filepath.Dir(absolute)) != store.RunsDir {
		return nil, err
	}
	s, err := store.ReadSession(filepath.Join(dir, "..", ".."))
	if err != nil {
		return nil, err
	}
	return findRun([]*store.Session{s}, filepath.Base(absolute))
}

// findRun returns the run whose id begins or ends with part. Of copies of one run it takes that in the first session.
func findRun(sessions []*store.Session, part string) (*store.Session, error) {
	var found *store.Session
	var ids []string
	isWholeID := errors.New("no other run can match")
	reader := store.NewSessionReader(SayNothing) // the flaws of a session are told if it is read
	for _, s := range sessions {
		_, err := reader.Summaries(s, s.RecordsPath(), func(_ int, r *runrecord.Record) error {
			if strings.HasPrefix(r.RunID, part) || strings.HasSuffix(r.RunID, part) {
				found, ids = s.Only(r.RunID), append(ids, r.RunID)
			}
			if r.RunID == part {
				return isWholeID
			}
			return nil
		})
		if errors.Is(err, isWholeID) {
			return found, nil
		}
	}
	if len(ids) > 1 {
		const maxListed = 3
		return nil, fmt.Errorf("%w: %q is a part of the ids of %d runs: %s",
			store.ErrAmbiguousSession, part, len(ids), strings.Join(phrase.FirstFew(ids, maxListed), ", "))
	}
	return found, nil
}
