package usage

import (
	"os"
	"runtime"
	"slices"

	"felix/internal/cli"
	"felix/internal/machine/sched"
	"felix/internal/plan/workload"
	"felix/latencydemo/internal/trial/runplan"
)

// Placement says which processors a process may use, and how many at once. Controlling both keeps the broker and the clients of
// a trial from competing for the same processors.
type Placement struct {
	cpus  []int // CPU affinity; nil = unchanged
	procs int   // GOMAXPROCS; 0 = unchanged
}

// Place applies the placement that c specifies for this process, and returns the previous values of
// whatever it changed. Call it before the process starts any work.
//
// process is the name of this process, such as "broker". In a trial on several machines or with a running server, sharing
// is the number of the trial's processes that run on the same processors as this one. Otherwise it is 0.
func Place(c *workload.Case, process string, sharing int) (before Placement, err error) {
	want := Placement{cpus: assignedCPUs(c, process), procs: int(c.Procs)}
	isServer := runplan.IsServer(process)
	switch total := runtime.GOMAXPROCS(0); {
	case want.procs > 0 || os.Getenv("GOMAXPROCS") != "":
	case isServer && workload.StartsUnlimitedServer(c):
		want.procs = serverProcs(c, total, sharing)
	default:
		want.procs = autoProcs(c, len(want.cpus), total, sharing)
	}
	if isServer && c.Procs > 0 {
		if want.cpus == nil {
			want.cpus, _ = sched.Affinity() // none on a system that cannot bind
		}
		want.cpus = sched.ThisMachine().Best(want.cpus, int(c.Procs))
	}
	if len(want.cpus) > 0 {
		if before.cpus, err = sched.Affinity(); err == nil {
			err = sched.SetAffinity(want.cpus)
		}
		if err != nil {
			return Placement{}, cli.Usagef(runplan.CPUsHint, "--cpus %s for the %s: %w", c.CPUs, process, err)
		}
	}
	if want.procs > 0 {
		before.procs = runtime.GOMAXPROCS(want.procs)
	}
	return before, nil
}

// Restore applies the previous values that place has returned.
func (p Placement) Restore() error {
	if p.procs > 0 {
		runtime.GOMAXPROCS(p.procs)
	}
	if p.cpus == nil {
		return nil
	}
	return sched.SetAffinity(p.cpus)
}

// assignedCPUs returns the processors that c assigns to the named process, or nil if c assigns none.
func assignedCPUs(c *workload.Case, process string) []int {
	switch process {
	case "broker", "relay":
		return c.CPUs.Of(workload.RoleBroker)
	case "publisher":
		return c.CPUs.Of(workload.RolePublisher)
	case "subscriber", "clients": // "clients" also publishes, but then both roles have the same processors
		return c.CPUs.Of(workload.RoleSubscriber)
	}
	return nil
}

// autoProcs returns the default GOMAXPROCS of a process, or 0 to leave the choice to Go. assignedCount
// is the number of processors assigned to the process, and totalCount is the number on the machine.
//
// Processes that share a machine get equal shares, because a process that may use every processor also
// wakes its goroutines on the processor that its neighbour is using. Measured with single messages on
// two processors, GOMAXPROCS 1 instead of 2 reduced the p50 to 0.87 of its value, the p99 to 0.32, and
// the CPU time to 0.75 (8 pairs of trials).
func autoProcs(c *workload.Case, assignedCount, totalCount, sharing int) int {
	if assignedCount > 0 {
		return assignedCount
	}
	if workload.ClientsTakeAllCPUs(c) {
		return 0
	}
	shares := workload.ProcessorShares(c, sharing)
	if shares <= 0 {
		return 0
	}
	return max(1, totalCount/shares)
}

// serverProcs returns the GOMAXPROCS of a server that the user has not limited, or 0 if it chooses for itself. It gets the
// processors that the clients leave, and at least one.
func serverProcs(c *workload.Case, totalCount, sharing int) int {
	switch {
	case workload.ServerChoosesThreads(c):
		return 0
	case workload.SendsOneAtATime(c):
		return 1
	case workload.HasManyFelixClients(c) && c.CPUs == "":
		return totalCount // or the clients, which take all, would crowd it out
	}
	shares := max(1, workload.ProcessorShares(c, sharing))
	ofClients := (shares - 1) * max(1, totalCount/shares)
	publishers, subscribers := c.CPUs.Of(workload.RolePublisher), c.CPUs.Of(workload.RoleSubscriber)
	if shares > 1 && publishers != nil && subscribers != nil {
		ofClients = len(slices.Compact(slices.Sorted(slices.Values(slices.Concat(publishers, subscribers)))))
	}
	return max(1, totalCount-ofClients)
}
