package trial

import (
	"cmp"
	"context"
	"os"
	"runtime"
	"slices"
	"time"

	"felix/internal/machine/host"
	"felix/internal/machine/serverset"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
	"felix/latencydemo/internal/trial/child"
	"felix/latencydemo/internal/trial/observe"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/usage"
)

// serverWatch finds the processes of the server on this machine, and samples them with those of the clients.
type serverWatch struct {
	plan  *runplan.Plan
	sides *sides

	set     serverset.Set      // at the near end of a path
	local   *usage.LocalServer // at both ends; nil on a simulated machine
	traffic *serverset.Traffic // nil unless a proxy or a service in the middle is possible
	further *usage.FurtherPart // nil unless the traffic has shown that set is not all
	widened *host.Family       // then the processes of both; empty unless all are known
	ends    usage.ServerEnds   // of the connections of other ranks
	sampler *usage.Sampler     // nil except from the end of the warm-up until that of the drain

	seen observe.Sampled
}

// find must be called while a has the server's own address, and not that of a link.
func (w *serverWatch) find(a *role.Access) {
	if w.plan.SimulatedMachine != nil {
		return
	}
	switch {
	case a.Prepared != nil && pidOf(w.sides.broker) != 0:
		w.set = a.Prepared.Set
	case a.Addr != "": // a probe may have no server
		w.set = serverset.Find(serverset.Query{Network: phrase.Either(w.plan.Traits.QUIC, "udp", "tcp"), Addrs: []string{a.Addr}})
	}
	bothEnds, addrs := w.set, a.KnownNodes()
	if far := a.Far; far != nil && w.plan.Path.Server != nil {
		bothEnds, addrs = bothEnds.Join(far.Prepared.Set), append(addrs, far.KnownNodes()...)
	}
	if usersChoice := w.plan.External != nil || w.plan.Serve.Command != ""; usersChoice && bothEnds.Local || w.plan.Path != nil {
		w.traffic = bothEnds.WatchTraffic(addrs)
	}
	if w.local = usage.WatchServer(bothEnds); w.plan.UsersServer {
		w.sides.proc.Machine.Spare(w.local)
	}
}

// family returns the processes whose cost is the server's. It is empty unless all are known and apart from this process.
func (w *serverWatch) family() *host.Family {
	if !w.set.Whole() || w.set.PID() == os.Getpid() {
		return host.FamilyOf()
	}
	return w.set.Family()
}

// openSampler is called after the warm-up, when the clients have all their connections and the server all its threads.
// scribe is the process that reports a long trial, or 0.
func (w *serverWatch) openSampler(a *role.Access, scribe int) {
	if w.plan.SimulatedMachine != nil {
		return
	}
	w.surveyRanks()
	w.followTraffic()
	what := usage.Sampled{
		Clients:       existing(pidOf(w.sides.pubs), pidOf(w.sides.subs)),
		Served:        w.ends.Routes,
		Server:        w.local,
		Sentinel:      w.sides.proc.Machine.Sentinel,
		Ours:          []int{os.Getpid(), scribe},
		SharedMachine: w.plan.Sizes.Turn.Of > 1 || !w.sides.aloneOnMachine(),
	}
	for _, c := range w.sides.children() {
		what.Ours = append(what.Ours, c.PID())
	}
	if !w.plan.Traits.QUIC && a.Addr != "" {
		what.TCPClients = existing(pidOf(w.sides.pubs), pidOf(w.sides.subs))
	}
	what.Ours = existing(what.Ours...)
	w.sampler = usage.OpenSampler(what)
	w.sides.proc.Followers = append(w.sides.proc.Followers, w.sampler.Follow, w.ends.Follow)
	if w.plan.ConnsAtStart() >= minConnsForMemory && !w.plan.Traits.QUIC {
		runtime.GC() // so that the table of sockets is not collected during the measurement
	}
}

// surveyRanks lets the other ranks prepare their sampling. If the server is here, it also learns the connections of their clients.
// The failure of a process that cannot answer is reported elsewhere.
func (w *serverWatch) surveyRanks() {
	ctx, cancel := context.WithTimeout(context.Background(), role.CloseTimeout)
	defer cancel()
	for _, keeper := range w.sides.ranks.Children() {
		_, _ = keeper.Ask(ctx, role.WordSurvey)
	}
	if w.plan.Traits.QUIC || len(w.local.Set.Nodes) == 0 {
		return
	}
	for _, side := range []role.Side{w.sides.pubs, w.sides.subs} {
		if c, ok := side.(*child.Handle); ok && c.PID() == 0 {
			if done, err := c.Ask(ctx, role.WordSurvey); err == nil {
				w.ends.Add(done.Routes, cmp.Or(w.plan.Sizes.ConnStats, workload.DefaultConnStats))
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

// mark begins the sampling.
func (w *serverWatch) mark() {
	w.further.Mark()
	if w.sampler != nil {
		w.sampler.Start(w.sides.proc.Clock.Now())
		w.ends.Mark(w.sides.proc.Clock.Now())
	}
}

// freeze ends the accounting of this process, and with it the sampling.
func (w *serverWatch) freeze() {
	w.sides.proc.Freeze()
	w.further.Freeze()
	for _, clients := range []role.Side{w.sides.pubs, w.sides.subs} {
		if here, ok := clients.(role.Freezer); ok {
			here.Freeze()
		}
	}
	if w.sampler != nil {
		w.seen.ServerEnds = w.ends.Stop(w.sides.proc.Clock.Now())
		w.seen.Readings = w.sampler.Stop(w.sides.proc.Clock.Now())
		w.seen.Activity, w.sampler = w.sampler.Activity(), nil
	}
}

// end returns all that was seen, and notes what the surroundings of the server have done to the result. It must follow freeze, and
// the server must still be up.
func (w *serverWatch) end() observe.Sampled {
	if w.local != nil {
		w.seen.LocalServer = w.local.Result(workload.Has(&w.plan.Case, workload.PlannedOutage))
		w.sides.log.noteSurroundings(w.seen.LocalServer)
	}
	return w.seen
}

// timeToStop gives more to a server whose containers must be removed. That takes several calls of an engine, and a side that is
// killed before their end delivers no result.
func (w *serverWatch) timeToStop() time.Duration {
	const forEngine = time.Minute
	if w.set.Keeper != 0 && len(w.set.Containers) > 0 {
		return role.CloseTimeout + forEngine + w.plan.Sizes.ExtraPatience()
	}
	return role.CloseTimeout
}

// minConnsForMemory is the least number of connections whose memory stands out from the other growth of a server.
const minConnsForMemory = 100

// watchMemory reads the resident memory of the server, to which no client is connected yet. The returned function
// reads it again once all are, and notes the result. Nothing is noted unless the whole server is on this machine.
func (w *serverWatch) watchMemory() (connected func()) {
	conns := w.plan.ConnsAtStart()
	if conns < minConnsForMemory {
		return func() {}
	}
	resident := w.family().ResidentBytes
	before := resident()
	return func() {
		after := resident()
		if before != nil && after != nil {
			w.seen.ServerMemory = &runrecord.ServerMemory{
				Conns: conns, BeforeBytes: *before, ConnectedBytes: *after, BytesPerConn: (*after - *before) / int64(conns),
			}
		}
		runtime.GC() // so that the garbage of the handshakes is not collected during the measurement
	}
}
