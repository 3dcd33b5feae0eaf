package runrecord

import (
	"strings"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/small/felixenv"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
	"felix/internal/small/secret"
)

// Schema is the format version of the records that this code writes. The comments on the fields of Record, and of the types in
// it, are their descriptions in docs/reference/record.schema.json.
const Schema = "felix.run/1"

// MaxBytes is the size to which large records are trimmed. Only records with a wide fanout may exceed the limit. The trimmed
// data is stored next to the records, in runs/<run_id>/.
const MaxBytes = 32 << 10

// Record holds the results of one trial.
type Record struct {
	Schema     string      `json:"schema"`           // the version of the format: "felix.run/1"
	RunID      string      `json:"run_id"`           // identifies the trial; a UUIDv7
	SessionID  *string     `json:"session_id"`       // the series of trials to which this trial belongs
	StartedAt  time.Time   `json:"started_at"`       // when the trial began
	DurationNs int64       `json:"duration_ns"`      // length of the trial, including the start and the end of the processes
	Phases     *PhaseTimes `json:"phases,omitempty"` // the parts of that length; missing in older records

	// The place of the trial in its session.
	Trial *int    `json:"trial"` // number of the trial within its case, from 1; set by matrix and by latencydemo --trials
	Arm   *string `json:"arm"`   // side of a comparison: the name of a build or a configuration
	Pair  *int    `json:"pair"`  // trials with equal pair numbers are compared across arms
	Order *int    `json:"order"` // chronological position in the session
	// Together is the number of trials that ran concurrently and took turns publishing; null if the trial ran alone.
	Together *int `json:"together"`
	// Slices is set only for a throughput trial that ran together with others.
	Slices *Slices `json:"slices,omitempty"`
	// Backlog is set only for a case with a backlog. The latencies of deliveries then cover only the time before the pause.
	Backlog *Backlog `json:"backlog,omitempty"`
	// Fault is set only once the outage of a case has begun. The latencies then include the time in which messages waited.
	Fault *Fault `json:"fault,omitempty"`
	// Outages is set only if a long run has had any that nobody had planned. Latency and Rates include their time.
	Outages *Outages `json:"outages,omitempty"`
	// Steps is set only for a case whose rate follows a profile.
	Steps *Steps `json:"steps,omitempty"`
	// Crowd is set only for a case with idle connections, a connect rate or churn.
	Crowd *Crowd `json:"crowd,omitempty"`
	// Reply is set only for a case with replies. A delivery is then a whole round trip, in all counts, rates and latencies.
	Reply *Reply `json:"reply,omitempty"`
	// Path is set only with --sub-stream. Latencies and counts are then those of the whole way, and Versions those of its near end.
	Path *Path `json:"path,omitempty"`
	// SubscriptionDelay is set only if the bench has waited for the subscriptions of the load to take effect.
	SubscriptionDelay *SubscriptionDelay `json:"subscription_delay,omitempty"`
	// ServerID is equal in trials that measured one server process, which matrix --keep-server left running between them.
	// Such trials are not independent. It is missing in all other records.
	ServerID string `json:"server_id,omitempty"`
	Kind     string `json:"kind"` // "case", or raw | relay | echo for a trial of a Probe

	// What was asked for.
	Case    Case              `json:"case"`    // the workload
	Command []string          `json:"command"` // the command line of the trial
	Env     map[string]string `json:"env"`     // the FELIX_*, GO* and QUIC_GO_* variables that were set
	Rerun   string            `json:"rerun"`   // shell command that runs the trial again
	// Limits are the values of latencydemo's --limit. Those of matrix are stored with its session.
	Limits []string `json:"limits,omitempty"`

	Build Build `json:"build"` // the measured binary
	// Bench is "head" if the benchmark program of the newer version measured this arm, and null if the arm used its own.
	// With "head", Build describes the broker and BenchBuild the benchmark program.
	Bench      *string `json:"bench"`
	BenchBuild *Build  `json:"bench_build"` // the benchmark program, if Bench is "head"
	Host       Host    `json:"host"`        // the machine, and what else it did during the trial
	// Method numbers the way of measuring. From 1 on, busy loops give way to other threads, and from 2 on, periodic work keeps out of
	// the messages' way. Both shorten the tail of the latencies. From 3 on, Felix's broker chooses its threads. From 4 on, every
	// server does, and has the kernel's timer slack. It is missing in older records, and if the trial left no result.
	Method Method `json:"method,omitempty"`
	// Speed tells how fast the processors of Host were during the measurement. It is missing in older records, and except on Linux.
	Speed *Speed `json:"speed,omitempty"`
	// Versions is set only for a third-party system, and is missing in older records.
	Versions *Versions `json:"versions,omitempty"`
	// Nodes is set only for a server that was running already, and is missing in older records.
	Nodes *Nodes `json:"nodes,omitempty"`
	// Machines is set only if the trial ran on several machines. The first entry is Host.
	Machines []Machine `json:"machines,omitempty"`

	// Whether the results can be trusted.
	Valid       bool     `json:"valid"`       // whether the trial passed every check
	Reasons     []string `json:"reasons"`     // why the trial is not valid
	Warnings    []string `json:"warnings"`    // what may have distorted the results, but leaves the trial valid
	Perturbed   []string `json:"perturbed"`   // instrumentation that distorts the results, such as "race"
	SizeGrade   string   `json:"size_grade"`  // whether a throughput run was long enough: sized | capped | undersized | buffer-absorbed | n/a
	Lossless    Lossless `json:"lossless"`    // whether the settings rule out drops; with "almost", some checkpoint can still drop; "" if the trial left no result
	Promise     *Promise `json:"promise"`     // delivery guarantees; null for a probe and in older records
	Interrupted bool     `json:"interrupted"` // whether the trial was stopped from outside, for example by Ctrl-C
	Error       *string  `json:"error"`       // what has ended the trial early; null if nothing did
	// Findings holds Reasons and Warnings as values. Older records lack it, so read it with AllFindings.
	Findings finding.Findings `json:"findings,omitempty"` // the reasons and warnings as values; missing in older records
	// Cause sums up why the trial is not valid. It is missing in a valid record and in older ones.
	Cause finding.Cause `json:"cause,omitempty"`
	// ServerOutput is the end of what the server printed. It is kept only if the trial has a fault.
	ServerOutput string `json:"server_output,omitempty"`

	// How many messages arrived, and how fast.
	Counts      Counts       `json:"counts"`              // what became of every message
	Anomalies   *Anomalies   `json:"anomalies,omitempty"` // what went wrong with messages, by phase; missing in older records
	Flow        Flow         `json:"flow"`                // how many messages passed each step
	Rates       Rates        `json:"rates"`               // messages and bytes per second
	Latency     Latency      `json:"latency"`             // the distributions of the latencies
	Subscribers []Subscriber `json:"subscribers"`         // counts and latencies of each subscription
	Tenants     []Tenant     `json:"tenants,omitempty"`   // results of each tenant; only for a case with several
	IntervalNs  int64        `json:"interval_ns"`         // length of each interval
	Intervals   []Interval   `json:"intervals"`           // the time series
	// TimeZero is the clock time of t=0, the first measured publish, from which intervals, episodes and samples count. It is
	// missing in older records.
	TimeZero time.Time `json:"time_zero,omitzero"`
	Episodes []Episode `json:"episodes,omitempty"` // the worst slow moments, in chronological order; missing for an even run
	// EpisodeTotals is set if there are Episodes.
	EpisodeTotals *EpisodeTotals `json:"episode_totals,omitempty"`
	Drift         []Drift        `json:"drift,omitempty"` // figures that kept getting worse until the end
	// Growth is missing if the load took less than 25 s, and in older records.
	Growth *Growth `json:"growth,omitempty"`

	ServerLimits *ServerLimits `json:"server_limits,omitempty"` // the limits that the server announced; missing if it announced none
	// Reported is what each node has said about itself. It is missing if the server was not asked, or did not answer.
	Reported []ReportedNode `json:"reported,omitempty"`

	// Bottleneck is set for a throughput trial, for one that fell behind its load, and if one cause takes most of the median latency.
	// It is missing in older records.
	Bottleneck *Bottleneck `json:"bottleneck,omitempty"`
	Activity   *Activity   `json:"activity,omitempty"` // what the threads did; missing in older records, and except on Linux
	Windows    []Window    `json:"windows,omitempty"`  // the limits of our clients; missing in older records

	// Where the time went, and under which conditions.
	Conns       []Conn       `json:"conns"`                 // the ends of the busiest connections, and of the worst of each hop
	Checkpoints []Checkpoint `json:"checkpoints"`           // the bounded queues of Felix
	Wakeups     []Wakeup     `json:"wakeups"`               // how often the loops of Felix woke up
	Stages      []Stage      `json:"stages"`                // where the traced deliveries spent their time
	Traces      *Traces      `json:"traces"`                // the sample on which Stages is based; null without tracing
	WriteTrace  *WriteTrace  `json:"write_trace,omitempty"` // the broker's writes to one subscriber; only with --trace-writes
	Processes   []Process    `json:"processes"`             // CPU time and memory of each process
	OwnDelays   *OwnDelays   `json:"own_delays,omitempty"`  // how late the bench itself was; missing in older records
	// TopFunctions is set only if the trial took a CPU profile of the server.
	TopFunctions *TopFunctions `json:"top_functions,omitempty"`
	// ServerMemory is null with fewer than 100 connections, or unless the whole server is on this machine.
	ServerMemory *ServerMemory `json:"server_memory"`
	// ServerSet is absent unless the server has a container, a CPU quota or a part on this machine, such as a node or an end of a path.
	ServerSet *ServerSet `json:"server_set,omitempty"`
	CostNs    *int64     `json:"cost_ns"` // time that Processes and UDP cover: measurement plus drain
	UDP       *UDP       `json:"udp"`     // the kernel's UDP counters
	Link      *Link      `json:"link"`    // statistics of the emulated network; null without --link
	Config    Config     `json:"config"`  // every effective setting
	Clock     *Clock     `json:"clock"`   // the error of the time stamps
	Probe     *Probe     `json:"probe"`   // set for a trial of a probe, and for one that was paired with a probe

	Trimmed []string `json:"trimmed"` // data left out to keep the record small, and where it is stored
	Files   []File   `json:"files"`   // files stored next to the records, with their digests

	// Uncalibrated is true if the session has a Calibration that does not cover this trial. The field is not stored.
	Uncalibrated bool `json:"-"`
	// ServerName tells servers apart that Build says nothing about. It is the commit that the session has noted for its server, or
	// else the session's label. The field is not stored.
	ServerName string `json:"-"`
}

