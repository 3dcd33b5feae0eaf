// Package runrecord defines the file formats in which benchmark results are stored. Each trial (one run that publishes
// messages through a broker and measures their delivery) produces one Record, stored as one line of JSON.
//
// The JSON names are stable, so scripts may rely on them: fields are added, but never renamed. An unknown value is null,
// never 0.
//
// A trial has three phases: the warm-up, the measurement, and the drain, in which publishing has stopped and the messages
// still in flight arrive.
package runrecord

import (
	"time"

	"felix/internal/workload"
)

// Schema is the format version of the records that this code writes.
const Schema = "felix.run/1"

// MaxBytes is the size to which large records are trimmed. Only records with a wide fanout may exceed the limit. The trimmed
// data is stored next to the records, in runs/<run_id>/.
const MaxBytes = 32 << 10

// Record holds the results of one trial. Append stores a record, and Read reads records back.
type Record struct {
	Schema     string    `json:"schema"`
	RunID      string    `json:"run_id"`     // UUIDv7
	SessionID  *string   `json:"session_id"` // the series of trials to which this trial belongs
	StartedAt  time.Time `json:"started_at"`
	DurationNs int64     `json:"duration_ns"` // includes starting and stopping the processes

	// The place of the trial in its session.
	Trial *int    `json:"trial"` // 1-based; set by matrix and by latencydemo --repeat
	Arm   *string `json:"arm"`   // side of a comparison: the name of a build or a configuration
	Pair  *int    `json:"pair"`  // trials with equal pair numbers are compared across arms
	Order *int    `json:"order"` // chronological position in the session
	// Together is the number of trials that ran concurrently and took turns publishing; null if the trial ran alone.
	Together *int   `json:"together"`
	Kind     string `json:"kind"` // "case", or raw | relay | echo for a baseline trial (see Probe)

	// What was asked for.
	Case    Case              `json:"case"`
	Command []string          `json:"command"`
	Env     map[string]string `json:"env"`   // the FELIX_*, GO* and QUIC_GO_* variables that were set
	Rerun   string            `json:"rerun"` // shell command that runs the trial again

	Build Build `json:"build"`
	// Bench is "head" if the benchmark program of the newer version measured this arm, and null if the arm used its own.
	// With "head", Build describes the broker and BenchBuild the benchmark program.
	Bench      *string `json:"bench"`
	BenchBuild *Build  `json:"bench_build"`
	Host       Host    `json:"host"`
	// Versions is set only for a third-party system, and is missing in older records.
	Versions *Versions `json:"versions,omitempty"`
	// Machines is set only if the trial ran on several machines. The first entry is Host.
	Machines []Machine `json:"machines,omitempty"`

	// Whether the results can be trusted.
	Valid       bool     `json:"valid"`
	Reasons     []string `json:"reasons"` // why the trial is not valid
	Warnings    []string `json:"warnings"`
	Perturbed   []string `json:"perturbed"`  // instrumentation that distorts the results, such as "race"
	SizeGrade   string   `json:"size_grade"` // workload.Grade: whether a throughput run was long enough
	Lossless    Lossless `json:"lossless"`
	Promise     *Promise `json:"promise"` // delivery guarantees; null for a probe and in older records
	Interrupted bool     `json:"interrupted"`
	Error       *string  `json:"error"`

	// How many messages arrived, and how fast.
	Counts      Counts       `json:"counts"`
	Flow        Flow         `json:"flow"`
	Rates       Rates        `json:"rates"`
	Latency     Latency      `json:"latency"`
	Subscribers []Subscriber `json:"subscribers"`
	Tenants     []Tenant     `json:"tenants,omitempty"` // only for a case with several tenants
	IntervalNs  int64        `json:"interval_ns"`       // length of each interval
	Intervals   []Interval   `json:"intervals"`

	// Where the time went, and under which conditions.
	Conns       []Conn       `json:"conns"`
	Checkpoints []Checkpoint `json:"checkpoints"`
	Wakeups     []Wakeup     `json:"wakeups"`
	Stages      []Stage      `json:"stages"`
	Traces      *Traces      `json:"traces"` // the sample on which Stages is based; null without tracing
	Processes   []Process    `json:"processes"`
	CostNs      *int64       `json:"cost_ns"` // time that Processes and UDP cover: measurement plus drain
	UDP         *UDP         `json:"udp"`
	Link        *Link        `json:"link"` // statistics of the emulated network; null without --link
	Config      Config       `json:"config"`
	Clock       *Clock       `json:"clock"`
	Probe       *Probe       `json:"probe"`

	Trimmed []string `json:"trimmed"` // data left out to keep the record small, and where it is stored
	Files   []File   `json:"files"`   // files stored next to the records, with their digests

	// Uncalibrated is true if the session has a Calibration that does not cover this trial. The field is not stored.
	Uncalibrated bool `json:"-"`
}

// Case describes the workload, with all defaults filled in, and the limits of the trial.
type Case struct {
	Key string `json:"key"` // workload.Case.Key, which identifies the workload
	workload.Case

	Total         *int64 `json:"total"`           // messages to measure, as requested; null = automatic
	DurationNs    *int64 `json:"duration_ns"`     // as requested; null = none
	Warmup        *int64 `json:"warmup"`          // as requested; null = automatic
	SendWindow    int64  `json:"send_window"`     // receive window of the broker's connections, in bytes
	MaxDeliveries int64  `json:"max_deliveries"`  // 0 = no limit
	IdleTimeoutNs int64  `json:"idle_timeout_ns"` // the trial ends after this long without a delivery
	Seed          uint64 `json:"seed"`
}

// Lossless tells whether the effective settings guarantee that nothing is dropped.
type Lossless string

const (
	LosslessYes    Lossless = "yes"
	LosslessAlmost Lossless = "almost" // some checkpoint can still drop messages
	LosslessNo     Lossless = "no"
)
