package trial

import (
	"fmt"
	"os"
	"runtime"
	"slices"

	"felix/internal/cli"
	"felix/internal/host"
	"felix/internal/workload"
)

// placement is where a process runs.
type placement struct {
	cpus  []int // processors; nil: not chosen
	procs int   // GOMAXPROCS, which is how many goroutines run at once; 0: not chosen
}

// place puts this process where the case wants it, and returns what it has changed, to put it back. Call it before the process
// starts anything. process is the name of the process, which says what runs in it. For sharing see autoProcs.
func place(c *workload.Case, process string, sharing int) (before placement, err error) {
	want := placement{assignedCPUs(c, process), int(c.Procs)}
	if want.procs == 0 {
		want.procs = autoProcs(c, len(want.cpus), runtime.GOMAXPROCS(0), sharing)
	}
	if len(want.cpus) > 0 {
		before.cpus, err = host.Affinity()
		if err == nil {
			err = host.SetAffinity(want.cpus)
		}
		if err != nil {
			return placement{}, cli.Usagef(cpusHint, "--cpus %s for the %s: %w", c.CPUs, process, err)
		}
	}
	if want.procs > 0 {
		before.procs = runtime.GOMAXPROCS(want.procs)
	}
	return before, nil
}

// placeRunnerIf calls place for this process, if it has the given name.
func (t *trial) placeRunnerIf(name string) (err error) {
	if t.runnerName() == name {
		t.placedBefore, err = place(&t.Case, name, 0)
	}
	return err
}

// restorePlacement undoes placeRunnerIf, so that the next trial in this process starts like this one.
func (t *trial) restorePlacement() {
	if t.placedBefore.cpus != nil {
		if err := host.SetAffinity(t.placedBefore.cpus); err != nil {
			fmt.Fprintf(t.Stderr, "placement: %v\n", err)
		}
	}
	if t.placedBefore.procs > 0 {
		runtime.GOMAXPROCS(t.placedBefore.procs)
	}
}

// assignedCPUs returns the processors that the case assigns to a process, nil for no choice.
func assignedCPUs(c *workload.Case, process string) []int {
	switch process {
	case "broker", "relay":
		return c.CPUs.Of(workload.RoleBroker)
	case "publisher":
		return c.CPUs.Of(workload.RolePublisher)
	case "subscriber", "clients": // clients also publish; the case gives both roles the same processors
		return c.CPUs.Of(workload.RoleSubscriber)
	}
	return nil
}

// autoProcs returns the GOMAXPROCS of a process if the user has not chosen one. 0 means that Go chooses. assigned is how many
// processors belong to this process alone. all is how many the machine has. sharing is how many processes of the trial share
// them, and is known only in a trial on several machines.
//
// Processes that share a machine get an equal part of it. One that may use every processor also wakes its goroutines where the
// next process runs. On two processors, GOMAXPROCS 1 in place of 2 reduced the p50 of single messages to 0.87 of its value, the
// p99 to 0.32, and the CPU time to 0.75 (8 pairs of trials).
func autoProcs(c *workload.Case, assigned, all, sharing int) int {
	switch {
	case os.Getenv("GOMAXPROCS") != "":
		return 0
	case assigned > 0:
		return assigned
	case c.System != workload.SystemFelix && c.Load == workload.LoadFlood:
		// In a client of another system, one goroutine reads the socket while another handles the messages. On two processors,
		// NATS delivered 1.27 times as much with GOMAXPROCS 2 as with 1, and Felix 0.89 times as much (12 pairs).
		return 0
	case c.Topology == workload.TopologyProcesses:
		return max(1, all/2) // the broker, and the clients
	case c.Topology == workload.TopologyInprocess && c.LatencyKind() == workload.KindLatency:
		// With two threads on two processors, the kernel often leaves a woken thread on the processor of the thread that
		// has woken it, although the other one is idle. The goroutines of that thread then wait for the next tick of the
		// kernel's clock. The p99 of single messages was 4.1 ms, and with one thread 0.12 ms (6 pairs).
		return max(1, all/2)
	case c.Topology == workload.TopologySplit && c.Probe != workload.ProbeNone && c.Probe.Hops() == 1:
		return max(1, all/2) // publishers and subscribers, with nothing between them
	case c.Topology == workload.TopologySplit:
		return max(1, all/3) // publishers, subscribers, and the broker or relay
	case c.Topology == workload.TopologyCluster && sharing > 0:
		return max(1, all/sharing)
	}
	return 0 // one process carries the whole load, or the broker runs elsewhere
}

const cpusHint = "leave --cpus out, or name processors that this process may use"

// checkPlacement returns an error if the case names processors that this process may not use.
func checkPlacement(c *workload.Case) error {
	if c.CPUs == "" {
		return nil
	}
	allowed, err := host.Affinity()
	if err != nil {
		return cli.Usagef(cpusHint, "--cpus %s: %w", c.CPUs, err)
	}
	for _, role := range []workload.Role{workload.RoleBroker, workload.RolePublisher, workload.RoleSubscriber} {
		for _, n := range c.CPUs.Of(role) {
			if !slices.Contains(allowed, n) {
				return cli.Usagef(cpusHint, "--cpus %s: this process may not use processor %d, only %s", c.CPUs, n,
					workload.FormatCPUs(allowed))
			}
		}
	}
	return nil
}
