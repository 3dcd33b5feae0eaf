package meters

import (
	"cmp"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"felix/internal/machine/netstat"
)

const (
	// A ConnMeter follows so many connections at once, and so many in all if they close and others take their place.
	maxOpenConns, maxFollowedConns = 12, 48
	// It samples one connection in a step, and each at most once in a round.
	connStep, connRound = 20 * time.Millisecond, 50 * time.Millisecond
)

// A ConnMeter follows the busiest of some TCP connections, at both ends if both are in this network namespace. It needs no
// privileges and has no goroutine. Call Mark, then Follow every few milliseconds, and then Stop. It is safe for concurrent use.
type ConnMeter struct {
	pointEvery time.Duration

	mu       sync.Mutex
	added    map[Route]int // the order of the connections that came before the mark; nil afterwards
	diag     *netstat.Diag // nil except from Mark until Stop
	followed []*followedConn
	open     []*followedConn // those of them that have not closed
	steps    int
	due      int64
	result   []TCPConn
}

// TCPConn is the result for one connection.
type TCPConn struct {
	Own  TCPEnd
	Peer *TCPEnd // nil if the other end is out of sight
}

type followedConn struct {
	ends []*followedEnd // our own, and then that of the peer if it is in sight
}

// A Route identifies one end of a connection.
type Route struct{ Local, Remote netip.AddrPort }

// Reversed returns the route of the other end, unless something on the path translates addresses.
func (r Route) Reversed() Route { return Route{r.Remote, r.Local} }

// peers returns the routes that the other end may have. On an emulated link both ends have the same addresses, and only their
// ports are swapped.
func (r Route) peers() [2]Route {
	return [2]Route{
		r.Reversed(),
		{netip.AddrPortFrom(r.Local.Addr(), r.Remote.Port()), netip.AddrPortFrom(r.Remote.Addr(), r.Local.Port())},
	}
}

// NewConnMeter returns a meter whose timelines have a point at the given interval. If that is not positive, it reads the
// connections only at Mark and Stop.
func NewConnMeter(pointEvery time.Duration) *ConnMeter {
	return &ConnMeter{pointEvery: pointEvery, added: map[Route]int{}}
}

// Add offers a connection that has just been opened.
func (m *ConnMeter) Add(conn net.Conn, now int64) {
	m.AddRoute(Route{addrPortOf(conn.LocalAddr()), addrPortOf(conn.RemoteAddr())}, now)
}

// AddRoute is Add for an end that any process may own.
func (m *ConnMeter) AddRoute(r Route, now int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.added != nil {
		m.added[r] = len(m.added)
	} else if m.diag != nil && len(m.followed) < maxFollowedConns {
		if len(m.open) == maxOpenConns { // this one may be the successor of one that has closed
			m.step(now, (*followedEnd).count)
		}
		m.begin(r, now)
	}
}

func addrPortOf(addr net.Addr) netip.AddrPort {
	tcp, _ := addr.(*net.TCPAddr) // nil has the zero address, which the kernel will not find
	return netip.AddrPortFrom(tcp.AddrPort().Addr().Unmap(), tcp.AddrPort().Port())
}

// Mark begins to follow the connections that have carried the most bytes so far.
func (m *ConnMeter) Mark(now int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	added := m.added
	if added == nil {
		return
	}
	if m.added, m.diag = nil, netstat.OpenDiag(); m.diag == nil {
		return
	}
	for _, r := range busiestFirst(added, m.diag) {
		m.begin(r, now)
	}
	m.due = now + int64(connStep)
}

// Busiest returns the connections that Mark would follow now. It returns none after Mark.
func (m *ConnMeter) Busiest() []Route {
	m.mu.Lock()
	defer m.mu.Unlock()
	diag := netstat.OpenDiag()
	if diag == nil {
		return nil
	}
	defer diag.Close()
	routes := busiestFirst(m.added, diag)
	return routes[:min(len(routes), maxOpenConns)]
}

// busiestFirst returns those of the added connections that are open. Equally busy ones keep their order.
func busiestFirst(added map[Route]int, diag *netstat.Diag) []Route {
	bytes := make(map[Route]int64, len(added))
	for r := range added {
		if s, ok := readState(diag, r); ok {
			bytes[r] = s.bytesSent + s.bytesReceived
		}
	}
	return slices.SortedFunc(maps.Keys(bytes), func(a, b Route) int { return cmp.Or(cmp.Compare(bytes[b], bytes[a]), added[a]-added[b]) })
}

// begin follows a connection from now on, if there is room for it.
func (m *ConnMeter) begin(own Route, now int64) {
	if len(m.open) == maxOpenConns {
		return
	}
	c := &followedConn{}
	found := func(r Route) bool {
		s, ok := readState(m.diag, r)
		if ok {
			e := &followedEnd{TCPEnd: TCPEnd{Local: r.Local, Remote: r.Remote}, state: s, readAt: now, pointEvery: int64(m.pointEvery)}
			e.addPoint()
			c.ends = append(c.ends, e)
		}
		return ok
	}
	if !found(own) {
		return
	}
	for _, peer := range own.peers() {
		if found(peer) {
			break
		}
	}
	m.followed, m.open = append(m.followed, c), append(m.open, c)
}

// Follow samples the next connection if that is due, which takes a few microseconds.
func (m *ConnMeter) Follow(now int64) {
	if m.pointEvery <= 0 || !m.mu.TryLock() {
		return
	}
	defer m.mu.Unlock()
	if now >= m.due && len(m.open) > 0 {
		round := min(connRound, m.pointEvery)
		m.due = now + int64(max(connStep, round/time.Duration(len(m.open))))
		ends := m.open[m.steps%len(m.open)].ends
		if m.step(now, (*followedEnd).sample); len(ends) > 1 && !ends[0].Closed && !ends[1].Closed {
			ends[0].sampleOnPath(ends[1])
			ends[1].sampleOnPath(ends[0])
		}
	}
}

// step reads the open connection whose turn it is.
func (m *ConnMeter) step(now int64, take func(*followedEnd, tcpState, int64)) {
	i := m.steps % len(m.open)
	m.steps++
	if m.read(m.open[i], now, take); m.open[i].ends[0].Closed {
		m.open = slices.Delete(m.open, i, i+1)
	}
}

func (m *ConnMeter) read(c *followedConn, now int64, take func(*followedEnd, tcpState, int64)) {
	for _, e := range c.ends {
		s, ok := readState(m.diag, Route{e.Local, e.Remote})
		reused := s.bytesSent < e.state.bytesSent || s.bytesReceived < e.state.bytesReceived // a new connection has its ports
		if e.Closed = e.Closed || !ok || reused; !e.Closed {
			take(e, s, now)
		}
	}
}

// Stop returns the connections that have carried data since the mark. Later calls return the same.
func (m *ConnMeter) Stop(now int64) []TCPConn {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, c := range m.followed {
		m.read(c, now, (*followedEnd).count)
		for _, e := range c.ends {
			e.addPoint()
		}
		conn := TCPConn{Own: c.ends[0].TCPEnd}
		if len(c.ends) > 1 {
			conn.Peer = &c.ends[1].TCPEnd
		}
		if conn.Own.BytesSent+conn.Own.BytesReceived > 0 || conn.Own.Busy > 0 {
			m.result = append(m.result, conn)
		}
	}
	m.diag.Close()
	m.added, m.diag, m.followed, m.open = nil, nil, nil, nil
	return m.result
}
