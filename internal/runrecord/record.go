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
	"encoding/json"
	"time"

	"felix/internal/workload"
)

// Schema is the format version of the records that this code writes.
const Schema = "felix.run/1"

// MaxBytes is the size to which large records are trimmed. Only records with a wide fanout may exceed the limit. The trimmed
// data is stored next to the records, in runs/<run_id>/.
const MaxBytes = 32 << 10

// Record holds the results of one trial.
type Record struct {
	Schema     string    `json:"schema"`
	RunID      string    `json:"run_id"`     // UUIDv7
	SessionID  *string   `json:"session_id"` // the series of trials to which this trial belongs
	StartedAt  time.Time `json:"started_at"`
	DurationNs int64     `json:"duration_ns"` // includes starting and stopping the processes

	Trial *int    `json:"trial"` // 1-based; set by matrix and by latencydemo --repeat
	Arm   *string `json:"arm"`   // side of a comparison: the name of a build or a configuration
	Pair  *int    `json:"pair"`  // trials with equal pair numbers are compared across arms
	Order *int    `json:"order"` // chronological position in the session
	// Together is the number of trials that ran concurrently and took turns publishing; null if the trial ran alone.
	Together *int   `json:"together"`
	Kind     string `json:"kind"` // "case", or raw | relay | echo for a baseline trial (see Probe)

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
	// Machines is set only if the trial ran on several machines. The first entry is Host.
	Machines []Machine `json:"machines,omitempty"`

	Valid       bool     `json:"valid"`
	Reasons     []string `json:"reasons"` // why the trial is not valid
	Warnings    []string `json:"warnings"`
	Perturbed   []string `json:"perturbed"`  // instrumentation that distorts the results, such as "race"
	SizeGrade   string   `json:"size_grade"` // workload.Grade: whether a throughput run was long enough
	Lossless    Lossless `json:"lossless"`
	Promise     *Promise `json:"promise"` // delivery guarantees; null for a probe and in older records
	Interrupted bool     `json:"interrupted"`
	Error       *string  `json:"error"`

	Counts      Counts       `json:"counts"`
	Flow        Flow         `json:"flow"`
	Rates       Rates        `json:"rates"`
	Latency     Latency      `json:"latency"`
	Subscribers []Subscriber `json:"subscribers"`
	Tenants     []Tenant     `json:"tenants,omitempty"` // only for a case with several tenants
	IntervalNs  int64        `json:"interval_ns"`       // length of each interval
	Intervals   []Interval   `json:"intervals"`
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
	Trimmed     []string     `json:"trimmed"` // data left out to keep the record small, and where it is stored
	Files       []File       `json:"files"`   // files stored next to the records, with their digests

	// Uncalibrated is true if the session has a Calibration that does not cover this trial. The field is not stored.
	Uncalibrated bool `json:"-"`
}

// Case describes the workload, with all defaults filled in, and the limits of the trial.
type Case struct {
	Key string `json:"key"`
	workload.Case
	Total         *int64 `json:"total"`           // as requested; null = automatic
	DurationNs    *int64 `json:"duration_ns"`     // as requested; null = none
	Warmup        *int64 `json:"warmup"`          // as requested; null = automatic
	SendWindow    int64  `json:"send_window"`     // receive window of the broker's connections, in bytes
	MaxDeliveries int64  `json:"max_deliveries"`  // 0 = no limit
	IdleTimeoutNs int64  `json:"idle_timeout_ns"` // the trial ends after this long without a delivery
	Seed          uint64 `json:"seed"`
}

// Build identifies the measured binary.
type Build struct {
	Commit       *string `json:"commit"`
	Dirty        *bool   `json:"dirty"`
	TreeDigest   *string `json:"tree_digest"`
	BenchDigest  *string `json:"bench_digest"`
	BinarySHA256 *string `json:"binary_sha256"`
	// CodeSHA256 is the SHA-256 of the binary built without its commit and digests, so identical code gives identical
	// hashes. Only matrix ab sets the field, for the arms that it builds itself.
	CodeSHA256 *string `json:"code_sha256,omitempty"`
	Source     string  `json:"source"` // origin of Commit: ldflags | stamp | git | none
	Go         string  `json:"go"`
	QuicGo     *string `json:"quic_go"`
	Race       bool    `json:"race"`
	Optimized  bool    `json:"optimized"`
	PGO        bool    `json:"pgo"` // optimised with a CPU profile; false in older records, which lack the field
	Coverage   bool    `json:"coverage"`
}

