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

// SessionReader reads the records of a session (a series of benchmark runs), one record per line. It skips and reports
// malformed lines, records of other sessions and duplicates. All code that counts or evaluates runs reads through a
// SessionReader, so that all results are based on the same runs.
//
// A SessionReader is not safe for concurrent use.
type SessionReader struct {
	logf func(format string, args ...any)
	// The run ids read so far. UUIDs are stored in their 16-byte form, because there may be a hundred thousand.
	seenUUIDs    map[uuid.UUID]struct{}
	seenOtherIDs map[string]struct{} // run ids that are not UUIDs
}

// SessionTally counts the lines of one file by outcome.
type SessionTally struct {
	Records       int // records passed to the caller
	Bad           int // lines that are not records, or have an unknown schema
	OtherSessions int // records that belong to a different session
	Duplicates    int // records that were read before
}

// NewSessionReader returns a reader that reports skipped lines through logf, one message per call, without a newline.
func NewSessionReader(logf func(format string, args ...any)) *SessionReader {
	return &SessionReader{logf: logf, seenUUIDs: map[uuid.UUID]struct{}{}, seenOtherIDs: map[string]struct{}{}}
}

// Summaries calls onRecord for every record of s in the file at path. For speed it omits the largest fields, as
// ReadSummaries does. It stops at the first read error or error from onRecord, and returns that error. The error wraps
// fs.ErrNotExist if nothing has been recorded yet.
func (rd *SessionReader) Summaries(s *Session, path string, onRecord func(line int, r *Record) error) (SessionTally, error) {
	return rd.read(s, path, ReadSummaries, onRecord)
}

// Records is like Summaries, but passes complete records.
func (rd *SessionReader) Records(s *Session, path string, onRecord func(line int, r *Record) error) (SessionTally, error) {
	return rd.read(s, path, readNumbered, onRecord)
}

// All returns the complete records in one file of the session's directory, such as RecordsFile. A missing file is treated as
// empty.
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

// decoder is the signature of ReadSummaries and readNumbered.
type decoder func(r io.Reader, name string, onRecord func(line int, r *Record) error, onBadLine func(*SyntaxError)) error

// maxReportedBadLines is the maximum number of malformed lines per file that are reported individually.
const maxReportedBadLines = 20

// read implements Summaries and Records. It also sets Record.Uncalibrated.
func (rd *SessionReader) read(
	s *Session, path string, decode decoder, onRecord func(line int, r *Record) error,
) (tally SessionTally, err error) {
	f, err := os.Open(path)
	if err != nil {
		return tally, fmt.Errorf("read the session: %w", err)
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	calibration, err := ReadCalibration(s) // nil if the benchmark's accuracy was not tested for this session
	if err != nil {
		rd.logf("%v", err)
	}
	filterRecord := func(line int, r *Record) error {
		if r.SessionID == nil { // a record without a session id belongs to the session that stores it
			r.SessionID = &s.SessionID
		}
		if *r.SessionID != s.SessionID {
			tally.OtherSessions++
			if tally.OtherSessions == 1 { // one example is enough; logTally reports the total
				rd.logf("%s:%d: left out: the record belongs to session %s", path, line, *r.SessionID)
			}
			return nil
		}
		if seenBefore := rd.markSeen(r.RunID); seenBefore {
			tally.Duplicates++
			if tally.Duplicates == 1 {
				rd.logf("%s:%d: left out: run %s was already read", path, line, r.RunID)
			}
			return nil
		}
		tally.Records++
		r.Uncalibrated = calibration != nil && !calibration.Covers(r)
		return onRecord(line, r)
	}
	onBadLine := func(e *SyntaxError) {
		tally.Bad++
		if tally.Bad <= maxReportedBadLines {
			rd.logf("%v", e)
		}
	}
	err = decode(f, path, filterRecord, onBadLine)
	rd.logTally(path, tally)
	return tally, err
}

// logTally reports how many lines of a file were read and skipped. It is silent if no line was skipped.
func (rd *SessionReader) logTally(path string, t SessionTally) {
	if t.Bad > maxReportedBadLines {
		rd.logf("%s: %d more lines skipped", path, t.Bad-maxReportedBadLines)
	}
	var skipped []string
	if t.Bad > 0 {
		skipped = append(skipped, phrase.Plural(t.Bad, "line skipped", "lines skipped"))
	}
	if t.OtherSessions > 0 {
		skipped = append(skipped,
			phrase.Plural(t.OtherSessions, "record of other sessions left out", "records of other sessions left out"))
	}
	if t.Duplicates > 0 {
		skipped = append(skipped, phrase.Plural(t.Duplicates, "repeated record left out", "repeated records left out"))
	}
	if len(skipped) > 0 {
		rd.logf("%s: %s, %s", path, phrase.Plural(t.Records, "record read", "records read"), strings.Join(skipped, ", "))
	}
}

// markSeen stores a run id and reports whether the id was already stored. An empty id identifies nothing and is never
// stored.
func (rd *SessionReader) markSeen(id string) (seenBefore bool) {
	if id == "" {
		return false
	}
	if u, err := uuid.Parse(id); err == nil {
		_, seenBefore = rd.seenUUIDs[u]
		rd.seenUUIDs[u] = struct{}{}
		return seenBefore
	}
	_, seenBefore = rd.seenOtherIDs[id]
	rd.seenOtherIDs[id] = struct{}{}
	return seenBefore
}
