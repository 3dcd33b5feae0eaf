package meters

import (
	"math/bits"
	"slices"
	"strconv"
	"strings"
	"time"

	"felix/internal/machine/procfs"
)

// Growth tells whether it is worth looking for the processes of a server again. Such a search takes over half a millisecond, on a
// processor for which messages then wait, and a few a second make up a quarter of those beyond p99. In doubt, Growth says yes.
// It is not safe for concurrent use.
type Growth struct {
	births   *Births
	watched  []growingProcess
	pids     []int64
	parents  []int64 // of the watched processes; one of them may adopt their orphans
	toldAt   time.Time
	unproven bool // births were taken for those of others since toldAt
	buf      [512]byte
}

type growingProcess struct {
	stat  *kernelFile
	pages pageCounts
}

// pageCounts change whenever a process gets or loses memory, or has waited for a child. They also change when its CPU time
// has doubled, so that most of that was seen if it ends and nobody waits for it.
type pageCounts struct {
	faults, childFaults, resident int64
	cpuDoublings                  int
}

// The fields of /proc/PID/stat, counted from the one after the name.
const statParent, statFaults, statChildFaults, statResident = 1, 7, 8, 21

// OpenGrowth begins to note births. Look for the processes after that, and pass them to Use. The caller must call Close.
func OpenGrowth() *Growth { return &Growth{births: OpenBirths(), toldAt: time.Now()} }

// Use makes g watch these processes from now on.
func (g *Growth) Use(pids []int) {
	if slices.EqualFunc(pids, g.pids, func(a int, b int64) bool { return int64(a) == b }) {
		return
	}
	g.forget()
	if len(pids) > maxMeteredProcesses {
		return
	}
	for _, pid := range pids {
		p := growingProcess{stat: openKernelFile("/proc/" + strconv.Itoa(pid) + "/stat")}
		g.watched, g.pids = append(g.watched, p), append(g.pids, int64(pid))
		g.parents = append(g.parents, procfs.NumberAt(g.fieldsOf(p.stat), statParent))
	}
}

func (g *Growth) fieldsOf(stat *kernelFile) string {
	text := stat.read(g.buf[:])
	return text[strings.LastIndexByte(text, ')')+1:]
}

// Born reports whether the processes may have got a child or a thread since the previous call.
func (g *Growth) Born() bool {
	const (
		mostChecked  = 8               // more would take as long as the search
		longestDoubt = 5 * time.Second // a process has its id a moment before /proc shows it
	)
	before := g.births.lastID
	g.unproven = g.births.Any() || g.unproven
	last := g.births.lastID
	checkable := len(g.watched) > 0 && 0 < before && before <= last && last-before <= mostChecked
	born := !checkable || g.unproven && time.Since(g.toldAt) >= longestDoubt
	for id := before + 1; id <= last && !born; id++ {
		born = g.isKin(id)
	}
	if born {
		g.toldAt, g.unproven = time.Now(), false
	}
	return born
}

// isKin reports whether id is a living thread, child or sibling of a watched process.
func (g *Growth) isKin(id int64) bool {
	file := openKernelFile("/proc/" + strconv.FormatInt(id, 10) + "/status")
	defer file.close()
	parent := procfs.NumberAfter(file.read(g.buf[:]), "\nPPid:") // a thread has the parent of its process
	return parent != Unknown && (slices.Contains(g.pids, parent) || slices.Contains(g.parents, parent))
}

// Resized reports whether the memory of a process may have changed since the previous call, and whether one has ended.
func (g *Growth) Resized() (resized, ended bool) {
	resized = len(g.watched) == 0
	for i := range g.watched {
		p := &g.watched[i]
		fields := g.fieldsOf(p.stat)
		ticks := procfs.NumberAt(fields, procfs.UtimeField) + procfs.NumberAt(fields, procfs.StimeField)
		now := pageCounts{procfs.NumberAt(fields, statFaults), procfs.NumberAt(fields, statChildFaults), procfs.NumberAt(fields, statResident), bits.Len64(uint64(ticks))}
		resized, ended, p.pages = resized || now != p.pages, ended || fields == "", now
	}
	return resized || ended, ended
}

func (g *Growth) forget() {
	for _, p := range g.watched {
		p.stat.close()
	}
	g.watched, g.pids, g.parents = nil, nil, nil
}

// Close releases the files.
func (g *Growth) Close() {
	g.forget()
	g.births.Close()
}
