package trial

import (
	"context"
	"fmt"
	"net"
	"runtime"
	"slices"

	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/trial/drive"
	"felix/latencydemo/internal/trial/ranks"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/target"
	"felix/latencydemo/internal/trial/target/sut"
	"felix/latencydemo/internal/trial/usage"
)

// setUp gets a trial ready for its warm-up: it waits for the other machines, if any, prepares this
// machine, and starts every participant. The caller must call tearDown even if setUp fails.
func (t *trial) setUp(ctx context.Context) error {
	if err := t.CheckConnLimits(); err != nil {
		return err
	}
	if err := t.connectRanks(ctx); err != nil { // t.ranks stays nil for a local trial
		return err
	}
	aloneOnMachine := t.ranks == nil || t.ranks.OnlyRankOn(t.ranks.HostOf(runplan.RankName(0)))
	t.proc.Machine.Prepare(t.Plan, aloneOnMachine)
	err := t.startSides(ctx)
	if err != nil && t.ranks != nil {
		t.ranks.GaveUp = true
	}
	return err
}

// startSides starts the broker and the simulated network (the link), then the subscribers, then the
// publishers.
//
// Children inherit the CPU affinity, so this process may set its own only after it has started its
// last child. That moment depends on which roles this process plays itself. Each call of
// placeRunnerIf marks the moment for one such arrangement, and does nothing in the others.
func (t *trial) startSides(ctx context.Context) (err error) {
	allowed := t.Times().Start
	defer t.watchOverrun(runplan.PhaseStart, allowed, "the server to be ready and the clients to connect")()
	ctx, cancel := context.WithTimeout(ctx, allowed.Limit)
	defer cancel()
	defer func() { err = sut.OutOfTime(ctx, t.Plan, err) }()
	if err := t.placeRunnerIf("all"); err != nil { // broker and clients run in this process
		return err
	}
	if err := t.startTCPLink(ctx); err != nil {
		return err
	}
	if err := t.startServer(ctx); err != nil {
		return err
	}
	t.findServer()
	t.findSources()
	_ = t.tryPages(ctx) // the load needs no page, so its notice is enough
	if !t.Rehearsal {
		t.tellNotices()
	}
	connected := t.watchServerMemory()
	if err := t.routeThroughLink(ctx); err != nil {
		return err
	}
	t.Sizes.MaxBacklog = t.Description.MaxBacklog
	if err := t.reachInSetUp(ctx, beforeClients); err != nil {
		return err
	}
	if err := t.startSubscribers(ctx); err != nil {
		return err
	}
	if err := t.startPublishers(ctx); err != nil {
		return err
	}
	if err := t.reachInSetUp(ctx, afterClients); err != nil {
		return err
	}
	connected()
	t.subs.ReportTo(t.pubs.Pass)
	return nil
}

// startServer provides the server. If it is the user's, it must pass the check.
func (t *trial) startServer(ctx context.Context) (err error) {
	if t.broker, t.access, err = t.target.Start(ctx, t.asRunner()); err != nil {
		return err
	}
	if t.access.Shared = t.SharedTags(t.tag); t.access.Far != nil {
		t.access.Far.Shared = t.access.Shared
	}
	t.access.MayLag = t.External != nil || optional.OrZero(t.access.Prepared).Facts.Clustered
	if t.Remove != "" {
		return nil
	}
	t.access.LoadLogins = new(driver.Logins)
	if err = t.admitLoad(ctx); err == nil && t.UsersServer {
		t.checkDelay, err = target.Check(ctx, t.Plan, t.access)
	}
	return err
}

// asRunner returns what the target needs from this process.
func (t *trial) asRunner() sut.Runner {
	startChild := func(ctx context.Context, name string, doc role.Doc) (role.BrokerSide, *role.ReadyLine, error) {
		c, ready, err := t.startChild(ctx, name, doc)
		if err != nil {
			return nil, nil, err
		}
		return c, ready, nil
	}
	return sut.Runner{Tag: t.tag, Clock: t.proc.Clock, TCPLink: t.tcpLink, StartChild: startChild, Warn: t.Warn}
}

// startSubscribers sets t.subs to subscribers in a child process or in this process.
func (t *trial) startSubscribers(ctx context.Context) error {
	if !t.ClientsInRunner() {
		c, ready, err := t.startChild(ctx, "subscriber", role.Doc{Access: t.access})
		if err != nil {
			return fmt.Errorf("subscribers: %w", err)
		}
		t.subs = c
		return t.routeToSubscribers(ctx, ready.Addr)
	}
	if err := t.placeRunnerIf("clients"); err != nil {
		return err
	}
	subs, err := drive.OpenSubscribers(ctx, t.Plan, t.target, t.access, t.tag, t.proc.Clock, t.proc.AfterDelivery(&t.Case))
	if err != nil {
		return err
	}
	t.subs = subs
	t.proc.FollowTCP(t.Plan, subs.Follow)
	return t.routeToSubscribers(ctx, subs.Addr())
}

// routeToSubscribers points the publishers directly at subscribers that listen on addr. It does nothing if addr is "", which
// means that a broker or a relay stands between them.
func (t *trial) routeToSubscribers(ctx context.Context, addr string) error {
	if addr == "" {
		return nil
	}
	t.access.Addr = addr
	t.access.Listen = nil
	return t.routeThroughLink(ctx)
}

