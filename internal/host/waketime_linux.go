package host

import (
	"errors"
	"fmt"
	"runtime"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

// WakeTime measures how long a thread on one processor takes to wake a sleeping thread on another. Two threads, pinned to
// the two given CPUs, bounce a byte back and forth through pipes. The result is half the median round-trip time. The
// measurement takes a few milliseconds.
func WakeTime(cpus [2]int) (time.Duration, error) {
	const roundTrips = 200
	const readEnd, writeEnd = 0, 1
	var ping, pong [2]int
	for _, pipe := range []*[2]int{&ping, &pong} {
		if err := unix.Pipe2(pipe[:], unix.O_CLOEXEC); err != nil {
			return 0, fmt.Errorf("pipe: %w", err)
		}
		defer unix.Close(pipe[readEnd])
		defer unix.Close(pipe[writeEnd])
	}
	// Each thread completes all round trips even after an error, because its peer would otherwise block forever.
	responderDone := make(chan error, 1)
	go func() {
		runtime.LockOSThread() // never unlocked, so that the pinned thread exits with this goroutine
		err := pin(cpus[1])
		for range roundTrips {
			err = errors.Join(err, await(ping[readEnd]), wake(pong[writeEnd]))
		}
		responderDone <- err
	}()
	times := make([]time.Duration, roundTrips)
	initiatorDone := make(chan error, 1)
	go func() {
		runtime.LockOSThread()
		err := pin(cpus[0])
		for i := range times {
			begin := time.Now()
			err = errors.Join(err, wake(ping[writeEnd]), await(pong[readEnd]))
			times[i] = time.Since(begin) / 2 // a round trip has two wake-ups
		}
		initiatorDone <- err
	}()
	if err := errors.Join(<-initiatorDone, <-responderDone); err != nil {
		return 0, err
	}
	slices.Sort(times)
	return times[roundTrips/2], nil
}

// wake writes one byte to pipe, waking the thread that is blocked on the other end.
func wake(pipe int) error {
	_, err := unix.Write(pipe, []byte{1})
	return err
}

// await blocks until it has read one byte from pipe.
func await(pipe int) error {
	for {
		if _, err := unix.Read(pipe, make([]byte, 1)); !errors.Is(err, unix.EINTR) {
			return err
		}
	}
}
