package transport

import (
	"errors"
	"syscall"

	"golang.org/x/sys/unix"
)

// unsegmented wraps a socket so that quic-go does not use UDP segmentation offload (GSO) on it.
// quic-go's only switch for GSO is an environment variable, which would affect every socket in the
// process.
//
// quic-go detects GSO support through a call to Control, so the wrapper makes that call fail. The call
// is recognized by its position: it is the first one after quic-go has enabled the reception of ECN
// bits (IP_RECVTOS).
type unsegmented struct{ syscall.RawConn }

var errUnsegmented = errors.New("segmentation offload is off")

// Control runs f, unless IP_RECVTOS is already enabled, in which case it returns errUnsegmented.
func (u unsegmented) Control(f func(fd uintptr)) error {
	refused := false
	err := u.RawConn.Control(func(fd uintptr) {
		recvTOS, err := unix.GetsockoptInt(int(fd), unix.IPPROTO_IP, unix.IP_RECVTOS)
		refused = err == nil && recvTOS != 0
		if !refused {
			f(fd)
		}
	})
	if err == nil && refused {
		return errUnsegmented
	}
	return err
}
