package runrecord

// SamplesFile holds the Sample values of a run as JSON lines, in chronological order.
const SamplesFile = "samples.jsonl"

// Sample tells what server, bench and machine did in about 100 ms, or in a multiple of that in a long run. What is unknown is nil.
type Sample struct {
	AtNs int64 `json:"at_ns"` // its end, since Record.TimeZero
	Ns   int64 `json:"ns"`    // its length

	ServerCPUNs    *int64      `json:"server_cpu_ns,omitempty"`
	ServerWaitNs   *int64      `json:"server_wait_ns,omitempty"` // for which its threads were ready to run, but had no CPU
	ServerRSSBytes *int64      `json:"server_rss_bytes,omitempty"`
	ServerState    ServerState `json:"server_state,omitempty"` // at the end
	ThrottledNs    *int64      `json:"throttled_ns,omitempty"` // by the server's cgroup

	OwnDelayNs *int64 `json:"own_delay_ns,omitempty"` // for which the latest process of the bench was late

	OthersCPUNs *int64 `json:"others_cpu_ns,omitempty"` // of other programs
	StealNs     *int64 `json:"steal_ns,omitempty"`

	LostPackets *int64 `json:"lost_packets,omitempty"` // that the trial's connections have lost or sent again
}

// ServerState is what the kernel says about the threads of a server.
type ServerState string

const (
	ServerRunning ServerState = "running"
	ServerAsleep  ServerState = "asleep"
	ServerFrozen  ServerState = "frozen" // by a signal, a debugger or a cgroup
	ServerOnDisk  ServerState = "disk"   // it waits for the disk
)
