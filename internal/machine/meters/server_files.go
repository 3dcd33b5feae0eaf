package meters

import (
	"cmp"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"felix/internal/machine/procfs"
)

// These bound the open files and the cost of a reading.
const (
	maxMeteredThreads   = 32
	maxMeteredProcesses = 32 // further ones count only with their CPU time
)

// ServerFiles are the open files through which a ServerMeter reads a server.
type ServerFiles struct {
	nodes      int
	processes  []meteredProcess
	threads    []meteredThread // the busiest
	allThreads int
	limits     []meteredLimit
}

type meteredProcess struct {
	pid, node              int
	stat, statm            *kernelFile // of its first thread
	status                 *kernelFile
	freezer                *kernelFile // of its cgroup
	sharedPages, fileBytes int64       // at the latest reading
	cpu                    tally
	idleSteps              int // the latest ones in a row
}

type meteredThread struct {
	stat, schedstat *kernelFile
	wchan, syscall  *kernelFile
	ran, waited     tally
	latestNs        int64 // its CPU time in the latest reading
	resting         bool  // its waits are not sampled
	sampled         *Sampled
}

// meteredLimit is a cgroup with a CPU limit.
type meteredLimit struct {
	stat      *kernelFile
	throttled tally
}

type threadID struct{ pid, tid int }

func (t threadID) dir() string { return "/" + procfs.ThreadDir(t.pid, t.tid) }

// A ServerSurvey chooses and opens the files of a server. That takes much longer than reading them.
type ServerSurvey struct {
	nodes   [][]int
	chosen  []threadID
	threads int
	ranNs   map[threadID]int64    // at the previous survey; nil if no choice was needed
	sampled map[threadID]*Sampled // of all threads that were ever chosen; the meter writes to the values
}

// Chooses reports whether the server has more threads than are read, so that a later survey may choose others.
func (s *ServerSurvey) Chooses() bool { return s.threads > maxMeteredThreads }

// Open returns the files of a server, given the processes of each node. It returns nil if those that it has returned before
// still serve. The caller must close them.
func (s *ServerSurvey) Open(nodes [][]int) *ServerFiles {
	threads := threadsOf(slices.Concat(nodes...))
	count, chosen := len(threads), s.busiest(threads)
	if count == s.threads && slices.Equal(chosen, s.chosen) && slices.EqualFunc(nodes, s.nodes, slices.Equal[[]int]) {
		return nil
	}
	s.nodes, s.chosen, s.threads = nodes, chosen, count

	f := &ServerFiles{nodes: len(nodes), allThreads: count}
	limited := map[string]bool{}
	for node, pids := range nodes {
		for _, pid := range pids {
			p := meteredProcess{pid: pid, node: node}
			if len(f.processes) < maxMeteredProcesses {
				p.open(limited)
			}
			f.processes = append(f.processes, p)
		}
	}
	for dir := range limited {
		f.limits = append(f.limits, meteredLimit{stat: openKernelFile(path.Join("/", dir, "cpu.stat"))})
	}
	for _, t := range chosen {
		f.threads = append(f.threads, s.openThread(t))
	}
	return f
}

func (s *ServerSurvey) openThread(t threadID) meteredThread {
	if s.sampled == nil {
		s.sampled = map[threadID]*Sampled{}
	}
	s.sampled[t] = cmp.Or(s.sampled[t], &Sampled{})
	open := func(name string) *kernelFile { return openKernelFile(t.dir() + "/" + name) }
	return meteredThread{stat: open("stat"), schedstat: open("schedstat"), wchan: open("wchan"), syscall: open("syscall"), sampled: s.sampled[t]}
}

// open opens the files of p, and adds the directories of the cgroups that limit it to limited.
func (p *meteredProcess) open(limited map[string]bool) {
	root, dir := os.DirFS("/"), threadID{p.pid, p.pid}.dir()
	p.stat, p.statm, p.status = openKernelFile(dir+"/stat"), openKernelFile(dir+"/statm"), openKernelFile(dir+"/status")
	memberships, _ := os.ReadFile(dir + "/cgroup") // empty if it has ended
	if file := freezerFile(root, memberships); file != "" {
		p.freezer = openKernelFile("/" + file)
	}
	for _, group := range procfs.CPUCgroups(memberships) {
		if cores, err := group.CPULimit(root); err == nil && cores != procfs.UnlimitedCores {
			limited[group.Dir()] = true
		}
	}
}

// freezerFile returns the file that tells whether the cgroup of a process is frozen, or "". See CPUCgroups for memberships.
func freezerFile(root fs.FS, memberships []byte) string {
	for line := range strings.Lines(string(memberships)) {
		_, rest, _ := strings.Cut(strings.TrimSpace(line), ":")
		controllers, group, _ := strings.Cut(rest, ":")
		file := path.Join(procfs.CgroupMount, group, "cgroup.events")
		if controllers != "" {
			file = path.Join(procfs.CgroupMount, controllers, group, "freezer.state")
		}
		if _, err := fs.Stat(root, file); err == nil {
			return file
		}
	}
	return ""
}

// saysFrozen takes the content of a freezerFile.
func saysFrozen(text string) bool {
	return strings.HasPrefix(text, "FROZEN") || procfs.NumberAfter(text, "frozen ") == 1
}

func threadsOf(pids []int) (threads []threadID) {
	for _, pid := range pids {
		tids, _ := procfs.ThreadIDs(os.DirFS("/"), pid) // none if it has ended
		for _, tid := range tids {
			threads = append(threads, threadID{pid, tid})
		}
	}
	return threads
}

// busiest returns the threads that have run most since the previous survey, in the order of their ids.
func (s *ServerSurvey) busiest(threads []threadID) []threadID {
	if len(threads) > maxMeteredThreads {
		var buf [100]byte
		total := make(map[threadID]int64, len(threads))
		for _, t := range threads {
			file := openKernelFile(t.dir() + "/schedstat")
			total[t] = procfs.ParseThreadTimes(file.read(buf[:])).RunNs
			file.close()
		}
		recent := maps.Clone(total)
		for t, before := range s.ranNs {
			recent[t] -= before
		}
		slices.SortStableFunc(threads, func(a, b threadID) int {
			return cmp.Or(cmp.Compare(recent[b], recent[a]), cmp.Compare(total[b], total[a]))
		})
		s.ranNs, threads = total, threads[:maxMeteredThreads]
	}
	slices.SortFunc(threads, func(a, b threadID) int { return cmp.Compare(a.tid, b.tid) })
	return threads
}

// Living returns those of the processes that have not ended. One that nobody has waited for has ended too.
func Living(pids []int) []int {
	return slices.DeleteFunc(pids, func(pid int) bool { return procfs.PeakMemory(os.DirFS("/"), fmt.Sprint("proc/", pid)) == nil })
}

// step returns the time between two looks at the CPU clocks, for each of which the kernel visits every thread.
func (f *ServerFiles) step() time.Duration {
	const threadsPerCall, threadsPerStep = 16, 256 // a call costs about as much as so many threads
	return shortestStep * time.Duration(1+(f.allThreads+threadsPerCall*len(f.processes))/threadsPerStep)
}

// Close closes the files. f may be nil.
func (f *ServerFiles) Close() {
	if f == nil {
		return
	}
	for _, p := range f.processes {
		p.stat.close()
		p.statm.close()
		p.status.close()
		p.freezer.close()
	}
	for _, t := range f.threads {
		t.stat.close()
		t.schedstat.close()
		t.wchan.close()
		t.syscall.close()
	}
	for _, l := range f.limits {
		l.stat.close()
	}
}
