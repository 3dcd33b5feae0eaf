package host

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"runtime"
	"strconv"
	"strings"
	"time"
)

// Noise is what the machine did besides a trial, which is one run of a benchmark. All shares are shares of the CPU time
// that the whole machine had. A value is null if it is unknown; Unavailable says why.
type Noise struct {
	Grade *Grade `json:"grade"`
	// OthersCPU is the share of everything but the trial. It leaves out interrupts, because the trial's own datagrams
	// cause most of them. It is a lower bound if the kernel does not say whether it charges interrupts to processes.
	OthersCPU *float64 `json:"others_cpu"`
	Steal     *float64 `json:"steal"`      // share that the hypervisor took
	StealPeak *float64 `json:"steal_peak"` // the highest such share within about 250 ms
	IRQ       *float64 `json:"irq"`        // share of hard and soft interrupts, whatever caused them
	// Load is the highest one-minute load average seen. It includes the trial's own processes, and the minute before
	// the trial. So it does not affect the grade.
	Load *float64 `json:"load"`

	// OthersCPU is BusyNs / CapacityNs.
	BusyNs     int64 `json:"busy_ns"`
	CapacityNs int64 `json:"capacity_ns"`

	Unavailable string `json:"unavailable,omitempty"`
}

// Grade sums up how much the noise can have disturbed a trial. The larger one of OthersCPU and Steal decides.
type Grade string

// The grades.
const (
	Quiet        Grade = "quiet"
	Noisy        Grade = "noisy"        // more than NoisyShare
	Contaminated Grade = "contaminated" // more than ContaminatedShare
)

// Thresholds of the grades.
const (
	NoisyShare        = 0.05
	ContaminatedShare = 0.15
)

const (
	noiseInterval = 250 * time.Millisecond // between two samples of the load and the steal
	cpuTick       = 10 * time.Millisecond  // unit of CPU times in /proc: USER_HZ is 100 on every Linux that Go runs on
	minNoiseTime  = 300 * time.Millisecond // a shorter watch gets no grade, because it has too few ticks
)

// Sampler watches the machine from StartNoise to Stop.
type Sampler struct {
	root       fs.FS
	before     cpuTimes // at the start
	last       cpuTimes // at the last sample
	after      cpuTimes // at the end, set by Freeze
	err        error    // why before or after is unknown
	load       float64  // the highest so far
	loadKnown  bool
	stealPeak  float64
	irqCharged bool // the kernel charges an interrupt to the process that it interrupts

	quit chan struct{} // nil: there is no sampling goroutine
	done chan struct{} // closed when the sampling goroutine has ended
}

// StartNoise starts to watch the machine. Stop must be called, because it ends a goroutine.
func StartNoise() *Sampler {
	if runtime.GOOS != "linux" {
		return &Sampler{err: errors.New(onlyLinux)}
	}
	return startNoise(os.DirFS("/"))
}

func startNoise(root fs.FS) *Sampler {
	s := &Sampler{root: root, quit: make(chan struct{}), done: make(chan struct{})}
	s.before, s.err = readCPU(root)
	s.last = s.before
	countedApart, known := irqAccounting(root)
	s.irqCharged = known && !countedApart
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
			s.sample()
		}
	}
}

func (s *Sampler) sample() {
	s.sampleLoad()
	now, err := readCPU(s.root)
	if err != nil {
		return // Freeze reads again, and keeps the error
	}
	if d := now.sub(s.last); d.total() > 0 {
		s.stealPeak = max(s.stealPeak, float64(d.steal)/float64(d.total()))
	}
	s.last = now
}

func (s *Sampler) sampleLoad() {
	b, err := fs.ReadFile(s.root, "proc/loadavg")
	if err != nil {
		return
	}
	if l, ok := parseLoad(b); ok {
		s.load, s.loadKnown = max(s.load, l), true
	}
}

// Freeze ends the watch, but leaves the result to Stop. A trial needs this, because it learns the CPU time of its
// processes only after they have ended.
func (s *Sampler) Freeze() {
	if s.quit == nil { // frozen before, or never started
		return
	}
	close(s.quit)
	<-s.done
	s.quit = nil
	s.sample()
	after, err := readCPU(s.root)
	if s.err == nil { // otherwise before is unknown already
		s.after, s.err = after, err
	}
}

