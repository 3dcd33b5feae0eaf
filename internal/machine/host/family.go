package host

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"runtime"
	"slices"
	"strconv"
	"syscall"

	"felix/internal/machine/procfs"
	"felix/internal/small/optional"
)

// KeeperName is the name of a process that runs a server's command and adopts its orphans. All that descends from a keeper
// is the server, but the keeper itself is no part of it.
const KeeperName = "server-keeper"

// A Family is some processes and all their descendants, whatever their process group or session. Each method looks for new
// ones and drops those that have ended. It is not safe for concurrent use.
type Family struct {
	root      fs.FS
	self      int                              // this process, which measures, and so joins no family and brings none of its children
	members   []process                        // parents before their children
	strangers map[int]bool                     // the other processes at the latest look, which need not be read again
	threads   map[string]procfs.ThreadCounters // the latest reading of every thread that Usage has seen, by its directory
	except    func(name string) bool           // may be nil

	peak      int64         // of the resident memory, in bytes
	peakBound int64         // the sum of the members' own peaks when peak was last read in full
	ofFiles   int64         // the resident pages of files at that time, in bytes
	oldPeaks  map[int]int64 // the members' own peaks at ResetPeak, by their ids
	lostPeak  bool          // a member's memory could not be seen

	atStart   cpuTicks // when the family was found
	unclaimed cpuTicks // of members that have ended while no other waited for them, as last seen
}

// cpuTicks is a CPU time in units of CPUTick.
type cpuTicks struct{ user, system int64 }

func (t cpuTicks) sum() int64 { return t.user + t.system }

// process is what /proc/PID/stat says. Times are in units of CPUTick. The figures of children are those of all descendants
// that have ended and were waited for.
type process struct {
	pid, parent            int
	name                   string
	startedAt              int64 // with pid, it identifies the process
	user, system           int64
	childUser, childSystem int64
	faults, childFaults    int64 // minor page faults
	flags                  int64
}

func readProcess(root fs.FS, pid int) (p process, ok bool) {
	const parent, flags, faults, childFaults, childUser, childSystem, startedAt = 1, 6, 7, 8, 13, 14, 19
	name, n, err := procfs.ReadStat(root, fmt.Sprint("proc/", pid),
		parent, startedAt, procfs.UtimeField, procfs.StimeField, childUser, childSystem, faults, childFaults, flags)
	if err != nil {
		return process{}, false
	}
	return process{
		pid: pid, parent: int(n[0]), name: name, startedAt: n[1],
		user: n[2], system: n[3], childUser: n[4], childSystem: n[5], faults: n[6], childFaults: n[7], flags: n[8],
	}, true
}

// Parents maps the id of every process to that of its parent. It is empty on systems other than Linux.
func Parents() map[int]int {
	root, parents := os.DirFS("/"), map[int]int{}
	entries, _ := fs.ReadDir(root, "proc") // none on other systems
	for _, entry := range entries {
		pid, _ := strconv.Atoi(entry.Name()) // 0 for other files, and no process has that id
		if p, ok := readProcess(root, pid); ok {
			parents[pid] = p.parent
		}
	}
	return parents
}

// FamilyOf returns the family that descends from the given processes. It is empty on systems other than Linux.
func FamilyOf(pids ...int) *Family { return familyOf(os.DirFS("/"), os.Getpid(), pids) }

func familyOf(root fs.FS, self int, pids []int) *Family {
	f := &Family{root: root, self: self, threads: map[string]procfs.ThreadCounters{}}
	for _, pid := range pids {
		if p, ok := readProcess(root, pid); ok && !f.has(pid) {
			f.members = append(f.members, p)
		}
	}
	f.adopt()
	slices.SortStableFunc(f.members, func(a, b process) int { return int(a.startedAt - b.startedAt) })
	f.atStart = f.ticks()
	return f
}

