package rabbitmq

import (
	"errors"
	"io"
	"net"
	"testing"

	"felix/latencydemo/driver"
)

// Erlang answers plain AMQP at a port for TLS with an alert, which the library takes for the start of a huge frame.
func TestPlainClientAtAPortForTLS(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer listener.Close()
	go func() {
		conn, err := listener.Accept()
		if err != nil {
			return
		}
		defer conn.Close()
		const protocolHeader, unexpectedMessage = 8, "\x15\x03\x03\x00\x02\x02\x0a"
		_, _ = io.CopyN(io.Discard, conn, protocolHeader) // the client reports any failure
		_, _ = io.WriteString(conn, unexpectedMessage)
	}()
	if _, err := dial(t.Context(), &driver.Server{Addr: listener.Addr().String()}, nil); !errors.Is(err, driver.ErrNeedsTLS) {
		t.Errorf("error %v, want %v", err, driver.ErrNeedsTLS)
	}
}
