package host

import (
	"os"
	"slices"
	"strconv"
	"strings"

	"felix/internal/host/sched"
)

// An OthersMeter measures what Noise does, in periods as short as 100 ms. Read makes no garbage, and only calls that do not
// block. It is not safe for concurrent use.
type OthersMeter struct {
	stat             *kernelFile
	buf              []byte
	cpus             []int // sorted; nil for all
	numCPUs          int
	irqInProcessTime bool

	before  cpuTimes
	ours    []int
	oursCPU []tally
}

// OpenOthersMeter returns a meter for the programs other than ours and a server, on the CPUs that those may use. Both are
// given by their processes. The caller must call Close.
func OpenOthersMeter(ours, server []int) *OthersMeter {
	m := &OthersMeter{stat: openKernelFile("/proc/stat"), ours: ours, oursCPU: make([]tally, len(ours))}
	root := os.DirFS("/")
	irqSeparate, known := irqAccounting(root)
	m.irqInProcessTime = known && !irqSeparate

	machine, _ := readCPU(root) // without CPUs after an error
	for _, pid := range slices.Concat(ours, server) {
		cpus, _ := sched.AffinityOf(pid) // none if it has ended
		m.cpus = append(m.cpus, cpus...)
	}
	slices.Sort(m.cpus)
	m.cpus = slices.Compact(m.cpus)
	unlisted := func(cpu int) bool { return machine.byCPU[cpu].total() == 0 } // see Noise.On
	if m.numCPUs = len(m.cpus); m.numCPUs == 0 || m.numCPUs == len(machine.byCPU) || slices.ContainsFunc(m.cpus, unlisted) {
		m.cpus, m.numCPUs = nil, len(machine.byCPU)
	}
	const maxLineBytes = 256
	m.buf = make([]byte, (1+len(machine.byCPU))*maxLineBytes)
	return m
}

// sumCPULines returns the times of the given CPUs in the text of /proc/stat, or those of the machine if cpus is nil.
func sumCPULines(stat string, cpus []int) (sum cpuTimes) {
	var room [16]string
	for line := range strings.Lines(stat) {
		rest, isCPU := strings.CutPrefix(line, "cpu")
		if !isCPU {
			break
		}
		number, rest, _ := strings.Cut(rest, " ")
		wanted := number == "" && cpus == nil
		if number != "" {
			cpu, err := strconv.Atoi(number)
			_, listed := slices.BinarySearch(cpus, cpu)
			wanted = err == nil && listed
		}
		if !wanted {
			continue
		}
		columns := room[:0]
		for column := range strings.FieldsSeq(rest) {
			columns = append(columns, column)
		}
		t, _ := parseCPUColumns(columns) // zero if malformed
		sum = cpuTimes{sum.user + t.user, sum.system + t.system, sum.idle + t.idle, sum.irq + t.irq, sum.steal + t.steal}
	}
	return sum
}

// Read fills in the steal of r, and the CPU time that is left without ours and serverNs. That is unknown if serverNs is.
func (m *OthersMeter) Read(r *Reading, serverNs int64) {
	before := m.before
	m.before = sumCPULines(m.stat.read(m.buf), m.cpus)
	var oursNs int64
	for i, pid := range m.ours {
		oursNs += m.oursCPU[i].rise(cpuNsOf(pid))
	}
	if before.total() == 0 || m.before.total() == 0 {
		return
	}
	ticks := m.before.sub(before)
	r.StealNs = ticks.inNs(m.irqInProcessTime).StealNs
	if serverNs != Unknown {
		r.OthersCPUNs = max(0, ticks.busyNs(r.Ns*int64(m.numCPUs), m.irqInProcessTime)-oursNs-serverNs)
	}
}

// busyNs returns the CPU time of all processes in a short period. The kernel counts busy time by looking a few hundred times
// a second, which is rough, but most kernels measure idle time exactly. So it takes the lower of the two estimates.
func (c cpuTimes) busyNs(capacityNs int64, irqInProcessTime bool) int64 {
	counted := c.inNs(irqInProcessTime)
	notBusy := counted.CapacityNs - counted.BusyNs
	return min(counted.BusyNs, capacityNs-notBusy)
}

// Close releases the file.
func (m *OthersMeter) Close() { m.stat.close() }
