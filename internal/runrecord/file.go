package runrecord

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
)

// Line is what a file can hold as one line of JSON: a Record, a Calibration or a Capacity.
type Line interface{ Encode() ([]byte, error) }

// Append adds a line to the file, and creates the file if needed. It returns after the line is on disk.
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
	info, err := f.Stat()
	if err != nil {
		return fmt.Errorf("append run record: %w", err)
	}
	regular := info.Mode().IsRegular() // a pipe or a device has no earlier lines, and nothing to sync
	if regular && info.Size() > 0 {
		last := make([]byte, 1)
		if _, err := f.ReadAt(last, info.Size()-1); err != nil {
			return fmt.Errorf("append run record: %w", err)
		}
		if last[0] != '\n' { // an earlier writer was killed in the middle of a line: only that line is lost
			line = append([]byte{'\n'}, line...)
		}
	}
	if _, err := f.Write(line); err != nil {
		return fmt.Errorf("append run record: %w", err)
	}
	if !regular {
		return nil
	}
	if err := f.Sync(); err != nil {
		return fmt.Errorf("append run record: %w", err)
	}
	return nil
}

// Encode returns the record as one line of JSON, with its newline.
func (r *Record) Encode() ([]byte, error) { return encodeLine("run record", r) }

func encodeLine(name string, v any) ([]byte, error) {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if err := e.Encode(v); err != nil {
		return nil, fmt.Errorf("encode %s: %w", name, err)
	}
	return b.Bytes(), nil
}

// SyntaxError reports a line that is not a record of this schema. Readers skip the line and continue.
type SyntaxError struct {
	Name string // name of the file, as the caller gave it
	Line int    // from 1
	Err  error
}

func (e *SyntaxError) Error() string {
	return fmt.Sprintf("%s:%d: skipped: %v", e.Name, e.Line, e.Err)
}

func (e *SyntaxError) Unwrap() error { return e.Err }

// maxLine is the longest line that readers accept, in bytes. Records are much shorter. The limit keeps a stray binary
// file from filling the memory.
const maxLine = 8 << 20

var errLongLine = fmt.Errorf("longer than %d MiB", maxLine>>20)

// byteOrderMark is what some editors write at the beginning of a file.
const byteOrderMark = "\xef\xbb\xbf"

// Read passes every record to each, in order. Lines that are not records go to bad, which may be nil. Read accepts a
// byte order mark and CRLF line ends, and skips empty lines. It stops at the first error of reading or of each, and
// returns it.
func Read(r io.Reader, name string, each func(*Record) error, bad func(*SyntaxError)) error {
	return readNumbered(r, name, func(_ int, r *Record) error { return each(r) }, bad)
}

// readNumbered reads like Read, and also passes the number of each record's line, from 1.
func readNumbered(r io.Reader, name string, each func(line int, r *Record) error, bad func(*SyntaxError)) error {
	return readLines(r, name, Parse, each, bad)
}

// Parse decodes one line. It fails if the line has another schema.
func Parse(line []byte) (*Record, error) {
	if err := checkSchema(line, Schema); err != nil {
		return nil, err
	}
	var r Record
	if err := json.Unmarshal(line, &r); err != nil {
		return nil, err
	}
	if err := r.Case.check(); err != nil {
		return nil, err
	}
	return &r, nil
}

// checkSchema returns an error if a JSON object has another schema than this code reads.
func checkSchema(object []byte, want string) error {
	var head struct {
		Schema string `json:"schema"`
	}
	if err := json.Unmarshal(object, &head); err != nil {
		return err
	}
	if head.Schema != want {
		return fmt.Errorf("schema %q: this build reads %q", head.Schema, want)
	}
	return nil
}

// check refuses negative numbers, which only a damaged record can have. Zero is allowed, because older records lack
// newer fields.
func (c *Case) check() error {
	if min(c.Payload, c.Batch, c.Fanout, c.Inflight, c.Publishers, c.Streams, c.PubConns, c.PubStreamsPerConn, c.SubConns) < 0 {
		return fmt.Errorf("case %.80q has a negative factor", c.Key)
	}
	return nil
}

// WriteFile writes a file that belongs to a record into dir, which it creates if needed. It returns the entry for
// Record.Files.
func WriteFile(dir, name string, data []byte) (File, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return File{}, fmt.Errorf("write beside the record: %w", err)
	}
	file := filepath.Join(dir, name)
	if err := os.WriteFile(file, data, 0o644); err != nil {
		_ = os.Remove(file) // a torn file could be taken for a complete one
		return File{}, fmt.Errorf("write beside the record: %w", err)
	}
	sum := sha256.Sum256(data)
	return File{Name: name, Bytes: int64(len(data)), SHA256: hex.EncodeToString(sum[:])}, nil
}
