package trial_test

import (
	"context"
	"encoding/json"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/broker/service"
	"felix/internal/cli"
	"felix/internal/felix/settings"
	"felix/internal/felix/transport"
	"felix/internal/felix/wire"
	"felix/internal/machine/host"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	table "felix/internal/testkit/faults"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/internal/trial"
	"felix/latencydemo/internal/trial/runplan"
)

// brokerIdentity holds the certificate and the keys by which a broker and its clients trust each other. Several
// brokers may share one.
type brokerIdentity struct {
	scope         wire.Scope
	creds         *service.DevCredentials
	cert, certKey []byte
}

func newBrokerIdentity(t *testing.T) *brokerIdentity {
	t.Helper()
	id := &brokerIdentity{scope: wire.Scope{Tenant: "t1", Namespace: "default", Stream: "latency"}}
	var err error
	if id.creds, err = service.NewDevCredentials(time.Now(), time.Hour, id.scope); err != nil {
		t.Fatal(err)
	}
	if id.cert, id.certKey, err = transport.DevelopmentCertificate(time.Now()); err != nil {
		t.Fatal(err)
	}
	return id
}

// startBroker runs a broker in this process and returns how a trial reaches it.
func startBroker(t *testing.T) *runningBroker { return newBrokerIdentity(t).start(t) }

// start runs a broker that drops nothing. Otherwise it would drop messages on a busy machine, where its writers may
// wait for a processor. sets change its settings further.
func (id *brokerIdentity) start(t *testing.T, sets ...string) *runningBroker {
	t.Helper()
	var b settings.Broker
	resolved, err := settings.LoadAll(settings.Layers{Sets: append([]string{
		"quic_bind=127.0.0.1:0", "metrics_bind=127.0.0.1:0", "streams=" + id.scope.String(),
		"subscriber_queue_policy=block", "subscriber_lane_queue_policy=block", "pub_ingress_wait=true",
	}, sets...)}, &b)
	if err != nil {
		t.Fatal(err)
	}
	svc, err := service.New(service.Options{Broker: &b, JWKS: id.creds.JWKS, CertPEM: id.cert, KeyPEM: id.certKey, Config: resolved.Sections})
	if err != nil {
		t.Fatal(err)
	}
	ready, err := svc.Start(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		if _, err := svc.Stop(ctx); err != nil {
			t.Errorf("stop the broker: %v", err)
		}
	})
	return &runningBroker{
		runplan.External{
			Addr: ready.Addr, Tenant: id.scope.Tenant, Namespace: id.scope.Namespace, Stream: id.scope.Stream,
			Admin: mustURL(t, ready.AdminURL),
		},
		runplan.Login{Token: id.creds.Tokens[id.scope.Tenant], CAPEM: id.cert},
	}
}

// runningBroker is what a user knows about a broker that is already running.
type runningBroker struct {
	runplan.External
	runplan.Login
}

func externalSpec(x *runningBroker, c workload.Case) runplan.Spec {
	c.Topology = workload.TopologyExternal
	s := small(c)
	s.External, s.Login = &x.External, x.Login
	return s
}

func TestExternalBroker(t *testing.T) {
	if apart(t) {
		return
	}
	x := startBroker(t)
	s := externalSpec(x, workload.Case{Payload: 256, Fanout: 2})
	r := run(t, t.Context(), s)
	mustBeValid(t, r)
	checkConns(t, r)
	if r.Flow.Sent == nil || *r.Flow.Sent != r.Counts.Delivered {
		t.Errorf("sent %v of %d, want what the admin page says", r.Flow.Sent, r.Counts.Delivered)
	}
	if r.Lossless != runrecord.LosslessYes {
		t.Errorf("lossless: %s, want what the admin page says", r.Lossless)
	}

	s.External.Admin = nil // without a page the counters are unknown: null, not 0. Only the drops are told
	r = run(t, t.Context(), s)
	mustBeValid(t, r)
	if r.Flow.Sent != nil || r.Counts.Dropped.Writer != nil || !cmp.Equal(r.Counts.Dropped.Subscriber, new(int64(0))) {
		t.Errorf("flow %+v, dropped %+v without an admin page", r.Flow, r.Counts.Dropped)
	}
}

// tinyQueues make a broker drop messages at each of its queues.
var tinyQueues = []string{
	"pub_ingress_wait=false", "pub_queue_depth=1", "subscriber_queue_policy=drop_new", "subscriber_queue_capacity=1",
	"subscriber_lane_queue_policy=drop_new", "subscriber_lane_queue_depth=1",
}

