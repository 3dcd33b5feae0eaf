package explain

import (
	"slices"
	"strings"

	"felix/internal/judge/contrast"
	"felix/internal/record/runrecord"
)

// Spending says whether the extra time goes to computing or to waiting.
type Spending int

const (
	SpendingUnknown Spending = iota
	OnCPU                    // more than half of the extra time in the most likely stage is CPU time
	OffCPU                   // less than half of it is
	MoreWork                 // each byte takes more work, and the CPUs are as busy as before
	Idle                     // the CPUs are less busy, and the work per byte is in doubt
	IdleAtEqualWork          // the CPUs are less busy, and the work per byte has not risen significantly
)

// Spending returns the evidence too: for a latency the CPU time of a process, and for a rate the busy CPUs. If only the servers
// differ, ServerCPU tells instead.
func (c *Case) Spending() (Spending, *Change) {
	switch {
	case c.OnlyServersDiffer:
		return SpendingUnknown, nil
	case c.Throughput:
		return c.spendingOfRate()
	}
	return c.spendingOfLatency()
}

// spendingOfLatency answers only what holds over the whole of both intervals.
func (c *Case) spendingOfLatency() (Spending, *Change) {
	cpu := c.cpuOfFirstStage()
	if cpu == nil || c.Where[0].Delta <= 0 {
		return SpendingUnknown, nil
	}
	// CPU time is measured per delivery, but a stage can include the work for all deliveries of a message.
	switch stage, fanout := &c.Where[0], Number(max(1, c.Trials.Case.Fanout)); {
	case cpu.DeltaHigh*fanout < stage.DeltaLow/2:
		return OffCPU, cpu
	case cpu.DeltaLow*fanout > stage.DeltaHigh/2:
		return OnCPU, cpu
	}
	return SpendingUnknown, nil
}

func (c *Case) spendingOfRate() (Spending, *Change) {
	busy := c.find(busyCPUs, wholeMachine)
	i := slices.IndexFunc(c.Effects, func(e Effect) bool { return e.Metric == runrecord.CPUSecondsPerGB })
	if busy == nil || i < 0 {
		return SpendingUnknown, nil
	}
	cpuPerByte := &c.Effects[i]
	switch moreWork := cpuPerByte.Established && cpuPerByte.Delta > 0; {
	case moreWork && busy.Finding() == contrast.Same:
		return MoreWork, busy
	case moreWork || busy.Finding() != contrast.Worse:
		return SpendingUnknown, nil
	case !cpuPerByte.HasInterval() || cpuPerByte.Finding() == contrast.Worse:
		return Idle, busy
	}
	return IdleAtEqualWork, busy
}

// processesOf maps the first word of a stage name to the processes that can run the stage. A process
// is named after what it hosts: "clients" has the publishers and subscribers, and "all" has the
// broker too.
var processesOf = map[string][]string{
	"broker":    {"broker", "all"},
	"client":    {"publisher", "clients", "all"},
	"publish":   {"publisher", "clients", "all"},
	"hand-over": {"subscriber", "clients", "all"},
}

// cpuOfFirstStage returns the change in CPU time of the process that runs the stage c.Where[0], or
// nil if it is unknown.
func (c *Case) cpuOfFirstStage() *Change {
	if len(c.Where) == 0 || !c.Where[0].IsStage() {
		return nil
	}
	firstWord, _, _ := strings.Cut(c.Where[0].At, " ")
	for _, process := range processesOf[firstWord] {
		if cpu := c.find(cpuTime, process); cpu != nil {
			return cpu
		}
	}
	return nil
}