// ServerOf returns all processes of the server whose sockets the given processes hold. It descends from their keeper if they
// have one, and otherwise from their oldest ancestor in an unbroken line of the same name, as the master of workers is.
func ServerOf(listeners ...int) *Family { return serverOf(os.DirFS("/"), os.Getpid(), listeners) }

func serverOf(root fs.FS, self int, listeners []int) *Family {
	ours := map[int]bool{} // a server that shares an ancestor with this process does not own it
	for p, ok := readProcess(root, self); ok && !ours[p.pid]; p, ok = readProcess(root, p.parent) {
		ours[p.pid] = true
	}
	founders := slices.Clone(listeners)
	for i, pid := range listeners {
		listener, ok := readProcess(root, pid)
		for p, unbroken := listener, true; ok && !ours[p.pid]; p, ok = readProcess(root, p.parent) {
			if unbroken = unbroken && p.name == listener.name; unbroken || p.name == KeeperName {
				founders[i] = p.pid
			}
		}
	}
	return familyOf(root, self, founders)
}

// Except makes f leave the processes with certain names out of PIDs and of all figures, but not their descendants. It returns f.
func (f *Family) Except(matches func(name string) bool) *Family {
	f.except = matches
	return f
}

// Excepted returns the ids of the processes that Except leaves out.
func (f *Family) Excepted() (pids []int) {
	f.look()
	for _, p := range f.members {
		if !f.counts(p) && p.name != KeeperName {
			pids = append(pids, p.pid)
		}
	}
	return pids
}

func (f *Family) counts(p process) bool {
	return p.name != KeeperName && (f.except == nil || !f.except(p.name))
}

func (f *Family) has(pid int) bool {
	return slices.ContainsFunc(f.members, func(p process) bool { return p.pid == pid })
}

// adopt adds the new descendants.
func (f *Family) adopt() {
	if len(f.members) == 0 {
		return
	}
	entries, _ := fs.ReadDir(f.root, "proc") // none on other systems
	strangers := map[int]bool{0: true, f.self: true}
	var unknown []process
	for _, entry := range entries {
		switch pid, err := strconv.Atoi(entry.Name()); {
		case err != nil || strangers[pid] || f.has(pid):
		case f.strangers[pid]:
			strangers[pid] = true
		default:
			if p, ok := readProcess(f.root, pid); ok {
				unknown = append(unknown, p)
			}
		}
	}
	// A process whose parent has just ended stays unknown until the next look, by when it has a new parent.
	for before := -1; before != len(unknown); {
		before = len(unknown)
		unknown = slices.DeleteFunc(unknown, func(p process) bool {
			if f.has(p.parent) && (p.parent != f.self || f.members[0].name == KeeperName) {
				f.members = append(f.members, p)
				return true
			}
			strangers[p.pid] = strangers[p.parent]
			return strangers[p.pid]
		})
	}
	f.strangers = strangers
}

// look brings the members up to date, and notes what has escaped it since the last time.
//
// A process that waits for its child takes over the child's counts. So the members' counts of children must grow by at
// least those of the members that have ended. What they grow by beyond that was never seen.
func (f *Family) look() {
	unseenFaults, owed := -f.childFaults(), f.childTicks()
	for before := -1; before != len(f.members); { // a parent that was read before its child ended is read again
		before = len(f.members)
		var alive []process
		for _, old := range f.members {
			if now, ok := readProcess(f.root, old.pid); ok && now.startedAt == old.startedAt {
				alive = append(alive, now)
			} else {
				unseenFaults -= old.faults
				if f.counts(old) {
					owed = cpuTicks{owed.user + old.user, owed.system + old.system}
				}
				delete(f.oldPeaks, old.pid)
			}
		}
		f.members = alive
	}
	f.adopt()
	unseenFaults += f.childFaults()
	if claimed := f.childTicks(); unseenFaults < 0 {
		f.unclaimed.user += max(0, owed.user-claimed.user)
		f.unclaimed.system += max(0, owed.system-claimed.system)
	}
	f.lostPeak = f.lostPeak || unseenFaults*int64(os.Getpagesize()) > max(minorMemory, f.peak/10)
}

