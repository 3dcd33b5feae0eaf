package store

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"felix/internal/record/runrecord"
)

// Records are appended to JSON Lines files. A writer may be killed at any moment, so a damaged line
// must never cost more than that one line.

// Line is a value that is stored as one line of a JSON Lines file: a Record, a Calibration or a Capacity.
type Line interface{ Encode() ([]byte, error) }

// Append appends l to the file at path, creating the file if needed. It returns once the line is on disk.
func Append(path string, l Line) (err error) {
	line, err := l.Encode()
	if err != nil {
		return err
	}
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		return fmt.Errorf("append run record: %w", err)
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	if err := writeLine(f, line); err != nil {
		return fmt.Errorf("append run record: %w", err)
	}
	return nil
}

// writeLine writes line to the end of f and syncs f.
func writeLine(f *os.File, line []byte) error {
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if !info.Mode().IsRegular() { // a pipe or a device has no earlier lines, and nothing to sync
		_, err := f.Write(line)
		return err
	}
	torn, err := endsMidLine(f, info.Size())
	if err != nil {
		return err
	}
	if torn { // an earlier writer was killed; start a new line, so that only the torn one is lost
		line = append([]byte{'\n'}, line...)
	}
	if _, err := f.Write(line); err != nil {
		return err
	}
	return f.Sync()
}

// endsMidLine reports whether f, a file of the given size, ends without a newline.
func endsMidLine(f *os.File, size int64) (bool, error) {
	if size == 0 {
		return false, nil
	}
	lastByte := make([]byte, 1)
	if _, err := f.ReadAt(lastByte, size-1); err != nil {
		return false, err
	}
	return lastByte[0] != '\n', nil
}

// SyntaxError reports a line that is not a record of this schema. Readers skip the line and continue.
type SyntaxError struct {
	Name string // name of the file, as the caller gave it
	Line int    // 1-based
	Err  error
}

func (e *SyntaxError) Error() string {
	return fmt.Sprintf("%s:%d: skipped: %v", e.Name, e.Line, e.Err)
}

func (e *SyntaxError) Unwrap() error { return e.Err }

// Read calls onRecord for every record in r, in order, and the optional onBadLine for every line that is not a record. The
// name identifies r in errors. Read accepts a byte order mark and CRLF line endings, and skips empty lines. It stops at the
// first read error or error from onRecord, and returns that error.
func Read(r io.Reader, name string, onRecord func(*runrecord.Record) error, onBadLine func(*SyntaxError)) error {
	ignoreLineNumber := func(_ int, record *runrecord.Record) error { return onRecord(record) }
	return readNumbered(r, name, ignoreLineNumber, onBadLine)
}

// readNumbered is like Read, but also passes each record's 1-based line number.
func readNumbered(r io.Reader, name string, onRecord func(line int, r *runrecord.Record) error, onBadLine func(*SyntaxError)) error {
	return readLines(r, name, func(_ int, text []byte) (*runrecord.Record, error) { return runrecord.Parse(text) }, onRecord, onBadLine)
}

// readObject decodes a file that holds a single JSON object, such as CapacityFile, and checks the object's schema. It
// returns nil, nil if the file does not exist.
func readObject[T any](dir, file, schema string) (*T, error) {
	text, err := os.ReadFile(filepath.Join(dir, file))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("session %s: %w", dir, err)
	}
	object := new(T)
	if err := cmp.Or(runrecord.CheckSchema(text, schema), json.Unmarshal(text, object)); err != nil {
		return nil, fmt.Errorf("%s in %s: %w", file, dir, err)
	}
	return object, nil
}
