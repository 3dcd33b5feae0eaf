package runrecord

import (
	"cmp"
	"slices"
	"time"
)

// EpisodesFile holds the Episode values of a run as a JSON list. It is stored only if the record lacks some.
const EpisodesFile = "episodes.json"

// Episode is a stretch of a run that makes its tail, with latencies far above the run's own or a rate far below. It lasts from
// when the first delayed message was due until the messages arrived in time again.
type Episode struct {
	AtNs       int64        `json:"at_ns"`       // its start, since Record.TimeZero
	Time       time.Time    `json:"time"`        // its start by the clock
	DurationNs int64        `json:"duration_ns"` // its length
	Cause      EpisodeCause `json:"cause"`       // what the evidence points to
	Evidence   Evidence     `json:"evidence"`    // what was seen meanwhile

	Messages int64 `json:"messages"`            // messages that it has delayed, counted once for each subscriber
	MaxNs    int64 `json:"max_ns,omitempty"`    // the highest latency among them
	AboveP99 int64 `json:"above_p99"`           // how many of them lie above the run's p99
	PeriodNs int64 `json:"period_ns,omitempty"` // its period, if it recurs

	Slowest  *EpisodeMessage `json:"slowest,omitempty"`   // the message that waited longest
	SilentNs int64           `json:"silent_ns,omitempty"` // for how long a subscriber got nothing, if that was unusual
	Rate     *EpisodeRate    `json:"rate,omitempty"`      // set if the rate stayed far below the usual one
	Hit      *EpisodeHit     `json:"hit,omitempty"`       // set if the run has several subscribers

	ServerLines []string `json:"server_lines,omitempty"` // what a server that the bench has started printed meanwhile
}

// EpisodeMessage identifies a message.
type EpisodeMessage struct {
	Publisher uint32 `json:"publisher"` // number of its publisher
	Stream    uint32 `json:"stream"`    // number of its stream
	Seq       uint64 `json:"seq"`       // its sequence number
	DueNs     int64  `json:"due_ns"`    // when it was due, since Record.TimeZero
}

// EpisodeRate compares the deliveries of an Episode with those of the whole run.
type EpisodeRate struct {
	MsgsPerSec      float64 `json:"msgs_per_sec"`       // during the episode
	UsualMsgsPerSec float64 `json:"usual_msgs_per_sec"` // in the whole run
}

// EpisodeHit tells which subscribers an Episode has delayed. A group counts as one.
type EpisodeHit struct {
	Count int      `json:"count"`         // subscribers that were delayed
	Of    int      `json:"of"`            // all subscribers
	IDs   []string `json:"ids,omitempty"` // the first few, unless all were hit
	// OthersMaxNs is the highest latency of the other subscribers, while those of Count were held back on purpose.
	OthersMaxNs *int64 `json:"others_max_ns,omitempty"`
}

