package store

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"

	"felix/internal/plan/casekey"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/small/textfile"
)

// SessionSchema is the format version of the session.json files that this code writes.
const SessionSchema = "felix.session/1"

// Names of the entries in a session's directory.
const (
	SessionFile = "session.json"
	RecordsFile = "records.jsonl"
	GridFile    = "grid.json" // the workloads that "matrix run" measures, with all their settings
	RunsDir     = "runs"      // runs/<run_id>/ holds data that is too large for a record

	// TargetFile describes the server that the user has named for "matrix run", without its secrets.
	TargetFile = "target.json"
	// CalibrationFile holds a Calibration. It exists only if the user requested a calibration.
	CalibrationFile = "calibration.json"
	// CapacityFile holds a Capacity. It exists only in sessions of "latencydemo capacity".
	CapacityFile = "capacity.json"

	// The following files exist only in sessions that compare arms (two or more builds or configurations).
	ExperimentFile = "ab.json"        // the arms, and how they are compared
	ProfiledFile   = "profiled.jsonl" // extra trials with CPU profiles; they explain a verdict but do not affect it
)

// HistogramsFile is a file in a trial's RunDir. It holds the trial's Latency with all histograms, including any that the
// record omits.
const HistogramsFile = "histograms.json"

// Session is the content of session.json, which describes a series of trials and the machine and build that ran them.
type Session struct {
	Schema    string      `json:"schema"`
	SessionID string      `json:"session_id"` // UUIDv7
	Kind      SessionKind `json:"kind"`
	StartedAt time.Time   `json:"started_at"`
	EndedAt   *time.Time  `json:"ended_at"` // null while the session runs, after a kill, and always for kind single

	// Label is the name that the user has given to the session.
	Label string `json:"label,omitempty"`
	// Server is the commit of the server under test; in a comparison, that of the last arm. It is missing if it is unknown,
	// as for a server that runs already.
	Server *Revision `json:"server,omitempty"`

	// What the session plans to measure.
	Grid   *SessionGrid `json:"grid"`   // null for kinds capacity and single
	Trials *int         `json:"trials"` // planned number of trials per workload; null without a plan
	Order  *string      `json:"order"`  // order of the trials: random | listed
	Seed   *uint64      `json:"seed"`   // seed of the random order

	// Launch is the command that starts the processes of a trial on several machines. Null means that trials run on this
	// machine. It is stored as its program and a digest.
	Launch []string `json:"launch"`

	// KeepServer is the number of trials for which a server stays up. It is missing if each trial starts its own.
	KeepServer int `json:"keep_server,omitempty"`
	// KeptSystems limits KeepServer to the servers of these systems. It is missing if it holds for all.
	KeptSystems []workload.System `json:"kept_systems,omitempty"`

	// Config is the path of the file of --config in a session of kind grid.
	Config string `json:"config,omitempty"`

	// Limits are the values of --limit in a session of kind grid.
	Limits []string `json:"limits,omitempty"`
	// Percentiles are those that limits have named. Tables have a column for each. A comparison keeps its limits in ExperimentFile.
	Percentiles []runrecord.Metric `json:"percentiles,omitempty"`

	// Bench is "head" if the benchmark program of the newer version measured all arms, and null if each arm used its own.
	Bench *string `json:"bench"`

	Host         runrecord.Host  `json:"host"`  // Host.Noise is unset, because noise differs per trial
	Build        runrecord.Build `json:"build"` // build of the binary that measures
	BinarySHA256 *string         `json:"binary_sha256"`
	Command      []string        `json:"command"` // the command line
	Notes        []string        `json:"notes"`   // decisions made during the session, such as repeating noisy trials

	// Dir is the session's directory. It is not stored in the file.
	Dir string `json:"-"`
	// OnlyRun limits a SessionReader to the run with this id. OnlyFile is the path of records that take the place of
	// RecordsFile, and that may come from any session. Neither is stored.
	OnlyRun  string `json:"-"`
	OnlyFile string `json:"-"`
	// Unfinished says that OnlyFile has a run which has not ended, and whose files lie beside it.
	Unfinished bool `json:"-"`

	// These are set by Join.
	members   []*Session
	sourceOf  map[string]*Session   // the member for each case key
	leavesOut func(key string) bool // in a member: another one has this case
}

