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

// FullRecords reads selected records of a session in full, including the large fields that Read skips for speed. A session's
// records file has one JSON record per line, each the result of one benchmark run.
//
// Records are selected by 1-based line number, and the result is keyed by line number. It is an error if a line does not
// exist or is not a valid record.
func FullRecords(s *runrecord.Session, lines []int) (map[int]*runrecord.Record, error) {
	wanted := map[int]bool{}
	for _, lineNum := range lines {
		wanted[lineNum] = true
	}
	records := map[int]*runrecord.Record{}
	path := s.RecordsPath()
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	const bufferSize = 1 << 20
	r := bufio.NewReaderSize(f, bufferSize)
	for lineNum := 1; len(records) < len(wanted); lineNum++ {
		line, err := readLine(r, wanted[lineNum])
		if wanted[lineNum] && len(line) > 0 {
			record, parseErr := runrecord.Parse(line)
			if parseErr != nil {
				return nil, fmt.Errorf("%s:%d: %w", path, lineNum, parseErr)
			}
			records[lineNum] = record
		}
		if errors.Is(err, io.EOF) { // checked after parsing, because the last line may lack a newline
			break
		}
		if err != nil {
			return nil, err
		}
	}
	if len(records) < len(wanted) { // the line numbers come from an earlier read of this file
		return nil, fmt.Errorf("%s changed while it was read", path)
	}
	return records, nil
}

// readLine consumes one line, and returns it without the line ending if keep is true. Otherwise it avoids copying the line,
// because most lines are long and unwanted.
func readLine(r *bufio.Reader, keep bool) (line []byte, err error) {
	for {
		part, err := r.ReadSlice('\n')
		if keep {
			line = append(line, part...)
		}
		if !errors.Is(err, bufio.ErrBufferFull) { // the line is complete, or reading failed
			byteOrderMark := []byte("\xef\xbb\xbf") // some editors put it before the first line
			return bytes.TrimPrefix(bytes.TrimRight(line, "\r\n"), byteOrderMark), err
		}
	}
}
