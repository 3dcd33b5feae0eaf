package felix

import (
	"time"

	"github.com/quic-go/quic-go"

	"felix/internal/felix/transport"
	"felix/internal/felix/wire"
	"felix/latencydemo/driver"
)

// Connections implements sut.Callable.
func (Target) Connections(monitor *transport.Monitor) (all []*driver.Watched) {
	for _, conn := range monitor.Open() {
		all = append(all, &driver.Watched{
			State: func() (uint64, bool) { return conn.ConnectionStats().PacketsReceived, conn.Context().Err() == nil },
			Ping:  func() { call(conn) },
			Expire: func(why error) {
				_ = conn.CloseWithError(transport.CodeShutdown, why.Error()) // it never fails
			},
		})
	}
	return all
}

// call makes a broker acknowledge a packet, or reset a connection that it does not know. A ping is too short for the second, so call
// begins an auth frame, and takes it back once it should have left.
func call(conn *transport.Conn) {
	const length, leaving = 64, 40 * time.Millisecond
	s, err := conn.OpenStream()
	if err != nil {
		return
	}
	time.AfterFunc(leaving, func() {
		s.CancelRead(quic.StreamErrorCode(transport.CodeDone))
		s.CancelWrite(quic.StreamErrorCode(transport.CodeDone))
	})
	_, _ = s.Write(wire.AppendMessage(nil, wire.Auth{Token: string(make([]byte, length))})[:length]) // only the answer counts
}
