package cluster

import (
	"encoding/binary"
	"fmt"
	"io"
	"math"
	"net"
	"time"
)

// Offset is the estimated difference between a remote machine's clock and the local clock. It is needed to compare
// timestamps taken on different machines.
type Offset struct {
	Ns      int64 // remote clock minus local clock
	BoundNs int64 // maximum error of Ns
}

// MeasureClock estimates the clock offset of the peer on conn, which must be running AnswerClock. The function now reads
// the local clock in nanoseconds.
//
// MeasureClock requests the peer's time n times and uses the fastest round trip. The peer read its clock at some point
// during the round trip, so taking the midpoint gives an error of at most half the round-trip time.
func MeasureClock(conn net.Conn, now func() int64, n int) (Offset, error) {
	best := Offset{BoundNs: math.MaxInt64}
	request, reply := []byte{1}, make([]byte, 8)
	for range n {
		sentAt := now()
		if _, err := conn.Write(request); err != nil {
			return best, fmt.Errorf("ask for the time: %w", err)
		}
		if _, err := io.ReadFull(conn, reply); err != nil {
			return best, fmt.Errorf("ask for the time: %w", err)
		}
		rtt := now() - sentAt
		remoteTime := int64(binary.BigEndian.Uint64(reply))
		midpoint := sentAt + rtt/2
		bound := (rtt + 1) / 2 // rounded up
		if bound < best.BoundNs {
			best = Offset{Ns: remoteTime - midpoint, BoundNs: bound}
		}
	}
	return best, nil
}

// AnswerClock serves the requests of MeasureClock, replying to each byte with the local time as a big-endian 64-bit
// integer. It returns when the connection closes, or when no request arrives within idleTimeout because the peer has died
// or hangs.
func AnswerClock(conn net.Conn, now func() int64, idleTimeout time.Duration) error {
	request, reply := make([]byte, 1), make([]byte, 8)
	for {
		_ = conn.SetReadDeadline(time.Now().Add(idleTimeout))
		if _, err := io.ReadFull(conn, request); err != nil {
			return err
		}
		binary.BigEndian.PutUint64(reply, uint64(now()))
		if _, err := conn.Write(reply); err != nil {
			return err
		}
	}
}
