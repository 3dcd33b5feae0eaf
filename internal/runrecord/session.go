package runrecord

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/google/uuid"
)

// SessionSchema is the format version of the session.json files that this code writes.
const SessionSchema = "felix.session/1"

// These files and directories lie in a session's directory.
const (
	SessionFile = "session.json"
	RecordsFile = "records.jsonl"
	GridFile    = "grid.json" // the cases that matrix run measures, with all their settings
	RunsDir     = "runs"      // runs/<run_id>/ holds data that is too large for a record

	// CalibrationFile says how far the bench could be trusted. It exists only if the user asked for it.
	CalibrationFile = "calibration.json"
	// CapacityFile has the answer of latencydemo capacity. Only sessions of that kind have it.
	CapacityFile = "capacity.json"

	// These exist only in sessions that compare arms, which are builds or settings.
	ExperimentFile = "ab.json"         // the arms, and how they are compared
	SentinelsFile  = "sentinels.jsonl" // how fast the machine was beside each trial
	ProfiledFile   = "profiled.jsonl"  // trials with CPU profiles, which explain a verdict and are no part of it
)

// HistogramsFile lies in the directory of a run. It holds its Latency with all histograms, also those that the record lacks.
const HistogramsFile = "histograms.json"

// Session is a series of trials, which are single measurements, in one directory. The directory holds session.json, the
// records of the trials, and larger files of single trials.
type Session struct {
	Schema    string      `json:"schema"`
	SessionID string      `json:"session_id"` // UUIDv7
	Kind      SessionKind `json:"kind"`
	StartedAt time.Time   `json:"started_at"`
	EndedAt   *time.Time  `json:"ended_at"` // null while the session runs, after a kill, and always for kind single

	Grid   *SessionGrid `json:"grid"`   // null for kinds capacity and single
	Trials *int         `json:"trials"` // planned trials of each case; null without a plan
	Order  *string      `json:"order"`  // order of the trials: random | listed
	Seed   *uint64      `json:"seed"`   // of the random order

	// Launch is the command that starts the processes of a trial on several machines. Null means that trials run on this
	// machine.
	Launch []string `json:"launch"`

	// Bench is "head" if the bench of the newer version measured all arms. Null means that each arm had a bench of its own.
	Bench *string `json:"bench"`

	Host         Host     `json:"host"`  // without noise, which differs per trial
	Build        Build    `json:"build"` // build of the binary that measures
	BinarySHA256 *string  `json:"binary_sha256"`
	Command      []string `json:"command"` // the command line
	Notes        []string `json:"notes"`   // decisions during the session, such as repeats of noisy trials

	// Dir is the session's directory. It is not stored in the file.
	Dir string `json:"-"`
}

// SessionGrid names the cases that a session measures, the cells of its grid. Resuming with another grid is refused.
type SessionGrid struct {
	Name   string        `json:"name"`
	Digest string        `json:"digest"` // SHA-256 of the cells and the lengths of their trials, with all defaults
	Why    string        `json:"why"`
	Cells  []SessionCell `json:"cells"` // in the grid's order
}

// SessionCell maps the name of a cell to its case.
type SessionCell struct {
	Name string `json:"name"`
	Key  string `json:"key"` // Case.Key of the cell's records
}

// NewSessionID returns a new UUIDv7. The ids sort by creation time.
func NewSessionID() string { return uuid.Must(uuid.NewV7()).String() }

// shortLen is the length of a short id: the last digits, which are random. The first digits are a clock, and the same
// for all sessions of a minute.
const shortLen = 8

// ShortID returns the last 8 digits of a session id. FindSession accepts it in place of the whole id.
func ShortID(id string) string { return id[max(0, len(id)-shortLen):] }

// SessionDirName returns the name of a new session's directory: <UTC time>-<name>-<short id>. Name is the grid's name,
// or "single". Characters that don't fit into a file name become "-".
func SessionDirName(at time.Time, name, id string) string {
	name = strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || r == '-' || r == '_' {
			return r
		}
		return '-'
	}, name)
	return at.UTC().Format("20060102T150405Z") + "-" + name + "-" + ShortID(id)
}

// RecordsPath returns the path of the session's records. The file may not exist yet.
func (s *Session) RecordsPath() string { return filepath.Join(s.Dir, RecordsFile) }

// RunDir returns the directory for the files of one run. It may not exist.
func (s *Session) RunDir(runID string) string { return filepath.Join(s.Dir, RunsDir, runID) }

// SessionError reports a directory whose session cannot be read. It unwraps to the cause, which is fs.ErrNotExist if
// session.json is missing.
type SessionError struct {
	Dir string
	Err error
}

func (e *SessionError) Error() string { return fmt.Sprintf("session %s: %v", e.Dir, e.Err) }

func (e *SessionError) Unwrap() error { return e.Err }

// ReadSession reads dir/session.json. Every error is a *SessionError.
func ReadSession(dir string) (*Session, error) {
	b, err := os.ReadFile(filepath.Join(dir, SessionFile))
	if err != nil {
		var pathErr *fs.PathError
		if errors.As(err, &pathErr) {
			err = fmt.Errorf("%s: %w", SessionFile, pathErr.Err)
		}
		return nil, &SessionError{Dir: dir, Err: err}
	}
	s, err := ParseSession(b)
	if err != nil {
		return nil, &SessionError{Dir: dir, Err: fmt.Errorf("%s: %w", SessionFile, err)}
	}
	s.Dir = dir
	return s, nil
}

// ParseSession decodes the content of session.json. It accepts a byte order mark, and ignores unknown fields, which a
// newer version with the same schema may write.
func ParseSession(b []byte) (*Session, error) {
	b = bytes.TrimPrefix(b, []byte(byteOrderMark))
	if err := checkSchema(b, SessionSchema); err != nil {
		return nil, err
	}
	var s Session
	if err := json.Unmarshal(b, &s); err != nil {
		return nil, err
	}
	if err := s.check(); err != nil {
		return nil, err
	}
	return &s, nil
}

// check returns an error if the session lacks what every session.json must have.
func (s *Session) check() error {
	switch {
	case s.SessionID == "":
		return errors.New("session_id is missing")
	case s.Kind == "":
		return errors.New("kind is missing")
	case s.StartedAt.IsZero():
		return errors.New("started_at is missing")
	case s.Kind == SessionKindGrid && s.Grid == nil:
		return errors.New("kind is grid, but grid is missing")
	}
	return nil
}

// Encode returns the content of session.json, indented for people.
func (s *Session) Encode() ([]byte, error) {
	c := *s
	c.Schema = SessionSchema
	if err := c.check(); err != nil {
		return nil, fmt.Errorf("encode session: %w", err)
	}
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	e.SetIndent("", "  ")
	if err := e.Encode(&c); err != nil {
		return nil, fmt.Errorf("encode session: %w", err)
	}
	return b.Bytes(), nil
}

// readObject reads a file in a session's directory that holds one JSON object, such as CapacityFile. It returns nil if there
// is no such file.
func readObject[T any](dir, file, schema string) (*T, error) {
	text, err := os.ReadFile(filepath.Join(dir, file))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("session %s: %w", dir, err)
	}
	var head struct {
		Schema string `json:"schema"`
	}
	object := new(T)
	if err := errors.Join(json.Unmarshal(text, &head), json.Unmarshal(text, object)); err != nil {
		return nil, fmt.Errorf("%s in %s: %w", file, dir, err)
	}
	if head.Schema != schema {
		return nil, fmt.Errorf("%s in %s: schema %q, want %q", file, dir, head.Schema, schema)
	}
	return object, nil
}
