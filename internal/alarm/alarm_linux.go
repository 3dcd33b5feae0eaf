package alarm

import (
	"os"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"felix/internal/rawcall"
)

// newKernelTimer returns a timerfd that is registered with Go's network poller, or nil if the kernel cannot create one.
//
// nanosleep would be equally precise, but it occupies one of the GOMAXPROCS processors while sleeping. With
// GOMAXPROCS=1, no other goroutine could run meanwhile, and messages were sent a median of 5 ms late.
func newKernelTimer() *os.File {
	fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
	if err != nil {
		return nil
	}
	return os.NewFile(uintptr(fd), "timer")
}

// setKernelTimer arms the timer to expire once after d, or immediately if d <= 0.
func setKernelTimer(timer *os.File, d time.Duration) {
	raw, err := timer.SyscallConn()
	if err != nil {
		return // the alarm is closed: nobody waits
	}
	spec := unix.ItimerSpec{Value: unix.NsecToTimespec(max(1, int64(d)))} // 0 would disarm the timer
	// TimerfdSettime fails only if the descriptor is not a timer or the time is invalid. Neither can happen here.
	_ = raw.Control(func(fd uintptr) { _ = unix.TimerfdSettime(int(fd), 0, &spec, nil) })
}

// awaitKernelTimer blocks until the timer expires, or fails. An ordinary read would wake the runtime's monitor thread just
// before a message is sent, and that would count as latency of the system under test.
func awaitKernelTimer(timer *os.File) {
	raw, err := timer.SyscallConn()
	if err != nil {
		return
	}
	_ = raw.Read(func(fd uintptr) bool { // an error counts as returning early
		rawcall.Prepare()
		var expirations uint64
		_, _, errno := unix.RawSyscall(unix.SYS_READ, fd, uintptr(unsafe.Pointer(&expirations)), unsafe.Sizeof(expirations))
		return errno != unix.EAGAIN
	})
}