func (f *Family) childFaults() (n int64) {
	for _, p := range f.members {
		n += p.childFaults
	}
	return n
}

func (f *Family) childTicks() (t cpuTicks) {
	for _, p := range f.members {
		t = cpuTicks{t.user + p.childUser, t.system + p.childSystem}
	}
	return t
}

// ticks includes the members that have ended.
func (f *Family) ticks() cpuTicks {
	t := f.childTicks()
	for _, p := range f.members {
		if f.counts(p) {
			t = cpuTicks{t.user + p.user, t.system + p.system}
		}
	}
	return cpuTicks{t.user + f.unclaimed.user, t.system + f.unclaimed.system}
}

// lostCPU reports whether the members that nobody has waited for did so much of the work that their last moments matter. A helper
// such as Erlang's resolver does not.
func (f *Family) lostCPU() bool {
	const minorPart = 50
	return f.unclaimed.sum() > max(1, (f.ticks().sum()-f.atStart.sum())/minorPart)
}

// PIDs returns the ids of the processes, parents first.
func (f *Family) PIDs() (pids []int) {
	f.look()
	for _, p := range f.members {
		if f.counts(p) {
			pids = append(pids, p.pid)
		}
	}
	return pids
}

// Signal sends sig to the processes, parents first, and describes those that it has found, as "redis-server (process 42)".
func (f *Family) Signal(sig syscall.Signal) (found []string) {
	f.look()
	for _, p := range f.members {
		if p.name == KeeperName && p.pid == f.self {
			continue
		}
		// The handle stays with one process. If that has the member's start time, the id was not reused.
		handle, _ := os.FindProcess(p.pid) // cannot fail on Unix
		if now, ok := readProcess(f.root, p.pid); ok && now.startedAt == p.startedAt {
			_ = handle.Signal(sig) // fails if it has ended, or belongs to another user
			found = append(found, fmt.Sprintf("%s (process %d)", p.name, p.pid))
		}
		_ = handle.Release() // cannot fail
	}
	return found
}

// Usage returns the CPU time, in steps of 10 ms, the context switches and the peak memory since the start of the processes,
// with the CPU time of those that have ended. After ResetPeak, the peak is that since then.
// Switches and peak are nil if they are unknown, and all other fields are nil or 0.
func (f *Family) Usage() (Usage, error) {
	f.look()
	switch {
	case len(f.members) == 0 && runtime.GOOS != "linux":
		return Usage{}, errors.New(procfs.OnlyLinux)
	case len(f.members) == 0:
		return Usage{}, errors.New("it has ended")
	case f.lostCPU():
		return Usage{}, errors.New("one of its processes has ended, and no other has waited for it")
	}
	used := f.ticks()
	u := Usage{UserNs: new(used.user * int64(procfs.CPUTick)), SystemNs: new(used.system * int64(procfs.CPUTick))}
	f.addSwitches(&u)
	if f.readMemory(f.statuses()); !f.lostPeak && f.peak > 0 {
		u.MaxRSSBytes, u.FileRSSBytes = new(f.peak), optional.NonZero(f.ofFiles)
	}
	return u, nil
}

// ExactCPUNs returns the CPU time of all processes, and whether it is known. Unlike Usage, it can measure a period of
// milliseconds, unless a process ends in it.
func (f *Family) ExactCPUNs() (int64, bool) {
	const attempts = 3
	for range attempts {
		f.look()
		ns, complete := f.unclaimed.sum()*int64(procfs.CPUTick), true
		for _, p := range f.members {
			own, ok := ExactCPUNs(p.pid) // fails if the process has just ended
			if complete = complete && ok; f.counts(p) {
				ns += own
			}
			ns += (p.childUser + p.childSystem) * int64(procfs.CPUTick)
		}
		if complete {
			return ns, len(f.members) > 0 && !f.lostCPU()
		}
	}
	return 0, false
}
