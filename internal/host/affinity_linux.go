package host

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"

	"golang.org/x/sys/unix"
)

// Affinity returns the CPUs on which this process may run, in ascending order. Linux keeps an affinity mask per thread;
// Affinity reads the mask of the calling thread.
func Affinity() ([]int, error) { return affinityOf(0) }

// maxCPUs is the number of bits in a unix.CPUSet, which is an array of machine words. CPU numbers are less than maxCPUs.
const maxCPUs = len(unix.CPUSet{}) * strconv.IntSize

// affinityOf returns the CPUs on which pid may run. A pid of 0 means the calling thread.
func affinityOf(pid int) ([]int, error) {
	var set unix.CPUSet
	if err := unix.SchedGetaffinity(pid, &set); err != nil {
		return nil, fmt.Errorf("sched_getaffinity: %w", err)
	}
	var cpus []int
	for n := range maxCPUs {
		if set.IsSet(n) {
			cpus = append(cpus, n)
		}
	}
	return cpus, nil
}

// SetAffinity restricts every thread of this process, including future threads, to the given CPUs, which must be in
// ascending order. It fails if one of the CPUs is not available to the process. After an error, some threads may already
// have been moved.
func SetAffinity(cpus []int) error { return SetAffinityOf(os.Getpid(), cpus) }

// SetAffinityOf is like SetAffinity for the process with the given pid.
func SetAffinityOf(pid int, cpus []int) error {
	var set unix.CPUSet
	for _, n := range cpus {
		if n >= 0 {
			set.Set(n) // ignores numbers that are too high
		}
	}
	if set.Count() != len(cpus) || len(cpus) == 0 {
		return fmt.Errorf("processors %v: want one or more different numbers below %d", cpus, maxCPUs)
	}
	// A thread created during the scan may inherit the old mask from a parent that has not been moved yet, so rescan
	// until no new thread appears.
	moved := map[int]bool{} // by thread ID
	for foundNew := true; foundNew; {
		foundNew = false
		threads, err := os.ReadDir(fmt.Sprintf("/proc/%d/task", pid))
		if err != nil {
			return err
		}
		for _, thread := range threads {
			id, err := strconv.Atoi(thread.Name())
			if err != nil || moved[id] {
				continue
			}
			moved[id], foundNew = true, true
			if err := unix.SchedSetaffinity(id, &set); err != nil && !errors.Is(err, unix.ESRCH) { // ESRCH: thread exited
				return fmt.Errorf("sched_setaffinity: %w", err)
			}
		}
	}
	// Verify the result: the kernel silently drops unavailable CPUs, and fails only if none is left.
	got, err := affinityOf(pid)
	if err != nil {
		return err
	}
	if !slices.Equal(got, cpus) {
		return fmt.Errorf("processors %v: the process may use only %v", cpus, got)
	}
	return nil
}

// pin binds the calling thread to one CPU.
func pin(cpu int) error {
	var set unix.CPUSet
	set.Set(cpu)
	return os.NewSyscallError("sched_setaffinity", unix.SchedSetaffinity(0, &set))
}