// Host describes the machine. Fingerprint identifies the machine by the facts that do not change between trials.
type Host struct {
	Fingerprint string          `json:"fingerprint"`
	Facts       json.RawMessage `json:"facts"`
	Noise       *Noise          `json:"noise"`
	Interface   *Interface      `json:"interface"` // carried the clients' datagrams; null if unknown
	AwakeBy     *string         `json:"awake_by"`  // what kept idle CPUs from halting: kernel | busy loops | null
	WakeNs      *int64          `json:"wake_ns"`   // median cross-CPU thread wake-up time, measured before the trial
}

// Interface is a network interface.
type Interface struct {
	Name     string `json:"name"`
	MTUBytes int    `json:"mtu_bytes"`
}

// Machine describes one machine of a trial that ran on several machines.
type Machine struct {
	Name      string   `json:"name"`
	Ranks     []int    `json:"ranks"` // numbers of its processes, unique across machines
	Processes []string `json:"processes"`
	Host
	UDP *UDP `json:"udp"`
	// ClockAheadNs is the offset of this machine's clock from the first machine's clock. All times in the record are already
	// corrected for the offset.
	ClockAheadNs int64 `json:"clock_ahead_ns"`
	// ClockErrorNs bounds the error that remains after the correction; null if unknown.
	ClockErrorNs *int64 `json:"clock_error_ns"`
}

// Noise is the load from unrelated processes during the trial, as fractions of the whole machine.
type Noise struct {
	Grade     string   `json:"grade"` // quiet | noisy | contaminated
	OthersCPU *float64 `json:"others_cpu"`
	Steal     *float64 `json:"steal"`
	Load      *float64 `json:"load"` // one-minute load average at the end of the trial
}

// Lossless tells whether the effective settings guarantee that nothing is dropped.
type Lossless string

// LosslessAlmost means that some checkpoint can still drop messages.
const (
	LosslessYes    Lossless = "yes"
	LosslessAlmost Lossless = "almost"
	LosslessNo     Lossless = "no"
)

// Counts accounts for every message. Published, Refused and Failed count messages. All other fields count deliveries, where
// a delivery is one message to one subscriber.
type Counts struct {
	Published        int64            `json:"published"`
	Refused          map[string]int64 `json:"refused"` // negative acks, by cause
	Failed           map[string]int64 `json:"failed"`  // send errors, by cause
	Expected         int64            `json:"expected"`
	Delivered        int64            `json:"delivered"` // without duplicates
	Dropped          Dropped          `json:"dropped"`
	DiscardedOnClose *int64           `json:"discarded_on_close"` // still queued when a subscription ended
	Lost             int64            `json:"lost"`
	Unaccounted      int64            `json:"unaccounted"` // Lost minus Dropped and DiscardedOnClose; can be negative
	Duplicate        int64            `json:"duplicate"`
	Reordered        int64            `json:"reordered"`
	Foreign          int64            `json:"foreign"` // belonged to another trial or stream
	Corrupt          int64            `json:"corrupt"`
	LateWarmup       int64            `json:"late_warmup"` // warm-up messages that arrived after the warm-up

	// ExpectedUnknown is set if the trial was cut short, so that the number of published messages is unknown. Expected, Lost
	// and Unaccounted are then null in the JSON, and the per-subscriber values are lower bounds.
	ExpectedUnknown bool `json:"-"`
}

// Dropped counts the deliveries dropped at each Checkpoint. A count is null if it could not be read, or if the measured
// broker has no such counter.
type Dropped struct {
	Ingress    *int64 `json:"ingress"`    // checkpoints 3 and 4
	Subscriber *int64 `json:"subscriber"` // checkpoint 5
	Writer     *int64 `json:"writer"`     // checkpoint 6
	Client     *int64 `json:"client"`     // checkpoint 7
}

