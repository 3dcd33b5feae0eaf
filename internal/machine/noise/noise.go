package noise

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math"
	"os"
	"runtime"
	"time"

	"felix/internal/machine/procfs"
	"felix/internal/machine/sched"
)

// Noise measures how much CPU time went to other programs during a trial (one benchmark run), and
// so how far its results can be trusted:
//
//	sampler := StartNoise()
//	// ... run the trial ...
//	noise := sampler.Stop().During(trial)
//
// Shares are fractions, from 0 to 1, of the time of the CPUs that the trial needs, or before During of the whole machine.
// Unknown values are nil, and Unavailable gives the reason.
type Noise struct {
	Grade *Grade `json:"grade"`
	// OthersCPU is the share used by everything except the trial. It excludes interrupts and ksoftirqd, because the
	// trial's own packets cause most of them, and the kernel's work for the files of its server. It is a lower bound if the kernel's interrupt
	// accounting is unknown.
	OthersCPU *float64 `json:"others_cpu"`
	Steal     *float64 `json:"steal"` // share that the hypervisor took
	// Load is the maximum one-minute load average. It does not affect Grade, because it includes the
	// trial's own processes and the minute before the trial.
	Load *float64 `json:"load"`

	// OthersCPU is BusyNs / CapacityNs.
	BusyNs     int64 `json:"busy_ns"`
	CapacityNs int64 `json:"capacity_ns"`
	// ByCPU holds the times of each CPU, by its number. During leaves them unchanged.
	ByCPU map[int]CPUTime `json:"by_cpu,omitempty"`
	// ProcessesNs is the exact CPU time of all processes. It is nil if that is unknown, or if ByCPU is exact itself.
	ProcessesNs *int64         `json:"processes_ns,omitempty"`
	Topology    sched.Topology `json:"topology,omitempty"`
	Disk        DiskWork       `json:"disk,omitzero"`

	Unavailable string `json:"unavailable,omitempty"`
}

// CPUTime tells how one CPU, or several together, spent the sampling period.
type CPUTime struct {
	BusyNs     int64 `json:"busy_ns"`
	StealNs    int64 `json:"steal_ns"`
	CapacityNs int64 `json:"capacity_ns"`
}

// Grade rates how much noise may have disturbed a trial, based on the larger of OthersCPU and Steal.
type Grade string

// The grades.
const (
	Quiet        Grade = "quiet"
	Noisy        Grade = "noisy"        // more than NoisyShare
	Contaminated Grade = "contaminated" // more than ContaminatedShare
)

// Thresholds of the grades, as shares of CPU time.
const (
	NoisyShare        = 0.05
	ContaminatedShare = 0.15
)

const (
	noiseInterval = 4 * time.Second        // sampling interval for Load, which the kernel computes every 5 s
	minNoiseTime  = 300 * time.Millisecond // a shorter period has too few ticks to be graded
)

// Sampler measures Noise from StartNoise until Stop.
type Sampler struct {
	root fs.FS // contains /proc
	// irqInProcessTime is set if the kernel charges an interrupt to the process that it interrupts.
	irqInProcessTime bool

	atStart procfs.MachineTimes
	atEnd   procfs.MachineTimes // set by Freeze
	err     error               // set if atStart or atEnd could not be read

	began, ended         time.Time
	ranAtStart, ranAtEnd RunTimes

	processesAtStart, processesAtEnd processTimes // only without run times
	topology                         sched.Topology

	softirq                      SoftirqThreads
	softirqAtStart, softirqAtEnd map[int]int64

	diskAtStart, diskAtEnd diskReading

	loadPeak  float64
	loadKnown bool

	quit chan struct{} // nil if the sampling goroutine is not running
	done chan struct{} // closed when the sampling goroutine has ended
}

// StartNoise starts sampling in a goroutine. The caller must call Stop to end the goroutine.
func StartNoise() *Sampler {
	if runtime.GOOS != "linux" {
		return &Sampler{err: errors.New(procfs.OnlyLinux)}
	}
	topology := sched.ThisMachine()
	s := startNoise(os.DirFS("/"))
	s.topology = topology
	return s
}

func startNoise(root fs.FS) *Sampler {
	s := &Sampler{root: root, quit: make(chan struct{}), done: make(chan struct{})}
	machine, _ := procfs.ReadCPU(root) // the next reading reports the error
	s.softirq = FindSoftirqThreads(root, len(machine.ByCPU))
	irqSeparate, known := procfs.IRQAccounting(root)
	s.irqInProcessTime = known && !irqSeparate
	s.diskAtStart = readDisk(root)
	if _, exact := RunTimesFile(root); !exact {
		if s.processesAtStart = readProcessTimes(root, s.softirq); len(s.processesAtStart) > 0 {
			s.processesAtStart.read(root, os.Getpid()) // again, because reading thousands of files is no noise
		}
	}
	s.softirqAtStart = s.softirq.cpuNs(root)
	s.began, s.ranAtStart = time.Now(), readRunTimes(root)
	s.atStart, s.err = procfs.ReadCPU(root)
	s.sampleLoad()
	go s.run()
	return s
}

