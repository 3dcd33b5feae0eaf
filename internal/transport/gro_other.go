//go:build !linux

package transport

import (
	"errors"
	"runtime"
	"syscall"
)

// enableGRO always fails: generic receive offload (UDP_GRO) is specific to Linux.
func enableGRO(syscall.RawConn) error {
	return errors.New("no UDP receive offload on " + runtime.GOOS)
}

// splitControl appends all control messages to dst. The segment size is always 0, because this system
// never merges datagrams.
func splitControl(dst, oob []byte) (segment int, control []byte) { return 0, append(dst, oob...) }
