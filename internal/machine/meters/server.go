package meters

import (
	"os"
	"strings"
	"time"

	"felix/internal/machine/procfs"
	"felix/internal/machine/waitfor"
)

const (
	shortestStep = 10 * time.Millisecond
	// earlyStep lets a caller that wakes up every few milliseconds keep the step.
	earlyStep = 2 * time.Millisecond
	// A server is idle in a step if it uses less than one part in idlePart of a CPU. One message takes more.
	idlePart = 500
	// minPause is the idle time from which the state of the threads is worth reading.
	minPause = 15 * time.Millisecond
)

// A ServerMeter measures the processes of a local server. Step and Read make no garbage, and only calls that do not block.
//
// A short pause hardly changes the CPU time of a reading, because the server catches up in it. So between the readings, the
// meter looks at the CPU clocks in steps of 10 ms, and at the state of the threads as soon as the clocks stand still. About
// as often, it samples what a few threads wait for.
//
// The zero value knows no server. It is not safe for concurrent use.
type ServerMeter struct {
	files  *ServerFiles
	buf    [512]byte
	status [2048]byte

	steppedAt int64
	idleNs    int64 // until steppedAt
	stateRead bool  // in this stretch of idleness, and since the latest reading

	sampledAt, sampleDue int64
	turn                 int // the thread whose wait was sampled last
	eager                int // see eagerSteps

	seen   seenOfServer
	usedNs int64 // since Start
}

// seenOfServer is what a ServerMeter has collected since its latest reading.
type seenOfServer struct {
	cpuNs, longestIdleNs, waitNs, longestWaitNs, throttledNs int64
	waited                                                   Waited

	paused       bool        // for at least minPause
	pauseState   ServerState // in the longest pause
	frozen, gone bool        // some process, and some node
}

// Use makes m read other files from now on, and returns the previous ones, or nil.
func (m *ServerMeter) Use(files *ServerFiles) (previous *ServerFiles) {
	if previous = m.files; previous != nil {
		m.readCounters()
	}
	m.files = files
	if files != nil {
		for i := range files.processes {
			p := &files.processes[i]
			if old := previous.process(p.pid); old != nil {
				p.cpu, p.idleSteps = old.cpu, old.idleSteps
			} else {
				p.cpu.rise(cpuNsOf(p.pid))
			}
		}
		m.readCounters()
	}
	return previous
}

// process returns nil if f is nil or lacks the process.
func (f *ServerFiles) process(pid int) *meteredProcess {
	for i := 0; f != nil && i < len(f.processes); i++ {
		if f.processes[i].pid == pid {
			return &f.processes[i]
		}
	}
	return nil
}

// Start begins the first reading.
func (m *ServerMeter) Start(now int64) {
	m.steppedAt, m.sampledAt = now, now
	m.Read(new(NewReading(now, now)))
	m.usedNs = 0
	for i := 0; m.files != nil && i < len(m.files.threads); i++ { // what ran before the load says nothing
		m.files.threads[i].resting = false
	}
}

// UsedNs returns all CPU time that m has seen since Start, also while a node was gone.
func (m *ServerMeter) UsedNs() int64 { return m.usedNs }

// Step looks at the CPU clocks, if that is due. Call it at least every few milliseconds.
func (m *ServerMeter) Step(now int64) {
	if m.files == nil {
		return
	}
	if m.sampleWaits(now); now-m.steppedAt >= int64(m.files.step()-earlyStep) {
		m.step(now)
	}
}

func (m *ServerMeter) step(now int64) {
	const stepsOfPause = 2
	length := now - m.steppedAt
	m.steppedAt = now
	var usedNs int64
	for i := range m.files.processes {
		p := &m.files.processes[i]
		ns := p.cpu.rise(cpuNsOf(p.pid))
		usedNs += ns
		if p.idleSteps++; ns > 0 {
			p.idleSteps = 0
		}
		if p.idleSteps == stepsOfPause { // the other nodes or processes may go on
			m.checkFrozen(p)
		}
	}
	m.seen.cpuNs, m.usedNs = m.seen.cpuNs+usedNs, m.usedNs+usedNs
	if usedNs*idlePart >= length {
		m.idleNs, m.stateRead = 0, false
		return
	}
	m.idleNs += length
	if m.idleNs <= m.seen.longestIdleNs {
		return
	}
	m.seen.longestIdleNs = m.idleNs
	if m.idleNs >= int64(minPause) && !m.stateRead {
		m.seen.paused, m.seen.pauseState, m.stateRead = true, m.threadState(), true
		for i := range m.files.processes { // a freeze may have begun before this reading, and end in it
			m.checkFrozen(&m.files.processes[i])
		}
	}
}

// stateLetter returns the state in the stat file of a thread, or 0.
func stateLetter(stat string) byte {
	at := strings.LastIndexByte(stat, ')') + len(") ")
	if at < len(") ") || at >= len(stat) {
		return 0
	}
	return stat[at]
}

func (m *ServerMeter) checkFrozen(p *meteredProcess) {
	if !m.seen.frozen {
		letter := stateLetter(p.stat.read(m.buf[:]))
		m.seen.frozen = letter == 'T' || letter == 't' || saysFrozen(p.freezer.read(m.buf[:]))
	}
}