// Case describes the workload, with all defaults filled in, and the limits of the trial.
type Case struct {
	Key string `json:"key"` // identifies the workload, as the line "case" of the summary does
	workload.Case

	Total         *int64 `json:"total"`               // messages to measure, as requested; null = automatic
	DurationNs    *int64 `json:"duration_ns"`         // length of the measurement, as requested; null = none
	Warmup        *int64 `json:"warmup"`              // messages of the warm-up, as requested; null = automatic
	WarmupNs      int64  `json:"warmup_ns,omitempty"` // length of the warm-up, as requested in place of Warmup
	SendWindow    int64  `json:"send_window"`         // receive window of the broker's connections, in bytes
	MaxDeliveries int64  `json:"max_deliveries"`      // the measurement ends after this many deliveries; 0 = no cap
	IdleTimeoutNs int64  `json:"idle_timeout_ns"`     // the trial ends after this long without a delivery
	Seed          uint64 `json:"seed"`                // the seed of all that is drawn at random
}

// CaseOfPlan returns what is known of a case before it runs: its workload and its length.
func CaseOfPlan(p *workload.PlannedCase) Case {
	return Case{Key: p.Key(), Case: p.Case, Total: optional.NonZero(p.Sizes.Total), DurationNs: optional.NonZero(int64(p.Sizes.Duration))}
}

