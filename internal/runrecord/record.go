// Package runrecord defines the lasting format of the bench: one JSON object per line for each trial. In a trial, the bench
// publishes messages through a broker and measures what becomes of them.
//
// Scripts may rely on the names: fields are added, but never renamed. An unknown value is null, never 0.
//
// In comments, "the mark" is the moment at which the warm-up ends and measuring begins. "The drain" follows the last
// publish: messages that are still on their way arrive.
package runrecord

import (
	"encoding/json"
	"time"

	"felix/internal/workload"
)

// Schema is the format version of the records that this code writes.
const Schema = "felix.run/1"

// MaxBytes is the size, in bytes, to which large records are trimmed. Only records with a wide fanout may exceed it. The
// data left out is stored beside the records, in runs/<run_id>/.
const MaxBytes = 32 << 10

// Record holds the results of one trial.
type Record struct {
	Schema     string    `json:"schema"`
	RunID      string    `json:"run_id"`     // UUIDv7
	SessionID  *string   `json:"session_id"` // session to which the trial belongs
	StartedAt  time.Time `json:"started_at"`
	DurationNs int64     `json:"duration_ns"` // of the whole trial, with starting and stopping the processes

	Trial *int    `json:"trial"` // from 1; set by matrix, and by latencydemo --repeat
	Arm   *string `json:"arm"`   // name of the build or the settings, in a session that compares several
	Pair  *int    `json:"pair"`  // trials of the arms with the same number are compared with each other
	Order *int    `json:"order"` // place among the session's trials, by time
	// Together is how many trials ran at the same time and published in turns; null = the trial ran alone.
	Together *int   `json:"together"`
	Kind     string `json:"kind"` // case, or raw | relay | echo for a probe

	Case    Case              `json:"case"`
	Command []string          `json:"command"`
	Env     map[string]string `json:"env"`   // the FELIX_*, GO* and QUIC_GO_* variables that were set
	Rerun   string            `json:"rerun"` // shell command that runs the trial again

	Build Build `json:"build"`
	// Bench is "head" if the bench of the newer version measured this arm, and null if the arm has its own bench. With
	// "head", Build describes the broker and BenchBuild the bench.
	Bench      *string `json:"bench"`
	BenchBuild *Build  `json:"bench_build"`
	Host       Host    `json:"host"`
	// Machines has all machines of a trial that ran on several. The first one is Host.
	Machines []Machine `json:"machines,omitempty"`

	Valid       bool     `json:"valid"`
	Reasons     []string `json:"reasons"` // why the trial is not valid
	Warnings    []string `json:"warnings"`
	Perturbed   []string `json:"perturbed"`  // instruments that disturbed the trial
	SizeGrade   string   `json:"size_grade"` // workload.Grade: whether a throughput run was long enough
	Lossless    Lossless `json:"lossless"`
	Promise     *Promise `json:"promise"` // null for a probe, and in older records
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
	Traces      *Traces      `json:"traces"` // how the traces behind the stages were taken; null without tracing
	Processes   []Process    `json:"processes"`
	CostNs      *int64       `json:"cost_ns"` // from the mark to the end of the drain: the time that processes and udp cover
	UDP         *UDP         `json:"udp"`
	Link        *Link        `json:"link"` // what the network of --link did; null without one
	Config      Config       `json:"config"`
	Clock       *Clock       `json:"clock"`
	Probe       *Probe       `json:"probe"`
	Trimmed     []string     `json:"trimmed"` // data left out to keep the record small, and where it is stored
	Files       []File       `json:"files"`   // files beside the records, with their digests

	// Uncalibrated is not stored. It means that the session has a calibration, and it does not cover the trial.
	Uncalibrated bool `json:"-"`
}

// Case is the workload with all defaults filled in, its key, and the limits of this run.
type Case struct {
	Key string `json:"key"`
	workload.Case
	Total         *int64 `json:"total"`           // as requested; null = automatic
	DurationNs    *int64 `json:"duration_ns"`     // as requested; null = none
	Warmup        *int64 `json:"warmup"`          // as requested; null = automatic
	SendWindow    int64  `json:"send_window"`     // receive window of the broker's connections, in bytes
	MaxDeliveries int64  `json:"max_deliveries"`  // 0 = no limit
	IdleTimeoutNs int64  `json:"idle_timeout_ns"` // the run ends after this time without a delivery
	Seed          uint64 `json:"seed"`
}