// threadState returns the state of a server that uses no CPU. It is asleep only if every thread is seen to sleep.
func (m *ServerMeter) threadState() ServerState {
	asleep, ready := 0, false
	for _, t := range m.files.threads {
		switch stateLetter(t.stat.read(m.buf[:])) {
		case 'D':
			if kind, _ := m.waitOf(&t); kind != waitfor.Lock && kind != waitfor.Sleep {
				return StateOnDisk
			}
			asleep++
		case 'R':
			ready = true
		case 'S', 'Z':
			asleep++
		case 0:
			if t.stat != nil { // it has ended
				asleep++
			}
		}
	}
	switch {
	case ready:
		return StateRunning
	case asleep == m.files.allThreads:
		return StateAsleep
	}
	return StateUnknown
}

// readCounters adds the waits for a CPU and the throttling to m.seen, and reports whether the kernel tells them.
func (m *ServerMeter) readCounters() (waitsKnown, throttlingKnown bool) {
	var longestWait, allRan int64
	for i := range m.files.threads {
		t := &m.files.threads[i]
		times := procfs.ParseThreadTimes(t.schedstat.read(m.buf[:]))
		t.latestNs = t.ran.rise(times.RunNs)
		allRan += t.latestNs
		waited := t.waited.rise(times.RunQueueNs)
		m.seen.waitNs, longestWait = m.seen.waitNs+waited, max(longestWait, waited)
		waitsKnown = waitsKnown || times.RunNs > 0 // a kernel that keeps no statistics shows zeros
	}
	m.seen.longestWaitNs += longestWait
	m.files.chooseActive(allRan)
	var longest int64
	for i := range m.files.limits {
		l := &m.files.limits[i]
		longest = max(longest, l.throttled.rise(throttledNs(l.stat.read(m.buf[:]))))
		throttlingKnown = throttlingKnown || l.throttled.known
	}
	m.seen.throttledNs += longest
	return waitsKnown, throttlingKnown
}

// throttledNs takes the file cpu.stat of a cgroup of either version.
func throttledNs(stat string) int64 {
	if us := procfs.NumberAfter(stat, "throttled_usec "); us != procfs.NoCount {
		return us * int64(time.Microsecond)
	}
	return procfs.NumberAfter(stat, "throttled_time ")
}

// readMemory returns the sum of the resident memory, and its part in pages of files. It notes if a node has no process left, or a
// process is still frozen.
func (m *ServerMeter) readMemory() (bytes, ofFiles int64) {
	const sizeField, residentField, sharedField = 0, 1, 2
	livingNodes, lastNode := 0, -1
	for i := range m.files.processes {
		p := &m.files.processes[i]
		pages := p.statm.read(m.buf[:]) // zeros once it has ended, even if nobody has waited for it
		if living := procfs.NumberAt(pages, sizeField) > 0 || p.statm == nil && p.cpu.known; living && p.node != lastNode {
			livingNodes, lastNode = livingNodes+1, p.node
		}
		if p.statm == nil {
			bytes = Unknown
		} else if bytes != Unknown {
			bytes += max(0, procfs.NumberAt(pages, residentField)) * int64(os.Getpagesize())
		}
		// Only the costlier file tells the pages of files from shared memory, in which some runtimes have their heap.
		if shared := procfs.NumberAt(pages, sharedField); shared != p.sharedPages {
			p.sharedPages, p.fileBytes = shared, max(0, procfs.NumberAfter(p.status.read(m.status[:]), "RssFile:"))<<10
		}
		ofFiles += p.fileBytes
		if p.idleSteps > 0 {
			m.checkFrozen(p)
		}
	}
	m.seen.gone = m.seen.gone || livingNodes < m.files.nodes
	return bytes, ofFiles
}

// Read fills in the server's part of r, which covers the time from the previous reading until r.End.
func (m *ServerMeter) Read(r *Reading) {
	if m.files == nil {
		return
	}
	m.sampleWaits(r.End)
	m.step(r.End)
	waitsKnown, throttlingKnown := m.readCounters()
	wasGone := m.seen.gone
	m.seen.gone = false
	bytes, ofFiles := m.readMemory()
	seen := m.seen
	m.seen, m.stateRead = seenOfServer{gone: seen.gone}, false // the next reading lacks the start of a successor
	if seen.gone || wasGone {
		r.State = StateGone
		return
	}
	r.ServerCPUNs, r.ServerIdleNs, r.ServerRSSBytes, r.Waited = seen.cpuNs, seen.longestIdleNs, bytes, seen.waited
	if bytes != Unknown {
		r.ServerFileBytes = ofFiles
	}
	if waitsKnown {
		r.ServerWaitNs, r.ServerLongestWaitNs = seen.waitNs, seen.longestWaitNs
	}
	if throttlingKnown {
		r.ThrottledNs = seen.throttledNs
	}
	switch {
	case seen.frozen:
		r.State = StateFrozen
	case seen.paused:
		r.State = seen.pauseState
	default:
		r.State = StateRunning
	}
}