// WarmupText returns the requested warm-up as --warmup spells it, or "" if it was automatic.
func (c *Case) WarmupText() string { return workload.WarmupText(c.Warmup, time.Duration(c.WarmupNs)) }

// File identifies a file that is stored next to the records.
type File struct {
	Name   string `json:"name"`   // its name in the directory of the run
	Bytes  int64  `json:"bytes"`  // its size
	SHA256 string `json:"sha256"` // SHA-256 of its content
}

// Lossless tells whether the effective settings guarantee that nothing is dropped.
type Lossless string

const (
	LosslessYes    Lossless = "yes"
	LosslessAlmost Lossless = "almost" // some checkpoint can still drop messages
	LosslessNo     Lossless = "no"
)

// Outcome is how a trial ended.
type Outcome string

const (
	Valid       Outcome = "valid"
	Invalid     Outcome = "invalid"     // ended normally but failed a check
	Failed      Outcome = "failed"      // left no result: crashed, killed or timed out
	Interrupted Outcome = "interrupted" // stopped from outside, for example by Ctrl-C
)

// MeasuredEnv returns the environment variables that can affect a measurement, for Record.Env. The entries of environ have
// the form "NAME=value", as in os.Environ.
func MeasuredEnv(environ []string) map[string]string {
	env := map[string]string{}
	for _, kv := range environ {
		if name, _, _ := strings.Cut(kv, "="); isRecordedVariable(name) && !felixenv.OfKubernetes(kv) {
			_, env[name], _ = strings.Cut(secret.Variable(kv), "=")
		}
	}
	return env
}

// isRecordedVariable reports whether the named environment variable belongs in a record.
func isRecordedVariable(name string) bool {
	if secret.IsName(name) {
		return false
	}
	switch name {
	case "QUIC_GO_DISABLE_RECEIVE_BUFFER_WARNING":
		return false // set by latencydemo itself
	case "GOGC", "GOMAXPROCS", "GOMEMLIMIT", "GODEBUG":
		return true
	}
	return strings.HasPrefix(name, "FELIX_") || strings.HasPrefix(name, "QUIC_GO_")
}

// Rerun returns the shell command that runs the benchmark program, latencydemo, with args. It is the value of Record.Rerun.
func Rerun(args []string) string { return phrase.Shell(append([]string{"latencydemo"}, args...)...) }
