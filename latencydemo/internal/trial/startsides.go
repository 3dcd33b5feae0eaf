package trial

import (
	"context"
	"fmt"
	"slices"
)

// setUp gets a trial ready for its warm-up: it waits for the other machines, if any, prepares this
// machine, and starts every participant. The caller must call tearDown even if setUp fails.
func (t *trial) setUp(ctx context.Context) error {
	if err := t.connectRanks(ctx); err != nil { // t.ranks stays nil for a local trial
		return err
	}
	aloneOnMachine := t.ranks == nil || t.ranks.onlyRankOn(t.ranks.hostOf(rankName(0)))
	t.proc.machine.prepare(t.Plan, aloneOnMachine)
	return t.startSides(ctx)
}

// startSides starts the broker and the simulated network (the link), then the subscribers, then the
// publishers.
//
// Children inherit the CPU affinity, so this process may set its own only after it has started its
// last child. That moment depends on which roles this process plays itself. Each call of
// placeRunnerIf marks the moment for one such arrangement, and does nothing in the others.
func (t *trial) startSides(ctx context.Context) (err error) {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	if err := t.placeRunnerIf("all"); err != nil { // broker and clients run in this process
		return err
	}
	if err := t.startTCPLink(ctx); err != nil {
		return err
	}
	if t.broker, t.access, err = t.target.Start(ctx, t.asRunner()); err != nil {
		return err
	}
	if err := t.routeThroughLink(ctx); err != nil {
		return err
	}
	if err := t.startSubscribers(ctx); err != nil {
		return err
	}
	return t.startPublishers(ctx)
}

// asRunner returns what the target needs from this process.
func (t *trial) asRunner() Runner {
	startChild := func(ctx context.Context, name string, doc roleDoc) (brokerSide, *readyLine, error) {
		c, ready, err := t.startChild(ctx, name, doc)
		if err != nil {
			return nil, nil, err
		}
		return c, ready, nil
	}
	return Runner{Tag: t.tag, Clock: t.proc.clock, TCPLink: t.tcpLink, StartChild: startChild, Warn: t.warn}
}

// startSubscribers sets t.subs to subscribers in a child process or in this process.
func (t *trial) startSubscribers(ctx context.Context) error {
	if !t.clientsInRunner() {
		c, ready, err := t.startChild(ctx, "subscriber", roleDoc{Access: t.access})
		if err != nil {
			return fmt.Errorf("subscribers: %w", err)
		}
		t.subs = c
		return t.routeToSubscribers(ctx, ready.Addr)
	}
	if err := t.placeRunnerIf("clients"); err != nil {
		return err
	}
	subs, err := openSubscribers(ctx, t.Plan, t.target, t.access, t.tag, t.proc.clock)
	if err != nil {
		return err
	}
	t.subs = subs
	return t.routeToSubscribers(ctx, subs.addr())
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
		c, _, err := t.startChild(ctx, "publisher", roleDoc{Access: t.access})
		if err != nil {
			return fmt.Errorf("publishers: %w", err)
		}
		t.pubs = c
		return nil
	}
	if err := t.placeRunnerIf("publisher"); err != nil {
		return err
	}
	pubs, err := openPublishers(ctx, t.Plan, t.target, t.access, t.tag, t.proc.clock)
	if err != nil {
		return err
	}
	t.pubs = pubs
	external, ok := t.broker.(sharedBroker)
	if !ok {
		return nil
	}
	subs := t.subs.(*subscribers) // with an external broker, the subscribers run in this process too
	clientConns := slices.Concat(subs.conns(), pubs.conns())
	return external.afterConnect(ctx, clientConns)
}
