package socket

import (
	"context"
	"io"
	"net"
	"testing"
	"time"

	"felix/internal/plan/levels"
	"felix/latencydemo/driver"
)

// acking answers each byte with itself, and works on the last one until it is told to go on.
type acking struct {
	*Conn
	goOn chan struct{}
}

func (c *acking) Handle(data []byte) (int, error) {
	if len(data) == 1 {
		<-c.goOn
	}
	c.Lock()
	defer c.Unlock()
	c.Add(string(data[:1]))
	return 1, nil
}

func (*acking) Ping()       {}
func (*acking) Ended(error) {}

func greetNobody(context.Context, *Conn) error { return nil }

func TestAckDoesNotWaitForTheWorkOnTheNextMessage(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer l.Close()
	trial := &driver.Trial{Case: driver.Case{Slow: levels.Slows{{Time: time.Second}}}, Set: map[string]string{"ping_timeout": "1m"}}
	conn, err := Dial(t.Context(), trial, &driver.Server{Addr: l.Addr().String()}, greetNobody)
	must(t, err)
	server, err := l.Accept()
	must(t, err)
	defer server.Close()
	c := &acking{Conn: conn, goOn: make(chan struct{})}
	c.Start(c)
	defer c.Close()
	defer close(c.goOn)

	_, err = server.Write([]byte("12"))
	must(t, err)
	must(t, server.SetReadDeadline(time.Now().Add(30*time.Second)))
	ack := make([]byte, 1)
	if _, err := io.ReadFull(server, ack); err != nil || string(ack) != "1" {
		t.Errorf("read %q, %v; want the ack of the first message", ack, err)
	}
}
