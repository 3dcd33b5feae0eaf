package systemtest

import (
	"bytes"
	"context"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/trialtest"
)

// LoginProxy stands before a server without TLS, and can spoil the password of each login, which that server then refuses.
type LoginProxy struct {
	net.Listener
	token   string
	spoiled atomic.Int64 // logins

	mu         sync.Mutex
	clients    []net.Conn
	spoilUntil time.Time
}

// StartLoginProxy returns a proxy to addr, whose server takes token, which is USER:PASSWORD.
func StartLoginProxy(t *testing.T, addr, token string) *LoginProxy {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	p := &LoginProxy{Listener: listener, token: token}
	t.Cleanup(func() {
		_ = listener.Close()
		p.refuseFor(0)
	})
	go func() {
		for client, err := p.Accept(); err == nil; client, err = p.Accept() {
			go p.forward(client, addr)
		}
	}()
	return p
}

func (p *LoginProxy) forward(client net.Conn, addr string) {
	defer client.Close()
	server, err := net.Dial("tcp", addr)
	if err != nil {
		return
	}
	p.mu.Lock()
	p.clients = append(p.clients, client)
	spoils := time.Now().Before(p.spoilUntil)
	p.mu.Unlock()
	go func() {
		defer server.Close()
		_, password, _ := strings.Cut(p.token, ":")
		for data := make([]byte, 32<<10); ; {
			n, err := client.Read(data)
			if at := bytes.LastIndex(data[:n], []byte(password)); spoils && at >= 0 {
				data[at] = 'X'
				p.spoiled.Add(1)
			}
			if _, writeErr := server.Write(data[:n]); err != nil || writeErr != nil {
				return
			}
		}
	}()
	_, _ = io.Copy(client, server)
}

// refuseFor cuts all connections, and spoils the logins of the next ones.
func (p *LoginProxy) refuseFor(d time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, client := range p.clients {
		_ = client.Close() // it may have left
	}
	p.clients, p.spoilUntil = nil, time.Now().Add(d)
}

// SparesTheAccount runs c twice: on a server that refuses every login from some time on, and on one that does so while it starts.
func (p *LoginProxy) SparesTheAccount(t *testing.T, c workload.Case) {
	// The clients of the load have two attempts, and so have the survey and the questions to the server. The clean-up has one.
	const mostRefused, between = 2 + 2 + 2 + 1, 400 // deliveries
	c.Rate, c.Topology, c.SystemSet = 50, workload.TopologyExternal, runplan.WithTLSOff(c.SystemSet)
	for name, refusing := range map[string]time.Duration{"changed password": time.Hour, "starting server": 2 * time.Second} {
		t.Run(name, func(t *testing.T) {
			defer p.refuseFor(0)
			p.spoiled.Store(0)
			ctx, interrupt := context.WithTimeout(t.Context(), time.Minute)
			defer interrupt()
			var cutAt time.Time
			var delivered int64 // soon after the cut
			var flowsAgain bool
			r, err := trialtest.Try(ctx, c, func(s *runplan.Spec) {
				s.External, s.Login.Token = &runplan.External{Addr: p.Addr().String(), Stream: runplan.OwnStream}, p.token
				s.Sizes.Total, s.Sizes.Duration, s.Sizes.IdleTimeout = 0, 2*time.Minute, 0
				s.Progress = func(now runplan.Progress) {
					switch {
					case cutAt.IsZero() && now.Measured > c.Fault.At+time.Second:
						p.refuseFor(refusing)
						cutAt = time.Now()
					case cutAt.IsZero() || time.Since(cutAt) < time.Second:
						delivered = now.Delivered
					case now.Delivered > delivered+between && time.Since(cutAt) > 8*time.Second:
						flowsAgain = true
						interrupt()
					}
				}
			})
			if err != nil {
				t.Fatal(err)
			}
			main, spoiled := r.MainFinding(), p.spoiled.Load()
			t.Logf("%d refused logins: %s", spoiled, main.Text)
			type result struct{ Ended, FlowsAgain, Spared bool }
			ended := main.Code == finding.CodeNotRecovered && strings.Contains(main.Text, "refused twice")
			got := result{ended, flowsAgain, spoiled > 0 && spoiled <= mostRefused}
			if diff := cmp.Diff(result{refusing == time.Hour, refusing < time.Hour, true}, got); diff != "" {
				t.Errorf("reasons %q, warnings %q (-want +got):\n%s", r.Reasons, r.Warnings, diff)
			}
		})
	}
}