func TestToldDropsCountUnderEveryLoad(t *testing.T) {
	racetest.Slow(t)
	if apart(t) {
		return
	}
	for name, levels := range map[string]string{
		"flood": "load=flood", "fixed lead": "load=saturate lead=4MiB", "rate": "rate=400000",
		"a client that drops too": "load=flood client.client_sub_queue_policy=drop_new client.client_sub_queue_capacity=1",
	} {
		c := workload.PlannedCase{Case: workload.Case{Payload: 256, Fanout: 2, Publishers: 8, Acks: workload.AcksNone}}
		for level := range strings.FieldsSeq(levels) {
			factor, value, _ := strings.Cut(level, "=")
			if err := c.Set(factor, value); err != nil {
				t.Fatal(err)
			}
		}
		x := newBrokerIdentity(t).start(t, tinyQueues...)
		x.Admin = nil
		s := externalSpec(x, c.Case)
		s.Sizes.Total, s.Sizes.Warmup = 50_000, 5000
		r := run(t, t.Context(), s)
		told, own := optional.OrZero(r.Counts.Dropped.Subscriber), optional.OrZero(r.Counts.Dropped.Client)
		// A client that drops reads so fast that the broker need not.
		if clientDrops := len(c.Case.ClientSet) > 0; r.Counts.Lost == 0 || told+own != r.Counts.Lost || own > 0 && !clientDrops {
			t.Errorf("%s: of %d lost, the broker has dropped %d and the client %d", name, r.Counts.Lost, told, own)
		}
		if f := r.Findings.First(finding.CodeUnaccounted, finding.CodeLost, finding.CodeStoppedWaiting); f.Found() {
			t.Errorf("%s: %s", name, f.Text)
		}
	}
}

// Without an admin page the lead once kept to the 12 KiB that a dropping broker is sure to hold, and so set the rate of any broker.
func TestLeadGrowsUntilADrop(t *testing.T) {
	racetest.Slow(t)
	if apart(t) {
		return
	}
	type outcome struct{ Dropped, Bounded bool }
	for name, tt := range map[string]struct {
		sets []string
		want outcome
	}{
		"lossless": {nil, outcome{}},
		"dropping": {tinyQueues, outcome{Dropped: true, Bounded: true}},
	} {
		x := newBrokerIdentity(t).start(t, tt.sets...)
		x.Admin = nil
		s := externalSpec(x, workload.Case{Payload: 256, Fanout: 2, Publishers: 8, Load: workload.LoadSaturate, Acks: workload.AcksNone})
		s.Sizes.Total, s.Sizes.Warmup = 100_000, 100_000
		r := run(t, t.Context(), s)
		lead, lost := r.Rates.Lead, r.Counts.Lost+optional.OrZero(r.Anomalies.Warmup.Lost)
		if diff := cmp.Diff(tt.want, outcome{Dropped: lost > 0, Bounded: lead.MostBytes > 0}); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
		const assumed = 12 << 10
		if grown := lead.MeanBytes > assumed; grown == tt.want.Bounded {
			t.Errorf("%s: a mean lead of %d bytes", name, lead.MeanBytes)
		}
		for _, f := range r.Findings {
			if f.Code == finding.CodeUnaccounted || f.Code == finding.CodeLost || f.Code == finding.CodeStoppedWaiting {
				t.Errorf("%s: %s", name, f.Text)
			}
		}
	}
}

// The admin page of another broker must be refused, even if both brokers have the same certificate or the clients
// share a socket. Earlier it was accepted, and a valid record said "received 0 -> … -> delivered 601".
func TestAdminOfAnotherBrokerIsRefused(t *testing.T) {
	racetest.Slow(t)
	if apart(t) {
		return
	}
	id := newBrokerIdentity(t)
	x, other := id.start(t), id.start(t)
	for _, sockets := range []string{"own", "shared"} {
		s := externalSpec(x, workload.Case{Payload: 256, TransportSet: map[string]string{"sockets": sockets}})
		mustBeValid(t, run(t, t.Context(), s)) // valid: so only the wrong page can be the reason of the refusal

		wrong := x.External
		wrong.Admin = other.Admin
		s.External = &wrong
		s.Progress = func(p runplan.Progress) {
			if p.Phase != "start" {
				t.Errorf("sockets %s: came as far as %s", sockets, p.Phase)
			}
		}
		_, err := trial.Run(t.Context(), resolve(t, s))
		var usage *cli.UsageError
		if !errors.As(err, &usage) || usage.Hint == "" || !strings.Contains(err.Error(), "another broker") || !strings.Contains(err.Error(), other.Admin.String()) {
			t.Errorf("sockets %s: %v, want a usage error that names the page", sockets, err)
		}
	}
}