// Flow counts the messages at each step from publisher to application. A difference between two steps shows where messages
// were lost.
type Flow struct {
	Offered   int64  `json:"offered"`   // passed to the client
	Written   *int64 `json:"written"`   // written to QUIC by the client
	Received  *int64 `json:"received"`  // received by the broker
	Accepted  *int64 `json:"accepted"`  // accepted by the broker's ingress
	Published *int64 `json:"published"` // passed on to the subscriptions
	Queued    *int64 `json:"queued"`    // deliveries put into the subscriber queues
	Sent      *int64 `json:"sent"`      // deliveries written to the event streams
	Delivered int64  `json:"delivered"` // deliveries that reached the application
}

// Rates are averages from the first measured publish to the last measured delivery. They are null if nothing was
// delivered. Bytes count only payload.
type Rates struct {
	WindowNs              int64    `json:"window_ns"`
	PublishedMsgsPerSec   *float64 `json:"published_msgs_per_sec"`
	PublishedBytesPerSec  *float64 `json:"published_bytes_per_sec"`
	DeliveredMsgsPerSec   *float64 `json:"delivered_msgs_per_sec"`
	DeliveredBytesPerSec  *float64 `json:"delivered_bytes_per_sec"`
	SteadyBytesPerSec     *float64 `json:"steady_bytes_per_sec"`            // delivered while the backlog no longer grew
	LastHalfBytesPerSec   *float64 `json:"last_half_bytes_per_sec"`         // delivered in the second half of the window
	OfferedMsgsPerSec     *float64 `json:"offered_msgs_per_sec"`            // target rate of an open loop without a ramp
	CapacityMsgsPerSec    *float64 `json:"capacity_msgs_per_sec,omitempty"` // highest rate sustained during a ramp
	DrainShare            *float64 `json:"drain_share"`                     // share of the window after the last publish
	PeakBacklogBytes      int64    `json:"peak_backlog_bytes"`              // largest backlog of the slowest subscriber
	RunBytes              int64    `json:"run_bytes"`                       // published during the measurement
	SendWindowBytes       int64    `json:"send_window_bytes"`               // receive window of a broker connection
	AbsorptionBytes       *int64   `json:"absorption_bytes"`                // total capacity of the buffers on the path
	DelayBoundNs          *int64   `json:"delay_bound_ns,omitempty"`        // time to read AbsorptionBytes at the --slow rate
	DeliveredGoodputShare *float64 `json:"delivered_share"`                 // delivered / expected
	// WireBytesSent is the UDP payload sent by both ends of all connections after the warm-up. A message that takes two hops
	// counts twice.
	WireBytesSent   *int64   `json:"wire_bytes_sent"`
	WireBytesPerSec *float64 `json:"wire_bytes_per_sec"`
}

// Latency holds the latency distributions over all messages. Kind tells how to interpret them. Each message has three times:
// intended (when the schedule says to publish), sent (when the benchmark hands the message to the client) and received.
type Latency struct {
	Kind         workload.LatencyKind `json:"kind"`
	Inflight     int                  `json:"inflight"`
	EndToEnd     *Distribution        `json:"end_to_end"`    // received - intended
	Network      *Distribution        `json:"network"`       // received - sent
	PublishDelay *Distribution        `json:"publish_delay"` // sent - intended
	AckRTT       *Distribution        `json:"ack_rtt"`       // publish to ack
	// OneWay is received - intended across two machines. It includes the offset between two clocks, so it is reported in
	// place of EndToEnd and Network. It is omitted if the offset is not known precisely enough.
	OneWay *Distribution `json:"one_way,omitempty"`
}

// Subscriber accounts for the deliveries to one subscription.
type Subscriber struct {
	ID          string    `json:"id"`
	Stream      int       `json:"stream"`
	Expected    int64     `json:"expected"`
	Delivered   int64     `json:"delivered"`
	Lost        int64     `json:"lost"`
	Duplicate   int64     `json:"duplicate"`
	Dropped     Dropped   `json:"dropped"`
	Unaccounted int64     `json:"unaccounted"`
	Missing     []Missing `json:"missing"`
	P50Ns       *int64    `json:"p50_ns"`
	P99Ns       *int64    `json:"p99_ns"`
}