// Build identifies the measured binary.
type Build struct {
	Commit       *string `json:"commit"`
	Dirty        *bool   `json:"dirty"`
	TreeDigest   *string `json:"tree_digest"`
	BenchDigest  *string `json:"bench_digest"`
	BinarySHA256 *string `json:"binary_sha256"`
	// CodeSHA256 is the SHA-256 of the binary without its commit and digests, so it is equal for equal code. Only matrix ab
	// knows it, for the arms that it has built.
	CodeSHA256 *string `json:"code_sha256,omitempty"`
	Source     string  `json:"source"` // where the commit is known from: ldflags | stamp | git | none
	Go         string  `json:"go"`
	QuicGo     *string `json:"quic_go"`
	Race       bool    `json:"race"`
	Optimized  bool    `json:"optimized"`
	PGO        bool    `json:"pgo"` // optimised with a CPU profile; false in older records, which lack the field
	Coverage   bool    `json:"coverage"`
}

// Host describes the machine. Fingerprint identifies its stable facts. Noise shows what else ran during the trial.
type Host struct {
	Fingerprint string          `json:"fingerprint"`
	Facts       json.RawMessage `json:"facts"`
	Noise       *Noise          `json:"noise"`
	Interface   *Interface      `json:"interface"` // carried the datagrams of the clients; null if unknown
	AwakeBy     *string         `json:"awake_by"`  // what kept processors from halting: kernel | busy loops | null = nothing
	WakeNs      *int64          `json:"wake_ns"`   // median time in which a thread wakes one on another processor, before the run
}

// Interface is a network interface.
type Interface struct {
	Name     string `json:"name"`
	MTUBytes int    `json:"mtu_bytes"`
}

// Machine is one of several machines of a trial.
type Machine struct {
	Name      string   `json:"name"`
	Ranks     []int    `json:"ranks"` // numbers of its processes, over all machines
	Processes []string `json:"processes"`
	Host
	UDP *UDP `json:"udp"`
	// ClockAheadNs is the clock of this machine minus that of the first. All times in the record are corrected by it.
	// ClockErrorNs is how much they can be wrong all the same. It is null if nobody knows.
	ClockAheadNs int64  `json:"clock_ahead_ns"`
	ClockErrorNs *int64 `json:"clock_error_ns"`
}

// Noise is the load of other processes during the run, as shares of the whole machine.
type Noise struct {
	Grade     string   `json:"grade"` // quiet | noisy | contaminated
	OthersCPU *float64 `json:"others_cpu"`
	Steal     *float64 `json:"steal"`
	Load      *float64 `json:"load"` // load average of the last minute, at the end of the run
}

// Lossless tells whether the effective settings guarantee that nothing is dropped.
type Lossless string

// LosslessAlmost means that some checkpoint can still drop messages.
const (
	LosslessYes    Lossless = "yes"
	LosslessAlmost Lossless = "almost"
	LosslessNo     Lossless = "no"
)

// Counts shows what became of the messages. Published, refused and failed count messages. All others count deliveries:
// one message to one subscriber.
type Counts struct {
	Published        int64            `json:"published"`
	Refused          map[string]int64 `json:"refused"` // negative acks, by cause
	Failed           map[string]int64 `json:"failed"`  // send errors, by cause
	Expected         int64            `json:"expected"`
	Delivered        int64            `json:"delivered"` // without duplicates
	Dropped          Dropped          `json:"dropped"`
	DiscardedOnClose *int64           `json:"discarded_on_close"` // still queued when a subscription ended
	Lost             int64            `json:"lost"`
	Unaccounted      int64            `json:"unaccounted"` // lost, but not dropped; negative if there were more drops than losses
	Duplicate        int64            `json:"duplicate"`
	Reordered        int64            `json:"reordered"`
	Foreign          int64            `json:"foreign"` // of another run or stream
	Corrupt          int64            `json:"corrupt"`
	LateWarmup       int64            `json:"late_warmup"` // of the warm-up, but arrived after the mark

	// ExpectedUnknown is set if the run was cut short, so that nobody knows how much was published. Then expected, lost
	// and unaccounted are null in the JSON, and those of each subscriber are lower bounds.
	ExpectedUnknown bool `json:"-"`
}

