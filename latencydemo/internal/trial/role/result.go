package role

import (
	"cmp"

	"felix/internal/felix/transport"
	"felix/internal/machine/host"
	"felix/internal/machine/meters"
	"felix/internal/machine/netstat"
	"felix/internal/machine/noise"
	"felix/internal/machine/pause"
	"felix/internal/machine/serverset"
	"felix/internal/machine/threads"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/link"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/clock"
	"felix/latencydemo/internal/measure/hist"
	"felix/latencydemo/internal/measure/stamped"
	"felix/latencydemo/internal/measure/tracing"
	"felix/latencydemo/internal/probe"
)

// Result is the final report of a role, such as the broker or the publishers. Each role sets
// only the fields that apply to it.
type Result struct {
	Process ProcessResult `json:"process"`

	// Set by the publishers.
	Senders       []measure.SenderResult `json:"senders,omitempty"`
	BlockedNs     int64                  `json:"blocked_ns,omitempty"`      // how long the system blocked the publishers
	MostBlockedNs int64                  `json:"most_blocked_ns,omitempty"` // the largest part of that which one publisher has
	GivenUp       int64                  `json:"given_up,omitempty"`        // lone messages whose deliveries were overdue
	Publisher     *PublisherCounts       `json:"publisher,omitempty"`       // since the warm-up; nil if unknown
	Lead          *runrecord.Lead        `json:"lead,omitempty"`            // only for a saturating load
	Slices        *runrecord.Slices      `json:"slices,omitempty"`          // only for a trial in slices
	Replies       *Replies               `json:"replies,omitempty"`         // only for a case with replies
	// PublishLatencies has an element for each BacklogPhase, in a case with a backlog.
	PublishLatencies []*hist.Histogram `json:"publish_latencies,omitempty"`

	// Set by publishers and subscribers in a case with a fault. It begins at a time of the trial's clock.
	LongestStop runrecord.Stop `json:"longest_stop,omitzero"`
	Timeouts    []Timeout      `json:"timeouts,omitempty"` // the first few thousand

	// Set by publishers and subscribers that use TCP.
	TCP         []meters.TCPConn       `json:"tcp,omitempty"`           // their busiest connections
	TCPMarkedAt int64                  `json:"tcp_marked_at,omitempty"` // the end of the warm-up in the timelines of those
	Limits      runrecord.ServerLimits `json:"limits,omitzero"`

	// Set by the subscribers.
	Receivers   []ReceiverResult `json:"receivers,omitempty"`
	Unanswered  []Unanswered     `json:"unanswered,omitempty"`    // for each of Receivers, in a case with replies
	RoundTripNs int64            `json:"round_trip_ns,omitempty"` // the shortest that the driver has noted; 0 for none

	Rollbacks []driver.Rollback `json:"rollbacks,omitempty"` // that the driver has noted

	Resumption Resumption `json:"resumption,omitzero"` // in a case with a backlog

	SubscriptionDelay runrecord.SubscriptionDelay `json:"subscription_delay,omitzero"` // likewise; see Access.Settled

	Crowd *CrowdResult `json:"crowd,omitempty"` // set by the crowd

	// Set by the roles between publishers and subscribers.
	Server *ServerCounts `json:"server,omitempty"` // nil if unknown
	Relay  *probe.Stats  `json:"relay,omitempty"`  // since the warm-up
	Link   *link.Stats   `json:"link,omitempty"`   // since the warm-up

	LinkDrops []Drops `json:"link_drops,omitempty"` // since the warm-up, in chronological order

	Printed string `json:"printed,omitempty"` // the end of the output of a server that the role has started
	Crash   string `json:"crash,omitempty"`   // how that server has ended, if not as it was told to

	Lines  []PrintedLine `json:"lines,omitempty"`  // of that server, with their times
	Work   *BrokerWork   `json:"work,omitempty"`   // of a Felix broker
	Writes *TracedWrites `json:"writes,omitempty"` // of a Felix broker, with --trace-writes

	Traces *tracing.Result      `json:"traces,omitempty"` // nil if tracing is off
	Conns  []transport.Timeline `json:"conns"`            // the statistics of each QUIC connection
	Warn   finding.Findings     `json:"warn,omitempty"`
}

// CrashAtEnd returns Crash as the error of a server that has crashed after its last message.
func (r *Result) CrashAtEnd() error {
	return finding.CodeCrashAtEnd.Errorf("the server failed while stopping: %s", r.Crash)
}

// Resumption is the end of the subscribers' pause. Its times are on their clock, and 0 if they have not come.
type Resumption struct {
	At         int64 `json:"at"`
	FirstAt    int64 `json:"first_at"`   // of the first delivery after At
	Deliveries int64 `json:"deliveries"` // to all subscribers until At, without the warm-up
	Bytes      int64 `json:"bytes"`      // of those
}

// Replies is what has come back to the publishers.
type Replies struct {
	Native         bool                         `json:"native"`          // see runrecord.Reply
	WrongPublisher int64                        `json:"wrong_publisher"` // likewise
	Receivers      []measure.ReceiverResult     `json:"receivers"`       // for each of the subscribers' Receivers
	Dropped        [stamped.PhaseArrayLen]int64 `json:"dropped"`         // by the clients
}

