package host

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"

	"golang.org/x/sys/unix"
)

// Affinity returns the processors that this process may run on, in ascending order. It reads them from the calling
// thread.
func Affinity() ([]int, error) { return affinityOf(0) }

// maxCPUs is one more than the highest number of a processor. A unix.CPUSet has a bit for each, in machine words.
const maxCPUs = len(unix.CPUSet{}) * strconv.IntSize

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

// SetAffinity makes every thread of this process run on the given processors only, which must be in ascending order.
// New threads inherit that. It returns an error if the process may not use one of the processors. Some threads may have
// moved by then.
func SetAffinity(cpus []int) error { return SetAffinityOf(os.Getpid(), cpus) }

// SetAffinityOf does the same for another process.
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
	// A thread that starts meanwhile may come from a parent that has not been moved yet. So look again until no
	// thread is new.
	moved := map[int]bool{} // by thread ID
	for anyNew := true; anyNew; {
		anyNew = false
		threads, err := os.ReadDir(fmt.Sprintf("/proc/%d/task", pid))
		if err != nil {
			return err
		}
		for _, thread := range threads {
			id, err := strconv.Atoi(thread.Name())
			if err != nil || moved[id] {
				continue
			}
			moved[id], anyNew = true, true
			if err := unix.SchedSetaffinity(id, &set); err != nil && !errors.Is(err, unix.ESRCH) { // ESRCH: it has ended
				return fmt.Errorf("sched_setaffinity: %w", err)
			}
		}
	}
	// The kernel ignores processors that it does not have. It returns an error only if none is left.
	got, err := affinityOf(pid)
	if err != nil {
		return err
	}
	if !slices.Equal(got, cpus) {
		return fmt.Errorf("processors %v: the process may use only %v", cpus, got)
	}
	return nil
}

// pin keeps the calling thread on one processor.
func pin(cpu int) error {
	var set unix.CPUSet
	set.Set(cpu)
	return os.NewSyscallError("sched_setaffinity", unix.SchedSetaffinity(0, &set))
}
