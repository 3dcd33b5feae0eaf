package usage

import (
	"os"
	"slices"

	"felix/internal/machine/host"
	"felix/internal/machine/procfs"
	"felix/internal/machine/sched"
	"felix/internal/machine/sentinel"
	"felix/internal/plan/workload"
	"felix/latencydemo/internal/trial/role"
)

// startSentinel starts the process that measures the speed of the machine and runs the busy loops, if either is wanted. This
// process must not be pinned yet.
func (m *MachineWatch) startSentinel(c *workload.Case, readsSpeed bool) (err error) {
	var work sentinel.Plan
	if readsSpeed && sentinel.Supported {
		if work.Every, err = sentinel.Every(); err != nil {
			return err
		}
	}
	if work.Every == 0 && m.awake.how != awakeByLoops {
		return nil
	}
	allowed, err := sched.Affinity()
	if err != nil {
		return err
	}
	if work.CPUs = cpusInUse(c, allowed); m.awake.how == awakeByLoops {
		work.Awake = allowed
	}
	if quota := host.Facts().CPUQuotaCores; quota != nil {
		work = work.Within(*quota)
	}
	binary, err := os.Executable()
	if err != nil {
		return err
	}
	m.Sentinel, err = sentinel.Start([]string{binary, role.Arg, sentinel.Role}, work)
	return err
}

// sentinelNs returns the CPU time that the sentinel has used so far, in ns by CPU, or nil if there is none.
func (m *MachineWatch) sentinelNs() map[int]int64 {
	if m.Sentinel == nil {
		return nil
	}
	return procfs.CPUNsByCPU(m.Sentinel.PID())
}

// cpusInUse returns those of the allowed processors on which a role of the case may run.
func cpusInUse(c *workload.Case, allowed []int) []int {
	pinned := [][]int{c.CPUs.Of(workload.RolePublisher), c.CPUs.Of(workload.RoleSubscriber), c.CPUs.Of(workload.RoleBroker)}
	unused := func(cpu int) bool {
		return !slices.ContainsFunc(pinned, func(cpus []int) bool { return cpus == nil || slices.Contains(cpus, cpu) })
	}
	if used := slices.DeleteFunc(slices.Clone(allowed), unused); len(used) > 0 {
		return used
	}
	return allowed
}