// Dropped counts the deliveries that each checkpoint dropped, by the numbers of Checkpoint. A count is null if it could not
// be read, or if the measured broker does not have it.
type Dropped struct {
	Ingress    *int64 `json:"ingress"`    // 3 and 4
	Subscriber *int64 `json:"subscriber"` // 5
	Writer     *int64 `json:"writer"`     // 6
	Client     *int64 `json:"client"`     // 7
}

// Flow counts the messages at every station from publisher to application. The losses show as differences between
// stations.
type Flow struct {
	Offered   int64  `json:"offered"`   // passed to the client
	Written   *int64 `json:"written"`   // by the client, to QUIC
	Received  *int64 `json:"received"`  // by the broker
	Accepted  *int64 `json:"accepted"`  // by the broker's ingress
	Published *int64 `json:"published"` // passed on to the subscriptions
	Queued    *int64 `json:"queued"`    // into the subscriber queues, in deliveries
	Sent      *int64 `json:"sent"`      // to the event streams, in deliveries
	Delivered int64  `json:"delivered"` // to the application, in deliveries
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
	CapacityMsgsPerSec    *float64 `json:"capacity_msgs_per_sec,omitempty"` // highest rate that the system followed during a ramp
	DrainShare            *float64 `json:"drain_share"`                     // share of the window after the last publish
	PeakBacklogBytes      int64    `json:"peak_backlog_bytes"`              // most published minus delivered, slowest subscriber
	RunBytes              int64    `json:"run_bytes"`                       // published in the measure phase
	SendWindowBytes       int64    `json:"send_window_bytes"`               // receive window of the broker's connections
	AbsorptionBytes       *int64   `json:"absorption_bytes"`                // capacity of all buffers on the path together
	DelayBoundNs          *int64   `json:"delay_bound_ns,omitempty"`        // time to drain AbsorptionBytes at the pace of --slow
	DeliveredGoodputShare *float64 `json:"delivered_share"`                 // delivered / expected
	// WireBytesSent is the UDP payload that both ends of all connections sent since the mark. A message that takes two
	// hops counts twice.
	WireBytesSent   *int64   `json:"wire_bytes_sent"`
	WireBytesPerSec *float64 `json:"wire_bytes_per_sec"`
}

// Latency holds the latencies of all messages together. Kind tells how to read them. A message is intended when its
// publisher should send it by the schedule, and sent when the bench passes it to the client.
type Latency struct {
	Kind         workload.LatencyKind `json:"kind"`
	Inflight     int                  `json:"inflight"`
	EndToEnd     *Distribution        `json:"end_to_end"`    // received - intended
	Network      *Distribution        `json:"network"`       // received - sent
	PublishDelay *Distribution        `json:"publish_delay"` // sent - intended
	AckRTT       *Distribution        `json:"ack_rtt"`       // publish to ack
	// OneWay is received - intended between two machines. It replaces EndToEnd and Network, because it contains the
	// difference of two clocks. It is missing if that difference is not known well enough.
	OneWay *Distribution `json:"one_way,omitempty"`
}

// Subscriber shows what became of the deliveries to one subscription.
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

// Missing is a range of messages that one subscriber never received. FirstSeq and LastSeq belong to the range.
type Missing struct {
	Publisher int    `json:"publisher"`
	Stream    int    `json:"stream"`
	FirstSeq  uint64 `json:"first_seq"`
	LastSeq   uint64 `json:"last_seq"`
}

// Interval is one slice of the measure phase.
type Interval struct {
	AtNs           int64  `json:"at_ns"` // since the mark
	Published      int64  `json:"published"`
	Delivered      int64  `json:"delivered"`
	DeliveredBytes int64  `json:"delivered_bytes"`
	PublishedBytes int64  `json:"published_bytes,omitempty"`
	P50Ns          *int64 `json:"p50_ns"`
	P99Ns          *int64 `json:"p99_ns"`
}

