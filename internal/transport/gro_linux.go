package transport

import (
	"encoding/binary"
	"fmt"
	"syscall"

	"golang.org/x/sys/unix"
)

// enableGRO lets the kernel merge datagrams from the same sender. It needs Linux 5.0.
func enableGRO(raw syscall.RawConn) error {
	if err := setOption(raw, unix.IPPROTO_UDP, unix.UDP_GRO, 1); err != nil {
		return fmt.Errorf("UDP_GRO: %w", err)
	}
	return nil
}

// splitControl copies the control messages in oob to dst, without the UDP_GRO message. It returns
// the segment size from that message, or 0 if there is none. It stops at invalid data, because
// quic-go would give up the socket if it saw any.
func splitControl(dst, oob []byte) (segment int, control []byte) {
	for len(oob) >= unix.SizeofCmsghdr { // the parser reads a whole header without checking the length
		header, data, rest, err := unix.ParseOneSocketControlMessage(oob)
		if err != nil {
			break
		}
		switch {
		case header.Level != unix.IPPROTO_UDP || header.Type != unix.UDP_GRO:
			dst = append(dst, oob[:len(oob)-len(rest)]...)
		case len(data) >= 4:
			segment = int(int32(binary.NativeEndian.Uint32(data)))
		}
		oob = rest
	}
	return segment, dst
}
