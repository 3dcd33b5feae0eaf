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

// ranks is what rank 0 knows of a trial on several machines. The user starts this program on each machine. These processes are
// the ranks. They start the other processes of the trial, such as publishers. Rank 0 leads.
type ranks struct {
	*Cluster
	self   cluster.Hello // of rank 0
	others []*member     // from rank 1 on, in order

	mu    sync.Mutex
	conns map[string]*cluster.Conn // by process, such as "publisher" or "rank 1"; "clock 1" asks for the time there
}

// member is another rank.
type member struct {
	rank   int
	host   cluster.Host
	clock  *remoteClock
	child  *child // the rank itself, which looks after its machine; nil until it is ready
	result *roleResult
}

// meetRanks waits until all ranks are there, and reserves their machines. It does nothing for a trial on one machine.
func (t *trial) meetRanks(ctx context.Context) error {
	if t.Cluster == nil {
		return nil
	}
	mine, err := t.hello()
	if err != nil {
		return err
	}
	plan := *t.Plan // a copy, because several trials may share a plan, and this one may change TraceEvery
	t.Plan = &plan
	t.ranks = &ranks{Cluster: t.Cluster, self: mine, conns: map[string]*cluster.Conn{}}
	for rank := 1; rank < len(t.Cluster.Layout); rank++ {
		t.ranks.others = append(t.ranks.others, &member{rank: rank})
	}
	ctx, cancel := context.WithTimeout(ctx, t.Cluster.Patience)
	defer cancel()
	if err := t.ranks.awaitAll(ctx, t.proc.clock); err != nil {
		return err
	}
	if t.ranks.clockOf("publisher") != t.ranks.clockOf("subscriber") { // a trace needs one clock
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
		m := r.others[c.Hello.Rank-1] // checkHello lets no other rank in
		m.host = c.Hello.Host
		if c.Hello.Part == clockConnName(m.rank) {
			m.clock = watchClock(c, clock)
		}
	}
}

// missing names the ranks that still lack a connection, with their roles.
func (r *ranks) missing() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	var names []string
	notThere := func(conn string) bool { return r.conns[conn] == nil }
	for _, m := range r.others {
		if slices.ContainsFunc(r.connNames(m.rank), notThere) {
			names = append(names, fmt.Sprintf("%s (%s)", rankName(m.rank), strings.Join(r.Layout.processes(m.rank), " and ")))
		}
	}
	return names
}

// checkHello decides whether another rank may connect. Its error tells the user of that rank what is wrong.
func (r *ranks) checkHello(h cluster.Hello) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	myPlatform, _, _ := strings.Cut(r.self.Build, " ") // the hash of the binary follows
	itsPlatform, _, _ := strings.Cut(h.Build, " ")
	switch {
	case h.Rank < 1 || h.Rank >= len(r.Layout):
		return fmt.Errorf("--rank %d: want 1 to %d", h.Rank, len(r.Layout)-1)
	case h.Build != r.self.Build && itsPlatform == myPlatform: // another platform needs another build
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

// reserveRanks compares the clocks, and gives each rank its task. It keeps other measurements off the other machines, and keeps
// their processors awake if the case asks for it. One rank does so for all ranks on its machine.
func (t *trial) reserveRanks(ctx context.Context) error {
	r := t.ranks
	reserved := map[string]bool{r.self.Host.Hardware(): true} // rank 0 has its own machine already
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
			command += " 1"
		}
		if _, err := c.ask(ctx, command); err != nil {
			return err
		}
	}
	return nil
}

// close ends all connections. The processes at their other ends then exit.
func (r *ranks) close() {
	for _, m := range r.others {
		if m.clock != nil {
			m.clock.stop()
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, conn := range r.conns {
		_ = conn.NetConn().Close() // all results are here
	}
}

// connTo returns the connection to a process of another rank, nil if rank 0 runs the process itself.
func (r *ranks) connTo(name string) *cluster.Conn {
	if r == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.conns[name]
}

// children returns the other ranks themselves, not the processes of their roles, as far as they are ready.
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

// remoteHost returns the name of the machine on which a process runs, "" for a process of rank 0.
func (r *ranks) remoteHost(process string) string {
	if r.connTo(process) == nil {
		return ""
	}
	return r.hostOf(process).Name
}

// hostOf returns where a process of the trial runs.
func (r *ranks) hostOf(process string) cluster.Host {
	for _, m := range r.others {
		if slices.Contains(r.connNames(m.rank), process) {
			return m.host
		}
	}
	return r.self.Host
}

// onlyRankOn reports whether only one rank is on the hardware of a host, which containers share.
func (r *ranks) onlyRankOn(h cluster.Host) bool {
	n := 0
	for rank := range r.Layout {
		if r.hostOf(rankName(rank)).Hardware() == h.Hardware() {
			n++
		}
	}
	return n == 1
}

// rolesOnSameCPUs returns how many roles have the same processors as this one, with itself.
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
