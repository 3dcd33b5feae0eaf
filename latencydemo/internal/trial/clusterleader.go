package trial

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"felix/internal/cli"
	"felix/internal/phrase"
	"felix/latencydemo/internal/cluster"
	"felix/latencydemo/internal/measure/clock"
)

// ranks is the leader's view of a trial that spans several machines. The user starts this program
// on each machine, and each such instance is called a rank. Rank 0 is the leader.
//
// Every other rank opens several connections to the leader: one for commands to the rank itself,
// one to compare clocks, and one for each role that it runs, such as the publishers.
// connectRanks sets up these connections, and close ends them.
type ranks struct {
	*machineMap
	peers []*peer // ranks 1 and up, in order

	mu    sync.Mutex               // guards conns
	conns map[string]*cluster.Conn // keyed by name, such as "rank 1", "clock 1" or "publisher"
}

// peer is a rank other than rank 0, with the connections to it.
type peer struct {
	*member
	clock *remoteClock // nil until the rank has opened its clock connection
	child *child       // the rank's own process, which monitors its machine; nil until it is ready
}

// connectRanks sets t.ranks, waits until all ranks have connected, and reserves their machines.
// It does nothing for a trial on one machine.
func (t *trial) connectRanks(ctx context.Context) error {
	if t.Cluster == nil {
		return nil
	}
	var err error
	if t.ranks, err = newRanks(t.Plan); err != nil {
		return err
	}
	t.machines = t.ranks.machineMap

	ctx, cancel := context.WithTimeout(ctx, t.Cluster.JoinTimeout)
	defer cancel()
	if err := t.ranks.awaitAll(ctx, t.proc.clock); err != nil {
		return err
	}
	if !t.ranks.clientsShareClock() {
		t.disableTracing()
	}
	return t.ranks.reserve(ctx, t.startChild)
}

// newRanks returns the leader of p's cluster. No other rank has connected yet.
func newRanks(p *Plan) (*ranks, error) {
	self, err := hello(p)
	if err != nil {
		return nil, err
	}
	r := &ranks{machineMap: &machineMap{Cluster: p.Cluster, self: self}, conns: map[string]*cluster.Conn{}}
	for rank := 1; rank < len(r.Layout); rank++ {
		m := &member{rank: rank}
		r.others = append(r.others, m)
		r.peers = append(r.peers, &peer{member: m})
	}
	return r, nil
}

// disableTracing turns off the tracing of messages, which needs publishers and subscribers to read
// the same clock. It warns if the user asked for tracing.
func (t *trial) disableTracing() {
	if t.Sizes.TraceEvery > 0 {
		t.warn("--trace-every %d has no effect: publishers and subscribers have different clocks",
			t.Sizes.TraceEvery)
	}
	const traceNothing = -1
	t.Sizes.TraceEvery = traceNothing
}

// awaitAll returns when every other rank has opened all its connections.
func (r *ranks) awaitAll(ctx context.Context, clock *clock.Clock) error {
	_, port := r.coordinatorAddr()
	listener, err := cluster.Listen(":"+port, r.Token, r.checkHello)
	if err != nil {
		return cli.Usagef("give --coordinator another port", "--coordinator %s: %w", r.Coordinator, err)
	}
	defer listener.Close()
	for {
		missing := r.missing()
		if len(missing) == 0 {
			return nil
		}
		conn, err := listener.Accept(ctx)
		if errors.Is(err, context.DeadlineExceeded) {
			return fmt.Errorf("%s did not come within %v", strings.Join(missing, " and "), r.JoinTimeout)
		}
		if err != nil {
			return err
		}
		r.addConn(conn, clock)
	}
}

// addConn registers a connection that checkHello has accepted. clock is the clock of rank 0.
func (r *ranks) addConn(conn *cluster.Conn, clock *clock.Clock) {
	name := conn.Hello.Part
	r.mu.Lock()
	r.conns[name] = conn
	r.mu.Unlock()

	m := r.peers[conn.Hello.Rank-1]
	m.host = conn.Hello.Host
	if name == clockConnName(m.rank) {
		m.clock = watchClock(conn, clock, &m.offsets)
	}
}

