//go:build !linux

package witness

import (
	"time"

	"golang.org/x/sys/unix"
)

func read(fd int, p []byte) (int, error)  { return unix.Read(fd, p) }
func write(fd int, p []byte) (int, error) { return unix.Write(fd, p) }

func poll(fds []unix.PollFd) error {
	_, err := unix.Poll(fds, -1)
	return err
}

type timer struct{}

func newTimer() (timer, error) { return timer{}, nil }

func (timer) sleep(d time.Duration) error {
	time.Sleep(d)
	return nil
}

func (timer) Close() error { return nil }
