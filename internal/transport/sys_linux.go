package transport

import (
	"encoding/binary"
	"errors"
	"os"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// On other systems, sys_other.go replaces this file.

// setBuffer sets the buffer size. With force, it ignores the system's limit.
func setBuffer(raw syscall.RawConn, d bufferDirection, bytes int, force bool) error {
	plain, forced := unix.SO_RCVBUF, unix.SO_RCVBUFFORCE
	if d == sendBuffer {
		plain, forced = unix.SO_SNDBUF, unix.SO_SNDBUFFORCE
	}
	if force {
		return setOption(raw, unix.SOL_SOCKET, forced, bytes)
	}
	return setOption(raw, unix.SOL_SOCKET, plain, bytes)
}

// getBuffer returns the granted size. Linux reports twice that size, to include its own overhead.
func getBuffer(raw syscall.RawConn, d bufferDirection) (int, error) {
	option := unix.SO_RCVBUF
	if d == sendBuffer {
		option = unix.SO_SNDBUF
	}
	twice, err := getOption(raw, unix.SOL_SOCKET, option)
	return twice / 2, err
}

const whyNoBufferSize = "" // getBuffer works on Linux

// limitName returns the sysctl that limits the buffer.
func (d bufferDirection) limitName() string {
	if d == sendBuffer {
		return "net.core.wmem_max"
	}
	return "net.core.rmem_max"
}

// probeGSO returns whether quic-go will use segmentation offload on this socket, or nil if that is
// not known. Unless it will, why is the reason, or "" if the kernel does not support it.
func probeGSO(raw syscall.RawConn) (gso *bool, why string) {
	if off, err := strconv.ParseBool(os.Getenv("QUIC_GO_DISABLE_GSO")); err == nil && off {
		return new(false), "QUIC_GO_DISABLE_GSO is set"
	}
	var uname unix.Utsname
	if err := unix.Uname(&uname); err != nil {
		return nil, "uname: " + err.Error()
	}
	// quic-go does not use it before Linux 5.
	major, _, _ := strings.Cut(unix.ByteSliceToString(uname.Release[:]), ".")
	if n, err := strconv.Atoi(major); err != nil || n < 5 {
		return new(false), ""
	}
	_, err := getOption(raw, unix.IPPROTO_UDP, unix.UDP_SEGMENT)
	return new(err == nil), ""
}

// segmentSize returns the size of the datagrams in a send call (UDP_SEGMENT) from its control
// messages, or 0 if they do not contain it. After the handshake, quic-go always sets it to the
// connection's packet size, even for a single packet.
func segmentSize(oob []byte) int {
	for len(oob) >= unix.SizeofCmsghdr { // the parser reads a whole header without checking the length
		header, data, rest, err := unix.ParseOneSocketControlMessage(oob)
		if err != nil {
			return 0
		}
		if header.Level == unix.IPPROTO_UDP && header.Type == unix.UDP_SEGMENT && len(data) >= 2 {
			return int(binary.NativeEndian.Uint16(data))
		}
		oob = rest
	}
	return 0
}

const receiveCounted = true // quic-go reads with ReadBatch, where countedConn counts datagrams

// reportICMP turns the reporting of ICMP errors on or off. Turning it off also discards errors that
// have not been read.
func reportICMP(raw syscall.RawConn, on bool) {
	value := 0
	if on {
		value = 1
	}
	// Ignore errors: without ICMP reports, a dial to a closed port ends with a timeout.
	_ = setOption(raw, unix.IPPROTO_IP, unix.IP_RECVERR, value)
	_ = setOption(raw, unix.IPPROTO_IPV6, unix.IPV6_RECVERR, value)
}

// temporaryICMP reports whether a read failed because of an ICMP error that may be temporary.
func temporaryICMP(err error) bool {
	for _, errno := range []syscall.Errno{
		unix.EHOSTUNREACH, unix.ENETUNREACH, unix.EMSGSIZE, unix.EPROTO, unix.EHOSTDOWN,
	} {
		if errors.Is(err, errno) {
			return true
		}
	}
	return false
}

// errnoName returns the name of the system error in err, such as EMSGSIZE.
func errnoName(err error) string {
	var errno syscall.Errno
	if !errors.As(err, &errno) {
		return "other"
	}
	if name := unix.ErrnoName(errno); name != "" {
		return name
	}
	return "errno " + strconv.Itoa(int(errno))
}

func setOption(raw syscall.RawConn, level, option, value int) error {
	var err error
	closed := raw.Control(func(fd uintptr) { err = unix.SetsockoptInt(int(fd), level, option, value) })
	if closed != nil {
		return closed
	}
	return err
}

func getOption(raw syscall.RawConn, level, option int) (value int, err error) {
	closed := raw.Control(func(fd uintptr) { value, err = unix.GetsockoptInt(int(fd), level, option) })
	if closed != nil {
		return 0, closed
	}
	return value, err
}
