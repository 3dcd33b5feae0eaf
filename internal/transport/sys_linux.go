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

// This file holds the Linux-specific socket calls: buffer sizes, segmentation offload and ICMP errors.
// sys_other.go has the fallbacks for other systems.

// setBuffer sets the size of a socket's send or receive buffer. If force is set, the system's limit is
// bypassed.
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

// getBuffer returns the usable buffer size. Linux reports twice that size, to account for its own
// overhead.
func getBuffer(raw syscall.RawConn, d bufferDirection) (int, error) {
	option := unix.SO_RCVBUF
	if d == sendBuffer {
		option = unix.SO_SNDBUF
	}
	doubled, err := getOption(raw, unix.SOL_SOCKET, option)
	return doubled / 2, err
}

// whyNoBufferSize is the reason why getBuffer is unsupported. It is empty because getBuffer works on Linux.
const whyNoBufferSize = ""

// limitName returns the sysctl that limits the buffer.
func (d bufferDirection) limitName() string {
	if d == sendBuffer {
		return "net.core.wmem_max"
	}
	return "net.core.rmem_max"
}

// probeGSO reports whether quic-go will use segmentation offload (GSO) on the socket; gso is nil if
// that cannot be determined. If gso is nil or false, why gives the reason, with "" meaning that the
// kernel lacks support.
func probeGSO(raw syscall.RawConn) (gso *bool, why string) {
	if off, err := strconv.ParseBool(os.Getenv("QUIC_GO_DISABLE_GSO")); err == nil && off {
		return new(false), "QUIC_GO_DISABLE_GSO is set"
	}
	var uname unix.Utsname
	if err := unix.Uname(&uname); err != nil {
		return nil, "uname: " + err.Error()
	}
	const minKernelMajor = 5 // quic-go does not use GSO on older kernels
	major, _, _ := strings.Cut(unix.ByteSliceToString(uname.Release[:]), ".")
	if n, err := strconv.Atoi(major); err != nil || n < minKernelMajor {
		return new(false), ""
	}
	_, err := getOption(raw, unix.IPPROTO_UDP, unix.UDP_SEGMENT)
	return new(err == nil), ""
}

// segmentSize returns the datagram size (UDP_SEGMENT) in a send call's control messages, or 0 if there
// is none. After the handshake, quic-go always sets the option to the connection's packet size, even
// for a single packet.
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

// receiveCounted reports whether quic-go reads through countedConn.ReadBatch, which counts the datagrams.
const receiveCounted = true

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
	controlErr := raw.Control(func(fd uintptr) { err = unix.SetsockoptInt(int(fd), level, option, value) })
	if controlErr != nil {
		return controlErr
	}
	return err
}

func getOption(raw syscall.RawConn, level, option int) (value int, err error) {
	controlErr := raw.Control(func(fd uintptr) { value, err = unix.GetsockoptInt(int(fd), level, option) })
	if controlErr != nil {
		return 0, controlErr
	}
	return value, err
}
