package service

import (
	"os"
	"runtime"
	"runtime/debug"
	"strings"
	"time"

	"felix/broker"
	"felix/client/endpoint"
	"felix/internal/felix/transport"
	"felix/internal/machine/host"
	"felix/internal/machine/threads"
)

// Document is a snapshot of a running broker: its counters, connections, settings and resource use. The
// admin server returns it as JSON at /stats.
type Document struct {
	At     time.Time    `json:"at"`
	Broker broker.Stats `json:"broker"`

	// Conns holds the latest statistics of the open and the most recently closed connections.
	Conns []endpoint.ConnStats `json:"conns"`
	// ConnsForgotten counts the older closed connections that Conns no longer includes.
	ConnsForgotten uint64 `json:"conns_forgotten"`
	// Socket describes the listener's UDP socket. It is zero before Start.
	Socket endpoint.SocketInfo `json:"socket"`

	// Config holds the broker's settings, as given in Options.Config.
	Config map[string]Settings `json:"config"`

	// Memory is the memory budget for the current clients: what the broker may use, not what it uses.
	Memory MemoryUse `json:"memory"`
	// MemorySum is the total of that budget, in bytes.
	MemorySum int64 `json:"memory_sum_bytes"`
	// Process is what the broker's process actually uses.
	Process Process `json:"process"`
	// Threads is nil unless the process adapts its threads; see Service.AdaptThreads.
	Threads *ThreadUse `json:"threads,omitempty"`
	// Machine identifies the kernel that the broker runs on; see the function Machine.
	Machine string `json:"machine"`
}

// Document returns a snapshot of the broker's current state.
func (s *Service) Document() Document {
	s.mu.Lock()
	listener := s.listener
	s.mu.Unlock()
	d := Document{
		At:             time.Now(),
		Broker:         s.broker.Stats(),
		Conns:          []transport.ConnStats{}, // not nil, so that JSON shows [] rather than null
		ConnsForgotten: s.monitor.Forgotten(),
		Config:         s.opts.Config,
		Memory:         s.currentBudget(listener),
		Process:        readProcess(),
		Threads:        threads.Current(),
		Machine:        Machine(),
	}
	d.MemorySum = d.Memory.Sum()
	for _, timeline := range s.monitor.Finals() {
		d.Conns = append(d.Conns, timeline.Final)
	}
	if listener != nil { // nil before Start
		d.Socket = listener.SocketInfo()
	}
	return d
}

// processDocument is the part of a Document that takes the same time with any number of clients.
type processDocument struct {
	At      time.Time  `json:"at"`
	Process Process    `json:"process"`
	Threads *ThreadUse `json:"threads,omitempty"`
	Machine string     `json:"machine"`
}

// samplesDocument has the histories of some connections, by their IDs.
type samplesDocument struct {
	Samples map[string][]transport.ConnStats `json:"samples"`
}

// Process describes the resource use of the broker's process. Times and event counts are cumulative
// since the process started. A pointer field is nil if the operating system does not report the value.
type Process struct {
	Pid int `json:"pid"`

	// Reported by the operating system.
	UserNs              *int64 `json:"user_ns"`              // CPU time in user mode
	SystemNs            *int64 `json:"system_ns"`            // CPU time in the kernel
	VoluntarySwitches   *int64 `json:"voluntary_switches"`   // context switches because a thread blocked
	InvoluntarySwitches *int64 `json:"involuntary_switches"` // context switches by preemption
	MaxRSSBytes         *int64 `json:"max_rss_bytes"`        // peak resident memory
	RSSBytes            *int64 `json:"rss_bytes"`            // present resident memory

	// Reported by the Go runtime.
	GCCycles         uint32 `json:"gc_cycles"`
	GCPauseNs        uint64 `json:"gc_pause_ns"`
	Allocs           uint64 `json:"allocs"`        // allocated objects, freed ones included
	AllocBytes       uint64 `json:"alloc_bytes"`   // allocated bytes, freed ones included
	HeapBytes        uint64 `json:"heap_bytes"`    // in use, or not collected yet
	MutexWaitNs      int64  `json:"mutex_wait_ns"` // sum over all goroutines
	MemoryLimitBytes int64  `json:"memory_limit_bytes"`
	Goroutines       int    `json:"goroutines"`
	GOMAXPROCS       int    `json:"gomaxprocs"`
}

// readProcess returns the current resource use of this process.
func readProcess() Process {
	// ReadUsage stops the world for about 20 us, which is harmless because /stats is read once a second at most. It also brings the runtime's
	// count of the heap up to date.
	usage := host.ReadUsage()
	return Process{
		Pid: os.Getpid(),

		UserNs:              usage.UserNs,
		SystemNs:            usage.SystemNs,
		VoluntarySwitches:   usage.VoluntarySwitches,
		InvoluntarySwitches: usage.InvoluntarySwitches,
		MaxRSSBytes:         usage.MaxRSSBytes,
		RSSBytes:            usage.RSSBytes,

		GCCycles:         uint32(usage.GCCycles),
		GCPauseNs:        uint64(usage.GCPauseNs),
		Allocs:           usage.Allocs,
		AllocBytes:       usage.AllocBytes,
		HeapBytes:        heapBytes(),
		MutexWaitNs:      usage.MutexWaitNs,
		MemoryLimitBytes: debug.SetMemoryLimit(-1), // -1 only reads the limit
		Goroutines:       runtime.NumGoroutine(),
		GOMAXPROCS:       runtime.GOMAXPROCS(0),
	}
}

// Machine returns an identifier of the running kernel. Processes with the same identifier share a
// machine's CPU time, even in different containers. It is empty on systems other than Linux.
func Machine() string {
	id, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return "" // only Linux has this file
	}
	return strings.TrimSpace(string(id))
}
