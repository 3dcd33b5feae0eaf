package link

import (
	"encoding/binary"
	"net"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// maxSegments is the maximum number of datagrams per send call (UDP_SEGMENT). Older kernels accept no more.
const maxSegments = 64

// prepareReads enables batched reads (UDP_GRO) and kernel receive timestamps. Without the timestamps, simulated delays
// would be too long by the reader's wake-up latency. If the kernel refuses the options, each read returns a single
// datagram without a timestamp.
func prepareReads(c *net.UDPConn) {
	raw, err := c.SyscallConn()
	if err != nil {
		return
	}
	_ = raw.Control(func(fd uintptr) {
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_UDP, unix.UDP_GRO, 1)
		_ = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_TIMESTAMPNS, 1)
	})
}

// parseControlMessages decodes the control messages of one read. It returns the size of each datagram (0 if the read holds only
// one) and the time since the kernel received the datagrams.
func parseControlMessages(oob []byte) (segmentSize int, age time.Duration) {
	for len(oob) >= unix.CmsgSpace(0) {
		h, data, rest, err := unix.ParseOneSocketControlMessage(oob)
		if err != nil {
			break
		}
		switch {
		case h.Level == unix.IPPROTO_UDP && h.Type == unix.UDP_GRO && len(data) >= 4:
			segmentSize = int(binary.NativeEndian.Uint32(data))
		case h.Level == unix.SOL_SOCKET && h.Type == unix.SO_TIMESTAMPNS && len(data) >= int(unsafe.Sizeof(unix.Timespec{})):
			receivedAt := (*unix.Timespec)(unsafe.Pointer(&data[0]))
			age = time.Since(time.Unix(receivedAt.Unix()))
		}
		oob = rest
	}
	return segmentSize, age
}

// appendSegmentSize appends a UDP_SEGMENT control message, which tells the kernel to split the sent buffer into
// datagrams of size bytes.
func appendSegmentSize(oob []byte, size int) []byte {
	const dataLen = 2 // the size is a uint16
	start := len(oob)
	oob = append(oob, make([]byte, unix.CmsgSpace(dataLen))...)
	h := (*unix.Cmsghdr)(unsafe.Pointer(&oob[start]))
	h.Level, h.Type = unix.IPPROTO_UDP, unix.UDP_SEGMENT
	h.SetLen(unix.CmsgLen(dataLen))
	binary.NativeEndian.PutUint16(oob[start+unix.CmsgLen(0):], uint16(size))
	return oob
}
