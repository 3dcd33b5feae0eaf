package driver

import (
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// endless is a connection that always has data.
type endless struct {
	net.Conn
	closed atomic.Bool
}

func (c *endless) Read(b []byte) (int, error) {
	if c.closed.Load() {
		return 0, net.ErrClosed
	}
	return len(b), nil
}

func (c *endless) Close() error {
	c.closed.Store(true)
	return nil
}

func TestLimitReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const limit, read = 8000, 100
		var queued atomic.Int64
		conn := LimitReads(&endless{}, limit, func() int { return int(queued.Load()) })
		go func() {
			for {
				n, err := conn.Read(make([]byte, read))
				if err != nil {
					return
				}
				queued.Add(int64(n))
			}
		}()
		for range 2 { // the second round shows that reading goes on once the queue is empty
			time.Sleep(time.Second)
			synctest.Wait()
			if got := queued.Swap(0); got <= limit || got > limit+limit/8+read {
				t.Errorf("%d bytes are queued, want a little more than %d", got, limit)
			}
		}
		time.Sleep(time.Second)
		_ = conn.Close() // the bubble fails if the reader stays blocked
		time.Sleep(time.Second)
	})
}

func TestInboxBytes(t *testing.T) {
	for conns, want := range map[int]int{1: 8 << 20, 32: 8 << 20, 1024: 256 << 10, 100_000: 64 << 10} {
		if got := (&Trial{Case: Case{SubConns: conns}}).InboxBytes(); got != want {
			t.Errorf("InboxBytes with %d connections = %d, want %d", conns, got, want)
		}
	}
}

func TestAttachedInboxReportsItsFirstEnd(t *testing.T) {
	for _, endsBefore := range []bool{false, true} {
		inbox, first := NewInbox(), errors.New("first")
		if endsBefore {
			inbox.End(first)
		}
		var got string
		detach := inbox.Attach(func(p [][]byte) { got += string(p[0]) }, func(err error) { got += err.Error() })
		want := "first"
		if !endsBefore {
			want = "message first"
			inbox.Put([]byte("message "))
			inbox.End(first)
			inbox.End(errors.New("second"))
		}
		detach()
		if inbox.Put([]byte("late")); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
