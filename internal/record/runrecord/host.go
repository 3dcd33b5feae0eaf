package runrecord

import (
	"encoding/json"
	"fmt"
	"strings"
)

// Host describes the machine. Fingerprint identifies the machine by the facts that do not change between trials.
type Host struct {
	Fingerprint string          `json:"fingerprint"` // hash of the facts that do not change between trials
	Facts       json.RawMessage `json:"facts"`       // system, kernel, CPU, memory and kernel settings
	Noise       *Noise          `json:"noise"`       // load from other programs
	Interface   *Interface      `json:"interface"`   // the network interface that carried the clients' datagrams; null if unknown
	AwakeBy     *string         `json:"awake_by"`    // what kept idle CPUs from halting: kernel | busy loops | null
	WakeNs      *int64          `json:"wake_ns"`     // median cross-CPU thread wake-up time, measured before the trial
	// Throttling is absent unless the cgroup of the trial has a CPU limit.
	Throttling *Throttling `json:"throttling,omitempty"`
}

// Speed tells how fast the machine did a fixed piece of work, which no commit changes. Speeds can be compared only if their
// versions and the fingerprints of their hosts are equal.
type Speed struct {
	Version  int   `json:"version"`  // of the work
	PerSec   int64 `json:"per_sec"`  // datagrams that a processor passes to itself in a second; the mean of the readings
	Readings int64 `json:"readings"` // on all processors of the trial together
}

// Throttling tells how the kernel enforced a cgroup's CPU limit during the trial.
type Throttling struct {
	LimitCores float64 `json:"limit_cores"`  // the CPU quota of the cgroup, in CPUs
	Periods    int64   `json:"periods"`      // number of periods in which the cgroup used up its quota
	Ns         int64   `json:"throttled_ns"` // for how long its threads were stopped, summed over the CPUs
}

// Interface is a network interface.
type Interface struct {
	Name     string `json:"name"`      // its name, such as "lo"
	MTUBytes int    `json:"mtu_bytes"` // its largest packet
}

// Noise is the load from unrelated processes during the trial, as fractions of the CPUs that the trial needs.
type Noise struct {
	Grade     string   `json:"grade"`      // quiet | noisy | contaminated: the larger of the next two is up to 5 %, up to 15 %, or more
	OthersCPU *float64 `json:"others_cpu"` // share of the CPU time that other programs used
	Steal     *float64 `json:"steal"`      // share of the CPU time that the hypervisor withheld
	Load      *float64 `json:"load"`       // one-minute load average at the end of the trial
	// Busiest is the kernel's name of the program that used most of OthersCPU. It is missing on a quiet machine, and unless that
	// program used a third of it.
	Busiest string `json:"busiest,omitempty"`
}

// Noisy reports whether other programs kept the machine busy.
func (h *Host) Noisy() bool {
	return h.Noise != nil && (h.Noise.Grade == "noisy" || h.Noise.Grade == "contaminated")
}

// Machine describes one machine of a trial that ran on several machines.
type Machine struct {
	Name      string   `json:"name"`      // its host name
	Ranks     []int    `json:"ranks"`     // numbers of its processes, unique across machines
	Processes []string `json:"processes"` // names of its processes
	Host
	UDP *UDP `json:"udp"` // the UDP counters of its kernel
	// ClockAheadNs is the offset of this machine's clock from the first machine's clock. All times in the record are already
	// corrected for the offset.
	ClockAheadNs int64 `json:"clock_ahead_ns"`
	// ClockErrorNs bounds the error that remains after the correction; null if unknown.
	ClockErrorNs *int64 `json:"clock_error_ns"`
}

// Clock bounds the error of the time stamps.
type Clock struct {
	Source      string `json:"source"`        // name of the machine's clock that was read
	BaseErrorNs int64  `json:"base_error_ns"` // error at the start of the process, for the worst process
	DriftNs     int64  `json:"drift_ns"`      // error added since the start, for the worst process
}

// hostFacts is the subset of Host.Facts that identifies a machine to a human reader.
type hostFacts struct {
	OS     string `json:"os"`
	CPU    string `json:"cpu"`
	Model  string `json:"cpu_model"`
	Cores  int    `json:"cores"`
	Kernel string `json:"kernel"`
}

// facts decodes h.Facts. Missing facts keep their zero values.
func (h *Host) facts() (f hostFacts) {
	_ = json.Unmarshal(h.Facts, &f) // older records may have no facts
	return f
}

// Cores returns the number of processors, or 0 if it is unknown.
func (h *Host) Cores() int { return h.facts().Cores }

// HidesThreads reports whether the machine is known to have another system than Linux, which alone shows the threads of a server.
func (h *Host) HidesThreads() bool {
	system := h.facts().OS
	return system != "" && system != "linux"
}

// String describes the machine, for example "AMD EPYC family 25 model 1, 2 cores, kernel 6.18.44". If none of these facts is known, it returns
// the fingerprint.
func (h *Host) String() string {
	f := h.facts()
	var parts []string
	if !strings.HasSuffix(f.CPU, f.Model) { // an ARM without a name is called after its model
		f.CPU = strings.TrimSpace(f.CPU + " " + f.Model)
	}
	if f.CPU != "" {
		parts = append(parts, f.CPU)
	}
	if f.Cores > 0 {
		parts = append(parts, fmt.Sprintf("%d cores", f.Cores))
	}
	if f.Kernel != "" {
		parts = append(parts, "kernel "+f.Kernel)
	}
	if len(parts) == 0 {
		return h.Fingerprint
	}
	return strings.Join(parts, ", ")
}
