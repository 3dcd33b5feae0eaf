package store

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
)

// SamplesFile holds the Sample values of a run as JSON lines, in chronological order.
const SamplesFile = "samples.jsonl"

// Sample tells what server, bench and machine did in about 100 ms. It is longer if the process that takes it was held up, and
// in the ordinary stretches of a long run. Each begins where the one before ends, and the first just before t=0. What is
// unknown is nil.
type Sample struct {
	AtNs int64 `json:"at_ns"` // its end, since Record.TimeZero
	Ns   int64 `json:"ns"`    // its length
	// Joined says that it stands for several ordinary samples of a long run, and so does not tell when in it something happened.
	Joined bool `json:"joined,omitempty"`

	// These are of all processes and nodes of the server. They are unknown for one in the process of the bench.
	ServerCPUNs *int64 `json:"server_cpu_ns,omitempty"`
	// ServerIdleNs is the longest stretch without CPU time that reaches into the sample. It counts from the start of the
	// stretch, which may lie in an earlier sample, and is up to 20 ms too short: more for a server with hundreds of threads, and
	// in a trial in slices. A server that gets no messages is idle too.
	ServerIdleNs *int64 `json:"server_idle_ns,omitempty"`
	// ServerWaitNs is how long its 32 busiest threads were ready to run, but had no CPU, together. A wait counts when it ends.
	ServerWaitNs *int64 `json:"server_wait_ns,omitempty"`
	// ServerLongestWaitNs is the largest part of that in one thread. Unlike the sum, it is time on the clock.
	ServerLongestWaitNs *int64 `json:"server_longest_wait_ns,omitempty"`
	ServerRSSBytes      *int64 `json:"server_rss_bytes,omitempty"` // of a joined sample, the highest
	// ServerRSSRangeBytes is how far below that the lowest was.
	ServerRSSRangeBytes int64 `json:"server_rss_range_bytes,omitempty"`
	// ServerFileBytes is the part of that memory which holds pages of files.
	ServerFileBytes *int64 `json:"server_file_bytes,omitempty"`
	// ServerState is that in the stretch of ServerIdleNs. It is ServerFrozen or ServerGone even if only one node was.
	ServerState ServerState `json:"server_state,omitempty"`
	ThrottledNs *int64      `json:"throttled_ns,omitempty"` // by the server's cgroup, summed over the CPUs; nil if that has no limit
	// The next three estimate how long its threads waited for a disk, a timer or a lock of the kernel. They are sums that include the
	// threads which handle no messages, and are 0 if unknown.
	ServerDiskNs    int64 `json:"server_disk_ns,omitempty"`
	ServerSleepNs   int64 `json:"server_sleep_ns,omitempty"`
	ServerLockNs    int64 `json:"server_lock_ns,omitempty"`
	ServerStoppedNs int64 `json:"server_stopped_ns,omitempty"` // the same on the clock, for a stop by a signal, a debugger or a cgroup

	ClientsCPUNs *int64 `json:"clients_cpu_ns,omitempty"` // of our publishers and subscribers, on all machines

	// OwnDelayNs is how long the latest of the processes that carry messages was late. The other two are set unless it is 0.
	OwnDelayNs    *int64 `json:"own_delay_ns,omitempty"`
	OwnDelayCause string `json:"own_delay_cause,omitempty"` // of most of it; see ProcessDelays.NsByCause
	OwnProcess    string `json:"own_process,omitempty"`

	// These are summed over the CPUs that the trial may use, and are exact to about 20 ms.
	OthersCPUNs *int64 `json:"others_cpu_ns,omitempty"` // of other programs
	StealNs     *int64 `json:"steal_ns,omitempty"`
	CPUs        int    `json:"cpus,omitempty"` // the number of those CPUs
	// OthersElsewhereNs is OthersCPUNs for the machines of other ranks, by their index in Record.Machines.
	OthersElsewhereNs map[int]int64 `json:"others_elsewhere_ns,omitempty"`
	// LongestStealNs is the steal of the CPU that has lost most, on any machine. Unlike the sum, it is time on the clock.
	LongestStealNs *int64 `json:"longest_steal_ns,omitempty"`
	// SpeedPerSec is Speed.PerSec for this sample.
	SpeedPerSec *int64 `json:"speed_per_sec,omitempty"`

	// LostPackets are those that the trial's connections have lost or sent again. A sender notices a loss late, and for QUIC
	// the count is spread over the time between two statistics of the connection, which is usually 250 ms.
	LostPackets *int64 `json:"lost_packets,omitempty"`
	// LossUntimed says that LostPackets or LinkDropped are spread over seconds, as in a long run.
	LossUntimed bool `json:"loss_untimed,omitempty"`
	// WindowShare is the congestion window of a QUIC connection as a share of its median, for the connection with the lowest.
	WindowShare *float64 `json:"window_share,omitempty"`
	LinkDropped *int64   `json:"link_dropped,omitempty"` // packets that the emulated link has dropped
}

// LowestRSSBytes returns the least memory that the server had during s, or nil. In a long run, it keeps the floors of a sawtooth.
func (s *Sample) LowestRSSBytes() *int64 {
	if s.ServerRSSBytes == nil {
		return nil
	}
	return new(*s.ServerRSSBytes - s.ServerRSSRangeBytes)
}

// ServerState is what the kernel says about the threads of a server.
type ServerState string

const (
	ServerRunning ServerState = "running" // or ready to run
	ServerAsleep  ServerState = "asleep"
	ServerFrozen  ServerState = "frozen" // by a signal, a debugger or a cgroup
	ServerOnDisk  ServerState = "disk"   // it waits for the disk
	ServerGone    ServerState = "gone"   // its processes have ended in this sample; it is unknown until new ones are found
)

// ReadSamples reads the SamplesFile among the files of a run. It returns nil, nil if there is none, as with older runs.
func ReadSamples(dir fs.FS) ([]Sample, error) {
	return readSeries(dir, SamplesFile, func(s *Sample) (int64, int64) { return s.AtNs, s.Ns })
}

// readSeries reads a file of samples, each of which has an end and a length.
func readSeries[S any](dir fs.FS, name string, times func(*S) (atNs, ns int64)) ([]S, error) {
	file, err := OpenFile(dir, name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer file.Close()
	var samples []S
	var lastNs int64
	for lines := json.NewDecoder(file); ; {
		var s S
		err := lines.Decode(&s)
		atNs, ns := times(&s)
		switch {
		case errors.Is(err, io.EOF):
			return samples, nil
		case err != nil:
			return nil, fmt.Errorf("%s: sample %d: %w", name, len(samples)+1, err)
		case ns <= 0 || len(samples) > 0 && atNs <= lastNs:
			return nil, fmt.Errorf("%s: sample %d has no length, or is out of order", name, len(samples)+1)
		}
		samples, lastNs = append(samples, s), atNs
	}
}
