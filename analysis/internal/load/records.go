package load

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"felix/internal/runrecord"
)

// Record is the result of one benchmark run, together with the place it was read from. For speed,
// it lacks the largest fields; use FullRecords to get them.
type Record struct {
	*runrecord.Record
	Session *runrecord.Session
	Line    int    // 1-based line number in the session's records file
	Cell    string // the name that the session's plan gives to the record's case; "" if unplanned
}

// Tally counts what Read has read and skipped.
type Tally = runrecord.SessionTally

// Read calls visit for every record of the sessions, in file order. It skips unreadable lines and
// files, and reports them through say. It also reports sessions that have no records.
//
// Read fails only if visit does: it then stops and returns that error.
func Read(sessions []*runrecord.Session, visit func(*Record) error, say Say) (Tally, error) {
	var total Tally
	reader := runrecord.NewSessionReader(say) // shared, to detect duplicates across sessions
	for _, s := range sessions {
		tally, err := readSession(reader, s, visit, say)
		total.Records += tally.Records
		total.Bad += tally.Bad
		total.OtherSessions += tally.OtherSessions
		total.Duplicates += tally.Duplicates
		if err != nil {
			return total, err
		}
	}
	return total, nil
}

// readSession is Read for one session.
func readSession(
	reader *runrecord.SessionReader, s *runrecord.Session, visit func(*Record) error, say Say,
) (Tally, error) {
	cellNames := cellNamesByKey(s)
	var visitErr error // kept apart, because the reader returns it like an error of its own
	tally, readErr := reader.Summaries(s, s.RecordsPath(), func(line int, r *runrecord.Record) error {
		if err := restoreHistogram(s, r); err != nil {
			say("run %s: %v: distributions leave this trial out", r.RunID, err)
		}
		visitErr = visit(&Record{
			Record:  r,
			Session: s,
			Line:    line,
			Cell:    cellNames[r.Case.Key],
		})
		return visitErr
	})
	if visitErr != nil {
		return tally, visitErr
	}

	fileMissing := errors.Is(readErr, fs.ErrNotExist)
	fileEmpty := readErr == nil && tally == Tally{}
	if fileMissing || fileEmpty {
		say("%s: no records yet", s.RecordsPath())
	} else if readErr != nil {
		say("%v: reading stopped there", readErr)
	}
	return tally, nil
}

// cellNamesByKey maps the key of each case that the session planned to its name.
func cellNamesByKey(s *runrecord.Session) map[string]string {
	if s.Grid == nil {
		return nil
	}
	names := map[string]string{}
	for _, cell := range s.Grid.Cells {
		names[cell.Key] = cell.Name
	}
	return names
}

// restoreHistogram reloads an end-to-end latency histogram that was too large for its record and
// is kept in a separate file. Ignoring such histograms would bias the results, because the largest
// ones contain the slowest messages.
func restoreHistogram(s *runrecord.Session, r *runrecord.Record) error {
	latency := r.Latency.EndToEnd
	hasSamples := latency != nil && latency.N != 0
	if !hasSamples || latency.HDR != nil {
		return nil
	}
	data, err := os.ReadFile(filepath.Join(s.RunDir(r.RunID), runrecord.HistogramsFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil // the session may have been copied without the file
	}
	if err != nil {
		return err
	}
	var saved runrecord.Latency
	if err := json.Unmarshal(data, &saved); err != nil {
		return err
	}
	if saved.EndToEnd != nil {
		latency.HDR = saved.EndToEnd.HDR
	}
	return nil
}

const (
	readBufferBytes = 1 << 20
	byteOrderMark   = "\xef\xbb\xbf" // some editors put it before the first line
)

// FullRecords reads selected records of a session in full, including the large fields that Read
// skips for speed. A session's records file has one JSON record per line.
//
// lines holds 1-based line numbers, as Read reports them in Record.Line. The result is keyed by
// line number. It is an error if a line does not exist or is not a valid record.
func FullRecords(s *runrecord.Session, lines []int) (map[int]*runrecord.Record, error) {
	wanted := map[int]bool{}
	for _, lineNum := range lines {
		wanted[lineNum] = true
	}
	path := s.RecordsPath()
	records, err := parseWantedLines(path, wanted)
	if err != nil {
		return nil, err
	}
	if len(records) < len(wanted) {
		// The line numbers come from an earlier read of this file, so the lines existed then.
		return nil, fmt.Errorf("%s changed while it was read", path)
	}
	return records, nil
}

// parseWantedLines returns the records on the wanted lines of a file, by line number. Lines that
// are empty or beyond the end of the file are left out.
func parseWantedLines(path string, wanted map[int]bool) (map[int]*runrecord.Record, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()

	r := bufio.NewReaderSize(f, readBufferBytes)
	records := map[int]*runrecord.Record{}
	for lineNum := 1; len(records) < len(wanted); lineNum++ {
		var line []byte
		var readErr error
		if wanted[lineNum] {
			line, readErr = readLine(r)
		} else {
			readErr = skipLine(r)
		}
		// Parse before checking readErr: a last line without a newline comes with io.EOF.
		if len(line) > 0 {
			record, err := runrecord.Parse(line)
			if err != nil {
				return nil, fmt.Errorf("%s:%d: %w", path, lineNum, err)
			}
			records[lineNum] = record
		}
		if errors.Is(readErr, io.EOF) {
			break
		}
		if readErr != nil {
			return nil, readErr
		}
	}
	return records, nil
}

// readLine returns the next line, without its line ending and any byte order mark.
func readLine(r *bufio.Reader) ([]byte, error) {
	line, err := r.ReadBytes('\n')
	line = bytes.TrimRight(line, "\r\n")
	line = bytes.TrimPrefix(line, []byte(byteOrderMark))
	return line, err
}

// skipLine consumes the next line without copying it, because most lines are long and unwanted.
func skipLine(r *bufio.Reader) error {
	for {
		_, err := r.ReadSlice('\n')
		if !errors.Is(err, bufio.ErrBufferFull) {
			return err
		}
	}
}