// The trial must work through a tunnel that translates addresses and carries at most 1,252 bytes of UDP payload. It
// must recognise the broker behind the tunnel, match the broker's counters to our subscriptions, and record packets
// that fit.
func TestBrokerBehindANarrowTunnel(t *testing.T) {
	racetest.Slow(t)
	if apart(t) {
		return
	}
	const most = 1252
	x := startBroker(t)
	x.Addr = startTunnel(t, x.Addr, most)
	r := run(t, t.Context(), externalSpec(x, workload.Case{Payload: 4096, Fanout: 2, Acks: workload.AcksPerBatch, Batch: 4}))
	mustBeValid(t, r)
	checkConns(t, r)
	for _, c := range r.Conns {
		if c.MTUBytes == nil || *c.MTUBytes > most {
			t.Errorf("connection %s: packets of %v bytes, want at most %d", c.ID, c.MTUBytes, most)
		}
	}
	if r.Counts.Dropped.Subscriber == nil || r.Counts.Dropped.Writer == nil {
		t.Errorf("dropped %+v, want what the admin page says of our subscriptions", r.Counts.Dropped)
	}
}

// startTunnel forwards datagrams in both directions, and drops those with more than most bytes. The broker sees one
// socket of the tunnel for each client.
func startTunnel(t *testing.T, broker string, most int) (addr string) {
	t.Helper()
	to := net.UDPAddrFromAddrPort(netip.MustParseAddrPort(broker))
	front, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	var wg sync.WaitGroup
	backs := map[netip.AddrPort]*net.UDPConn{}
	forward := func(from *net.UDPConn, send func([]byte, netip.AddrPort)) {
		_ = from.SetReadBuffer(4 << 20) // only the size of a datagram may cause its loss
		buf := make([]byte, 2048)
		for {
			n, sender, err := from.ReadFromUDPAddrPort(buf)
			switch {
			case errors.Is(err, net.ErrClosed):
				return
			case err == nil && n <= most:
				send(buf[:n], sender)
			}
		}
	}
	wg.Go(func() {
		forward(front, func(b []byte, client netip.AddrPort) {
			if backs[client] == nil {
				back, err := net.DialUDP("udp4", nil, to)
				if err != nil {
					t.Errorf("tunnel: %v", err)
					return
				}
				backs[client] = back
				wg.Go(func() { forward(back, func(b []byte, _ netip.AddrPort) { _, _ = front.WriteToUDPAddrPort(b, client) }) })
			}
			_, _ = backs[client].Write(b)
		})
		for _, back := range backs {
			_ = back.Close()
		}
	})
	t.Cleanup(func() {
		_ = front.Close()
		wg.Wait()
	})
	return front.LocalAddr().String()
}

// The CPU time of an external broker on this machine is a cost of the run. Earlier it was noise, and every such run
// was called contaminated.
func TestExternalBrokerIsACost(t *testing.T) {
	racetest.Slow(t)
	if apart(t) {
		return
	}
	if runtime.GOOS != "linux" {
		t.Skip("only Linux tells")
	}
	x := startBroker(t)
	for name, admin := range map[string]*url.URL{"with an admin page": x.Admin, "without": nil} {
		x.Admin = admin
		r := run(t, t.Context(), externalSpec(x, workload.Case{Payload: 256}))
		mustBeValid(t, r)
		p := processNamed(t, r, "broker")
		// In this test, the broker runs in the process of the test.
		if p.Pid == nil || *p.Pid != os.Getpid() || p.UserNs == nil || *p.UserNs+*p.SystemNs <= 0 || p.MaxRSSBytes == nil {
			t.Errorf("%s: process of the broker %+v, want its CPU time", name, p)
		}
		if known := p.GOMAXPROCS != nil && p.GCCycles != nil; known != (admin != nil) {
			t.Errorf("%s: process of the broker %+v: only its page tells what its runtime knows", name, p)
		}
	}
}

func processNamed(t *testing.T, r *runrecord.Record, name string) runrecord.Process {
	t.Helper()
	i := slices.IndexFunc(r.Processes, func(p runrecord.Process) bool { return p.Name == name })
	if i < 0 {
		t.Fatalf("no %s among the processes %+v", name, r.Processes)
	}
	return r.Processes[i]
}

// The trial must read the counters once they include every delivered message. A message can reach its subscriber
// before the broker's writer has counted it. Earlier, such messages were missing in the counters at the mark, and the
// run seemed to have sent more than it delivered.
func TestCountersAreReadWhenTheyHaveSettled(t *testing.T) {
	if apart(t) {
		return
	}
	x := startBroker(t)
	// Each time the count has changed, the next page lacks some of it, and each time more.
	counted, lag := uint64(0), uint64(0)
	x.Admin = pageOf(t, x, func(page *service.Document) {
		sent := page.Broker.Flow.SentMsgs
		if sent == counted {
			return
		}
		counted = sent
		lag++
		s := &page.Broker.Subscriptions[len(page.Broker.Subscriptions)-1]
		s.Live = true
		s.Written, s.QueuedWriter, page.Broker.Flow.SentMsgs = s.Written-lag, s.QueuedWriter+lag, sent-lag
	})
	r := run(t, t.Context(), externalSpec(x, workload.Case{Payload: 256}))
	mustBeValid(t, r)
	if r.Flow.Sent == nil || *r.Flow.Sent != r.Counts.Delivered || lag < 2 {
		t.Errorf("sent %d, delivered %d, %d pages lagged", *r.Flow.Sent, r.Counts.Delivered, lag)
	}
}

