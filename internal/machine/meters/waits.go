package meters

import (
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"felix/internal/machine/procfs"
	"felix/internal/machine/waitfor"
)

// sampledKinds are what a look can find a thread to wait for.
var sampledKinds = [...]waitfor.Kind{
	waitfor.Nothing, waitfor.Network, waitfor.Futex, waitfor.Resumption, waitfor.Disk, waitfor.Sleep, waitfor.Lock,
}

// kernelWaits tells by a part of its name what a function of the kernel waits for. The first row that matches counts. A thread in
// state D whose function is not here waits for the disk.
var kernelWaits = []struct {
	part string
	kind waitfor.Kind
	call string
}{
	{"futex", waitfor.Futex, ""},
	{"poll", waitfor.Network, ""},
	{"do_select", waitfor.Network, ""},
	{"wait_woken", waitfor.Network, ""},
	{"sk_wait_data", waitfor.Network, ""},
	{"nanosleep", waitfor.Sleep, "nanosleep"},
	{"pipe_write", waitfor.Sleep, "a write to a full pipe"},
	{"lock_inode_wait", waitfor.Lock, "flock"},
	{"setlk", waitfor.Lock, "fcntl"},
	{"lock_sock", waitfor.Nothing, ""},
	{"refrigerator", waitfor.Resumption, ""},
	{"freezer_trap", waitfor.Resumption, ""},
	{"mmap", waitfor.Lock, "mmap"},
	{"munmap", waitfor.Lock, "munmap"},
	{"madvise", waitfor.Lock, "madvise"},
	{"vma", waitfor.Lock, "a page fault"},
	{"kernel_clone", waitfor.Sleep, "vfork"},
	{"vfork", waitfor.Sleep, "vfork"},
	{"over_high", waitfor.Sleep, "the throttling of memory.high"},
}

// SampledWait sums up the looks at which a thread was in one kind of wait.
type SampledWait struct {
	Looks  int64
	Ns     int64  // the time for which these looks stand
	LongNs int64  // that of those among them before which the thread had not run since the previous one
	Call   string // the system call of most of them; "" if unknown
	votes  int    // for Call, in Boyer and Moore's majority vote
}

func (w *SampledWait) vote(call string) {
	switch {
	case call == "":
	case w.votes == 0 || call == w.Call:
		w.Call, w.votes = call, w.votes+1
	default:
		w.votes--
	}
}

// Sampled is what the looks at one thread have found.
type Sampled struct {
	Looks int64
	Waits [len(sampledKinds)]SampledWait

	onDisk bool  // at the latest look
	ranNs  int64 // until the latest look that found a wait
}

// Wait returns the entry of s.Waits for a kind.
func (s *Sampled) Wait(kind waitfor.Kind) *SampledWait {
	return &s.Waits[slices.Index(sampledKinds[:], kind)]
}

const (
	// looksPerStep keeps the cost of a step at a few microseconds. The active threads take turns.
	looksPerStep = 2
	// eagerSteps is for how many steps all active threads are looked at once one has waited for the disk. Such a server is slow
	// anyway, and may spread its waits over a pool.
	eagerSteps = 30
	// A thread is active if it has had one part in activePart of the server's CPU time in the latest reading in which any ran.
	activePart = 100
)

// sampleWaits looks at some threads, at about every other call. Chance keeps it from falling into step with the load. Each look
// stands for its part of the time since the previous step.
func (m *ServerMeter) sampleWaits(now int64) {
	const latestStep, longestStep = 15 * time.Millisecond, 150 * time.Millisecond // a longer one says that the bench has stalled
	if now < m.sampleDue {
		return
	}
	stepNs := min(now-m.sampledAt, int64(longestStep))
	m.sampledAt, m.sampleDue = now, now+int64(rand.N(latestStep))
	threads, active := m.files.threads, 0
	for i := range threads {
		if !threads[i].resting {
			active++
		}
	}
	looks := min(active, looksPerStep)
	if m.eager > 0 {
		looks, m.eager = active, m.eager-1
	}
	stopped := m.seen.frozen && m.idleNs >= int64(minPause) // all that shows of another user's server in a frozen cgroup v2
	for left := looks; left > 0; {
		m.turn = (m.turn + 1) % len(threads)
		if t := &threads[m.turn]; !t.resting {
			stopped = m.look(t, stepNs*int64(active)/int64(looks)) == waitfor.Resumption || stopped
			left--
		}
	}
	if stopped {
		m.seen.waited.StoppedNs += stepNs
	}
}

func (m *ServerMeter) look(t *meteredThread, weightNs int64) waitfor.Kind {
	kind, call := m.waitOf(t)
	s := t.sampled
	w := s.Wait(kind)
	s.Looks, s.onDisk = s.Looks+1, kind == waitfor.Disk
	w.Looks, w.Ns = w.Looks+1, w.Ns+weightNs
	switch kind {
	case waitfor.Disk:
		m.seen.waited.DiskNs += weightNs
	case waitfor.Sleep:
		m.seen.waited.SleepNs += weightNs
	case waitfor.Lock:
		m.seen.waited.LockNs += weightNs
	default:
		return kind
	}
	w.vote(call)
	ranNs := procfs.ParseThreadTimes(t.schedstat.read(m.buf[:])).RunNs
	if ranNs == s.ranNs {
		w.LongNs += weightNs
	} else if s.onDisk {
		m.eager = eagerSteps
	}
	s.ranNs = ranNs
	return kind
}

// waitOf tells what a thread waits for now. Anybody may read its state, but only its owner the function in which it waits.
func (m *ServerMeter) waitOf(t *meteredThread) (kind waitfor.Kind, call string) {
	function := t.wchan.read(m.buf[:]) // "0" unless it has left the run queue
	offQueue := len(function) > len("0")
	for _, known := range kernelWaits {
		if offQueue && strings.Contains(function, known.part) {
			return known.kind, known.call
		}
	}
	switch state := stateLetter(t.stat.read(m.buf[:])); {
	case state == 'T', state == 't', state == 'D' && m.seen.frozen: // cgroup v1 shows a frozen thread in state D
		return waitfor.Resumption, ""
	case state != 'D':
		return waitfor.Nothing, ""
	}
	const enoughVotes = 8
	if offQueue && t.sampled.Wait(waitfor.Disk).votes < enoughVotes { // for a thread on the run queue, this read would block
		call = diskCalls[procfs.NumberAt(t.syscall.read(m.buf[:]), 0)]
	}
	return waitfor.Disk, call
}

// chooseActive lets the threads rest that have had next to nothing of allNs, the CPU time of the latest reading.
func (f *ServerFiles) chooseActive(allNs int64) {
	for i := 0; allNs > 0 && i < len(f.threads); i++ {
		t := &f.threads[i]
		t.resting = t.latestNs*activePart < allNs && !t.sampled.onDisk
	}
}