// Missing is a range of messages that one subscriber never received. FirstSeq and LastSeq are inclusive.
type Missing struct {
	Publisher int    `json:"publisher"`
	Stream    int    `json:"stream"`
	FirstSeq  uint64 `json:"first_seq"`
	LastSeq   uint64 `json:"last_seq"`
}

// Interval is one time slice of the measurement.
type Interval struct {
	AtNs           int64  `json:"at_ns"` // since the end of the warm-up
	Published      int64  `json:"published"`
	Delivered      int64  `json:"delivered"`
	DeliveredBytes int64  `json:"delivered_bytes"`
	PublishedBytes int64  `json:"published_bytes,omitempty"`
	P50Ns          *int64 `json:"p50_ns"`
	P99Ns          *int64 `json:"p99_ns"`
}

// Checkpoint holds the statistics of one bounded place on a message's path, where messages can wait or be dropped.
// Checkpoints 1 and 2 are in the publishing client, 3 to 6 in the broker, and 7 in the subscribing client. The statistics
// cover the measurement.
type Checkpoint struct {
	Number    int    `json:"number"`
	Name      string `json:"name"`
	Bound     string `json:"bound"`
	Policy    string `json:"policy"`
	HighWater *int64 `json:"high_water"` // maximum length of any of its queues since the process started
	BlockedNs *int64 `json:"blocked_ns"`
	Dropped   *int64 `json:"dropped"` // messages at checkpoints 1 to 4, deliveries from 5 on
	// The limits of each queue. Null means that there is no such limit.
	BoundItems     *int64 `json:"bound_items,omitempty"`
	BoundBytes     *int64 `json:"bound_bytes,omitempty"`
	HighWaterBytes *int64 `json:"high_water_bytes,omitempty"`
	// At checkpoint 3 each connection has its own limit, which may be reached first.
	ConnBoundBytes     *int64 `json:"conn_bound_bytes,omitempty"`
	ConnHighWaterBytes *int64 `json:"conn_high_water_bytes,omitempty"` // maximum over all connections

	Rejected *int64 `json:"rejected,omitempty"` // messages that the broker refused as `overloaded`
}

// Tenant holds the results of one of several tenants that share the broker during the measurement. Expected, Delivered,
// Lost, Dropped and Unaccounted count deliveries.
type Tenant struct {
	Name                 string   `json:"name"`
	RateMsgsPerSec       float64  `json:"rate_msgs_per_sec"` // target rate
	Offered              int64    `json:"offered"`
	Published            int64    `json:"published"`
	Expected             int64    `json:"expected"`
	Delivered            int64    `json:"delivered"`
	Lost                 int64    `json:"lost"`
	Dropped              Dropped  `json:"dropped"`
	Unaccounted          int64    `json:"unaccounted"`
	PublishedMsgsPerSec  *float64 `json:"published_msgs_per_sec"`
	DeliveredMsgsPerSec  *float64 `json:"delivered_msgs_per_sec"`
	DeliveredBytesPerSec *float64 `json:"delivered_bytes_per_sec"`
	P50Ns                *int64   `json:"p50_ns"`
	P99Ns                *int64   `json:"p99_ns"`
}

// Wakeup counts how often a loop woke up, and how much work it found.
type Wakeup struct {
	Place          string    `json:"place"`
	Count          int64     `json:"count"`
	ItemsPerWakeup *float64  `json:"items_per_wakeup"` // mean
	BytesPerWakeup *float64  `json:"bytes_per_wakeup"` // mean
	ItemsHist      Histogram `json:"items_hist"`
	BytesHist      Histogram `json:"bytes_hist"`
}

// Histogram counts wake-ups by the amount of work found. Each element is {lower bound of a bucket, number of wake-ups}. The
// buckets are 0, 1, 2 to 3, 4 to 7 and so on. Empty buckets are omitted. Older records have null.
type Histogram [][2]int64