// missing lists the ranks that have not opened all their connections yet, for example as "rank 1 (publisher)".
func (r *ranks) missing() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	var names []string
	notConnected := func(conn string) bool { return r.conns[conn] == nil }
	for _, m := range r.others {
		if slices.ContainsFunc(r.connNames(m.rank), notConnected) {
			roles := strings.Join(r.Layout.processes(m.rank), " and ")
			names = append(names, fmt.Sprintf("%s (%s)", rankName(m.rank), roles))
		}
	}
	return names
}

// checkHello returns an error if the rank that sent h must not join. The error is shown to the user of that rank.
func (r *ranks) checkHello(h cluster.Hello) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case h.Rank < 1 || h.Rank >= len(r.Layout):
		return fmt.Errorf("--rank %d: want 1 to %d", h.Rank, len(r.Layout)-1)
	case buildsConflict(h.Build, r.self.Build):
		return fmt.Errorf("rank %d runs another build of latencydemo", h.Rank)
	case commitsConflict(h.Commit, r.self.Commit):
		return fmt.Errorf("rank %d runs commit %s of latencydemo, not %s",
			h.Rank, phrase.ShortHash(h.Commit), phrase.ShortHash(r.self.Commit))
	case h.Task != r.self.Task || !slices.Contains(r.connNames(h.Rank), h.Part):
		return fmt.Errorf("rank %d has other flags or settings: start all ranks with the same ones, "+
			"and change only --rank", h.Rank)
	case r.conns[h.Part] != nil:
		return fmt.Errorf("rank %d is already there, on %s: give each process a --rank of its own",
			h.Rank, r.conns[h.Part].Hello.Host.Name)
	}
	return nil
}

// buildsConflict reports whether two builds, each given as "GOOS/GOARCH HASH", are different
// binaries for the same platform. Binaries for different platforms necessarily differ.
func buildsConflict(a, b string) bool {
	platformA, _, _ := strings.Cut(a, " ")
	platformB, _, _ := strings.Cut(b, " ")
	return platformA == platformB && a != b
}

// commitsConflict reports whether two commits are both known, and differ.
func commitsConflict(a, b string) bool {
	return a != "" && b != "" && a != b
}

// reserve compares each rank's clock with the local clock and sends the rank its
// configuration. It then has the first rank on each machine reserve that machine.
func (r *ranks) reserve(
	ctx context.Context, startChild func(context.Context, string, roleDoc) (*child, *readyLine, error),
) error {
	reserved := map[string]bool{r.self.Host.Hardware(): true} // rank 0 has reserved its own machine
	for _, m := range r.peers {
		if err := m.clock.compareBefore(); err != nil {
			return fmt.Errorf("%s on %s: %w", rankName(m.rank), m.host.Name, err)
		}
		c, _, err := startChild(ctx, rankName(m.rank), roleDoc{Rank: true})
		if err != nil {
			return err
		}
		m.child = c
		if machine := m.host.Hardware(); !reserved[machine] {
			reserved[machine] = true
			if err := r.reserveMachineOf(ctx, m); err != nil {
				return err
			}
		}
	}
	return nil
}

// reserveMachineOf has m lock its machine against other measurements and, if the plan asks for
// that, keep the processors from halting.
func (r *ranks) reserveMachineOf(ctx context.Context, m *peer) error {
	command := wordReserve
	if r.onlyRankOn(m.host) {
		command += " 1" // the argument 1 tells the rank that it has the machine to itself
	}
	_, err := m.child.ask(ctx, command)
	return err
}

// close stops the own processes of the other ranks with stop, and keeps their results. It then closes all connections, which
// makes the remote processes exit.
func (r *ranks) close(stop func(name string, s side) *roleResult) {
	for _, m := range r.peers {
		if m.child != nil {
			m.result = stop(m.child.String(), m.child)
		}
	}
	for _, m := range r.peers {
		if m.clock != nil {
			m.clock.stop()
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, conn := range r.conns {
		_ = conn.NetConn().Close() // nothing more is read from it, so an error does not matter
	}
}
