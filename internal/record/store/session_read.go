package store

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/google/uuid"

	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
)

// SessionReader reads the records of a session, one record per line. It skips and reports malformed lines, records of
// other sessions and duplicates. All code that counts or evaluates runs reads through a SessionReader, so that all
// results are based on the same runs.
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

// Add adds the counts of another file.
func (t *SessionTally) Add(other SessionTally) {
	t.Records += other.Records
	t.Bad += other.Bad
	t.OtherSessions += other.OtherSessions
	t.Duplicates += other.Duplicates
}

// NewSessionReader returns a reader that reports skipped lines through logf, one message per call, without a newline.
func NewSessionReader(logf func(format string, args ...any)) *SessionReader {
	return &SessionReader{logf: logf, seenUUIDs: map[uuid.UUID]struct{}{}, seenOtherIDs: map[string]struct{}{}}
}

// Summaries calls onRecord for every record of s in the file at path. For speed it omits the largest fields, as
// ReadSummaries does. It stops at the first read error or error from onRecord, and returns that error. The error wraps
// fs.ErrNotExist if nothing has been recorded yet.
func (rd *SessionReader) Summaries(s *Session, path string, onRecord func(line int, r *runrecord.Record) error) (SessionTally, error) {
	return rd.read(s, path, ReadSummaries, onRecord)
}

// Records is like Summaries, but passes complete records.
func (rd *SessionReader) Records(s *Session, path string, onRecord func(line int, r *runrecord.Record) error) (SessionTally, error) {
	return rd.read(s, path, readNumbered, onRecord)
}

// All returns the complete records in one file of the session's directory, such as RecordsFile. A missing file is treated as
// empty.
func (rd *SessionReader) All(s *Session, file string) (records []*runrecord.Record, err error) {
	path := filepath.Join(s.Dir, file)
	if file == RecordsFile {
		path = s.RecordsPath()
	}
	_, err = rd.Records(s, path, func(_ int, r *runrecord.Record) error {
		records = append(records, r)
		return nil
	})
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return records, err
}

// Lean is like All for RecordsFile, but takes half the memory, for code that judges or explains all trials at once. The records lack
// their Intervals, and have of Subscribers only what a summary has. They share their equal parts, so they must not be modified in depth.
func (rd *SessionReader) Lean(s *Session) (records []*runrecord.Record, err error) {
	c := compactor{texts: map[string]string{}}
	_, err = rd.read(s, s.RecordsPath(), readLean, func(_ int, r *runrecord.Record) error {
		c.compact(r)
		records = append(records, r)
		return nil
	})
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return records, err
}

// FullRecords reads selected records of a session in full, including the large fields that Summaries
// skips for speed.
//
// lines holds 1-based line numbers, as Summaries reports them. The result is keyed by
// line number. It is an error if a line does not exist or is not a valid record.
func FullRecords(s *Session, lines []int) (map[int]*runrecord.Record, error) {
	if s.IsJoined() {
		return fullRecordsOfMembers(s, lines)
	}
	f, err := os.Open(s.RecordsPath())
	if err != nil {
		return nil, err
	}
	defer f.Close()
	lines = slices.Compact(slices.Sorted(slices.Values(lines)))
	parse := func(line int, text []byte) (*runrecord.Record, error) {
		if _, wanted := slices.BinarySearch(lines, line); !wanted {
			return nil, nil
		}
		return runrecord.Parse(text)
	}
	records := map[int]*runrecord.Record{}
	keep := func(line int, r *runrecord.Record) error {
		if records[line] = r; len(records) == len(lines) {
			return io.EOF // the rest of the file is not needed
		}
		return nil
	}
	var damaged error
	if len(lines) > 0 {
		err = readLines(f, f.Name(), parse, keep, func(e *SyntaxError) { damaged = errors.Join(damaged, e) })
	}
	if len(records) < len(lines) {
		// The line numbers come from an earlier read of this file, so the lines were records then.
		return nil, cmp.Or(err, damaged, fmt.Errorf("%s changed while it was read", f.Name()))
	}
	return records, nil
}

