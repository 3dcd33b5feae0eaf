package systemtest

import (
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

// OutlastsCuts runs c through a proxy that cuts all connections twice, each time once messages have got through. The server at addr
// has no TLS. keeps says that it holds the messages of a subscriber that is away.
func OutlastsCuts(t *testing.T, addr string, c workload.Case, keeps bool) {
	t.Helper()
	const cuts, between = 2, 100 // deliveries
	proxy := startCuttingProxy(t, addr)
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	c.Rate, c.Topology, c.SystemSet = 200, workload.TopologyExternal, runplan.WithTLSOff(c.SystemSet)
	var over atomic.Int64 // outages
	made, next := int64(0), int64(between)
	r, err := trialtest.Try(ctx, c, func(s *runplan.Spec) {
		s.External = &runplan.External{Addr: proxy.Addr().String(), Stream: runplan.OwnStream}
		s.Sizes.Total, s.Sizes.Duration, s.Sizes.IdleTimeout = 0, 2*time.Minute, 0
		s.Live = &runplan.Live{Every: time.Hour, Tell: func(line string) {
			if strings.Contains(line, "was over") {
				over.Add(1)
			}
		}}
		s.Progress = func(p runplan.Progress) {
			switch {
			case over.Load() >= cuts:
				interrupt()
			case over.Load() >= made && p.Delivered >= next:
				proxy.cut()
				made, next = made+1, p.Delivered+between
			}
		}
	})
	if err != nil || r.Outages == nil {
		t.Fatalf("error %v, record %+v", err, r)
	}
	type result struct {
		Cuts, Restarts int
		Unexplained    int64
		Flawed         bool
	}
	got := result{Restarts: r.Outages.Restarts, Flawed: r.Has(finding.CodeDoubled, finding.CodeUnexpected, finding.CodeNotRecovered)}
	for _, o := range r.Outages.First {
		if o.Ended && o.Error != "" {
			got.Cuts++
		}
	}
	if got.Unexplained = r.Counts.Lost - r.Outages.Lost; keeps {
		got.Unexplained = r.Counts.Missing()
	}
	if diff := cmp.Diff(result{Cuts: cuts}, got); diff != "" {
		t.Errorf("reasons %q, outages %+v (-want +got):\n%s", r.Reasons, r.Outages, diff)
	}
}

type cuttingProxy struct {
	net.Listener
	mu      sync.Mutex
	clients []net.Conn
}

func startCuttingProxy(t *testing.T, addr string) *cuttingProxy {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	p := &cuttingProxy{Listener: listener}
	t.Cleanup(func() {
		_ = listener.Close()
		p.cut()
	})
	go func() {
		for client, err := p.Accept(); err == nil; client, err = p.Accept() {
			go p.forward(client, addr)
		}
	}()
	return p
}

func (p *cuttingProxy) forward(client net.Conn, addr string) {
	defer client.Close()
	server, err := net.Dial("tcp", addr)
	if err != nil {
		return
	}
	p.mu.Lock()
	p.clients = append(p.clients, client)
	p.mu.Unlock()
	go func() {
		defer server.Close()
		_, _ = io.Copy(server, client)
	}()
	_, _ = io.Copy(client, server)
}

func (p *cuttingProxy) cut() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, client := range p.clients {
		_ = client.Close() // it may have left
	}
	p.clients = nil
}
