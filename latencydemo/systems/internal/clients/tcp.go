package clients

import (
	"fmt"
	"net"
	"time"

	"felix/latencydemo/driver"
)

const (
	// ConnectTimeout is the time allowed for connecting to the server under test.
	ConnectTimeout = 5 * time.Second
	// ServerTimeout is the time allowed for a connected server to accept a write or to answer a request.
	ServerTimeout = 30 * time.Second
)

// WriteTimeoutConn is a connection on which each Write times out after ServerTimeout. Some client libraries write without a
// deadline, so a server that stops reading would otherwise hang the benchmark.
type WriteTimeoutConn struct{ net.Conn }

func (c WriteTimeoutConn) Write(b []byte) (int, error) {
	if err := c.SetWriteDeadline(time.Now().Add(ServerTimeout)); err != nil {
		return 0, err
	}
	return c.Conn.Write(b)
}

// CheckSubConns returns an error if subscribers would share connections.
func CheckSubConns(t *driver.Trial) error {
	if n := t.Case.Subscribers(); t.Case.SubConns != n {
		return fmt.Errorf("--sub-conns %d: each of the %d subscribers needs its own connection", t.Case.SubConns, n)
	}
	return nil
}