// Stop ends the watch and returns the noise. The trial's own processes still count as noise: see Noise.Without.
func (s *Sampler) Stop() Noise {
	s.Freeze()
	var n Noise
	if s.loadKnown {
		n.Load = &s.load
	}
	if s.err != nil {
		n.Unavailable = s.err.Error()
		return n
	}
	n = n.withTimes(s.after.sub(s.before), s.irqCharged)
	if n.Unavailable == "" {
		n.StealPeak = &s.stealPeak
	}
	return n
}

// withTimes returns n with all that follows from d, the CPU times of the whole watch.
func (n Noise) withTimes(d cpuTimes, irqCharged bool) Noise {
	if d.total() > uint64(math.MaxInt64/cpuTick) {
		n.Unavailable = "the CPU times in /proc/stat jumped by centuries"
		return n
	}
	watched := time.Duration(d.total()) * cpuTick / time.Duration(max(d.cpus, 1))
	if watched < minNoiseTime {
		n.Unavailable = fmt.Sprintf("measured for only %v, but CPU times have steps of %v", watched, cpuTick)
		return n
	}
	total := float64(d.total())
	busy := d.user + d.system
	if irqCharged {
		busy += d.irq // the trial's CPU time, which Without subtracts, includes interrupts too
	}
	steal := float64(d.steal) / total
	irq := float64(d.irq) / total
	n.Steal, n.IRQ = &steal, &irq
	n.BusyNs, n.CapacityNs = int64(busy)*int64(cpuTick), int64(d.total())*int64(cpuTick)
	return n.Without(0) // sets OthersCPU and Grade
}

// Without returns the noise without the trial's own processes. cpuNs is the user and system time, in ns, that they used
// during the watch.
func (n Noise) Without(cpuNs int64) Noise {
	if n.Steal == nil { // no CPU times are known
		return n
	}
	n.BusyNs = max(0, n.BusyNs-cpuNs)
	others := float64(n.BusyNs) / float64(n.CapacityNs)
	worst := max(others, *n.Steal)
	grade := Quiet
	if worst > ContaminatedShare {
		grade = Contaminated
	} else if worst > NoisyShare {
		grade = Noisy
	}
	n.OthersCPU, n.Grade = &others, &grade
	return n
}

// cpuTimes holds the CPU times of the whole machine since it started, in ticks (cpuTick).
type cpuTimes struct {
	user, system, idle, irq, steal uint64
	cpus                           int
}

func (c cpuTimes) total() uint64 { return c.user + c.system + c.idle + c.irq + c.steal }

// sub returns the ticks from before to c. Idle time goes backwards on some kernels: then its difference is 0.
func (c cpuTimes) sub(before cpuTimes) cpuTimes {
	return cpuTimes{
		user:   c.user - min(c.user, before.user),
		system: c.system - min(c.system, before.system),
		idle:   c.idle - min(c.idle, before.idle),
		irq:    c.irq - min(c.irq, before.irq),
		steal:  c.steal - min(c.steal, before.steal),
		cpus:   c.cpus,
	}
}

func readCPU(root fs.FS) (cpuTimes, error) {
	b, err := fs.ReadFile(root, "proc/stat")
	if err != nil {
		return cpuTimes{}, errors.New(errorText(err))
	}
	c, ok := parseStat(b)
	if !ok {
		return cpuTimes{}, errors.New("/proc/stat has an unknown format")
	}
	return c, nil
}

// parseStat reads the "cpu" line of /proc/stat and counts the "cpuN" lines. The fields are user nice system idle
// iowait irq softirq steal guest guest_nice; user already includes guest.
func parseStat(b []byte) (cpuTimes, bool) {
	var c cpuTimes
	found := false
	for line := range strings.Lines(string(b)) {
		f := strings.Fields(line)
		if len(f) == 0 || !strings.HasPrefix(f[0], "cpu") {
			continue
		}
		if f[0] != "cpu" {
			c.cpus++
			continue
		}
		if len(f) < 9 {
			return cpuTimes{}, false
		}
		var v [8]uint64
		for i := range v {
			n, err := strconv.ParseUint(f[i+1], 10, 56)
			if err != nil {
				return cpuTimes{}, false
			}
			v[i] = n
		}
		c.user = v[0] + v[1]
		c.system = v[2]
		c.idle = v[3] + v[4]
		c.irq = v[5] + v[6]
		c.steal = v[7]
		found = true
	}
	return c, found
}

// parseLoad returns the one-minute average of /proc/loadavg.
func parseLoad(b []byte) (float64, bool) {
	f := strings.Fields(string(b))
	if len(f) < 3 {
		return 0, false
	}
	l, err := strconv.ParseFloat(f[0], 64)
	return l, err == nil && l >= 0 && l < 1e9
}
