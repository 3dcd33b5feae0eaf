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

// machineWatch looks after a machine during a trial, which is one run of the benchmark. It keeps the processors awake, and
// measures what else the machine does. A trial has one for each machine. The other processes there have nil.
type machineWatch struct {
	awake       awake
	awakeBefore int64         // what awake had cost when the measurement began, in ns of CPU time
	udpBefore   host.UDP      // the kernel's counters at that time
	noise       *host.Sampler // nil before that time
	result      machineResult
}

// machineResult is what a trial has learned about a machine. Counts run from the end of the warm-up, called the mark, until the
// last messages have arrived.
type machineResult struct {
	Facts   host.Info  `json:"facts"`              // only of another machine
	AwakeBy string     `json:"awake_by,omitempty"` // what kept the processors awake; "" for nothing
	AwakeNs int64      `json:"awake_ns,omitempty"` // CPU time that this took, which is neither a cost nor noise
	WakeNs  *int64     `json:"wake_ns"`            // how long one processor takes to wake another; nil if unknown
	Noise   host.Noise `json:"noise"`              // with the trial's own processes
	UDP     host.UDP   `json:"udp"`
	Warn    []string   `json:"warn,omitempty"`
}

// prepare keeps the processors awake if the case asks for it, and measures how long waking one takes. alone says that this
// machine runs no other part of a trial on several machines.
func (m *machineWatch) prepare(p *Plan, alone bool) {
	// If trials take turns to publish, only the first one keeps the processors awake, for all of them. With two busy loops on a
	// processor, the kernel let messages wait for up to 4 ms, and the p99 of single messages was 1.5 ms in place of 0.4.
	firstOrOnly := p.Sizes.Turn.Number <= 1
	if p.Case.Awake == workload.AwakeOn && firstOrOnly {
		if err := m.awake.start(alone); err != nil {
			m.result.Warn = append(m.result.Warn,
				fmt.Sprintf("idle processors may halt, so latencies can include their wake-up time: %v", err))
		}
	}
	m.result.AwakeBy = m.awake.how
	cpus, err := host.Affinity()
	if err != nil || len(cpus) < 2 {
		return // unknown, or only one
	}
	if d, err := host.WakeTime([2]int{cpus[0], cpus[1]}); err == nil {
		m.result.WakeNs = new(d.Nanoseconds())
	}
}

// mark begins to measure.
func (m *machineWatch) mark() {
	if m == nil {
		return
	}
	m.noise = host.StartNoise()
	m.awakeBefore = m.awake.cpuNs()
	m.udpBefore = host.ReadUDP()
}

// freeze ends what mark began.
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

// thisMachine returns what the trial has learned about the machine of this process.
func (t *trial) thisMachine() *machineResult { return &t.proc.machine.result }

// hostRecord returns the record of a machine, without its noise. It also passes on the machine's warnings.
func (t *trial) hostRecord(facts host.Info, m *machineResult) runrecord.Host {
	t.warnings = append(t.warnings, m.Warn...)
	h := runrecord.Host{Fingerprint: facts.Fingerprint, WakeNs: m.WakeNs}
	h.Facts, _ = json.Marshal(facts) // cannot fail: plain data
	h.AwakeBy = optional.NonZero(m.AwakeBy)
	return h
}

// udpRecord returns nil if the system does not count all that the record holds.
func udpRecord(d host.UDP) *runrecord.UDP {
	if d.InDatagrams == nil || d.OutDatagrams == nil || d.InErrors == nil || d.RcvbufErrors == nil || d.SndbufErrors == nil {
		return nil
	}
	return &runrecord.UDP{
		InDatagrams: int64(*d.InDatagrams), OutDatagrams: int64(*d.OutDatagrams), InErrors: int64(*d.InErrors),
		RcvbufErrors: int64(*d.RcvbufErrors), SndbufErrors: int64(*d.SndbufErrors),
	}
}

// interfaceRecord returns the network interface through which the clients send, nil if it is unknown.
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