// Of returns the number of wake-ups in the bucket that starts at lowerBound.
func (h Histogram) Of(lowerBound int64) int64 {
	for _, bucket := range h {
		if bucket[0] == lowerBound {
			return bucket[1]
		}
	}
	return 0
}

// Stage is one section of a message's path from intended to received, over the traced deliveries. Each stage begins
// where the previous one ends, so the means of all stages add up to the mean EndToEnd.
type Stage struct {
	Name   string `json:"name"`
	N      int64  `json:"n"` // deliveries
	MeanNs *int64 `json:"mean_ns"`
	P50Ns  *int64 `json:"p50_ns"`
	P99Ns  *int64 `json:"p99_ns"`
}

// Traces tells how well the traced deliveries represent all deliveries.
type Traces struct {
	Every          int64  `json:"every"`      // one message in Every was traced, per publisher and stream
	Messages       int64  `json:"messages"`   // traced messages
	Deliveries     int64  `json:"deliveries"` // deliveries of the traced messages
	Whole          int64  `json:"whole"`      // deliveries traced through every stage
	MeanEndToEndNs *int64 `json:"mean_end_to_end_ns"`
	MeanSumNs      *int64 `json:"mean_sum_ns"` // mean of the summed stages
	P50EndToEndNs  *int64 `json:"p50_end_to_end_ns"`
	Reconciled     bool   `json:"reconciled"` // whether the sums and the median agree with EndToEnd
}

// Process holds the resource usage of one process during the measurement and the drain.
type Process struct {
	Name string `json:"name"`
	// For a broker that was already running, only the values from its admin page or from the kernel are known.
	Pid        *int `json:"pid"`
	GOMAXPROCS *int `json:"gomaxprocs"`
	// CPUs are the processors on which the process may run, as "0-1". Null if the system does not tell.
	CPUs *string `json:"cpus"`
	// TimerSlackNs is how late the kernel may wake the threads. Null if the system has no such setting, and in older
	// records.
	TimerSlackNs        *int64 `json:"timer_slack_ns"`
	UserNs              *int64 `json:"user_ns"`
	SystemNs            *int64 `json:"system_ns"`
	VoluntarySwitches   *int64 `json:"voluntary_switches"`
	InvoluntarySwitches *int64 `json:"involuntary_switches"`
	MaxRSSBytes         *int64 `json:"max_rss_bytes"` // peak over the life of the process
	GCCycles            *int64 `json:"gc_cycles"`
	GCPauseNs           *int64 `json:"gc_pause_ns"`
	Allocs              *int64 `json:"allocs"`
	AllocBytes          *int64 `json:"alloc_bytes"`
	SchedLatencyP99Ns   *int64 `json:"sched_latency_p99_ns"`
	MutexWaitNs         *int64 `json:"mutex_wait_ns"`
	// Gaps lists the ten longest pauses of the whole process that lasted at least 50 ms. Null in older records.
	Gaps []Gap `json:"gaps"`
}

// Gap is a period in which a whole process did not run: the process was stopped by a signal, frozen or starved by the
// hypervisor, or the machine was suspended.
type Gap struct {
	AtNs      int64 `json:"at_ns"` // since the end of the warm-up
	Ns        int64 `json:"ns"`
	Continued bool  `json:"continued"` // whether SIGCONT ended the pause
}

// UDP holds the kernel's machine-wide UDP counters for the measurement and the drain.
type UDP struct {
	InDatagrams  int64 `json:"in_datagrams"`
	OutDatagrams int64 `json:"out_datagrams"`
	InErrors     int64 `json:"in_errors"`
	RcvbufErrors int64 `json:"rcvbuf_errors"`
	SndbufErrors int64 `json:"sndbuf_errors"`
	// SendCalls is the number of successful send calls of all connections on this machine, and so a lower bound for
	// OutDatagrams. The kernel counts a call as one datagram, however many packets the call carries.
	SendCalls *int64 `json:"send_calls"`
}

// Config holds every effective setting and its origin.
type Config struct {
	Broker    map[string]Setting `json:"broker"`
	Client    map[string]Setting `json:"client"`
	Transport map[string]Setting `json:"transport"`
	System    map[string]Setting `json:"system,omitempty"` // replaces the three maps above for a third-party system
	Sockets   []Socket           `json:"sockets"`          // buffer sizes that the kernel granted
}

