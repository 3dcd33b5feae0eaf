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
	info, err := f.Stat()
	if err != nil {
		return fmt.Errorf("append run record: %w", err)
	}
	isRegular := info.Mode().IsRegular() // a pipe or a device has no earlier lines, and nothing to sync
	if isRegular && info.Size() > 0 {
		lastByte := make([]byte, 1)
		if _, err := f.ReadAt(lastByte, info.Size()-1); err != nil {
			return fmt.Errorf("append run record: %w", err)
		}
		if lastByte[0] != '\n' { // an earlier writer was killed mid-line; start a new line so that only the torn one is lost
			line = append([]byte{'\n'}, line...)
		}
	}
	if _, err := f.Write(line); err != nil {
		return fmt.Errorf("append run record: %w", err)
	}
	if !isRegular {
		return nil
	}
	if err := f.Sync(); err != nil {
		return fmt.Errorf("append run record: %w", err)
	}
	return nil
}

// Encode returns the record as one newline-terminated line of JSON.
func (r *Record) Encode() ([]byte, error) { return encodeLine("run record", r) }

// encodeLine encodes v as one line of JSON. The name describes v in errors.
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
	Line int    // 1-based
	Err  error
}

func (e *SyntaxError) Error() string {
	return fmt.Sprintf("%s:%d: skipped: %v", e.Name, e.Line, e.Err)
}

func (e *SyntaxError) Unwrap() error { return e.Err }

// maxLineBytes is the longest line that readers accept. Records are much shorter. The limit keeps a stray binary file from
// exhausting memory.
const maxLineBytes = 8 << 20

var errLongLine = fmt.Errorf("longer than %d MiB", maxLineBytes>>20)

// byteOrderMark is the UTF-8 BOM, which some editors write at the start of a file.
const byteOrderMark = "\xef\xbb\xbf"

// Read calls onRecord for every record in r, in order, and the optional onBadLine for every line that is not a record. The
// name identifies r in errors. Read accepts a byte order mark and CRLF line endings, and skips empty lines. It stops at the
// first read error or error from onRecord, and returns that error.
func Read(r io.Reader, name string, onRecord func(*Record) error, onBadLine func(*SyntaxError)) error {
	return readNumbered(r, name, func(_ int, r *Record) error { return onRecord(r) }, onBadLine)
}

// readNumbered is like Read, but also passes each record's 1-based line number.
func readNumbered(r io.Reader, name string, onRecord func(line int, r *Record) error, onBadLine func(*SyntaxError)) error {
	return readLines(r, name, Parse, onRecord, onBadLine)
}

// Parse decodes one line into a Record. It fails if the line's schema is not Schema.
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

// checkSchema returns an error unless the "schema" field of the JSON object equals want.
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

// check rejects negative workload parameters, which only a damaged record can have. Zero is allowed, because older records
// lack newer fields.
func (c *Case) check() error {
	if min(c.Payload, c.Batch, c.Fanout, c.Inflight, c.Publishers, c.Streams, c.PubConns, c.PubStreamsPerConn, c.SubConns) < 0 {
		return fmt.Errorf("case %.80q has a negative factor", c.Key)
	}
	return nil
}

// WriteFile stores an attachment of a record in dir, creating dir if needed. It returns the entry for Record.Files.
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
