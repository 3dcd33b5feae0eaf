package meters

import (
	"os"
	"slices"
	"strings"

	"felix/internal/machine/noise"
	"felix/internal/machine/procfs"
	"felix/internal/machine/sched"
)

// An OthersMeter measures what Noise does, in periods as short as 100 ms. Read makes no garbage, and only calls that do not
// block. It is not safe for concurrent use.
type OthersMeter struct {
	stat             *kernelFile
	buf              []byte
	cpus             []int // sorted; nil for all
	numCPUs          int
	irqInProcessTime bool

	before  procfs.CPUTimes
	steal   []tally // in ticks, by the number of the CPU
	ours    CPUMeter
	softirq CPUMeter // of noise.SoftirqThreads
	ran     runTimeMeter
}

// OpenOthersMeter returns a meter for the programs other than ours and a server, on the CPUs that those may use. Both are
// given by their processes. The caller must call Close.
func OpenOthersMeter(ours, server []int) *OthersMeter {
	m := &OthersMeter{stat: openKernelFile("/proc/stat")}
	m.ours.Use(ours)
	root := os.DirFS("/")
	m.ran = openRunTimeMeter("/")
	irqSeparate, known := procfs.IRQAccounting(root)
	m.irqInProcessTime = known && !irqSeparate

	machine, _ := procfs.ReadCPU(root) // without CPUs after an error
	for _, pid := range slices.Concat(ours, server) {
		cpus, _ := sched.AffinityOf(pid) // none if it has ended
		m.cpus = append(m.cpus, cpus...)
	}
	slices.Sort(m.cpus)
	m.cpus = slices.Compact(m.cpus)
	unlisted := func(cpu int) bool { return machine.ByCPU[cpu].Total() == 0 } // a container may number its CPUs anew
	if m.numCPUs = len(m.cpus); m.numCPUs == 0 || m.numCPUs == len(machine.ByCPU) || slices.ContainsFunc(m.cpus, unlisted) {
		m.cpus, m.numCPUs = nil, len(machine.ByCPU)
	}
	for cpu := range machine.ByCPU {
		m.steal = append(m.steal, make([]tally, max(0, cpu+1-len(m.steal)))...)
	}
	m.softirq.Use(noise.FindSoftirqThreads(root, len(machine.ByCPU)).On(m.cpus))
	const maxLineBytes = 256
	m.buf = make([]byte, (1+len(machine.ByCPU))*maxLineBytes)
	return m
}

// readCPULines takes the text of /proc/stat. It returns the times of all CPUs of m together, and the most ticks that one of them
// has lost to steal since the previous call.
func (m *OthersMeter) readCPULines(stat string) (sum procfs.CPUTimes, mostStolen int64) {
	var room [16]string
	for line := range strings.Lines(stat) {
		rest, isCPU := strings.CutPrefix(line, "cpu")
		if !isCPU {
			break
		}
		number, rest, _ := strings.Cut(rest, " ")
		cpu := int(procfs.NumberAt(number, 0)) // Unknown in the line of the whole machine
		_, listed := slices.BinarySearch(m.cpus, cpu)
		if !listed && m.cpus != nil {
			continue
		}
		columns := room[:0]
		for column := range strings.FieldsSeq(rest) {
			columns = append(columns, column)
		}
		t, ok := procfs.ParseCPUColumns(columns) // zero if malformed
		if listed || number == "" {
			sum = sum.Add(t)
		}
		if ok && 0 <= cpu && cpu < len(m.steal) {
			mostStolen = max(mostStolen, m.steal[cpu].rise(int64(t.Steal)))
		}
	}
	return sum, mostStolen
}

// Read fills in the steal of r, and the CPU time that is left without ours and serverNs. That is unknown if serverNs is.
func (m *OthersMeter) Read(r *Reading, serverNs int64) { m.fill(r, m.stat.read(m.buf), serverNs) }

func (m *OthersMeter) fill(r *Reading, stat string, serverNs int64) {
	before := m.before
	var mostStolen int64
	m.before, mostStolen = m.readCPULines(stat)
	ranNs, oursNs := m.ran.rise(m.cpus), m.ours.Rise()
	if softirqNs := m.softirq.Rise(); m.irqInProcessTime || ranNs != Unknown { // or else it is left out with the interrupts
		oursNs += softirqNs
	}
	if before.Total() == 0 || m.before.Total() == 0 {
		return
	}
	counted := noise.TimeOf(m.before.Sub(before), m.irqInProcessTime)
	r.CPUs, r.StealNs = m.numCPUs, counted.StealNs
	// A microsecond can complete a tick, and among many CPUs it always does somewhere. So a single tick tells nothing of its CPU.
	if r.LongestStealNs = r.StealNs / int64(max(1, m.numCPUs)); mostStolen > 1 {
		r.LongestStealNs = mostStolen * int64(procfs.CPUTick)
	}
	if ranNs == Unknown {
		ranNs = counted.Within(r.Ns * int64(m.numCPUs)).BusyNs
	}
	if serverNs != Unknown {
		r.OthersCPUNs = max(0, ranNs-oursNs-serverNs)
	}
}

// Close releases the files.
func (m *OthersMeter) Close() {
	m.stat.close()
	m.ran.file.close()
}
