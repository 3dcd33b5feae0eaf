package service

import (
	"os"
	"runtime"
	"runtime/debug"
	"strings"
	"time"

	"felix/broker"
	"felix/internal/host"
	"felix/internal/settings"
	"felix/internal/transport"
)

// Document is the JSON document that /stats returns.
type Document struct {
	At     time.Time    `json:"at"`
	Broker broker.Stats `json:"broker"`
	// Conns are the newest statistics of the open connections and of the last ones that have ended.
	Conns []transport.ConnStats `json:"conns"`
	// ConnsForgotten counts the ended connections that are missing in Conns.
	ConnsForgotten uint64                       `json:"conns_forgotten"`
	Socket         transport.SocketInfo         `json:"socket"`
	Config         map[string]settings.Document `json:"config"`
	// Memory has the limits that decide how much memory the broker may use now. MemorySum is the
	// memory limit that follows from them, in bytes.
	Memory    MemoryUse `json:"memory"`
	MemorySum int64     `json:"memory_sum_bytes"`
	Process   Process   `json:"process"`
	// Machine identifies the kernel that the broker runs on; see the function Machine.
	Machine string `json:"machine"`
}

// Document returns the document for /stats.
func (s *Service) Document() Document {
	s.mu.Lock()
	l := s.listener
	s.mu.Unlock()
	d := Document{
		At: time.Now(), Broker: s.broker.Stats(),
		Conns: []transport.ConnStats{}, ConnsForgotten: s.monitor.Forgotten(), // an empty list is not null in JSON
		Config: s.opts.Config, Memory: s.memoryInUse(l), Process: processNow(), Machine: Machine(),
	}
	d.MemorySum = d.Memory.Sum()
	for _, t := range s.monitor.Finals() {
		d.Conns = append(d.Conns, t.Final)
	}
	if l != nil { // nil before Start
		d.Socket = l.SocketInfo()
	}
	return d
}

// Process shows what the process uses. Times and counts are sums since it began. A pointer is nil if
// the system does not tell the value.
type Process struct {
	Pid                 int    `json:"pid"`
	UserNs              *int64 `json:"user_ns"`
	SystemNs            *int64 `json:"system_ns"`
	VoluntarySwitches   *int64 `json:"voluntary_switches"`
	InvoluntarySwitches *int64 `json:"involuntary_switches"`
	MaxRSSBytes         *int64 `json:"max_rss_bytes"`
	GCCycles            uint32 `json:"gc_cycles"`
	GCPauseNs           uint64 `json:"gc_pause_ns"`
	Allocs              uint64 `json:"allocs"`        // allocated objects, freed ones included
	AllocBytes          uint64 `json:"alloc_bytes"`   // freed ones included
	HeapBytes           uint64 `json:"heap_bytes"`    // in use, or not collected yet
	MutexWaitNs         int64  `json:"mutex_wait_ns"` // sum over all goroutines
	MemoryLimitBytes    int64  `json:"memory_limit_bytes"`
	Goroutines          int    `json:"goroutines"`
	GOMAXPROCS          int    `json:"gomaxprocs"`
}

func processNow() Process {
	var m runtime.MemStats
	// Stops all goroutines for some 20 us. That is harmless, because /stats is seldom read.
	runtime.ReadMemStats(&m)
	used := host.ReadUsage()
	return Process{
		Pid: os.Getpid(), Goroutines: runtime.NumGoroutine(), GOMAXPROCS: runtime.GOMAXPROCS(0),
		UserNs: used.UserNs, SystemNs: used.SystemNs, MaxRSSBytes: used.MaxRSSBytes,
		VoluntarySwitches: used.VoluntarySwitches, InvoluntarySwitches: used.InvoluntarySwitches,
		GCCycles: m.NumGC, GCPauseNs: m.PauseTotalNs,
		Allocs: m.Mallocs, AllocBytes: m.TotalAlloc, HeapBytes: m.HeapAlloc,
		MutexWaitNs:      used.MutexWaitNs,
		MemoryLimitBytes: debug.SetMemoryLimit(-1), // -1 only reads the limit
	}
}

// Machine returns an identifier of the running kernel. Processes with the same identifier share a
// machine's CPU time, even in different containers. It is empty on systems other than Linux.
func Machine() string {
	id, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(id))
}
