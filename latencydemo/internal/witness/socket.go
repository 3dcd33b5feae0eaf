package witness

import (
	"errors"
	"io"

	"golang.org/x/sys/unix"
)

// blocking is a file descriptor on which the thread itself waits, without Go's network poller.
type blocking int

func loopback(port int) *unix.SockaddrInet4 {
	return &unix.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}, Port: port}
}

// newSocket returns a TCP socket without Nagle's algorithm. The connections that it accepts inherit that.
func newSocket() (int, error) {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM, 0)
	if err != nil {
		return 0, err
	}
	return fd, unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_NODELAY, 1)
}

func dial(port int) (blocking, error) {
	fd, err := newSocket()
	if err != nil {
		return 0, err
	}
	if err := unix.Connect(fd, loopback(port)); err != nil {
		return 0, errors.Join(err, unix.Close(fd))
	}
	return blocking(fd), nil
}

func (b blocking) Read(p []byte) (int, error) {
	n, err := read(int(b), p)
	if n == 0 && err == nil {
		return 0, io.EOF
	}
	return max(n, 0), err
}

func (b blocking) Write(p []byte) (int, error) {
	n, err := write(int(b), p)
	if n < len(p) && err == nil {
		return n, io.ErrShortWrite
	}
	return max(n, 0), err
}

func (b blocking) Close() error { return unix.Close(int(b)) }
