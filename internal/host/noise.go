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

// Noise measures how much CPU time went to other programs during a trial (one benchmark run), and so how far its
// results can be trusted. Shares are fractions, from 0 to 1, of the CPU time of the whole machine. Unknown values are
// nil, and Unavailable gives the reason.
type Noise struct {
	Grade *Grade `json:"grade"`
	// OthersCPU is the share used by everything except the trial. It excludes interrupts, because the trial's own
	// datagrams cause most of them. It is a lower bound if the kernel's interrupt accounting is unknown.
	OthersCPU *float64 `json:"others_cpu"`
	Steal     *float64 `json:"steal"`      // share that the hypervisor took
	StealPeak *float64 `json:"steal_peak"` // maximum of Steal over intervals of about 250 ms
	IRQ       *float64 `json:"irq"`        // share of hard and soft interrupts, whatever caused them
	// Load is the maximum one-minute load average. It does not affect Grade, because it includes the trial's own
	// processes and the minute before the trial.
	Load *float64 `json:"load"`

	// OthersCPU is BusyNs / CapacityNs.
	BusyNs     int64 `json:"busy_ns"`
	CapacityNs int64 `json:"capacity_ns"`

	Unavailable string `json:"unavailable,omitempty"`
}

// Grade rates how much noise may have disturbed a trial, based on the larger of OthersCPU and Steal.
type Grade string

// The grades.
const (
	Quiet        Grade = "quiet"
	Noisy        Grade = "noisy"        // more than NoisyShare
	Contaminated Grade = "contaminated" // more than ContaminatedShare
)

// Thresholds of the grades, as shares of the machine's CPU time.
const (
	NoisyShare        = 0.05
	ContaminatedShare = 0.15
)

const (
	noiseInterval = 250 * time.Millisecond // sampling interval for Load and StealPeak
	cpuTick       = 10 * time.Millisecond  // unit of CPU times in /proc: USER_HZ is 100 on every Linux that Go runs on
	minNoiseTime  = 300 * time.Millisecond // a shorter period has too few ticks to be graded
)

// Sampler measures Noise from StartNoise until Stop.
type Sampler struct {
	root       fs.FS
	before     cpuTimes // at the start
	last       cpuTimes // at the last sample
	after      cpuTimes // at the end, set by Freeze
	err        error    // set if the first or the final CPU times could not be read
	load       float64  // maximum load average so far
	loadKnown  bool
	stealPeak  float64
	irqCharged bool // the kernel charges an interrupt to the process that it interrupts

	quit chan struct{} // nil if the sampling goroutine is not running
	done chan struct{} // closed when the sampling goroutine has ended
}

// StartNoise starts sampling in a goroutine. The caller must call Stop to end the goroutine.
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
	irqSeparate, known := irqAccounting(root)
	s.irqCharged = known && !irqSeparate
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

// Freeze ends sampling without computing the result, which a later Stop returns. The two steps are separate because a
// trial learns the CPU time of its processes only after they have exited.
func (s *Sampler) Freeze() {
	if s.quit == nil { // frozen before, or never started
		return
	}
	close(s.quit)
	<-s.done
	s.quit = nil
	s.sample()
	after, err := readCPU(s.root)
	if s.err == nil { // do not overwrite an error from the start
		s.after, s.err = after, err
	}
}

// Stop ends sampling and returns the noise. The result still counts the trial's own processes; subtract them with
// Noise.Without.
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

// withTimes returns n with the shares and the grade computed from d, the CPU ticks of the whole sampling period.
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
		busy += d.irq // Without will subtract process times that include interrupts
	}
	steal := float64(d.steal) / total
	irq := float64(d.irq) / total
	n.Steal, n.IRQ = &steal, &irq
	n.BusyNs, n.CapacityNs = int64(busy)*int64(cpuTick), int64(d.total())*int64(cpuTick)
	return n.Without(0) // sets OthersCPU and Grade
}

// Without returns n with the trial's own CPU time subtracted and the grade recomputed. cpuNs is the user and system time
// that the trial's processes used during the sampling period.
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

// sub returns the ticks from before to c. Differences are clamped at 0, because idle time can go backwards on some kernels.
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

// parseStat reads the machine's totals from the "cpu" line of /proc/stat, and counts the "cpuN" lines.
func parseStat(b []byte) (cpuTimes, bool) {
	// Columns after "cpu". The guest columns that follow are already included in user and nice.
	const (
		user = iota
		nice
		system
		idle
		iowait
		irq
		softirq
		steal
		numColumns
	)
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
		if len(f) < 1+numColumns {
			return cpuTimes{}, false
		}
		var ticks [numColumns]uint64
		for i := range ticks {
			n, err := strconv.ParseUint(f[i+1], 10, 56) // 56 bits, so that sums cannot overflow
			if err != nil {
				return cpuTimes{}, false
			}
			ticks[i] = n
		}
		c.user = ticks[user] + ticks[nice]
		c.system = ticks[system]
		c.idle = ticks[idle] + ticks[iowait]
		c.irq = ticks[irq] + ticks[softirq]
		c.steal = ticks[steal]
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
	const maxPlausible = 1e9
	load, err := strconv.ParseFloat(f[0], 64)
	return load, err == nil && load >= 0 && load < maxPlausible
}