// Checkpoint describes a place at which messages wait or are dropped, over the measure phase. The broker has six, and
// the client is the seventh.
type Checkpoint struct {
	Number    int    `json:"number"`
	Name      string `json:"name"`
	Bound     string `json:"bound"`
	Policy    string `json:"policy"`
	HighWater *int64 `json:"high_water"` // most items in any one of its queues, over the life of the process
	BlockedNs *int64 `json:"blocked_ns"`
	Dropped   *int64 `json:"dropped"` // messages at checkpoints 1 to 4, deliveries from 5 on
	// The limits of each queue. Null means that there is no such limit.
	BoundItems     *int64 `json:"bound_items,omitempty"`
	BoundBytes     *int64 `json:"bound_bytes,omitempty"`
	HighWaterBytes *int64 `json:"high_water_bytes,omitempty"`
	// At checkpoint 3 each connection has its own limit, which may be reached first.
	ConnBoundBytes     *int64 `json:"conn_bound_bytes,omitempty"`
	ConnHighWaterBytes *int64 `json:"conn_high_water_bytes,omitempty"` // of the connection with the most

	Rejected *int64 `json:"rejected,omitempty"` // messages that the broker refused as `overloaded`
}

// Tenant shows the results of one of several tenants that share the broker, over the measure phase. Expected,
// delivered, lost, dropped and unaccounted count deliveries.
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

// Histogram counts wake-ups by how much work they found. Each pair is the least amount of a bucket, and the number of
// wake-ups in it. The buckets are 0, 1, 2 to 3, 4 to 7 and so on. Empty ones are left out. It is null in older records.
type Histogram [][2]int64