// Unanswered counts, by phase, the replies that the server has refused and those that it has not confirmed.
type Unanswered struct {
	Refused [stamped.PhaseArrayLen]int64 `json:"refused,omitzero"`
	Failed  [stamped.PhaseArrayLen]int64 `json:"failed,omitzero"`
	Cause   string                       `json:"cause,omitempty"` // of the first
}

// Add adds the counts of other.
func (u *Unanswered) Add(other Unanswered) {
	for phase := range u.Refused {
		u.Refused[phase] += other.Refused[phase]
		u.Failed[phase] += other.Failed[phase]
	}
	u.Cause = cmp.Or(u.Cause, other.Cause)
}

// Drops are packets that the link has dropped between two times of the trial's clock.
type Drops struct {
	From    int64 `json:"from"`
	To      int64 `json:"to"`
	Packets int64 `json:"packets"`
}

// Timeout is a call of driver.Server.TimedOut.
type Timeout struct {
	At       int64  `json:"at"`
	Settings string `json:"settings"`
}

// ReceiverResult holds the measurements of one subscription.
type ReceiverResult struct {
	measure.ReceiverResult
	Subscription uint64             `json:"subscription"` // the broker's id; 0 for a third-party system
	LocalAddr    string             `json:"local_addr"`   // of the connection; "" for a third-party system
	Counts       SubscriptionCounts `json:"counts"`       // since the warm-up
	// WarmupDropped is Counts.Dropped of the warm-up.
	WarmupDropped uint64 `json:"warmup_dropped,omitempty"`
	// Spells has the longest ones of each member that takes a time for its messages.
	Spells [][]Spell `json:"spells,omitempty"`
}

// Spell is a time in which a subscriber has worked on message after message, on the clock of its deliveries.
type Spell struct {
	FromNs int64 `json:"from_ns"`
	ToNs   int64 `json:"to_ns"`
}

// ProcessResult holds the resource usage and the environment of one process.
type ProcessResult struct {
	Name       string           `json:"name"`
	Pid        int              `json:"pid"`
	GOMAXPROCS int              `json:"gomaxprocs"`
	Threads    *threads.Use     `json:"threads,omitempty"` // since the warm-up; nil if GOMAXPROCS is fixed
	CPUs       []int            `json:"cpus"`              // nil if unknown
	TimerSlack *int64           `json:"timer_slack_ns"`
	Usage      host.Usage       `json:"usage"` // since the warm-up
	Clock      clock.Check      `json:"clock"`
	Gaps       []GapLine        `json:"gaps"`              // periods in which the process did not run
	Delays     *pause.Delays    `json:"delays,omitempty"`  // nil for a server
	Machine    *MachineResult   `json:"machine,omitempty"` // nil if another process monitors the machine
	Warn       finding.Findings `json:"warn,omitempty"`

	Elsewhere   bool `json:"-"`                       // ran on another machine, so its CPU time is not counted for this machine
	PeakOfTrial bool `json:"peak_of_trial,omitempty"` // see runrecord.Process
	FromOutside bool `json:"from_outside,omitempty"`  // observed through the kernel, so Go runtime statistics are unknown
}

// MachineResult holds the observations of a MachineWatch. Counters cover the time from the end of the warm-up until the last
// messages have arrived.
type MachineResult struct {
	Facts      host.Info        `json:"facts"`              // set only for remote machines
	AwakeBy    string           `json:"awake_by,omitempty"` // the method that kept the processors awake; "" for none
	AwakeNs    map[int]int64    `json:"awake_ns,omitempty"` // CPU time of the sentinel and its busy loops by CPU, counted neither as cost nor as noise
	WakeNs     *int64           `json:"wake_ns"`            // how long one processor takes to wake another; nil if unknown
	Noise      noise.Noise      `json:"noise"`              // load on the machine, including the trial's own processes
	UDP        netstat.UDP      `json:"udp"`
	Throttling *host.Throttling `json:"throttling,omitempty"` // nil without a CPU limit
	Watch      *RankWatch       `json:"watch,omitempty"`      // set only for remote machines
	Warn       finding.Findings `json:"warn,omitempty"`
}

// LocalServerResult is what the runner has seen of the server's processes on its machine. runrecord.ServerSet describes the figures.
type LocalServerResult struct {
	Set                               serverset.Set
	CPUNs, EngineCPUNs, DetachedCPUNs int64
	CPUs                              []int // on which those times may have been spent
	Throttling                        *host.Throttling
	Beyond                            string          // where a proxy passes the traffic on to, if that is out of sight
	Unchanged                         bool            // see serverset.Watch
	JavaHeapBytes                     int64           // see meters.JavaHeapBytes
	OutOfMemory                       *serverset.Node // in which the kernel has killed a process; nil for none
}

// GapLine is a pause.Gap as a process reports it, with times on the clock that all processes share.
type GapLine struct {
	End       int64 `json:"end"`       // end of the gap, in ns
	Ns        int64 `json:"ns"`        // length of the gap
	Continued bool  `json:"continued"` // whether SIGCONT ended the gap
}

func (g GapLine) Start() int64 { return g.End - g.Ns }
