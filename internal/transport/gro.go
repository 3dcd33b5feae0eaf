package transport

import "golang.org/x/net/ipv4"

// A groReader lets quic-go benefit from generic receive offload (UDP_GRO). With GRO, the kernel merges
// consecutive datagrams from one sender into a single buffer, which saves system calls. The groReader
// splits that buffer back into the individual datagrams that quic-go expects. For example, a buffer of
// 3,000 bytes with a segment size of 1,200 holds datagrams of 1,200, 1,200 and 600 bytes.
//
// Call read, then call take until it returns 0. A groReader is not safe for concurrent use.
//
// In an ipv4.Message, N is the length of the payload, and NN that of the control messages in OOB.
type groReader struct {
	source batchReader
	msg    [1]ipv4.Message // result of the latest read: one datagram, or several of the same size

	remaining int    // number of datagrams not yet returned by take
	data      []byte // payload of the remaining datagrams; aliases msg
	segment   int    // size of each datagram; the last one may be smaller
	control   []byte // control messages, copied to every datagram
}

// batchReader is the reading part of ipv4.PacketConn.
type batchReader interface {
	ReadBatch(ms []ipv4.Message, flags int) (int, error)
}

const (
	// groBuffer is the maximum number of bytes that the kernel merges. A smaller buffer would lose
	// data.
	groBuffer = 64 << 10
	// groControlSize is the buffer size for control messages. The messages that quic-go requests take at
	// most 120 bytes, and the kernel adds one more for the segment size.
	groControlSize = 256
)

func newGROReader(source batchReader) *groReader {
	g := &groReader{source: source, control: make([]byte, 0, groControlSize)}
	g.msg[0].Buffers = [][]byte{make([]byte, groBuffer)}
	g.msg[0].OOB = make([]byte, groControlSize)
	return g
}

// read blocks until datagrams arrive and buffers them for take. It returns their number and total size.
func (g *groReader) read(flags int) (datagrams, bytes int, err error) {
	if _, err := g.source.ReadBatch(g.msg[:], flags); err != nil {
		return 0, 0, err
	}
	m := &g.msg[0]
	g.data = m.Buffers[0][:m.N]
	// Extract the segment size from the control messages, and keep the other messages for quic-go.
	g.segment, g.control = splitControl(g.control[:0], m.OOB[:m.NN])
	merged := g.segment > 0 && g.segment <= m.N
	if merged {
		g.remaining = (m.N + g.segment - 1) / g.segment // round up: the last datagram may be shorter
	} else { // a single datagram, which may be empty
		g.segment = m.N
		g.remaining = 1
	}
	return g.remaining, m.N, nil
}

// take copies one buffered datagram into each element of ms, along with the sender's address and the
// control messages. It returns the number of datagrams copied, which is 0 if the buffer is empty.
func (g *groReader) take(ms []ipv4.Message) int {
	n := min(len(ms), g.remaining)
	for i := range ms[:n] {
		m := &ms[i]
		size := min(g.segment, len(g.data))
		m.N = copy(m.Buffers[0], g.data[:size]) // truncate if too long, as the kernel does
		g.data = g.data[size:]

		// Pass on all control messages or none, because quic-go treats a truncated one as fatal.
		m.NN = 0
		if len(g.control) <= len(m.OOB) {
			m.NN = copy(m.OOB, g.control)
		}
		m.Flags = g.msg[0].Flags
		m.Addr = g.msg[0].Addr
	}
	g.remaining -= n
	return n
}
