package meters

import (
	"felix/internal/machine/host"
	"felix/internal/machine/procfs"
	"felix/internal/machine/sentinel"
	"felix/internal/machine/serverstats"
)

// Unknown stands for a figure of a Reading that the kernel has not told.
const Unknown = serverstats.Unknown

// A Reading is what the meters of this package have seen in one period. It has no pointers, so that thousands of them cost
// the garbage collector nothing. Times are in ns. store.Sample describes the figures.
type Reading struct {
	// Set by ServerMeter.
	serverstats.Sample
	ServerIdleNs, ServerWaitNs       int64
	ServerLongestWaitNs, ThrottledNs int64
	ServerFileBytes                  int64 // 0 if it is unknown
	State                            ServerState
	Waited                           Waited

	ClientsCPUNs int64 // set by a CPUMeter

	// Set by OthersMeter.
	OthersCPUNs, StealNs, LongestStealNs int64
	CPUs                                 int

	Retransmitted int64 // set by RetransmitMeter

	Sentinel sentinel.Readings
}

// Waited is the time for which the threads of a server were seen to wait. All but StoppedNs are sums over the threads.
type Waited struct{ DiskNs, SleepNs, LockNs, StoppedNs int64 }

func (w Waited) plus(o Waited) Waited {
	return Waited{w.DiskNs + o.DiskNs, w.SleepNs + o.SleepNs, w.LockNs + o.LockNs, w.StoppedNs + o.StoppedNs}
}

// ServerState is what the kernel says about the threads of a server. Of two states, the later one in this list says more.
type ServerState uint8

const (
	StateUnknown ServerState = iota
	StateRunning
	StateAsleep
	StateOnDisk
	StateFrozen
	StateGone
)

// NewReading returns a reading of which only the period is known.
func NewReading(start, end int64) Reading {
	return Reading{
		Sample: serverstats.Gap(start, end), ServerIdleNs: Unknown, ServerWaitNs: Unknown, ThrottledNs: Unknown,
		ServerLongestWaitNs: Unknown, OthersCPUNs: Unknown, StealNs: Unknown, LongestStealNs: Unknown, Retransmitted: Unknown,
	}
}

// Join returns r and the reading that follows it as one.
func (r Reading) Join(next Reading) Reading {
	sum := serverstats.Sum
	return Reading{
		Sample:       r.Sample.Join(next.Sample),
		ServerIdleNs: max(r.ServerIdleNs, next.ServerIdleNs), ServerWaitNs: sum(r.ServerWaitNs, next.ServerWaitNs),
		ThrottledNs: sum(r.ThrottledNs, next.ThrottledNs), State: max(r.State, next.State),
		ServerLongestWaitNs: sum(r.ServerLongestWaitNs, next.ServerLongestWaitNs),
		OthersCPUNs:         sum(r.OthersCPUNs, next.OthersCPUNs), StealNs: sum(r.StealNs, next.StealNs),
		LongestStealNs: sum(r.LongestStealNs, next.LongestStealNs), CPUs: max(r.CPUs, next.CPUs),
		Retransmitted: sum(r.Retransmitted, next.Retransmitted), Sentinel: r.Sentinel.Plus(next.Sentinel),
		Waited: r.Waited.plus(next.Waited), ClientsCPUNs: r.ClientsCPUNs + next.ClientsCPUNs,
		ServerFileBytes: max(r.ServerFileBytes, next.ServerFileBytes),
	}
}

// tally turns the values of a counter into its increases.
type tally struct {
	last  int64
	known bool
}

// rise returns the increase since the previous call, or 0 if one of the two values is Unknown.
func (t *tally) rise(now int64) (n int64) {
	if t.known && now != Unknown {
		n = max(0, now-t.last)
	}
	t.last, t.known = now, now != Unknown
	return n
}

// cpuNsOf is ExactCPUNs with Unknown for a process that has ended.
func cpuNsOf(pid int) int64 {
	if ns, ok := host.ExactCPUNs(pid); ok {
		return ns
	}
	return Unknown
}

// Births tells cheaply whether the machine has started a process or a thread.
type Births struct {
	loadavg *kernelFile
	lastID  int64
	buf     [128]byte
}

// OpenBirths begins to watch. The caller must call Close.
func OpenBirths() *Births {
	b := &Births{loadavg: openKernelFile("/proc/loadavg")}
	b.Any()
	return b
}

// Any reports whether there were any since the previous call, or may have been.
func (b *Births) Any() bool {
	const lastIDField = 4
	before := b.lastID
	b.lastID = procfs.NumberAt(b.loadavg.read(b.buf[:]), lastIDField)
	return b.lastID != before || b.lastID == Unknown
}

// Close releases the file.
func (b *Births) Close() { b.loadavg.close() }
