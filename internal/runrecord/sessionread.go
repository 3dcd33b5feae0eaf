package runrecord

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"felix/internal/phrase"

	"github.com/google/uuid"
)

// SessionReader reads the records of a session's trials, one record per line. It skips lines that are not records, records of
// other sessions, and records that it has read before, and reports what it skips. All code that counts or judges trials reads
// them through it, so that all results rest on the same trials. It is not safe for concurrent use.
type SessionReader struct {
	say func(format string, args ...any)
	// The run ids of the records read so far. A UUID takes 16 bytes here, because there may be a hundred thousand.
	seen      map[uuid.UUID]struct{}
	seenOther map[string]struct{} // ids that are no UUIDs
}

// SessionTally counts the lines of one file by what became of them.
type SessionTally struct {
	Records       int // passed to the caller
	Bad           int // lines that are not records, or have an unknown schema
	OtherSessions int // records that belong to them
	Duplicates    int // records that were read before
}

// NewSessionReader returns a reader that reports what it skips through say, one line per call and without a newline.
func NewSessionReader(say func(format string, args ...any)) *SessionReader {
	return &SessionReader{say: say, seen: map[uuid.UUID]struct{}{}, seenOther: map[string]struct{}{}}
}

// Summaries calls each for the records in a file of the session. For speed, it leaves out their largest members, as
// ReadSummaries does. It stops at the first error of reading or of each, and returns it. The error is fs.ErrNotExist if
// nothing was recorded yet.
func (rd *SessionReader) Summaries(s *Session, path string, each func(line int, r *Record) error) (SessionTally, error) {
	return rd.read(s, path, ReadSummaries, each)
}

// Records is like Summaries, but passes records with all members.
func (rd *SessionReader) Records(s *Session, path string, each func(line int, r *Record) error) (SessionTally, error) {
	return rd.read(s, path, readNumbered, each)
}

// All returns the records of one file in the session's directory, such as RecordsFile, with all members. A missing file has
// none.
func (rd *SessionReader) All(s *Session, file string) (records []*Record, err error) {
	_, err = rd.Records(s, filepath.Join(s.Dir, file), func(_ int, r *Record) error {
		records = append(records, r)
		return nil
	})
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return records, err
}

// decoder passes each record of a file to each and each line that is no record to bad. It is ReadSummaries or readNumbered.
type decoder func(r io.Reader, name string, each func(line int, r *Record) error, bad func(*SyntaxError)) error

// mostBadLines is how many bad lines of one file are reported individually.
const mostBadLines = 20

func (rd *SessionReader) read(s *Session, path string, decode decoder, each func(line int, r *Record) error) (t SessionTally, err error) {
	f, err := os.Open(path)
	if err != nil {
		return t, fmt.Errorf("read the session: %w", err)
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	calibration, err := ReadCalibration(s) // nil if nobody tested how far the measurements can be trusted
	if err != nil {
		rd.say("%v", err)
	}
	record := func(line int, r *Record) error {
		if r.SessionID == nil { // it belongs to the session in whose file it lies
			r.SessionID = &s.SessionID
		}
		if *r.SessionID != s.SessionID {
			if t.OtherSessions++; t.OtherSessions == 1 { // one example is enough, because sayTally says how many there are
				rd.say("%s:%d: left out: the record belongs to session %s", path, line, *r.SessionID)
			}
			return nil
		}
		if again := rd.remember(r.RunID); again {
			if t.Duplicates++; t.Duplicates == 1 {
				rd.say("%s:%d: left out: run %s was already read", path, line, r.RunID)
			}
			return nil
		}
		t.Records++
		r.Uncalibrated = calibration != nil && !calibration.Covers(r)
		return each(line, r)
	}
	bad := func(e *SyntaxError) {
		if t.Bad++; t.Bad <= mostBadLines {
			rd.say("%v", e)
		}
	}
	err = decode(f, path, record, bad)
	rd.sayTally(path, t)
	return t, err
}

// sayTally reports how many lines of a file were read and skipped. It says nothing if none were skipped.
func (rd *SessionReader) sayTally(path string, t SessionTally) {
	if t.Bad > mostBadLines {
		rd.say("%s: %d more lines skipped", path, t.Bad-mostBadLines)
	}
	var skipped []string
	if t.Bad > 0 {
		skipped = append(skipped, phrase.Plural(t.Bad, "line skipped", "lines skipped"))
	}
	if t.OtherSessions > 0 {
		skipped = append(skipped, phrase.Plural(t.OtherSessions, "record of other sessions left out", "records of other sessions left out"))
	}
	if t.Duplicates > 0 {
		skipped = append(skipped, phrase.Plural(t.Duplicates, "repeated record left out", "repeated records left out"))
	}
	if len(skipped) > 0 {
		rd.say("%s: %s, %s", path, phrase.Plural(t.Records, "record read", "records read"), strings.Join(skipped, ", "))
	}
}

// remember stores a run id, and reports whether it was stored before. An empty id tells nothing and is never stored.
func (rd *SessionReader) remember(id string) (again bool) {
	if id == "" {
		return false
	}
	if u, err := uuid.Parse(id); err == nil {
		_, again = rd.seen[u]
		rd.seen[u] = struct{}{}
		return again
	}
	_, again = rd.seenOther[id]
	rd.seenOther[id] = struct{}{}
	return again
}
