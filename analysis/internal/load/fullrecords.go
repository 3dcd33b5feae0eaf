package load

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"

	"felix/internal/runrecord"
)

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
