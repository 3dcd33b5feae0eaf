package sched

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"

	"golang.org/x/sys/unix"

	"felix/internal/machine/procfs"
)

// maxCPUs is the number of bits in a unix.CPUSet, which is an array of machine words. CPU numbers
// are less than maxCPUs.
const maxCPUs = len(unix.CPUSet{}) * strconv.IntSize

// callingThread stands for the calling thread where the affinity system calls take a thread ID.
const callingThread = 0

// Affinity returns the CPUs on which this process may run, in ascending order. Linux keeps an
// affinity mask per thread; Affinity reads the mask of the calling thread.
func Affinity() ([]int, error) { return AffinityOf(callingThread) }

// AffinityOf returns the CPUs on which the main thread of the process pid may run.
func AffinityOf(pid int) ([]int, error) {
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

// SetAffinity restricts every thread of this process, including future threads, to the given CPUs,
// which must be in ascending order. It fails if one of the CPUs is not available to the process.
// After an error, some threads may already have been moved.
func SetAffinity(cpus []int) error { return SetAffinityOf(os.Getpid(), cpus) }

// SetAffinityOf is like SetAffinity for the process with the given pid.
func SetAffinityOf(pid int, cpus []int) error {
	set, err := newCPUSet(cpus)
	if err != nil {
		return err
	}
	if err := moveAllThreads(pid, set); err != nil {
		return err
	}
	// Verify the result: the kernel silently drops unavailable CPUs, and fails only if none is left.
	got, err := AffinityOf(pid)
	if err != nil {
		return err
	}
	if !slices.Equal(got, cpus) {
		return fmt.Errorf("processors %v: the process may use only %v", cpus, got)
	}
	return nil
}

// newCPUSet converts cpus to a mask. It fails if cpus is empty, or if a number is repeated or out of
// range. Such a number sets no new bit, so counting the bits reveals it.
func newCPUSet(cpus []int) (*unix.CPUSet, error) {
	var set unix.CPUSet
	for _, cpu := range cpus {
		if 0 <= cpu && cpu < maxCPUs {
			set.Set(cpu)
		}
	}
	if len(cpus) == 0 || set.Count() != len(cpus) {
		return nil, fmt.Errorf("processors %v: want one or more different numbers below %d", cpus, maxCPUs)
	}
	return &set, nil
}

// moveAllThreads sets the mask of every thread of a process.
//
// A thread created meanwhile may inherit the old mask from a parent that has not been moved yet, so
// moveAllThreads lists the threads again until no new one appears.
func moveAllThreads(pid int, set *unix.CPUSet) error {
	moved := map[int]bool{} // by thread ID
	for {
		tids, err := listThreads(pid)
		if err != nil {
			return err
		}
		unmoved := slices.DeleteFunc(tids, func(tid int) bool { return moved[tid] })
		if len(unmoved) == 0 {
			return nil
		}
		for _, tid := range unmoved {
			err := unix.SchedSetaffinity(tid, set)
			threadExited := errors.Is(err, unix.ESRCH)
			if err != nil && !threadExited {
				return fmt.Errorf("sched_setaffinity: %w", err)
			}
			moved[tid] = true
		}
	}
}

func listThreads(pid int) (tids []int, err error) { return procfs.ThreadIDs(os.DirFS("/"), pid) }

// pin binds the calling thread to one CPU.
func pin(cpu int) error {
	var set unix.CPUSet
	set.Set(cpu)
	return os.NewSyscallError("sched_setaffinity", unix.SchedSetaffinity(callingThread, &set))
}
