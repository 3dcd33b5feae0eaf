package runrecord

import "time"

// Episode is a stretch of a run that makes its tail, with latencies far above the run's own or a rate far below.
type Episode struct {
	AtNs       int64        `json:"at_ns"` // its start, since Record.TimeZero
	Time       time.Time    `json:"time"`  // the same by the clock
	DurationNs int64        `json:"duration_ns"`
	Cause      EpisodeCause `json:"cause"`
	Evidence   Evidence     `json:"evidence"`

	Messages int64 `json:"messages"`            // that it has delayed
	MaxNs    int64 `json:"max_ns,omitempty"`    // the highest latency among them
	AboveP99 int64 `json:"above_p99"`           // how many of them lie above the run's p99
	PeriodNs int64 `json:"period_ns,omitempty"` // set if it recurs

	ServerLines []string `json:"server_lines,omitempty"` // what a server that the bench has started printed meanwhile
}

// EpisodeCause tells who has caused an Episode.
type EpisodeCause string

const (
	EpisodeServerStopped EpisodeCause = "server stopped"
	EpisodeServerBusy    EpisodeCause = "server busy"
	EpisodeBench         EpisodeCause = "bench"
	EpisodeMachine       EpisodeCause = "machine"
	EpisodeNetwork       EpisodeCause = "network"
	EpisodeUnknown       EpisodeCause = "unknown"
)

// Evidence holds what was seen during an Episode. What was not looked for is nil.
type Evidence struct {
	ServerCPU      *float64 `json:"server_cpu,omitempty"`       // in CPUs
	UsualServerCPU *float64 `json:"usual_server_cpu,omitempty"` // in the rest of the run

	Inside *Inside `json:"inside,omitempty"`
}

// Explanation returns the cause with its evidence, as "server busy: 1.0 CPU, usually 0.1".
func (e *Episode) Explanation() string { return string(e.Cause) }