// pageOf serves the admin page of a broker, changed by edit.
func pageOf(t *testing.T, x *runningBroker, edit func(*service.Document)) *url.URL {
	t.Helper()
	stats := x.Admin.JoinPath("stats").String()
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		resp, err := http.Get(stats)
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadGateway)
			return
		}
		defer resp.Body.Close()
		var page service.Document
		if err := json.NewDecoder(resp.Body).Decode(&page); err != nil {
			http.Error(w, err.Error(), http.StatusBadGateway)
			return
		}
		edit(&page)
		_ = json.NewEncoder(w).Encode(page) // fails only if the client has gone
	}))
	t.Cleanup(srv.Close)
	return mustURL(t, srv.URL)
}

// The hint for an expired token must say how to get a new one. A development token is valid for a day, so this
// happens on the second morning. Earlier, the hint said that the broker had no keys for the tenant.
func TestExpiredCredentials(t *testing.T) {
	if apart(t) {
		return
	}
	refused := func(t *testing.T, x *runningBroker, want, hint string) {
		s := small(workload.Case{Payload: 64, Topology: workload.TopologyExternal})
		s.External, s.Login = &x.External, x.Login
		_, err := trial.Run(t.Context(), resolve(t, s))
		var usage *cli.UsageError
		if !errors.As(err, &usage) || !strings.Contains(err.Error(), want) || !strings.Contains(usage.Hint, hint) {
			t.Errorf("got %v, want a usage error with %q, and a hint with %q", err, want, hint)
		}
	}
	longAgo := time.Now().Add(-3 * 365 * 24 * time.Hour)
	table.Run(t, "latencydemo/internal/trial", map[string]func(*testing.T){
		"the token has expired when a run begins": func(t *testing.T) {
			x := startBroker(t)
			creds, err := service.NewDevCredentials(longAgo, time.Hour, wire.Scope{Tenant: x.Tenant, Namespace: x.Namespace, Stream: x.Stream})
			if err != nil {
				t.Fatal(err)
			}
			x.Token = creds.Tokens[x.Tenant]
			refused(t, x, "the token expired at "+longAgo.Add(time.Hour).UTC().Format(time.DateOnly), "get a new token")
		},
		"the certificate has expired when a run begins": func(t *testing.T) {
			certPEM, keyPEM, err := transport.DevelopmentCertificate(longAgo)
			if err != nil {
				t.Fatal(err)
			}
			conf, err := transport.ServerTLS(certPEM, keyPEM)
			if err != nil {
				t.Fatal(err)
			}
			l, err := transport.Listen("127.0.0.1:0", conf, transport.Config{})
			if err != nil {
				t.Fatal(err)
			}
			defer l.Close()
			refused(t, &runningBroker{runplan.External{Addr: l.Addr().String(), Tenant: "t1", Namespace: "default", Stream: "latency"}, runplan.Login{Token: "any", CAPEM: certPEM}},
				"expired", "new certificate")
		},
	})
}

func TestPeakOfARunningBroker(t *testing.T) {
	racetest.Heavy(t)
	if apart(t) {
		return
	}
	if runtime.GOOS != "linux" {
		t.Skip("only Linux tells")
	}
	x := startBroker(t) // in this process, which has a flood behind it
	const floodBytes = 400 << 20
	flood, err := syscall.Mmap(-1, 0, floodBytes, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_ANON|syscall.MAP_PRIVATE)
	if err != nil {
		t.Fatal(err)
	}
	for i := 0; i < len(flood); i += os.Getpagesize() {
		flood[i] = 1
	}
	if err := syscall.Munmap(flood); err != nil {
		t.Fatal(err)
	}
	ofLife := *host.ReadUsage().MaxRSSBytes
	for name, admin := range map[string]*url.URL{"with an admin page": x.Admin, "without": nil} {
		x.Admin = admin
		p := processNamed(t, run(t, t.Context(), externalSpec(x, workload.Case{Payload: 256})), "broker")
		if peak := optional.OrZero(p.MaxRSSBytes); !p.PeakOfTrial || peak < 1<<20 || peak > ofLife-floodBytes/2 {
			t.Errorf("%s: a peak of %d bytes, of the trial: %t; want far less than the %d of the flood", name, peak, p.PeakOfTrial, ofLife)
		}
	}
}
