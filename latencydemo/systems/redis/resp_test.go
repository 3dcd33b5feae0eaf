package redis

import (
	"errors"
	"io"
	"testing"

	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/socket"
)

func FuzzReply(f *testing.F) {
	for _, seed := range []string{":1\r\n", "-ERR\r\n", "\r\n", "$-1\r\n", "*9\r\n", "*1\r\n*1\r\n", string(command("message", "a", "\r\n"))} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		var r reply
		n, _ := r.read(data)
		for i := range n {
			if short, err := r.read(data[:i]); short != 0 || err != nil {
				t.Fatalf("%d of %d bytes gave %d, %v", i, n, short, err)
			}
		}
		frame := appendPublish(nil, "a", data)
		if n, err := r.read(frame); n != len(frame) || !r.isEvent("PUBLISH") || string(r.items[2]) != string(data) {
			t.Errorf("as a payload it gave %q, %v", r.items, err)
		}
	})
}

// The replies are those to a ping and then to a batch of two.
func TestOutcomeOfABatch(t *testing.T) {
	for _, tt := range []struct {
		replies                []string
		acked, refused, partly bool
	}{
		{[]string{"+PONG", ":1", ":0"}, true, false, false},
		{[]string{"-NOPERM", ":1", ":1"}, true, false, false},
		{[]string{"+PONG", ":1"}, false, false, false},
		{[]string{"+PONG", ":1", "+PONG"}, false, false, false},
		{[]string{"+PONG", ":1", "-OOM"}, false, true, true},
		{[]string{"+PONG", "-OOM", "-OOM"}, false, true, false},
	} {
		c := &publisherConn{Conn: &socket.Conn{}}
		c.Ping()
		ack, _ := c.AddBatch(t.Context(), "a", make([][]byte, 2), driver.AcksPerBatch)
		for _, line := range tt.replies {
			_, _ = c.Handle([]byte(line + socket.LineEnd))
		}
		c.Ended(io.EOF)
		got, failed := errors.AsType[*driver.PublishError](ack.Wait(t.Context()))
		if failed == tt.acked || failed && (got.Refused != tt.refused || got.Partly != tt.partly) {
			t.Errorf("%q: got %#v", tt.replies, got)
		}
	}
}