// EpisodeTotals covers all episodes of a run, of which the record keeps only the worst.
type EpisodeTotals struct {
	Count    int   `json:"count"`    // number of episodes
	Messages int64 `json:"messages"` // messages that they have delayed
	// TailShare is the share of the messages above p99 that they hold. It is missing unless the run has a p99 of latencies.
	TailShare *float64 `json:"tail_share,omitempty"`
	// Recurring is how many of them belong to the largest series, and PeriodNs is its period.
	Recurring int   `json:"recurring,omitempty"`
	PeriodNs  int64 `json:"period_ns,omitempty"` // the period of the largest series

	ByCause map[EpisodeCause]int `json:"by_cause,omitempty"` // Count by cause, if there are too many episodes to store all
	// UncountedNs is the longest wait that Count and Messages may lack, because a long run had too many to keep the time of each.
	UncountedNs int64 `json:"uncounted_ns,omitempty"`
	// StallNs is for how long those of 50 ms or more have held messages up, unless the bench or the machine has caused them.
	StallNs        int64 `json:"stall_ns,omitempty"`
	ExcusedStallNs int64 `json:"excused_stall_ns,omitempty"` // the same for those of the bench and the machine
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

// EpisodeSign is the observation that has decided the cause of an Episode.
type EpisodeSign string

const (
	SignFrozen      EpisodeSign = "frozen"
	SignThrottled   EpisodeSign = "throttled"
	SignAsleep      EpisodeSign = "asleep"
	SignDisk        EpisodeSign = "disk"
	SignGone        EpisodeSign = "gone"
	SignKilled      EpisodeSign = "killed" // by --fault
	SignOutOfMemory EpisodeSign = "out of memory"

	SignCPU      EpisodeSign = "cpu"      // far above the usual
	SignSpinning EpisodeSign = "spinning" // it used a CPU, and delivered nothing

	// These rest on what the server has said about itself.
	SignOtherClient  EpisodeSign = "other client"
	SignFork         EpisodeSign = "fork"
	SignExpiry       EpisodeSign = "expiry"
	SignSlowReader   EpisodeSign = "slow reader" // of another program
	SignCollector    EpisodeSign = "collector"
	SignReportedCPU  EpisodeSign = "reported cpu"
	SignReportedDisk EpisodeSign = "reported disk"

	SignOwnDelay EpisodeSign = "own delay"
	SignQuestion EpisodeSign = "question" // the server was busy with a page that the bench had asked for
	SignPlanned  EpisodeSign = "planned"

	SignOthers EpisodeSign = "other programs"
	SignSteal  EpisodeSign = "steal"
	SignPause  EpisodeSign = "pause" // of both server and bench

	SignLoss   EpisodeSign = "loss"
	SignWindow EpisodeSign = "window"

	// These leave the cause unknown.
	SignShared    EpisodeSign = "shared"    // the process of both bench and broker was late
	SignShort     EpisodeSign = "short"     // a hiccup of the machine would look the same
	SignCutOff    EpisodeSign = "cut"       // clients had lost their connections; see Record.Outages
	SignOutlasted EpisodeSign = "outlasted" // a server of a path had stopped, but was back long before the messages flowed
)

// Evidence holds what was seen while the slowest message of an Episode waited. What was not looked for is nil.
type Evidence struct {
	Sign    EpisodeSign `json:"sign,omitempty"`    // the observation that has decided the cause
	Planned string      `json:"planned,omitempty"` // the flag that has disturbed the run at that time, such as "--stall"

	ServerCPU      *float64 `json:"server_cpu,omitempty"`       // CPUs that the server used
	UsualServerCPU *float64 `json:"usual_server_cpu,omitempty"` // the same in the rest of the run
	OthersCPU      *float64 `json:"others_cpu,omitempty"`       // CPUs that other programs used
	UsualOthersCPU *float64 `json:"usual_others_cpu,omitempty"` // the same in the rest of the run

	// The next three are time on the clock, in the samples that overlap the wait. In older records they are sums over threads or CPUs.
	ServerWaitNs *int64 `json:"server_wait_ns,omitempty"` // how much longer than usual a thread of the server waited for a CPU
	ThrottledNs  *int64 `json:"throttled_ns,omitempty"`   // how much longer than usual the server's cgroup was throttled
	StealNs      *int64 `json:"steal_ns,omitempty"`       // how much longer than usual the hypervisor withheld a CPU

	DiskNs   int64  `json:"disk_ns,omitempty"`   // how much longer than usual the server's threads that handle messages waited for the disk
	DiskCall string `json:"disk_call,omitempty"` // the commonest system call of such waits in the run

	ReportedNs int64  `json:"reported_ns,omitempty"` // for a sign that the server has reported, how long that took
	Command    string `json:"command,omitempty"`     // the name of another client's command that has held the server up

	ServerIdleNs *int64   `json:"server_idle_ns,omitempty"` // the longest stretch in which the server used no CPU time
	LostPackets  *int64   `json:"lost_packets,omitempty"`   // packets that the connections lost or sent again
	WindowShare  *float64 `json:"window_share,omitempty"`   // the lowest congestion window over the usual one, if it was below that

	OwnDelayNs    *int64 `json:"own_delay_ns,omitempty"`    // for how long the latest process of the bench was late
	Process       string `json:"process,omitempty"`         // name of that process
	OwnDelayCause string `json:"own_delay_cause,omitempty"` // why it was late: collector | busy | waiting | stopped

	RuledOut []EpisodeCause `json:"ruled_out,omitempty"` // for an unknown cause, the causes that the evidence excludes
	Unseen   []string       `json:"unseen,omitempty"`    // for an unknown cause, what could not be observed: server | middle of the path | proxy | bench | machine | network

	Inside *Inside `json:"inside,omitempty"` // what the server did meanwhile
}

// Weight returns the longest time for which e has held messages up, in ns.
func (e *Episode) Weight() int64 {
	weight := max(e.MaxNs, e.SilentNs)
	if r := e.Rate; r != nil && r.UsualMsgsPerSec > 0 {
		weight = max(weight, int64(float64(e.DurationNs)*(1-r.MsgsPerSec/r.UsualMsgsPerSec)))
	}
	return weight
}

// WorstEpisodes returns the n episodes with the highest Weight, in chronological order.
func WorstEpisodes(episodes []Episode, n int) []Episode {
	worst := slices.Clone(episodes)
	slices.SortStableFunc(worst, func(a, b Episode) int { return cmp.Compare(b.Weight(), a.Weight()) })
	worst = worst[:min(n, len(worst))]
	slices.SortStableFunc(worst, func(a, b Episode) int { return cmp.Compare(a.AtNs, b.AtNs) })
	return worst
}

// EpisodeCount returns the number of episodes in the run, of which Episodes may have only the worst.
func (r *Record) EpisodeCount() int {
	if r.EpisodeTotals == nil {
		return len(r.Episodes)
	}
	return r.EpisodeTotals.Count
}