// Revision is a commit of a git repository.
type Revision struct {
	Commit  string    `json:"commit"`
	Subject string    `json:"subject"`
	Date    time.Time `json:"date"`  // the committer's date
	Dirty   bool      `json:"dirty"` // the working tree had uncommitted changes

	// Trees are git's ids of the files that were measured, by which a later commit of them finds the session. There are two if it
	// is not known whether files that git does not track are sources. They are missing if the build has a tree digest.
	Trees []string `json:"trees,omitempty"`
}

// DirtySuffix follows the id of a commit that had uncommitted changes.
const DirtySuffix = "-DIRTY"

// Short returns the beginning of the commit's id, followed by -DIRTY if the tree was.
func (r Revision) Short() string {
	const digits = 9
	id := r.Commit[:min(len(r.Commit), digits)]
	if r.Dirty {
		return id + DirtySuffix
	}
	return id
}

// Measured returns the commit of the server that s measured in the cases with these keys, which is empty if it is not known.
// A Felix broker that the bench starts is a part of the bench.
func (s *Session) Measured(keys []string) Revision {
	startsFelix := func(text string) bool {
		key := casekey.ParseKey(text)
		return key.Level("system") == "" && key.Level("topology") != workload.TopologyExternal.String()
	}
	if s.Server == nil && slices.ContainsFunc(keys, startsFelix) {
		return Revision{Commit: optional.OrZero(s.Build.Commit), Dirty: optional.OrZero(s.Build.Dirty)}
	}
	return optional.OrZero(s.Server)
}

// MaxTrials limits the trials or pairs that a session plans for one case, so that a slip of the keyboard is refused at once
// instead of being planned.
const MaxTrials = 100_000

// SessionGrid lists the cases (combinations of benchmark parameters) that a session measures. A session cannot be resumed
// with a different grid.
type SessionGrid struct {
	Name   string        `json:"name"`
	Digest string        `json:"digest"` // SHA-256 of the cases and their trial lengths, with defaults filled in
	Why    string        `json:"why"`    // purpose of the grid
	Cases  []SessionCase `json:"cells"`  // in the grid's order
	// Adaptive says that the results decide how many trials a case gets, so that Session.Trials is only the most.
	Adaptive bool `json:"adaptive,omitempty"`
}

// SessionCase maps the name of a case to its key.
type SessionCase struct {
	Name string `json:"name"`
	Key  string `json:"key"` // Case.Key of the case's records
}

// Keys returns the keys of the cases, in the grid's order. g may be nil.
func (g *SessionGrid) Keys() (keys []string) {
	for _, c := range optional.OrZero(g).Cases {
		keys = append(keys, c.Key)
	}
	return keys
}

// Names returns the names of the cases by their keys. g may be nil.
func (g *SessionGrid) Names() map[string]string {
	names := map[string]string{}
	for _, c := range optional.OrZero(g).Cases {
		names[c.Key] = c.Name
	}
	return names
}

// RecordsPath returns the path of the session's records. The file may not exist yet.
func (s *Session) RecordsPath() string {
	if s.OnlyFile != "" {
		return s.OnlyFile
	}
	return filepath.Join(s.Dir, RecordsFile)
}

// RunDir returns the directory for the files of one trial. The directory may not exist.
func (s *Session) RunDir(runID string) string {
	if s.IsJoined() {
		return s.runDirOfMembers(runID)
	}
	if s.Unfinished {
		return filepath.Dir(s.OnlyFile)
	}
	return filepath.Join(s.Dir, RunsDir, runID)
}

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
		if errors.As(err, &pathErr) { // drop the full path, because SessionError names the directory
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
	b, err := textfile.Decode(b)
	if err != nil {
		return nil, err
	}
	if err := runrecord.CheckSchema(b, SessionSchema); err != nil {
		return nil, err
	}
	var s Session
	if err := json.Unmarshal(b, &s); err != nil {
		return nil, err
	}
	if err := s.check(); err != nil {
		return nil, err
	}
	s.hideSecrets() // an older matrix has left them in
	return &s, nil
}