// decoder is the signature of ReadSummaries and readNumbered.
type decoder func(r io.Reader, name string, onRecord func(line int, r *runrecord.Record) error, onBadLine func(*SyntaxError)) error

// maxReportedBadLines is the maximum number of malformed lines per file that are reported individually.
const maxReportedBadLines = 20

// read implements Summaries and Records.
func (rd *SessionReader) read(
	s *Session, path string, decode decoder, onRecord func(line int, r *runrecord.Record) error,
) (tally SessionTally, err error) {
	if s.IsJoined() {
		return rd.readMembers(s, path, decode, onRecord)
	}
	f, err := os.Open(path)
	if err != nil {
		return tally, fmt.Errorf("read the session: %w", err)
	}
	defer func() { err = errors.Join(err, f.Close()) }()

	// Without a calibration the records are still usable; none of them is marked as Uncalibrated.
	calibration, err := ReadCalibration(s)
	if err != nil {
		rd.logf("%v", err)
	}
	serverName := s.serverName()
	filter := &lineFilter{reader: rd, session: s, path: path}
	onDecoded := func(line int, r *runrecord.Record) error {
		if !filter.accept(line, r) {
			return nil
		}
		r.Uncalibrated = calibration != nil && !calibration.Covers(r)
		r.ServerName = serverName
		return onRecord(line, r)
	}
	err = decode(f, path, onDecoded, filter.skipBadLine)
	rd.logTally(path, filter.tally)
	return filter.tally, err
}

// A lineFilter decides which lines of one file count, and tallies them. It logs only the first few
// lines that it skips; logTally reports the totals.
type lineFilter struct {
	reader  *SessionReader
	session *Session
	path    string
	tally   SessionTally
}

// accept reports whether r belongs to the session and has not been read before. A record without a
// session id gets the id of the session that stores it.
func (f *lineFilter) accept(line int, r *runrecord.Record) bool {
	if id := f.session.OnlyRun; id != "" && id != r.RunID {
		return false
	}
	if leavesOut := f.session.leavesOut; leavesOut != nil && leavesOut(r.Case.Key) {
		return false
	}
	if f.session.IsPart() {
		r.Pair = nil
	}
	if r.SessionID == nil {
		r.SessionID = &f.session.SessionID
	}
	if *r.SessionID != f.session.SessionID && f.session.OnlyFile == "" {
		f.tally.OtherSessions++
		if f.tally.OtherSessions == 1 {
			f.reader.logf("%s:%d: left out: the record belongs to session %s", f.path, line, *r.SessionID)
		}
		return false
	}
	if seenBefore := f.reader.markSeen(r.RunID); seenBefore {
		f.tally.Duplicates++
		if f.tally.Duplicates == 1 {
			f.reader.logf("%s:%d: left out: run %s was already read", f.path, line, r.RunID)
		}
		return false
	}
	f.tally.Records++
	return true
}

// skipBadLine tallies a line that is not a record.
func (f *lineFilter) skipBadLine(e *SyntaxError) {
	f.tally.Bad++
	if f.tally.Bad <= maxReportedBadLines {
		f.reader.logf("%v", e)
	}
}

// logTally reports how many lines of a file were read and skipped. It is silent if no line was skipped.
func (rd *SessionReader) logTally(path string, t SessionTally) {
	if t.Bad > maxReportedBadLines {
		rd.logf("%s: %d more lines skipped", path, t.Bad-maxReportedBadLines)
	}
	var skipped []string
	if t.Bad > 0 {
		skipped = append(skipped, phrase.Count(t.Bad, "line")+" skipped")
	}
	if t.OtherSessions > 0 {
		skipped = append(skipped, phrase.Count(t.OtherSessions, "record")+" of other sessions left out")
	}
	if t.Duplicates > 0 {
		skipped = append(skipped, phrase.Count(t.Duplicates, "repeated record")+" left out")
	}
	if len(skipped) > 0 {
		rd.logf("%s: %s read, %s", path, phrase.Count(t.Records, "record"), strings.Join(skipped, ", "))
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
