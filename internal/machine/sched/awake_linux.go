package sched

import (
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"runtime"
	"strings"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// DisableIdleHalt asks the kernel to keep all processors from halting when idle, until the returned
// Closer is closed. This removes the processor's wake-up time from measured latencies: a thread
// that becomes runnable starts at once. The kernel polls instead of halting, and the polling still
// counts as idle time. The request usually requires root.
func DisableIdleHalt() (io.Closer, error) {
	if !canPollWhenIdle() {
		return nil, errors.New("the kernel has no way to wait without halting a processor")
	}
	// The device takes the longest acceptable wake-up time, in microseconds, as an int32. The kernel
	// respects that limit for as long as the file is open.
	f, err := os.OpenFile("/dev/cpu_dma_latency", os.O_WRONLY, 0)
	if err != nil {
		return nil, err
	}
	zeroMicroseconds := []byte{0, 0, 0, 0}
	if _, err := f.Write(zeroMicroseconds); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// canPollWhenIdle reports whether the shallowest idle state is POLL, the only one in which a
// processor spins in the kernel instead of halting.
func canPollWhenIdle() bool {
	name, err := os.ReadFile("/sys/devices/system/cpu/cpu0/cpuidle/state0/name")
	return err == nil && strings.TrimSpace(string(name)) == "POLL"
}

// WhenIdle calls loop on each of the given processors, in a thread of the lowest priority. A loop waits by sleeping or with Spin.
//
// WhenIdle returns when the loops have started. The whole process keeps that priority, so call it in a dedicated one.
func WhenIdle(cpus []int, loop func(cpu int)) error {
	if err := lowerPriorityExcept(noThread); err != nil { // first, so that the threads of the loops inherit it
		return err
	}
	runtime.GOMAXPROCS(len(cpus) + 1) // one per loop, plus one for the rest of the process
	started := make(chan error)
	for _, cpu := range cpus {
		go occupy(cpu, loop, started)
	}
	var errs error
	for range cpus {
		errs = errors.Join(errs, <-started)
	}
	return errs
}

// occupy pins its thread to cpu, sends the outcome to started and, if successful, calls loop.
func occupy(cpu int, loop func(cpu int), started chan<- error) {
	runtime.LockOSThread()
	err := pin(cpu)
	started <- err
	if err == nil {
		loop(cpu)
	}
}

// Spin keeps its processor busy for d. Within WhenIdle it is the fallback for DisableIdleHalt that needs no kernel support.
//
// Each square root must wait for the previous one, which leaves most of the core's execution units free for the sibling hardware
// thread.
func Spin(d time.Duration) {
	const rootsPerTurn = 512 // a few microseconds
	x := 2.0                 // and it stays at sqrt(2+2)
	for began := time.Now(); x > 0 && time.Since(began) < d; {
		for range rootsPerTurn {
			x = math.Sqrt(x + 2)
		}
		giveWay()
	}
}

// giveWay leaves the processor to any thread that waits for it. The lowest priority alone does not: it still has a share of the
// time, and a thread that is given its share runs until the kernel's next tick, which can be 4 or 10 ms away.
//
// That works only within a procfs.SchedulingGroup.
func giveWay() { _, _, _ = unix.RawSyscall(unix.SYS_SCHED_YIELD, 0, 0, 0) }

// noThread is the id of none.
const noThread = -1

// lowerPriorityExcept gives every other thread of this process the lowest priority. New threads inherit it.
func lowerPriorityExcept(spared int) error {
	threads, err := listThreads(os.Getpid())
	if err != nil {
		return err
	}
	for _, id := range threads {
		if id == spared {
			continue
		}
		if err := setIdlePolicy(id); err != nil {
			return err
		}
	}
	return nil
}

// setIdlePolicy gives one thread the scheduling policy SCHED_IDLE. It is not an error if the thread
// has already exited.
func setIdlePolicy(threadID int) error {
	var priority int32 // the only field of struct sched_param; must be 0 for SCHED_IDLE
	_, _, errno := unix.Syscall(unix.SYS_SCHED_SETSCHEDULER,
		uintptr(threadID), unix.SCHED_IDLE, uintptr(unsafe.Pointer(&priority)))
	threadExited := errno == unix.ESRCH
	if errno != 0 && !threadExited {
		return fmt.Errorf("sched_setscheduler: %w", errno)
	}
	return nil
}