// startPublishers sets t.pubs to publishers in a child process or in this process.
func (t *trial) startPublishers(ctx context.Context) error {
	if t.Case.Topology.HasClientProcesses() { // each role has a process of its own
		c, _, err := t.startChild(ctx, "publisher", role.Doc{Access: t.access})
		if err != nil {
			return fmt.Errorf("publishers: %w", err)
		}
		t.pubs = c
		return nil
	}
	if err := t.placeRunnerIf("publisher"); err != nil {
		return err
	}
	pubs, err := drive.OpenPublishers(ctx, t.Plan, t.target, t.access, t.tag, t.proc.Clock)
	if err != nil {
		return err
	}
	t.pubs = pubs
	t.proc.FollowTCP(t.Plan, pubs.Follow)
	external, ok := t.broker.(sut.SharedBroker)
	if !ok {
		return nil
	}
	subs := t.subs.(*drive.Subscribers) // with an external broker, the subscribers run in this process too
	clientConns := slices.Concat(subs.Conns(), pubs.Conns())
	return external.AfterConnect(ctx, clientConns)
}

// placeRunnerIf calls usage.Place for the process that leads the trial (the runner), if the runner has the given name.
func (t *trial) placeRunnerIf(name string) (err error) {
	if t.RunnerName() == name && t.SimulatedMachine == nil {
		t.originalPlacement, err = usage.Place(&t.Case, name, t.SharingWithServer())
	}
	return err
}

// restorePlacement undoes placeRunnerIf, so that the next trial in this process starts from the same state.
func (t *trial) restorePlacement() {
	if err := t.originalPlacement.Restore(); err != nil {
		fmt.Fprintf(t.Stderr, "placement: %v\n", err)
	}
}

// connectRanks sets t.ranks, waits until all ranks have connected, and reserves their machines.
// It does nothing for a trial on one machine.
func (t *trial) connectRanks(ctx context.Context) error {
	if t.Cluster == nil {
		return nil
	}
	var err error
	if t.ranks, err = ranks.NewLeader(t.Plan); err != nil {
		return err
	}
	t.Machines = t.ranks.Map

	ctx, cancel := context.WithTimeout(ctx, t.Cluster.JoinTimeout)
	defer cancel()
	if err := t.ranks.AwaitAll(ctx, t.proc.Clock); err != nil {
		return err
	}
	if !t.ranks.ClientsShareClock() { // tracing needs publishers and subscribers to read the same clock
		if t.Sizes.TraceEvery > 0 {
			t.Warn(finding.CodeNoEffect, "--trace-every %d has no effect: publishers and subscribers have different clocks", t.Sizes.TraceEvery)
		}
		t.Sizes.TraceEvery = -1 // trace nothing
	}
	return t.ranks.Reserve(ctx, t.startChild)
}

// startTCPLink starts the link if the trial needs one for TCP. Call it before starting the server, which must listen on the
// link's address.
func (t *trial) startTCPLink(ctx context.Context) (err error) {
	if t.HasLink() && !t.Traits.QUIC {
		t.tcpLink, err = t.startLinkProcess(ctx, "")
	}
	return err
}

// routeThroughLink redirects the clients to the link, and starts the link first in the case of QUIC. It does nothing if the
// trial has no link or the server is not listening yet.
func (t *trial) routeThroughLink(ctx context.Context) error {
	a := t.access
	if !t.HasLink() || a.Addr == "" {
		return nil
	}
	_, port, err := net.SplitHostPort(a.Addr)
	if err != nil {
		return fmt.Errorf("link: %w", err)
	}
	a.ServerName = a.NameAt(a.Addr) // the certificate names the server, not the link
	if t.tcpLink != nil {
		a.Addr = net.JoinHostPort(t.tcpLink.Addr, port)
		if t.External != nil {
			return sut.CheckBehindLink(t.Plan, t.tcpLink.Listen, port)
		}
		return nil
	}
	ready, err := t.startLinkProcess(ctx, a.Addr)
	if err != nil {
		return err
	}
	if shared, ok := t.broker.(sut.SharedBroker); ok {
		shared.BehindLink(a.Addr)
	}
	a.Addr = ready.Addr
	return nil
}

// startLinkProcess starts the link process. server is the address to forward QUIC datagrams to, or "" for TCP.
func (t *trial) startLinkProcess(ctx context.Context, server string) (*role.ReadyLine, error) {
	c, ready, err := t.startChild(ctx, runrecord.LinkProcess, role.Doc{Access: &role.Access{Addr: server}})
	if err != nil {
		return nil, fmt.Errorf("link: %w", err)
	}
	t.link = c
	return ready, nil
}

// minConnsForMemory is the least number of connections whose memory stands out from the other growth of a server.
const minConnsForMemory = 100

// watchServerMemory reads the resident memory of the server, to which no client is connected yet. The returned function
// reads it again once all are, and notes the result. Nothing is noted unless the whole server is on this machine.
func (t *trial) watchServerMemory() (connected func()) {
	conns := t.ConnsAtStart()
	if conns < minConnsForMemory {
		return func() {}
	}
	resident := t.serverFamily().ResidentBytes
	before := resident()
	return func() {
		after := resident()
		if before != nil && after != nil {
			t.ServerMemory = &runrecord.ServerMemory{
				Conns: conns, BeforeBytes: *before, ConnectedBytes: *after, BytesPerConn: (*after - *before) / int64(conns),
			}
		}
		runtime.GC() // so that the garbage of the handshakes is not collected during the measurement
	}
}
