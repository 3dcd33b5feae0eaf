package transport

import (
	"fmt"
	"net"
	"os"
	"strings"
	"sync"
	"syscall"
)

// A buffer records the requested and the actual size of a UDP socket's send or receive buffer. The two
// can differ, because the kernel silently caps requests at a system-wide limit. Sizes are in bytes.
type buffer struct {
	direction bufferDirection
	asked     int
	force     bool   // try to exceed the system's limit; see Config.UDPBufferForce
	granted   int    // size reported by the kernel; -1 if unknown
	warning   string // describes a failed or capped request; empty if there was no problem
}

type bufferDirection uint8

const (
	sendBuffer bufferDirection = iota
	recvBuffer
)

func (d bufferDirection) String() string {
	if d == sendBuffer {
		return "send"
	}
	return "receive"
}

// requestBuffer asks the kernel for a buffer size and reads back the granted size. Problems become a
// warning rather than an error, because a socket with a small buffer still works.
func requestBuffer(conn *net.UDPConn, raw syscall.RawConn, d bufferDirection, asked int, force bool) buffer {
	b := buffer{direction: d, asked: asked, force: force, granted: -1}
	var err, forceErr error
	if force {
		forceErr = setBuffer(raw, d, asked, true)
	}
	if !force || forceErr != nil {
		err = b.set(conn)
	}
	if n, getErr := getBuffer(raw, d); getErr == nil {
		b.granted = n
	}
	var warnings []string
	if err != nil {
		warnings = append(warnings, fmt.Sprintf("udp %s buffer: asked for %d bytes: %v", d, asked, err))
	} else if b.granted >= 0 && b.granted < asked {
		warnings = append(warnings, fmt.Sprintf("udp %s buffer: asked for %d bytes, granted %d: set %s=%d",
			d, asked, b.granted, d.limitName(), asked))
	}
	if forceErr != nil {
		warnings = append(warnings, fmt.Sprintf("udp %s buffer: udp_buffer_force failed: %v", d, forceErr))
	}
	b.warning = strings.Join(warnings, "; ")
	return b
}

// set requests the buffer size, subject to the system's limit. Unlike setBuffer, set is portable.
func (b *buffer) set(conn *net.UDPConn) error {
	if b.direction == sendBuffer {
		return conn.SetWriteBuffer(b.asked)
	}
	return conn.SetReadBuffer(b.asked)
}

// restore resets the buffer to the granted size, because quic-go enlarges every buffer smaller than
// 7 MiB. It must be called after quic-go has started to use the socket.
func (b *buffer) restore(conn *net.UDPConn, raw syscall.RawConn) {
	if b.granted < 0 {
		_ = b.set(conn) // requestBuffer has already reported an error
		return
	}
	n, err := getBuffer(raw, b.direction)
	if err != nil || n == b.granted {
		return
	}
	forced := b.force && setBuffer(raw, b.direction, b.granted, true) == nil
	if !forced {
		_ = setBuffer(raw, b.direction, b.granted, false) // a failure shows in the size read back below
	}
	if n, err = getBuffer(raw, b.direction); err == nil {
		b.granted = n
	}
}

// silenceBufferWarning disables quic-go's own warning about small buffers, which goes to standard error
// and is less precise than ours. quic-go's only switch for the warning is an environment variable.
var silenceBufferWarning = sync.OnceFunc(func() {
	const name = "QUIC_GO_DISABLE_RECEIVE_BUFFER_WARNING"
	if _, set := os.LookupEnv(name); !set {
		_ = os.Setenv(name, "true")
	}
})