// Setting is the effective value of one setting.
type Setting struct {
	Value any    `json:"value"`
	From  string `json:"from"` // where it was set, such as a flag, or "default"
}

// Socket describes the sockets of one role (broker, publisher or subscriber) as the kernel configured them. Values that
// cannot be read are -1 or null.
type Socket struct {
	Process         string `json:"process"`
	Role            string `json:"role"`
	SendBufferBytes *int   `json:"send_buffer_bytes"`
	RecvBufferBytes *int   `json:"recv_buffer_bytes"`
	GSO             *bool  `json:"gso"`    // one system call can send several packets
	GRO             *bool  `json:"gro"`    // one system call can read several packets
	Shared          bool   `json:"shared"` // the socket may carry several connections
	// The receive gate leaves packets in the kernel while a connection has more than RecvGateBytes unread; 0 = no gate.
	RecvGateBytes int64 `json:"recv_gate_bytes"`
	// How often and how long the gate of the role's first socket held packets back after the warm-up.
	GateWaits  int64 `json:"gate_waits"`
	GateWaitNs int64 `json:"gate_wait_ns"`
}

// Clock bounds the error of the time stamps.
type Clock struct {
	Source      string `json:"source"`
	BaseErrorNs int64  `json:"base_error_ns"` // at the start of the process, for the worst process
	DriftNs     int64  `json:"drift_ns"`      // added since the start, for the worst process
}

// Probe describes a baseline trial, in which a minimal program replaces the broker to show what the transport can carry. In
// the record of an ordinary case, Probe describes the comparison with such a baseline.
type Probe struct {
	// Set in the record of a probe.
	Name        string            `json:"name,omitempty"`        // raw | relay | echo | echo-relay
	Transport   string            `json:"transport,omitempty"`   // quic | tls | tcp; also set in the record of a case
	Hops        int               `json:"hops,omitempty"`        // connections that each message passes
	RTT         bool              `json:"rtt,omitempty"`         // end_to_end is the round trip of an echo
	Unavailable map[string]string `json:"unavailable,omitempty"` // field name -> why the value is unknown

	// Set in the record of a case. Ratio is the case's main figure divided by the probe's, for this pair of trials. The main
	// figure is payload bytes/s, p50, or wire bytes/s if the probe has one hop. Ratio is null if the pair was dropped.
	Against string   `json:"against,omitempty"`
	Ratio   *float64 `json:"ratio"`
	Paired  *Paired  `json:"paired,omitempty"` // results over all pairs; only in the case's record of the last pair
}

// Paired summarises all pairs of trials of a case and a probe.
type Paired struct {
	Pairs          int            `json:"pairs"` // pairs in which both trials were valid
	DroppedByCase  int            `json:"dropped_by_case"`
	DroppedByProbe int            `json:"dropped_by_probe"` // pairs in which only the probe was invalid
	Metrics        []PairedMetric `json:"metrics"`
}

// PairedMetric compares one figure of the case and the probe over all pairs. Ratio is the Hodges-Lehmann estimate of case /
// probe. Low and High are the exact Wilcoxon confidence interval.
type PairedMetric struct {
	Name        string   `json:"name"`
	Unit        string   `json:"unit"`
	N           int      `json:"n"` // pairs with this figure
	Ratio       *float64 `json:"ratio"`
	Low         *float64 `json:"low"`
	High        *float64 `json:"high"`
	Coverage    *float64 `json:"coverage"` // confidence level; below 0.95 only if N is too small
	Case        *float64 `json:"case"`     // median of the case
	Probe       *float64 `json:"probe"`
	CaseSpread  *float64 `json:"case_spread"` // p90 / p10 of the case's trials
	ProbeSpread *float64 `json:"probe_spread"`
}

// File identifies a file that is stored next to the records.
type File struct {
	Name   string `json:"name"`
	Bytes  int64  `json:"bytes"`
	SHA256 string `json:"sha256"`
}
