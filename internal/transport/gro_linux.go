package transport

import (
	"encoding/binary"
	"fmt"
	"syscall"

	"golang.org/x/sys/unix"
)

// enableGRO turns on generic receive offload, with which the kernel merges consecutive datagrams from
// one sender into a single read. It requires Linux 5.0.
func enableGRO(raw syscall.RawConn) error {
	if err := setOption(raw, unix.IPPROTO_UDP, unix.UDP_GRO, 1); err != nil {
		return fmt.Errorf("UDP_GRO: %w", err)
	}
	return nil
}

// splitControl separates the UDP_GRO message from the other control messages in oob. It returns the
// size of the merged datagrams (0 without a UDP_GRO message), and dst with the other messages appended.
// Parsing stops at the first malformed message, which quic-go would treat as fatal for the socket.
func splitControl(dst, oob []byte) (segment int, control []byte) {
	for len(oob) >= unix.SizeofCmsghdr { // the parser reads a whole header without checking the length
		header, data, rest, err := unix.ParseOneSocketControlMessage(oob)
		if err != nil {
			break
		}
		isGRO := header.Level == unix.IPPROTO_UDP && header.Type == unix.UDP_GRO
		switch {
		case !isGRO:
			dst = append(dst, oob[:len(oob)-len(rest)]...)
		case len(data) >= 4: // the segment size is a C int
			segment = int(int32(binary.NativeEndian.Uint32(data)))
		}
		oob = rest
	}
	return segment, dst
}
