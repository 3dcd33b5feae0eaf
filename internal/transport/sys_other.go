//go:build !linux

package transport

import (
	"errors"
	"runtime"
	"strconv"
	"syscall"
)

// This file holds the fallbacks for the Linux-specific socket calls in sys_linux.go.

// receiveCounted reports whether quic-go reads through countedConn.ReadBatch, which counts the datagrams.
const receiveCounted = runtime.GOOS == "darwin" || runtime.GOOS == "freebsd"

// segmentSize returns 0, because this system has no UDP_SEGMENT: every send call has one datagram.
func segmentSize([]byte) int { return 0 }

// errnoName returns a label for the system error in err, such as "errno 40".
func errnoName(err error) string {
	var errno syscall.Errno
	if !errors.As(err, &errno) {
		return "other"
	}
	return "errno " + strconv.Itoa(int(errno))
}

// temporaryICMP returns false, because this system does not report ICMP errors on unconnected
// sockets.
func temporaryICMP(error) bool { return false }

func reportICMP(syscall.RawConn, bool) {}

func (d bufferDirection) limitName() string { return "" }

// setBuffer always fails, so that the caller falls back to the portable methods of net.UDPConn.
func setBuffer(syscall.RawConn, bufferDirection, int, bool) error { return errors.ErrUnsupported }

func getBuffer(syscall.RawConn, bufferDirection) (int, error) { return -1, errors.ErrUnsupported }

// whyNoBufferSize is the reason why the granted buffer sizes are not known.
const whyNoBufferSize = "not read back on " + runtime.GOOS

// probeGSO returns nil and the reason why segmentation offload is unavailable.
func probeGSO(syscall.RawConn) (*bool, string) {
	return nil, "no UDP segmentation offload on " + runtime.GOOS
}
