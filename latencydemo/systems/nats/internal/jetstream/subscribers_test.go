package jetstream

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"runtime"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"felix/latencydemo/driver"
)

// acceptLogin plays a server for one client. It sends many PINGs and its consent to the login in one segment, and calls received
// at the first PONG. The client then has the consent, but is still answering the other PINGs.
func acceptLogin(l net.Listener, received func()) {
	conn, err := l.Accept()
	if err != nil {
		return
	}
	defer conn.Close()
	_, _ = io.WriteString(conn, `INFO {"max_payload":1024,"proto":1}`+"\r\n") // the client notices a failed write
	for lines := bufio.NewScanner(conn); lines.Scan(); {
		switch lines.Text() {
		case "PING":
			_, _ = io.WriteString(conn, strings.Repeat("PING\r\n", 150)+"PONG\r\n")
		case "PONG":
			received()
		}
	}
}

// A dial that was given up just as its login succeeded crashed the bench: the library told a nil connection that it was closed.
func TestDialGivenUpAsTheLoginSucceeds(t *testing.T) {
	defer goleak.VerifyNone(t, goleak.IgnoreCurrent()) // waits for the goroutine on which the library calls its hooks
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(2))    // the server must run while the client answers
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	subs := &subscribers{trial: &driver.Trial{}, server: &driver.Server{Addr: l.Addr().String(), IdleTimeout: time.Minute}}
	// A dial may end before the server has run again, and the library may call its hook before the dial has returned.
	const wanted, mostAttempts = 20, 10_000
	for attempt, givenUp := 0, 0; givenUp < wanted; attempt++ {
		if attempt == mostAttempts {
			t.Fatalf("%d of %d dials were given up before they returned, want %d", givenUp, attempt, wanted)
		}
		ctx, giveUp := context.WithCancel(t.Context())
		go acceptLogin(l, giveUp)
		c, err := subs.dial(ctx)
		giveUp()
		switch {
		case errors.Is(err, context.Canceled):
			givenUp++
		case err != nil:
			t.Fatal(err)
		default:
			c.js.Conn().Close()
		}
	}
}
