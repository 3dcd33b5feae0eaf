package procfs

import (
	"io/fs"
	"path"
	"slices"
	"strings"
)

// A KillCounter is a file in which the kernel counts the processes that it has killed for lack of memory.
type KillCounter string

// MachineKills counts those of the whole machine.
const MachineKills KillCounter = "proc/vmstat"

// KillCounterOf returns the counter of a process's cgroup. See CPUCgroups for memberships.
func KillCounterOf(memberships []byte) (counter KillCounter) {
	for line := range strings.Lines(string(memberships)) {
		_, rest, _ := strings.Cut(strings.TrimSpace(line), ":")
		switch controllers, group, _ := strings.Cut(rest, ":"); {
		case slices.Contains(strings.Split(controllers, ","), "memory"): // then version 2 lacks the controller
			return KillCounter(path.Join(CgroupMount, "memory", group, "memory.oom_control"))
		case controllers == "":
			counter = KillCounter(path.Join(CgroupMount, group, "memory.events"))
		}
	}
	return counter
}

// Read returns the count, and whether it is known.
func (c KillCounter) Read(root fs.FS) (kills int64, known bool) {
	text, _ := fs.ReadFile(root, string(c)) // empty if the cgroup is gone
	n, known := ParseCounters(text)["oom_kill"]
	return int64(n), known
}
