package runrecord

import (
	"strings"

	"felix/internal/machine/waitfor"
)

// Activity tells what the threads of server and clients did during the measurement and the drain, as the kernels of their
// machines have seen it. All times are summed over threads. "This machine" is that of the runner.
type Activity struct {
	// Server is missing unless all of the server runs on this machine, apart from the clients, and its threads can be seen.
	Server *ProgramActivity `json:"server,omitempty"`
	// Clients has an entry for each process of the publishers and subscribers. It is missing if one of them was not seen.
	Clients []ProgramActivity `json:"clients,omitempty"`
	CPUs    int               `json:"cpus"` // processors of this machine that any of them may use

	SoftirqNs int64 `json:"softirq_ns"` // time of the whole machine in software interrupts, which carry the packets
	Packets   int64 `json:"packets"`    // that the kernel has received; segments that an offload has joined count as one
}

// ProgramActivity is the Activity of the server, or of one process of the clients.
type ProgramActivity struct {
	Pid        int   `json:"pid"`          // its first process
	CPUs       int   `json:"cpus"`         // processors that it may use
	RunNs      int64 `json:"run_ns"`       // time on a CPU
	RunQueueNs int64 `json:"run_queue_ns"` // time spent waiting for a CPU
	// Threads are those that ran most, the busiest first. A process of the clients lists one.
	Threads []Thread `json:"threads"`

	// Process is its name in Record.Processes, if a rank other than rank 0 has started it. Pid is then one of that rank.
	Process string `json:"process,omitempty"`
	// Machine is the index in Record.Machines of the first entry with its hardware. It is 0 for this machine.
	Machine int `json:"machine,omitempty"`
	// MachineCPUs is Activity.CPUs for another machine.
	MachineCPUs int `json:"machine_cpus,omitempty"`

	// Looks is how often the state of a thread was sampled. Only those of the server are.
	Looks int64 `json:"looks,omitempty"`
	// Waits has the sampled waits of the threads that handle messages, the longest first. Waiting for work is not among them. Nor
	// is a futex or the sleep of a goroutine, which the kernel cannot tell from that.
	Waits []Wait `json:"waits,omitempty"`
	// StoppedNs is the estimated time on the clock for which a signal, a debugger or a cgroup held the server.
	StoppedNs int64 `json:"stopped_ns,omitempty"`
	// WrittenBytes is what the processes of the server wrote to files, in whole pages. It is missing for a server of another user,
	// and after a restart.
	WrittenBytes *int64 `json:"written_bytes,omitempty"`
}

// Thread is the Activity of one thread.
type Thread struct {
	Name       string `json:"name"`           // as the kernel has it
	Main       bool   `json:"main,omitempty"` // it is the first thread of its process
	RunNs      int64  `json:"run_ns"`         // time on a CPU
	RunQueueNs int64  `json:"run_queue_ns"`   // time spent waiting for a CPU
	Sleeps     int64  `json:"sleeps"`         // how often it gave up the CPU to wait
	// Background says that it was not seen to handle messages, while other threads were. A compiler of the JVM is an example.
	Background bool `json:"background,omitempty"`
}

// Compiles reports whether t is one of the JVM's compilers. The kernel cuts names off after 15 bytes.
func (t Thread) Compiles() bool { return strings.Contains(t.Name, " CompilerThre") }

// Wait sums up the samples in which threads were waiting for the same kind of thing.
type Wait struct {
	Kind waitfor.Kind `json:"kind"` // disk | sleep | lock
	// Call is the commonest system call. It is missing if the bench may not read it, as for a server of another user.
	Call string `json:"call,omitempty"`
	Ns   int64  `json:"ns"` // the estimated time
	// LongNs is the part of Ns in waits that lasted from one sample to the next, which is about 10 ms.
	LongNs  int64 `json:"long_ns"`
	Looks   int64 `json:"looks"`          // the samples on which Ns rests
	Threads int   `json:"threads"`        // how many threads were seen in it
	Main    bool  `json:"main,omitempty"` // the first thread of a process has nearly all of it
	Sleeps  int64 `json:"sleeps"`         // how often these threads gave up the CPU, for this wait or any other
}

// Wait returns the entry of p.Waits for a kind, or the zero value. p may be nil.
func (p *ProgramActivity) Wait(kind waitfor.Kind) Wait {
	for i := 0; p != nil && i < len(p.Waits); i++ {
		if p.Waits[i].Kind == kind {
			return p.Waits[i]
		}
	}
	return Wait{}
}
