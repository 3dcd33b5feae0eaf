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
	"felix/latencydemo/internal/measure"
)

// ranks is the leader's view of a trial that spans several machines. The user starts this program on each machine, and each such
// instance is called a rank. Rank 0 is the leader. The other ranks start child processes for their roles, such as the
// publishers, and connect those processes to rank 0.
type ranks struct {
	*Cluster
	self   cluster.Hello // the identity of rank 0
	others []*member     // ranks 1 and up, in order

	mu    sync.Mutex
	conns map[string]*cluster.Conn // keyed by name, such as "publisher", "rank 1" or "clock 1"; see connNames
}

// member is a rank other than rank 0.
type member struct {
	rank   int
	host   cluster.Host
	clock  *remoteClock
	child  *child // the rank's own process, which monitors its machine; nil until it is ready
	result *roleResult
}

// connectRanks waits until all ranks have connected, and reserves their machines. It does nothing for a trial on one machine.
func (t *trial) connectRanks(ctx context.Context) error {
	if t.Cluster == nil {
		return nil
	}
	self, err := t.hello()
	if err != nil {
		return err
	}
	plan := *t.Plan // copied because several trials may share a plan, and TraceEvery may change below
	t.Plan = &plan
	t.ranks = &ranks{Cluster: t.Cluster, self: self, conns: map[string]*cluster.Conn{}}
	for rank := 1; rank < len(t.Cluster.Layout); rank++ {
		t.ranks.others = append(t.ranks.others, &member{rank: rank})
	}
	ctx, cancel := context.WithTimeout(ctx, t.Cluster.Patience)
	defer cancel()
	if err := t.ranks.awaitAll(ctx, t.proc.clock); err != nil {
		return err
	}
	if t.ranks.clockOf("publisher") != t.ranks.clockOf("subscriber") { // tracing needs a common clock
		if t.Sizes.TraceEvery > 0 {
			t.warn("--trace-every %d has no effect: publishers and subscribers have different clocks", t.Sizes.TraceEvery)
		}
		t.Sizes.TraceEvery = -1 // trace nothing
	}
	return t.reserveRanks(ctx)
}

// awaitAll returns when every other rank has opened all its connections.
func (r *ranks) awaitAll(ctx context.Context, clock *measure.Clock) error {
	_, port := r.coordinatorAddr()
	l, err := cluster.Listen(":"+port, r.Token, r.checkHello)
	if err != nil {
		return cli.Usagef("give --coordinator another port", "--coordinator %s: %w", r.Coordinator, err)
	}
	defer l.Close()
	for {
		missing := r.missing()
		if len(missing) == 0 {
			return nil
		}
		c, err := l.Accept(ctx)
		switch {
		case errors.Is(err, context.DeadlineExceeded):
			return fmt.Errorf("%s did not come within %v", strings.Join(missing, " and "), r.Patience)
		case err != nil:
			return err
		}
		r.mu.Lock()
		r.conns[c.Hello.Part] = c
		r.mu.Unlock()
		m := r.others[c.Hello.Rank-1] // checkHello has validated the rank
		m.host = c.Hello.Host
		if c.Hello.Part == clockConnName(m.rank) {
			m.clock = watchClock(c, clock)
		}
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
			names = append(names, fmt.Sprintf("%s (%s)", rankName(m.rank), strings.Join(r.Layout.processes(m.rank), " and ")))
		}
	}
	return names
}

// checkHello returns an error if the rank that sent h must not join. The error is shown to the user of that rank.
func (r *ranks) checkHello(h cluster.Hello) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	ourPlatform, _, _ := strings.Cut(r.self.Build, " ") // Build is "GOOS/GOARCH HASH"
	theirPlatform, _, _ := strings.Cut(h.Build, " ")
	switch {
	case h.Rank < 1 || h.Rank >= len(r.Layout):
		return fmt.Errorf("--rank %d: want 1 to %d", h.Rank, len(r.Layout)-1)
	case h.Build != r.self.Build && theirPlatform == ourPlatform: // builds for different platforms necessarily differ
		return fmt.Errorf("rank %d runs another build of latencydemo", h.Rank)
	case h.Commit != r.self.Commit && h.Commit != "" && r.self.Commit != "":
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

// reserveRanks compares each rank's clock with the local clock and sends the rank its configuration. It then has one rank per
// machine lock that machine against other measurements and, if requested, keep its processors from halting.
func (t *trial) reserveRanks(ctx context.Context) error {
	r := t.ranks
	reserved := map[string]bool{r.self.Host.Hardware(): true} // the machine of rank 0 is already reserved
	for _, m := range r.others {
		if err := m.clock.compareBefore(); err != nil {
			return fmt.Errorf("%s on %s: %w", rankName(m.rank), m.host.Name, err)
		}
		c, _, err := t.startChild(ctx, rankName(m.rank), roleDoc{Rank: true})
		if err != nil {
			return err
		}
		m.child = c
		if reserved[m.host.Hardware()] {
			continue
		}
		reserved[m.host.Hardware()] = true
		command := wordReserve
		if r.onlyRankOn(m.host) {
			command += " 1" // tells the rank that it has the machine to itself
		}
		if _, err := c.ask(ctx, command); err != nil {
			return err
		}
	}
	return nil
}

// close closes all connections, which makes the remote processes exit.
func (r *ranks) close() {
	for _, m := range r.others {
		if m.clock != nil {
			m.clock.stop()
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, conn := range r.conns {
		_ = conn.NetConn().Close() // all results have been received
	}
}

// connTo returns the connection to the named process of another rank, or nil if rank 0 runs that process.
func (r *ranks) connTo(name string) *cluster.Conn {
	if r == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.conns[name]
}

// children returns the own processes of the other ranks that are ready. It excludes the processes of their roles.
func (r *ranks) children() []*child {
	if r == nil {
		return nil
	}
	var out []*child
	for _, m := range r.others {
		if m.child != nil {
			out = append(out, m.child)
		}
	}
	return out
}

// remoteHost returns the name of the machine that runs the named process, or "" for a process of rank 0.
func (r *ranks) remoteHost(process string) string {
	if r.connTo(process) == nil {
		return ""
	}
	return r.hostOf(process).Name
}

// hostOf returns the host that runs the named process.
func (r *ranks) hostOf(process string) cluster.Host {
	for _, m := range r.others {
		if slices.Contains(r.connNames(m.rank), process) {
			return m.host
		}
	}
	return r.self.Host
}

// onlyRankOn reports whether exactly one rank runs on the hardware of h. Several hosts, such as containers, can share hardware.
func (r *ranks) onlyRankOn(h cluster.Host) bool {
	n := 0
	for rank := range r.Layout {
		if r.hostOf(rankName(rank)).Hardware() == h.Hardware() {
			n++
		}
	}
	return n == 1
}

// rolesOnSameCPUs returns the number of roles that run on the same processors as the named process, including that process.
func (r *ranks) rolesOnSameCPUs(process string) (n int) {
	for rank := range r.Layout {
		for _, other := range r.Layout.processes(rank) {
			if r.hostOf(other) == r.hostOf(process) {
				n++
			}
		}
	}
	return n
}
