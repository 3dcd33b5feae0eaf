package trial

import (
	"fmt"
	"os"
	"runtime"

	"felix/internal/host"
	"felix/internal/workload"
	"felix/latencydemo/internal/cluster"
)

// machineWatch monitors a machine during a trial, so that results can be judged against the load
// from other programs. It also keeps idle processors from halting, because latencies would otherwise
// include their wake-up time.
//
// Call prepare before the trial, mark at the end of the warm-up, and freeze when the last messages
// have arrived. One process per machine owns the watch. In the other processes the pointer is nil.
type machineWatch struct {
	awake          awake               // keeps the processors from halting
	awakeBefore    map[int]int64       // CPU time, in ns by CPU, that awake had used when the measurement began
	udpBefore      host.UDP            // the kernel's UDP counters when the measurement began
	throttleBefore host.ThrottleCounts // of the cgroups when the measurement began
	noise          *host.Sampler       // samples the machine's load; nil until the measurement begins
	result         machineResult
}

// machineResult holds the observations of a machineWatch. Counters cover the time from the end of the warm-up until the last
// messages have arrived.
type machineResult struct {
	Facts      host.Info        `json:"facts"`              // set only for remote machines
	AwakeBy    string           `json:"awake_by,omitempty"` // the method that kept the processors awake; "" for none
	AwakeNs    map[int]int64    `json:"awake_ns,omitempty"` // CPU time of that method by CPU, counted neither as cost nor as noise
	WakeNs     *int64           `json:"wake_ns"`            // how long one processor takes to wake another; nil if unknown
	Noise      host.Noise       `json:"noise"`              // load on the machine, including the trial's own processes
	UDP        host.UDP         `json:"udp"`
	Throttling *host.Throttling `json:"throttling,omitempty"` // nil without a CPU limit
	Warn       []string         `json:"warn,omitempty"`
}

// prepare keeps the processors awake if the plan asks for that, and measures their wake-up time.
// onlyRank is false if another instance of this program runs part of the trial on this machine.
func (m *machineWatch) prepare(p *Plan, onlyRank bool) {
	if mustKeepAwake(p) {
		if err := m.awake.start(onlyRank); err != nil {
			m.result.Warn = append(m.result.Warn,
				fmt.Sprintf("idle processors may halt, so latencies can include their wake-up time: %v", err))
		}
	}
	if warning := cluster.SlurmCPUWarning(os.Getenv, runtime.NumCPU()); warning != "" {
		m.result.Warn = append(m.result.Warn, warning)
	}
	m.result.AwakeBy = m.awake.how
	m.result.WakeNs = measureWakeNs()
}

// release lets the processors halt again.
func (m *machineWatch) release() { m.awake.stop() }

// mustKeepAwake reports whether the trial with the plan p has to keep the processors awake.
//
// When several trials run at once and take turns to publish, the first does so for all. With two
// busy loops per processor, the kernel delayed messages by up to 4 ms, and the p99 of single messages
// rose from 0.4 ms to 1.5 ms.
func mustKeepAwake(p *Plan) bool {
	firstOrOnlyTrial := p.Sizes.Turn.Number <= 1
	return p.Case.Awake == workload.AwakeOn && firstOrOnlyTrial
}

// measureWakeNs returns how long one processor takes to wake another. It returns nil if that cannot
// be measured, for example on a single processor.
func measureWakeNs() *int64 {
	cpus, ok := host.TwoCores()
	if !ok {
		return nil
	}
	wakeTime, err := host.WakeTime(cpus)
	if err != nil {
		return nil
	}
	return new(wakeTime.Nanoseconds())
}

// mark starts the measurement at the end of the warm-up. It does nothing if m is nil.
func (m *machineWatch) mark() {
	if m == nil {
		return
	}
	m.noise = host.StartNoise()
	m.awakeBefore = m.awake.cpuNs()
	m.udpBefore = host.ReadUDP()
	m.throttleBefore = host.ReadThrottleCounts()
}

// freeze ends the measurement and stores the figures in m.result. It does nothing if m is nil or mark was not called.
func (m *machineWatch) freeze() {
	if m == nil || m.noise == nil {
		return
	}
	m.result.UDP = host.ReadUDP().Sub(m.udpBefore)
	m.result.Noise = m.noise.Stop()
	m.result.Throttling = host.ReadThrottleCounts().Since(m.throttleBefore)
	m.result.AwakeNs = m.awake.cpuNs()
	for cpu := range m.result.AwakeNs {
		m.result.AwakeNs[cpu] -= m.awakeBefore[cpu]
	}
}

// resultIfAny returns the observations, or nil if m is nil.
func (m *machineWatch) resultIfAny() *machineResult {
	if m == nil {
		return nil
	}
	return &m.result
}