// Of returns the number of wake-ups in the bucket that begins with the amount.
func (h Histogram) Of(least int64) int64 {
	for _, bucket := range h {
		if bucket[0] == least {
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
	Every          int64  `json:"every"`      // one in so many messages was traced, for each publisher and stream
	Messages       int64  `json:"messages"`   // traced messages
	Deliveries     int64  `json:"deliveries"` // deliveries of the traced messages
	Whole          int64  `json:"whole"`      // deliveries with every stage
	MeanEndToEndNs *int64 `json:"mean_end_to_end_ns"`
	MeanSumNs      *int64 `json:"mean_sum_ns"` // mean of the summed stages
	P50EndToEndNs  *int64 `json:"p50_end_to_end_ns"`
	Reconciled     bool   `json:"reconciled"` // whether the sums and the median agree with EndToEnd
}

// Process shows what one process used from the mark to the end of the drain.
type Process struct {
	Name string `json:"name"`
	// If the broker was already running, only the values from its admin page or the kernel are known.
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
	// Gaps are pauses of the whole process: the ten longest of at least 50 ms. Null in older records.
	Gaps []Gap `json:"gaps"`
}

// Gap is a time in which a whole process did not run. It was stopped by a signal, frozen, starved by its hypervisor, or
// the machine was suspended.
type Gap struct {
	AtNs      int64 `json:"at_ns"` // since the mark
	Ns        int64 `json:"ns"`
	Continued bool  `json:"continued"` // whether SIGCONT ended the pause
}

// UDP holds the kernel's UDP counters for the whole machine. They count from the mark, which is the end of the warm-up, to
// the end of the drain.
type UDP struct {
	InDatagrams  int64 `json:"in_datagrams"`
	OutDatagrams int64 `json:"out_datagrams"`
	InErrors     int64 `json:"in_errors"`
	RcvbufErrors int64 `json:"rcvbuf_errors"`
	SndbufErrors int64 `json:"sndbuf_errors"`
	// SendCalls is how many datagrams out_datagrams must include: the successful send calls of all connections on this
	// machine. The kernel counts a call as one datagram, however many packets it carries.
	SendCalls *int64 `json:"send_calls"`
}

// Config holds every effective setting and its origin.
type Config struct {
	Broker    map[string]Setting `json:"broker"`
	Client    map[string]Setting `json:"client"`
	Transport map[string]Setting `json:"transport"`
	System    map[string]Setting `json:"system,omitempty"` // only for a system of others, in place of the three above
	Sockets   []Socket           `json:"sockets"`          // buffer sizes that the kernel granted
}

type Setting struct {
	Value any    `json:"value"`
	From  string `json:"from"` // where it was set, such as a flag, or "default"
}

// Socket describes the sockets of one role, as the kernel granted them. Values that cannot be read are -1 or null.
type Socket struct {
	Process         string `json:"process"`
	Role            string `json:"role"`
	SendBufferBytes *int   `json:"send_buffer_bytes"`
	RecvBufferBytes *int   `json:"recv_buffer_bytes"`
	GSO             *bool  `json:"gso"`    // one system call can send several packets
	GRO             *bool  `json:"gro"`    // one system call can read several packets
	Shared          bool   `json:"shared"` // whether it may carry several connections
	// The receive gate leaves packets in the kernel while a connection has more bytes than this to read; 0 = no gate.
	RecvGateBytes int64 `json:"recv_gate_bytes"`
	// How often and how long the gate held packets back since the mark, at the role's first socket.
	GateWaits  int64 `json:"gate_waits"`
	GateWaitNs int64 `json:"gate_wait_ns"`
}

// Clock bounds the error of the time stamps.
type Clock struct {
	Source      string `json:"source"`
	BaseErrorNs int64  `json:"base_error_ns"` // at the start of the process, for the worst process
	DriftNs     int64  `json:"drift_ns"`      // added since the start, for the worst process
}

// Probe describes a probe, or the probe with which a case was compared. A probe is a trial with a minimal program in place of
// the broker. It shows what the transport can carry.
type Probe struct {
	// In the record of a probe. RTT means that end_to_end is the round trip of an echo. Unavailable tells, by field, why a
	// value cannot be known.
	Name        string            `json:"name,omitempty"`      // raw | relay | echo | echo-relay
	Transport   string            `json:"transport,omitempty"` // quic | tls | tcp; also set in the record of a case
	Hops        int               `json:"hops,omitempty"`      // connections that each message passes
	RTT         bool              `json:"rtt,omitempty"`
	Unavailable map[string]string `json:"unavailable,omitempty"`

	// In the record of a case. Ratio is the main figure of the case divided by that of the probe, for this pair: payload
	// bytes/s, p50, or wire bytes/s if the probe has one hop. It is null if the pair was dropped.
	Against string   `json:"against,omitempty"`
	Ratio   *float64 `json:"ratio"`
	Paired  *Paired  `json:"paired,omitempty"` // results over all pairs; only in the case's record of the last pair
}

// Paired sums up all pairs of a case and a probe.
type Paired struct {
	Pairs          int            `json:"pairs"` // pairs in which both trials were valid
	DroppedByCase  int            `json:"dropped_by_case"`
	DroppedByProbe int            `json:"dropped_by_probe"` // pairs in which only the probe was invalid
	Metrics        []PairedMetric `json:"metrics"`
}

// PairedMetric compares one figure of the case and the probe over all pairs. Ratio is case divided by probe, estimated
// by Hodges and Lehmann. Low and High are the exact interval of Wilcoxon's test.
type PairedMetric struct {
	Name        string   `json:"name"`
	Unit        string   `json:"unit"`
	N           int      `json:"n"` // pairs with this figure
	Ratio       *float64 `json:"ratio"`
	Low         *float64 `json:"low"`
	High        *float64 `json:"high"`
	Coverage    *float64 `json:"coverage"` // of the interval: at least 0.95, or less if N is too small
	Case        *float64 `json:"case"`     // median of the case
	Probe       *float64 `json:"probe"`
	CaseSpread  *float64 `json:"case_spread"` // of the cases, 90th over 10th percentile
	ProbeSpread *float64 `json:"probe_spread"`
}

// File is the entry of a file that is stored beside the records.
type File struct {
	Name   string `json:"name"`
	Bytes  int64  `json:"bytes"`
	SHA256 string `json:"sha256"`
}
