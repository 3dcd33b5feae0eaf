package systemtest

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"net"
	"sync"
	"testing"
	"time"

	"felix/internal/plan/workload"
	"felix/latencydemo/internal/measure/stamped"
)

// cutKind is what a proxy does to its connections for a while.
type cutKind string

const (
	resets  cutKind = "resets"       // it ends them, and each new one
	silent  cutKind = "stays silent" // it passes nothing on, and loses nothing
	forgets cutKind = "forgets"      // it never answers on them again, nor on those that begin meanwhile
)

// cuttingProxy cuts connections, and is the witness of what that does to the deliveries.
type cuttingProxy struct {
	net.Listener
	server  string
	upwards bool // the messages end at the server
	replies bool // they end with their replies

	mu         sync.Mutex
	links      map[*proxyLink]struct{}
	kind       cutKind
	until      time.Time
	requestTag uint32 // that of the first message
	seen       map[stamped.Stamp]bool
	deliveries []time.Time // of measured messages, each the first time
}

type proxyLink struct {
	client, server net.Conn
	forgotten      bool
}

func startCuttingProxy(t *testing.T, server string, c *workload.Case) *cuttingProxy {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	p := &cuttingProxy{
		Listener: listener, server: server, upwards: c.NoSubscribers, replies: c.Reply,
		links: map[*proxyLink]struct{}{}, seen: map[stamped.Stamp]bool{},
	}
	t.Cleanup(func() {
		_ = listener.Close()
		p.cut(resets, time.Hour)
	})
	go func() {
		for client, err := p.Accept(); err == nil; client, err = p.Accept() {
			go p.serve(client)
		}
	}()
	return p
}

func (p *cuttingProxy) cut(kind cutKind, length time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.kind, p.until = kind, time.Now().Add(length)
	for l := range p.links {
		l.suffer(kind)
	}
}

func (l *proxyLink) suffer(kind cutKind) {
	switch kind {
	case resets:
		_ = l.client.Close() // it may have left
	case forgets:
		l.forgotten = true
		_ = l.server.Close() // as a firewall does when the server next sends
	}
}

func (p *cuttingProxy) serve(client net.Conn) {
	defer client.Close()
	server, err := net.Dial("tcp", p.server)
	if err != nil {
		return
	}
	defer server.Close()
	l := &proxyLink{client: client, server: server}
	p.mu.Lock()
	if p.links[l] = struct{}{}; time.Now().Before(p.until) {
		l.suffer(p.kind)
	}
	p.mu.Unlock()
	go func() {
		if forgotten := p.pass(l, client, server, !p.upwards); !forgotten {
			_ = client.Close()
		}
	}()
	p.pass(l, server, client, p.upwards)
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.links, l)
}

// pass copies until from ends. Kafka names its own port to its clients, which would lead them past the proxy.
func (p *cuttingProxy) pass(l *proxyLink, to, from net.Conn, delivers bool) (forgotten bool) {
	theirs, ours := kafkaAddress(l.server.RemoteAddr()), kafkaAddress(p.Addr())
	for buffer := make([]byte, 64<<10); ; {
		n, err := from.Read(buffer)
		if forgotten = p.awaitTurn(l); err != nil {
			return forgotten
		}
		if forgotten {
			continue
		}
		if _, err := to.Write(bytes.ReplaceAll(buffer[:n], theirs, ours)); err == nil && delivers {
			p.witness(buffer[:n])
		}
	}
}

func kafkaAddress(addr net.Addr) []byte {
	tcp := addr.(*net.TCPAddr)
	return binary.BigEndian.AppendUint32([]byte(tcp.IP.String()), uint32(tcp.Port))
}

// awaitTurn waits while the proxy is silent.
func (p *cuttingProxy) awaitTurn(l *proxyLink) (forgotten bool) {
	p.mu.Lock()
	kind, until, forgotten := p.kind, p.until, l.forgotten
	p.mu.Unlock()
	if kind == silent {
		time.Sleep(time.Until(until))
	}
	return forgotten
}

// witness finds the stamps of measured messages in the bytes of any protocol.
func (p *cuttingProxy) witness(data []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for ; len(data) >= stamped.StampLen; data = data[1:] {
		if stamped.Phase(data[stamped.PhaseSeqOffset]) != stamped.PhaseMeasure {
			continue
		}
		s, err := stamped.ParseStamp(data)
		plausible := s.Publisher < 8 && s.Stream < 8 && s.Seq < 1<<20 && s.Intended > int64(time.Second) &&
			0 <= s.Sent-s.Intended && s.Sent-s.Intended < int64(time.Minute)
		if err != nil || !plausible {
			continue
		}
		if p.requestTag = cmp.Or(p.requestTag, s.Tag); !p.seen[s] && p.replies == (s.Tag != p.requestTag) {
			p.seen[s], p.deliveries = true, append(p.deliveries, time.Now())
		}
	}
}

// flowsFor reports whether the latest cut is over, and messages have been delivered without a gap for the given time since.
func (p *cuttingProxy) flowsFor(length, gap time.Duration) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	since := time.Now()
	for i := len(p.deliveries) - 1; i >= 0 && since.Sub(p.deliveries[i]) < gap && p.deliveries[i].After(p.until); i-- {
		since = p.deliveries[i]
	}
	return time.Since(since) > length
}

// gapAfter returns the time between the last delivery before and the first after the gaps that end within the given time.
func (p *cuttingProxy) gapAfter(from, to time.Time, least time.Duration) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	var first, last time.Time
	for i := 1; i < len(p.deliveries); i++ {
		if before, after := p.deliveries[i-1], p.deliveries[i]; after.After(from) && after.Before(to) && after.Sub(before) >= least {
			if last = after; first.IsZero() {
				first = before
			}
		}
	}
	return last.Sub(first)
}
