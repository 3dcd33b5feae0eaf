package trialtest

import (
	"context"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/quic-go/quic-go/testutils/simnet"

	"felix/internal/machine/pause"
	"felix/internal/plan/workload"
	"felix/latencydemo/internal/trial/runplan"
)

// Hop is how long a datagram travels on a Machine. A message takes two hops to its subscriber, and so does its ack.
const Hop = 100 * time.Microsecond

// Machine is a simulated machine for trials in testing/synctest. Its processors take no time, and its network loses nothing unless
// it is cut.
type Machine struct {
	network simnet.Simnet

	mu       sync.Mutex
	sockets  int
	gaps     []pause.Gap
	resumeAt time.Time // the end of the latest gap
	cutUntil time.Time

	forgotten int // the sockets with a lower number, apart from that of the broker
	witness   func(datagram []byte)
}

// NewMachine returns a machine that lasts until the end of the test. Call it inside the bubble.
func NewMachine(t *testing.T) *Machine {
	m := &Machine{}
	m.network.Router = &router{machine: m}
	t.Cleanup(func() {
		if err := m.network.Close(); err != nil {
			t.Error(err)
		}
	})
	return m
}

// Host returns s with broker and clients on m.
func (m *Machine) Host(s runplan.Spec) runplan.Spec {
	s.Case.Topology = workload.TopologyInprocess
	s.SimulatedMachine = &runplan.SimulatedMachine{ListenPacket: m.listenPacket, ListenAdmin: listen, Gaps: m.gapsSoFar}
	return s
}

// Pause holds up every datagram that is sent from now on until d has passed, and lets the process report that as a gap.
// continued says that SIGCONT ends it.
func (m *Machine) Pause(d time.Duration, continued bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.resumeAt = time.Now().Add(d)
	if d >= pause.MinGap {
		m.gaps = append(m.gaps, pause.Gap{End: m.resumeAt, Length: d, Continued: continued})
	}
}

// Cut loses every datagram until d has passed.
func (m *Machine) Cut(d time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.cutUntil = time.Now().Add(d)
}

// Forget is Cut, after which the clients that have connected before stay cut off for good.
func (m *Machine) Forget(d time.Duration) {
	m.Cut(d)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.forgotten = m.sockets
}

// Witness has see called with each datagram that gets through from the broker. Calls do not overlap.
func (m *Machine) Witness(see func(datagram []byte)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.witness = see
}

// firstPort is that of the broker, which listens before any client dials.
const firstPort = 1024

// passes reports whether a datagram gets through.
func (m *Machine) passes(p simnet.Packet) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	from, to := p.From.(*net.UDPAddr).Port, p.To.(*net.UDPAddr).Port
	if client := max(from, to) - firstPort; time.Now().Before(m.cutUntil) || client < m.forgotten {
		return false
	}
	if from == firstPort && m.witness != nil {
		m.witness(p.Data)
	}
	return true
}

type router struct {
	simnet.PerfectRouter
	machine *Machine
}

func (r *router) SendPacket(p simnet.Packet) error {
	if !r.machine.passes(p) {
		return nil
	}
	return r.PerfectRouter.SendPacket(p)
}

func (m *Machine) gapsSoFar() []pause.Gap {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.gaps
}

func (m *Machine) listenPacket(string, string) (net.PacketConn, error) {
	const loopbackMTU = 65536
	m.mu.Lock()
	addr := &net.UDPAddr{IP: loopback, Port: firstPort + m.sockets}
	m.sockets++
	m.mu.Unlock()
	link := simnet.LinkSettings{MTU: loopbackMTU}
	return m.network.NewEndpoint(addr, simnet.NodeBiDiLinkSettings{Uplink: link, Downlink: link, LatencyFunc: m.travelTime}), nil
}

func (m *Machine) travelTime(simnet.Packet) time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	return Hop + max(0, time.Until(m.resumeAt))
}

var loopback = net.IPv4(127, 0, 0, 1)

// idleListener is a TCP socket to which nobody connects.
type idleListener struct {
	closed chan struct{}
	once   sync.Once
}

func listen(context.Context, string, string) (net.Listener, error) {
	return &idleListener{closed: make(chan struct{})}, nil
}

func (l *idleListener) Accept() (net.Conn, error) {
	<-l.closed
	return nil, net.ErrClosed
}

func (l *idleListener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

func (l *idleListener) Addr() net.Addr { return &net.TCPAddr{IP: loopback} }