func (s *Sampler) run() {
	defer close(s.done)
	t := time.NewTicker(noiseInterval)
	defer t.Stop()
	for {
		select {
		case <-s.quit:
			return
		case <-t.C:
			s.sampleLoad()
		}
	}
}

func (s *Sampler) sampleLoad() {
	b, err := fs.ReadFile(s.root, "proc/loadavg")
	if err != nil {
		return // the load is only informative, and stays unknown if no sample succeeds
	}
	if load, ok := procfs.ParseLoad(b); ok {
		s.loadPeak = max(s.loadPeak, load)
		s.loadKnown = true
	}
}

// Freeze ends sampling without computing the result, which a later Stop returns. The two steps are
// separate because a trial learns the CPU time of its processes only after they have exited.
func (s *Sampler) Freeze() {
	if s.quit == nil { // frozen before, or never started
		return
	}
	close(s.quit)
	<-s.done
	s.quit = nil
	s.sampleLoad()
	atEnd, err := procfs.ReadCPU(s.root)
	s.ranAtEnd, s.ended = readRunTimes(s.root), time.Now()
	s.softirqAtEnd = s.softirq.cpuNs(s.root)
	if len(s.processesAtStart) > 0 {
		self := processTimes{}
		self.read(s.root, os.Getpid())
		s.processesAtEnd = readProcessTimes(s.root, s.softirq)
		maps.Copy(s.processesAtEnd, self)
	}
	s.diskAtEnd = readDisk(s.root)
	if s.err == nil { // do not overwrite an error from the start
		s.atEnd = atEnd
		s.err = err
	}
}

// Stop ends sampling and returns the noise. The result still counts the trial's own processes;
// subtract them with Noise.During.
func (s *Sampler) Stop() Noise {
	s.Freeze()
	n := Noise{Topology: s.topology, Disk: s.diskAtEnd.since(s.diskAtStart)}
	if len(s.processesAtEnd) > 0 {
		n.ProcessesNs = new(s.processesAtEnd.nsSince(s.processesAtStart))
	}
	if s.loadKnown {
		n.Load = &s.loadPeak
	}
	if s.err != nil {
		n.Unavailable = s.err.Error()
		return n
	}
	n = n.withTimes(s.atEnd.Sub(s.atStart), s.irqInProcessTime)
	ran := s.ranAtEnd.Since(s.ranAtStart, nil)
	n = n.corrected(s.ended.Sub(s.began), ran)
	if s.irqInProcessTime || len(ran) > 0 { // or else they were left out with the interrupts
		n = n.withoutSoftirqThreads(s.softirqAtStart, s.softirqAtEnd)
	}
	return n
}

// withTimes returns n with the shares and the grade computed from the CPU ticks of the whole
// sampling period. If the ticks cannot be graded, it sets Unavailable instead.
func (n Noise) withTimes(ticks procfs.MachineTimes, irqInProcessTime bool) Noise {
	const maxTicks = uint64(math.MaxInt64 / procfs.CPUTick) // more would overflow a time.Duration
	total := ticks.All.Total()
	if total > maxTicks {
		n.Unavailable = "the CPU times in /proc/stat jumped by centuries"
		return n
	}
	capacity := time.Duration(total) * procfs.CPUTick // of all CPUs together
	period := capacity / time.Duration(max(len(ticks.ByCPU), 1))
	if period < minNoiseTime {
		n.Unavailable = fmt.Sprintf("measured for only %v, but CPU times have steps of %v", period, procfs.CPUTick)
		return n
	}
	n.ByCPU = map[int]CPUTime{}
	for cpu, t := range ticks.ByCPU {
		n.ByCPU[cpu] = TimeOf(t, irqInProcessTime)
	}
	return n.of(TimeOf(ticks.All, irqInProcessTime))
}

// TimeOf converts ticks. irqInProcessTime says that the kernel charges an interrupt to the process that it interrupts.
func TimeOf(c procfs.CPUTimes, irqInProcessTime bool) CPUTime {
	busy := c.User + c.System
	if irqInProcessTime {
		busy += c.IRQ // because the process times that During subtracts include interrupts
	}
	ns := func(ticks uint64) int64 { return int64(ticks) * int64(procfs.CPUTick) }
	return CPUTime{BusyNs: ns(busy), StealNs: ns(c.Steal), CapacityNs: ns(c.Total())}
}

// of returns n with the shares and the grade of t.
func (n Noise) of(t CPUTime) Noise {
	n.Steal = new(float64(t.StealNs) / float64(t.CapacityNs))
	n.BusyNs = t.BusyNs
	n.CapacityNs = t.CapacityNs
	return n.graded()
}

// without returns n with some CPU time subtracted and the grade recomputed.
func (n Noise) without(cpuNs int64) Noise {
	n.BusyNs = max(0, n.BusyNs-cpuNs)
	return n.graded()
}

// graded returns n with OthersCPU and Grade derived from BusyNs, CapacityNs and Steal.
func (n Noise) graded() Noise {
	others := float64(n.BusyNs) / float64(n.CapacityNs)
	grade := Quiet
	switch worst := max(others, *n.Steal); {
	case worst > ContaminatedShare:
		grade = Contaminated
	case worst > NoisyShare:
		grade = Noisy
	}
	n.OthersCPU = &others
	n.Grade = &grade
	return n
}
