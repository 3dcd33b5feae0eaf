package cluster

import (
	"encoding/binary"
	"fmt"
	"io"
	"math"
	"net"
	"time"
)

// Offset is the estimated difference between a remote machine's clock and the local clock. It is
// needed to compare timestamps taken on different machines.
type Offset struct {
	Ns      int64 // remote clock minus local clock
	BoundNs int64 // maximum error of Ns
}

// In the clock protocol, a request is a single byte whose value is ignored. The reply is the time
// of the answering machine in nanoseconds, as a big-endian 64-bit integer.
const (
	clockRequestLen = 1
	clockReplyLen   = 8
)

// MeasureClock estimates the clock offset of the peer on conn, which must be running AnswerClock.
// It requests the peer's time n times and uses the fastest round trip, which has the smallest
// error. The function now reads the local clock in nanoseconds.
func MeasureClock(conn net.Conn, now func() int64, n int) (Offset, error) {
	best := Offset{BoundNs: math.MaxInt64}
	for range n {
		offset, err := sampleOffset(conn, now)
		if err != nil {
			return best, fmt.Errorf("ask for the time: %w", err)
		}
		if offset.BoundNs < best.BoundNs {
			best = offset
		}
	}
	return best, nil
}

// sampleOffset estimates the offset from a single round trip. The peer read its clock at some point
// during the round trip, so assuming the midpoint gives an error of at most half the round trip.
//
// For example, a request sent at 100 and answered at 140 with the remote time 500 gives an offset
// of 500 - 120 = 380, with an error of at most 20.
func sampleOffset(conn net.Conn, now func() int64) (Offset, error) {
	request := []byte{1}
	reply := make([]byte, clockReplyLen)

	sentAt := now()
	if _, err := conn.Write(request); err != nil {
		return Offset{}, err
	}
	if _, err := io.ReadFull(conn, reply); err != nil {
		return Offset{}, err
	}
	roundTrip := now() - sentAt

	remoteTime := int64(binary.BigEndian.Uint64(reply))
	midpoint := sentAt + roundTrip/2
	return Offset{
		Ns:      remoteTime - midpoint,
		BoundNs: (roundTrip + 1) / 2, // rounded up
	}, nil
}

// AnswerClock serves the requests of MeasureClock. It returns when the connection closes, or when
// no request arrives within idleTimeout because the peer has died or hangs. The error is never nil.
func AnswerClock(conn net.Conn, now func() int64, idleTimeout time.Duration) error {
	request := make([]byte, clockRequestLen)
	reply := make([]byte, clockReplyLen)
	for {
		_ = conn.SetReadDeadline(time.Now().Add(idleTimeout)) // if conn is closed, the read fails too
		if _, err := io.ReadFull(conn, request); err != nil {
			return err
		}
		binary.BigEndian.PutUint64(reply, uint64(now()))
		if _, err := conn.Write(reply); err != nil {
			return err
		}
	}
}
