package procfs

import (
	"bytes"
	"fmt"
	"io/fs"
	"slices"
)

// A SchedulingGroup is a set of processes within which the priorities of threads count. The kernel first divides a CPU between
// the groups, whatever their threads are. Two processes with equal values are in the same group.
type SchedulingGroup struct {
	cgroup    cgroup
	autogroup string // each session has one; "" if the kernel does not use them
}

// SchedulingGroupOf returns the group of a process.
func SchedulingGroupOf(root fs.FS, pid int) (SchedulingGroup, error) {
	var g SchedulingGroup
	memberships, err := fs.ReadFile(root, fmt.Sprintf("proc/%d/cgroup", pid))
	if err != nil {
		return g, err
	}
	if groups := CPUCgroups(memberships); len(groups) > 0 {
		// If version 1 has the CPU controller, version 2 does not.
		g.cgroup = groups[max(0, slices.IndexFunc(groups, func(c cgroup) bool { return !c.version2 }))]
	}
	enabled, _ := fs.ReadFile(root, "proc/sys/kernel/sched_autogroup_enabled") // missing in a kernel without them
	if !bytes.HasPrefix(enabled, []byte("1")) {
		return g, nil
	}
	autogroup, err := fs.ReadFile(root, fmt.Sprintf("proc/%d/autogroup", pid))
	g.autogroup = string(autogroup)
	return g, err
}
