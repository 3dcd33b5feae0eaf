package asking

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"
	"time"

	"felix/latencydemo/driver"
	"felix/latencydemo/internal/prompage"
)

const tunnelDelay = 20 * time.Millisecond

// tunnel accepts a connection at once, as ssh -L does, and delays each answer.
type tunnel struct{ net.Listener }

func (l tunnel) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	return tunnelConn{conn}, err
}

type tunnelConn struct{ net.Conn }

func (c tunnelConn) Write(p []byte) (int, error) {
	<-time.After(tunnelDelay)
	return c.Conn.Write(p)
}

// TestPace shows how often such a node is then asked.
func TestPingPassesThroughATunnel(t *testing.T) {
	page := func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, "process_cpu_seconds_total 1") }
	for name, tt := range map[string]struct {
		handler        http.HandlerFunc
		getsPing, want bool
	}{
		"a server that knows the request": {page, false, true},
		"one that refuses it":             {http.NotFound, true, true},
		"one that makes its page for it":  {page, true, false},
	} {
		server := httptest.NewUnstartedServer(tt.handler)
		server.Listener, server.Config.DisableGeneralOptionsHandler = tunnel{server.Listener}, tt.getsPing
		server.Start()
		var source driver.PingingSource = prompage.New(&url.URL{Scheme: "http", Host: server.Listener.Addr().String()}, nil)
		if took, err := source.Ping(t.Context()); (took >= tunnelDelay) != tt.want {
			t.Errorf("%s: %v, error %v", name, took, err)
		}
		server.Close()
	}
}
