package host

import (
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"runtime"
	"strconv"
	"strings"
	"unsafe"

	"golang.org/x/sys/unix"
)

// AskForAwake asks the kernel to keep all processors from halting when idle, until the returned Closer is closed. This
// removes the processor's wake-up time from measured latencies: a thread that becomes runnable starts at once. The request
// usually requires root. The kernel polls instead of halting, and the polling still counts as idle time.
func AskForAwake() (io.Closer, error) {
	// POLL is the only idle state in which a processor spins in the kernel instead of halting.
	const shallowestState = "/sys/devices/system/cpu/cpu0/cpuidle/state0/name"
	if name, err := os.ReadFile(shallowestState); err != nil || strings.TrimSpace(string(name)) != "POLL" {
		return nil, errors.New("the kernel has no way to wait without halting a processor")
	}
	f, err := os.OpenFile("/dev/cpu_dma_latency", os.O_WRONLY, 0)
	if err != nil {
		return nil, err
	}
	if _, err := f.Write(make([]byte, 4)); err != nil { // a limit of 0 us for waking up, as an int32
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// KeepAwake is the fallback for AskForAwake that needs no kernel support. It runs a busy loop on each of the given
// processors, in a lowest-priority thread that yields at once to any other thread. KeepAwake returns when the loops have
// started. They cannot be stopped, so call it in a dedicated process.
func KeepAwake(cpus []int) error {
	if err := lowerPriority(); err != nil { // first, so that the threads of the loops inherit it
		return err
	}
	runtime.GOMAXPROCS(len(cpus) + 1) // one per loop, plus one for the rest of the process
	started := make(chan error)
	for _, cpu := range cpus {
		go func() {
			runtime.LockOSThread()
			err := pin(cpu)
			started <- err
			if err == nil {
				spin()
			}
		}()
	}
	var errs error
	for range cpus {
		errs = errors.Join(errs, <-started)
	}
	return errs
}

// spin loops forever. Each iteration depends on the previous result, which leaves most of the core's execution units
// free for the sibling hardware thread.
func spin() {
	for x := 2.0; x > 0; {
		x = math.Sqrt(x + 2) // stays 2
	}
}

// lowerPriority gives every thread of this process the lowest priority. New threads inherit it.
func lowerPriority() error {
	threads, err := os.ReadDir("/proc/self/task")
	if err != nil {
		return err
	}
	for _, thread := range threads {
		id, err := strconv.Atoi(thread.Name())
		if err != nil {
			return err
		}
		var param int32 // a struct sched_param, which must be 0 for SCHED_IDLE
		_, _, errno := unix.Syscall(unix.SYS_SCHED_SETSCHEDULER, uintptr(id), unix.SCHED_IDLE, uintptr(unsafe.Pointer(&param)))
		if errno != 0 && errno != unix.ESRCH { // ESRCH: the thread has ended
			return fmt.Errorf("sched_setscheduler: %w", errno)
		}
	}
	return nil
}
