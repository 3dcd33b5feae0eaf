package link

import (
	"net"
	"net/netip"
)

const (
	socketBuffer  = 4 << 20  // requested socket buffer size; the kernel may grant less
	maxUDP        = 64 << 10 // read buffer size, enough for any datagram
	maxOOB        = 128      // buffer size for the control messages of one read
	maxTrainBytes = 60 << 10 // maximum bytes per send call; the kernel accepts a little less than 64 KiB
)

// tuneSocket prepares a socket for bursts of traffic. It requests large buffers and, where supported, batched and
// timestamped reads. Errors are ignored, because the link also works without these options.
func tuneSocket(c *net.UDPConn) {
	_ = c.SetReadBuffer(socketBuffer)
	_ = c.SetWriteBuffer(socketBuffer)
	prepareReads(c)
}

// trainLen returns the length of the train at the start of due. A train is a sequence of datagrams that one system call
// can send with UDP segmentation offload. All its datagrams belong to the same client and have the same size, except
// that the last may be shorter (but not empty).
func trainLen(due []datagram) int {
	segmentSize := len(due[0].data)
	totalBytes := segmentSize
	maxLen := min(len(due), maxSegments)
	for i := 1; i < maxLen; i++ {
		size := len(due[i].data)
		totalBytes += size
		sameClient := due[i].client == due[0].client
		fitsSegment := size > 0 && size <= segmentSize
		if !sameClient || !fitsSegment || totalBytes > maxTrainBytes {
			return i
		}
		if size < segmentSize { // a short datagram ends the train
			return i + 1
		}
	}
	return maxLen
}

// A sender transmits trains, reusing its buffers between calls. It is not safe for concurrent use.
type sender struct{ data, oob []byte }

// send transmits a train and returns the number of datagrams sent. For a connected socket, dst must be the zero
// AddrPort.
func (s *sender) send(c *net.UDPConn, train []datagram, dst netip.AddrPort) (sent int) {
	if len(train) > 1 {
		s.data = s.data[:0]
		for _, d := range train {
			s.data = append(s.data, d.data...)
		}
		s.oob = appendSegmentSize(s.oob[:0], len(train[0].data))
		if _, _, err := c.WriteMsgUDPAddrPort(s.data, s.oob, dst); err == nil {
			return len(train)
		}
	}
	// Send one by one: the train is a single datagram, or the network device could not segment it.
	for _, d := range train {
		if _, _, err := c.WriteMsgUDPAddrPort(d.data, nil, dst); err == nil {
			sent++
		}
	}
	return sent
}
