package driver

import (
	"context"
	"errors"
	"runtime/debug"
	"strings"
	"time"
)

// The benchmark calls the optional interfaces of a Driver once the server runs, whoever started it:
//
//	Prepare, Inspect, Promise (again, with the facts), Survey, Subscribers, Publishers, ... Dropped, ReadBack, the remove of Prepare

// Preparer is an optional interface for a Driver that must create something on the server before clients connect.
type Preparer interface {
	// Prepare returns the names that replace s.Streams for the rest of the trial. The benchmark calls remove, unless it is
	// nil, after the clients have closed: also after a failure or an interrupt, and also if Prepare returns an error.
	// If remove fails, it is called again for each other node, with s.Addr and s.TLS changed.
	Prepare(ctx context.Context, t *Trial, s *Server) (streams []string, remove func(context.Context) error, err error)
}

// Inspector is an optional interface for a Driver that can ask a running server about itself.
type Inspector interface {
	// Inspect leaves out of the Facts whatever the server does not tell. An error ends the trial before it begins, so
	// return one only if the server is unreachable or cannot run the trial. It must not publish; see Prober.
	Inspect(ctx context.Context, t *Trial, s *Server) (Facts, error)
}

// Prober is an optional interface for a Driver that tests the user's server with messages. Even one can displace a message of others.
type Prober interface {
	// Probe is called once the Survey has let the load begin, and not on a path. An error ends the trial.
	Probe(ctx context.Context, t *Trial, s *Server) error
}

// Facts is what a running server has told about itself. It holds no assumptions.
type Facts struct {
	Server string `json:"server"` // name and version, such as "nats-server 2.15.3"; "" if unknown
	Client string `json:"client"` // the client library, from ModuleVersion
	// Set holds values by name. They replace those of Trial.Set and go into the record. A name that Settings does not list
	// adds a limit that users cannot set, such as "replicas"; for such a name, the value "" is recorded as unknown.
	// Values must be equal from run to run, because comparisons report every difference. A value other than the user has given
	// ends the run. Numbers, times and sizes are compared as such, where 1GB is 1024MB; return any other spelling as it was given.
	Set      map[string]string `json:"set"`
	Warnings []string          `json:"warnings"` // for the record
	// DroppedBefore is the count of a DropCounter before the trial. The benchmark subtracts it from later counts.
	DroppedBefore uint64 `json:"dropped_before"`
	// Ends holds, by stream and partition, the position that the next message will get. A FinalReader gets it back, and so need
	// not read what a stream of the user's held before the trial. It may be nil, and does not go into the record.
	Ends [][]int64 `json:"ends,omitempty"`
	// Place is that of the first stream. It lets the benchmark refuse a path whose two ends are one, and does not go into the record.
	Place Place `json:"place,omitzero"`
	// Private is true if nobody else knows the streams, although the user has chosen how their names begin.
	Private bool `json:"private,omitempty"`
	// NoListening says why a subscription would take something from others, if it would. It matters where the load has no
	// subscribers, as at a NearEnd: the benchmark then does not listen for the messages of others.
	NoListening string `json:"no_listening,omitempty"`
	// Nodes holds the host:port of every node, if the server is a cluster that advertises them. The benchmark turns to them when
	// the nodes that the user has named have failed.
	Nodes []string `json:"nodes,omitempty"`
	// Clustered is true if the server is one node of several. Its CPU time, memory and drops are then not those of the system.
	Clustered bool `json:"clustered,omitempty"`
	// Native is true if the server is written in a language such as C. A page with the metrics of Go or Java is then not its own.
	Native bool `json:"native,omitempty"`
	// KeptPerSubject is how many messages the server keeps for each subject, or 0 if it has no such limit. An automatic warm-up
	// fills the subjects of Case.Subjects.
	KeptPerSubject int64 `json:"kept_per_subject,omitempty"`
	// FreeBytes is the room within which the clients should keep, as by trimming, or 0 for any. It does not go into the record.
	FreeBytes int64 `json:"free_bytes,omitempty"`
	// IdleLimit is the silence of a client after which the server may close its connection, or 0 for none. It does not go into the record.
	IdleLimit time.Duration `json:"idle_limit,omitempty"`
	// CutsOff is a known defect with which this server disconnects subscribers that are behind, but within its limits.
	CutsOff Defect `json:"cuts_off,omitzero"`
}

// Defect is a known fault of a server. The zero value is none.
type Defect struct {
	Text string `json:"text"` // a clause that follows what has happened
	Hint string `json:"hint"` // how to avoid it, and how to tell it from other causes
}

// DropCounter is an optional interface for a Driver whose server counts the messages that it drops.
type DropCounter interface {
	// Dropped returns how many deliveries the server has dropped since its start. If the server does not tell, the error
	// must wrap ErrUnknown. The benchmark then records the drops as unknown and stops asking.
	Dropped(ctx context.Context, t *Trial, s *Server) (uint64, error)
}

// DropWatcher takes the place of DropCounter for a server that tells its count only now and then. The benchmark waits for the
// next count only if messages are missing.
type DropWatcher interface {
	// WatchDrops follows Inspect. If the server does not tell, the error must wrap ErrUnknown.
	WatchDrops(ctx context.Context, t *Trial, s *Server) (DropWatch, error)
}

// DropWatch listens to a server's count of drops.
type DropWatch interface {
	// Dropped returns at once how many deliveries the server has dropped from the start of the watch until age ago.
	Dropped() (n uint64, age time.Duration)
	Close()
}

// BacklogLimiter is an optional interface for a Driver whose server drops the messages of a subscriber that is too far behind,
// or disconnects it. A saturating load keeps the automatic lead of each stream within the limit.
type BacklogLimiter interface {
	// MaxBacklog returns how many payload bytes can safely wait for one subscriber, or 0 for any amount.
	MaxBacklog(t *Trial) int64
}

// Syncer is an optional interface for a Driver whose server can sync its files by a timer. A trial of a ranking spans several periods.
type Syncer interface {
	// SyncPeriod returns the period of that timer, or 0 if there is none or it is only assumed.
	SyncPeriod(t *Trial) time.Duration
}

// Tuner is an optional interface for a Driver whose Serve departs from the server's defaults in more than its Settings.
type Tuner interface {
	// Tuned returns each departure that can move a figure, as NAME=VALUE. A ranking shows them.
	Tuned() []string
}

// ErrUnknown means that a server works but does not tell, for example because the client lacks a permission.
var ErrUnknown = errors.New("the server does not tell")

// ModuleVersion returns the path and the version of a Go module that this program links, such as
// "github.com/nats-io/nats.go v1.56.0". It returns "" if the program does not know the version.
func ModuleVersion(path string) string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return ""
	}
	return versionAmong(info.Deps, path)
}

func versionAmong(modules []*debug.Module, path string) string {
	for _, module := range modules {
		if module.Path != path {
			continue
		}
		if module.Replace != nil {
			module = module.Replace
		}
		return strings.TrimSpace(module.Path + " " + module.Version)
	}
	return ""
}

// HintError is an error of Prepare or Inspect that the user can correct. The benchmark reports any other error of these
// methods as a failure to connect.
type HintError struct {
	Err  error
	Hint string // what to do, such as "leave --stream out"
}

func (e *HintError) Error() string { return e.Err.Error() }
func (e *HintError) Unwrap() error { return e.Err }
