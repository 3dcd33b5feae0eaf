package trial

import (
	"cmp"
	"context"
	"os"
	"runtime"
	"slices"

	"felix/internal/machine/host"
	"felix/internal/machine/serverset"
	"felix/internal/plan/workload"
	"felix/internal/small/phrase"
	"felix/latencydemo/internal/trial/child"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/usage"
)

// network returns the kind of socket at which the server listens.
func (t *trial) network() string {
	return phrase.Either(t.Traits.QUIC, "udp", "tcp")
}

// findServer must be called while t.access has the server's own address, and not that of a link.
func (t *trial) findServer() {
	if t.SimulatedMachine != nil {
		return
	}
	switch a := t.access; {
	case a.Prepared != nil && pidOf(t.broker) != 0:
		t.serverSet = a.Prepared.Set
	case a.Addr != "": // a probe may have no server
		t.serverSet = serverset.Find(serverset.Query{Network: t.network(), Addrs: []string{a.Addr}})
	}
	bothEnds, addrs := t.serverSet, t.access.KnownNodes()
	if far := t.access.Far; far != nil && t.Path.Server != nil {
		bothEnds, addrs = bothEnds.Join(far.Prepared.Set), append(addrs, far.KnownNodes()...)
	}
	if usersChoice := t.External != nil || t.Serve.Command != ""; usersChoice && bothEnds.Local || t.Path != nil {
		t.traffic = bothEnds.WatchTraffic(addrs)
	}
	if t.localServer = usage.WatchServer(bothEnds); t.UsersServer {
		t.proc.Machine.Spare(t.localServer)
	}
}

// serverFamily returns the processes whose cost is the server's. It is empty unless all are known and apart from this process.
func (t *trial) serverFamily() *host.Family {
	if !t.serverSet.Whole() || t.serverSet.PID() == os.Getpid() {
		return host.FamilyOf()
	}
	return t.serverSet.Family()
}

// openSampler is called after the warm-up, when the clients have all their connections and the server all its threads.
func (t *trial) openSampler() {
	if t.SimulatedMachine != nil {
		return
	}
	t.surveyRanks()
	t.followTraffic()
	what := usage.Sampled{
		Clients:       existing(pidOf(t.pubs), pidOf(t.subs)),
		Served:        t.serverEnds.Routes,
		Server:        t.localServer,
		Sentinel:      t.proc.Machine.Sentinel,
		Ours:          []int{os.Getpid()},
		SharedMachine: t.Sizes.Turn.Of > 1 || t.ranks != nil && !t.ranks.OnlyRankOn(t.ranks.HostOf(runplan.RankName(0))),
	}
	for _, c := range t.children() {
		what.Ours = append(what.Ours, c.PID())
	}
	if t.feed != nil {
		what.Ours = append(what.Ours, t.feed.scribe.PID())
	}
	if !t.Traits.QUIC && t.access.Addr != "" {
		what.TCPClients = existing(pidOf(t.pubs), pidOf(t.subs))
	}
	what.Ours = existing(what.Ours...)
	t.sampler = usage.OpenSampler(what)
	t.proc.Followers = append(t.proc.Followers, t.sampler.Follow, t.serverEnds.Follow)
	if t.ConnsAtStart() >= minConnsForMemory && !t.Traits.QUIC {
		runtime.GC() // so that the table of sockets is not collected during the measurement
	}
}

// surveyRanks lets the other ranks prepare their sampling. If the server is here, it also learns the connections of their clients.
// The failure of a process that cannot answer is reported elsewhere.
func (t *trial) surveyRanks() {
	ctx, cancel := context.WithTimeout(context.Background(), role.CloseTimeout)
	defer cancel()
	for _, keeper := range t.ranks.Children() {
		_, _ = keeper.Ask(ctx, role.WordSurvey)
	}
	if t.Traits.QUIC || len(t.localServer.Set.Nodes) == 0 {
		return
	}
	for _, side := range []role.Side{t.pubs, t.subs} {
		if c, ok := side.(*child.Handle); ok && c.PID() == 0 {
			if done, err := c.Ask(ctx, role.WordSurvey); err == nil {
				t.serverEnds.Add(done.Routes, cmp.Or(t.Sizes.ConnStats, workload.DefaultConnStats))
			}
		}
	}
}

// pidOf returns the process of a side, or 0 if another rank has started it.
func pidOf(side role.Side) int {
	if c, ok := side.(*child.Handle); ok {
		return c.PID()
	}
	return os.Getpid()
}

// existing returns each process once, and leaves out 0.
func existing(pids ...int) []int {
	slices.Sort(pids)
	return slices.DeleteFunc(slices.Compact(pids), func(pid int) bool { return pid == 0 })
}

// freezeOwn ends the accounting of this process, and with it the sampling.
func (t *trial) freezeOwn() {
	t.proc.Freeze()
	t.further.Freeze()
	for _, clients := range []role.Side{t.pubs, t.subs} {
		if here, ok := clients.(role.Freezer); ok {
			here.Freeze()
		}
	}
	if t.sampler != nil {
		t.ServerEnds = t.serverEnds.Stop(t.proc.Clock.Now())
		t.Readings = t.sampler.Stop(t.proc.Clock.Now())
		t.Activity, t.sampler = t.sampler.Activity(), nil
	}
}
