//go:build !linux

package host

// ExactCPUNs reports that the CPU time of a process is unknown on this system.
func ExactCPUNs(int) (ns int64, ok bool) { return 0, false }

// HasExactCPU says whether ExactCPUNs works on this system.
const HasExactCPU = false
