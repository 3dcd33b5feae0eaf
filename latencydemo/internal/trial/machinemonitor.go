package trial

import (
	"encoding/json"
	"fmt"
	"net/netip"

	"felix/internal/host"
	"felix/internal/optional"
	"felix/internal/runrecord"
	"felix/internal/workload"
)

// machineWatch monitors a machine during a trial (one run of the benchmark), so that results can be judged against the load from
// other programs. It also keeps the processors from halting. One process per machine owns the watch. In the other processes the
// pointer is nil.
type machineWatch struct {
	awake       awake
	awakeBefore int64         // CPU time, in ns, that awake had used when the measurement began
	udpBefore   host.UDP      // the kernel's UDP counters when the measurement began
	noise       *host.Sampler // samples the machine's load; nil until the measurement begins
	result      machineResult
}

// machineResult holds the observations of a machineWatch. Counters cover the time from the end of the warm-up until the last
// messages have arrived.
type machineResult struct {
	Facts   host.Info  `json:"facts"`              // set only for remote machines
	AwakeBy string     `json:"awake_by,omitempty"` // the method that kept the processors awake; "" for none
	AwakeNs int64      `json:"awake_ns,omitempty"` // CPU time used by that method, counted neither as trial cost nor as noise
	WakeNs  *int64     `json:"wake_ns"`            // how long one processor takes to wake another; nil if unknown
	Noise   host.Noise `json:"noise"`              // load on the machine, including the trial's own processes
	UDP     host.UDP   `json:"udp"`
	Warn    []string   `json:"warn,omitempty"`
}

// prepare keeps the processors awake if the plan asks for that, and measures their wake-up time. onlyRank is true unless another
// instance (rank) of a multi-machine trial shares this machine.
func (m *machineWatch) prepare(p *Plan, onlyRank bool) {
	// If concurrent trials take turns to publish, the first trial keeps the processors awake for all. With two busy loops per
	// processor, the kernel delayed messages by up to 4 ms, and the p99 of single messages rose from 0.4 ms to 1.5 ms.
	firstOrOnly := p.Sizes.Turn.Number <= 1
	if p.Case.Awake == workload.AwakeOn && firstOrOnly {
		if err := m.awake.start(onlyRank); err != nil {
			m.result.Warn = append(m.result.Warn,
				fmt.Sprintf("idle processors may halt, so latencies can include their wake-up time: %v", err))
		}
	}
	m.result.AwakeBy = m.awake.how
	cpus, err := host.Affinity()
	if err != nil || len(cpus) < 2 {
		return // measuring the wake-up time needs two known processors
	}
	if d, err := host.WakeTime([2]int{cpus[0], cpus[1]}); err == nil {
		m.result.WakeNs = new(d.Nanoseconds())
	}
}

// mark starts the measurement at the end of the warm-up. It does nothing if m is nil.
func (m *machineWatch) mark() {
	if m == nil {
		return
	}
	m.noise = host.StartNoise()
	m.awakeBefore = m.awake.cpuNs()
	m.udpBefore = host.ReadUDP()
}

// freeze ends the measurement and stores the figures in m.result. It does nothing if m is nil or mark was not called.
func (m *machineWatch) freeze() {
	if m == nil || m.noise == nil {
		return
	}
	m.result.UDP = host.ReadUDP().Sub(m.udpBefore)
	m.result.Noise = m.noise.Stop()
	m.result.AwakeNs = m.awake.cpuNs() - m.awakeBefore
}

func (m *machineWatch) resultIfAny() *machineResult {
	if m == nil {
		return nil
	}
	return &m.result
}

// thisMachine returns the observations of the local machine.
func (t *trial) thisMachine() *machineResult { return &t.proc.machine.result }

// hostRecord converts the observations of a machine, except its noise, to the record format. It also adds the machine's warnings
// to the trial.
func (t *trial) hostRecord(facts host.Info, m *machineResult) runrecord.Host {
	t.warnings = append(t.warnings, m.Warn...)
	h := runrecord.Host{Fingerprint: facts.Fingerprint, WakeNs: m.WakeNs}
	h.Facts, _ = json.Marshal(facts) // cannot fail: plain data
	h.AwakeBy = optional.NonZero(m.AwakeBy)
	return h
}

// udpRecord converts the kernel's UDP counters to the record format. It returns nil if any counter is unavailable.
func udpRecord(d host.UDP) *runrecord.UDP {
	if d.InDatagrams == nil || d.OutDatagrams == nil || d.InErrors == nil || d.RcvbufErrors == nil || d.SndbufErrors == nil {
		return nil
	}
	return &runrecord.UDP{
		InDatagrams: int64(*d.InDatagrams), OutDatagrams: int64(*d.OutDatagrams), InErrors: int64(*d.InErrors),
		RcvbufErrors: int64(*d.RcvbufErrors), SndbufErrors: int64(*d.SndbufErrors),
	}
}

// interfaceRecord returns the network interface through which the local clients send, or nil if it is unknown.
func interfaceRecord(ends []*connEnd) *runrecord.Interface {
	for _, e := range ends {
		if e.Final.Role == "broker" || !e.here {
			continue
		}
		local, err := netip.ParseAddrPort(e.Final.Local)
		if err != nil {
			continue
		}
		if i, err := host.InterfaceOf(local.Addr()); err == nil {
			return &runrecord.Interface{Name: i.Name, MTUBytes: i.MTU}
		}
	}
	return nil
}