// check returns an error if a required field is missing, or a value is one that no command writes.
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
	case s.Trials != nil && (*s.Trials < 1 || *s.Trials > MaxTrials):
		return fmt.Errorf("trials %d: want 1 to %d", *s.Trials, MaxTrials)
	case s.KeepServer < 0 || s.KeepServer > MaxTrials:
		return fmt.Errorf("keep_server %d: want 1 to %d", s.KeepServer, MaxTrials)
	case s.Order != nil && *s.Order != "random" && *s.Order != "listed":
		return fmt.Errorf("order %q: want random or listed", *s.Order)
	}
	return nil
}

// Encode returns the content of session.json, indented for readability.
func (s *Session) Encode() ([]byte, error) {
	stored := *s
	stored.Schema = SessionSchema
	stored.hideSecrets()
	if err := stored.check(); err != nil {
		return nil, fmt.Errorf("encode session: %w", err)
	}
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	e.SetIndent("", "  ")
	if err := e.Encode(&stored); err != nil {
		return nil, fmt.Errorf("encode session: %w", err)
	}
	return b.Bytes(), nil
}

// SessionKind tells what kind of experiment a session is.
type SessionKind string

const (
	SessionKindGrid     SessionKind = "grid"     // repeated runs of every combination of parameters
	SessionKindAB       SessionKind = "ab"       // paired runs that compare builds or configurations
	SessionKindCapacity SessionKind = "capacity" // one workload at many rates, to find the highest sustainable rate
	SessionKindSingle   SessionKind = "single"   // individual runs of latencydemo
)

// ParseSessionKind returns the kind named s, or an error that lists the valid names.
func ParseSessionKind(s string) (SessionKind, error) {
	switch k := SessionKind(s); k {
	case SessionKindGrid, SessionKindAB, SessionKindCapacity, SessionKindSingle:
		return k, nil
	}
	return "", fmt.Errorf("session kind %q: want grid, ab, capacity or single", s)
}

func (k SessionKind) String() string { return string(k) }

// UnmarshalText implements encoding.TextUnmarshaler. It rejects unknown kinds.
func (k *SessionKind) UnmarshalText(text []byte) (err error) {
	*k, err = ParseSessionKind(string(text))
	return err
}

// NewSessionID returns a new UUIDv7. The ids sort by creation time.
func NewSessionID() string { return uuid.Must(uuid.NewV7()).String() }

// shortIDLen is the number of trailing digits in a short id. The trailing digits of a UUIDv7 are random, whereas the leading
// digits are a time stamp that all sessions started within about a minute share.
const shortIDLen = 8

// ShortID returns the last 8 digits of a session id. FindSession accepts it in place of the whole id.
func ShortID(id string) string { return id[max(0, len(id)-shortIDLen):] }

// dirTimeLayout formats the UTC start time in the name of a session's directory.
const dirTimeLayout = "20060102T150405Z"

// SessionDirName returns the name of a new session's directory: <UTC time>-<name>-<short id>. The name
// is the grid's name, or "single". Characters that are unsafe in a file name become "-".
func SessionDirName(startedAt time.Time, name, id string) string {
	timestamp := startedAt.UTC().Format(dirTimeLayout)
	safeName := strings.Map(fileNameRune, name)
	return timestamp + "-" + safeName + "-" + ShortID(id)
}

// fileNameRune returns r if it is safe in a file name, and '-' otherwise.
func fileNameRune(r rune) rune {
	switch {
	case 'a' <= r && r <= 'z', 'A' <= r && r <= 'Z', '0' <= r && r <= '9', r == '_':
		return r
	default:
		return '-'
	}
}
