package felix

import (
	"cmp"
	"context"
	"fmt"

	"felix/broker"
	"felix/broker/service"
	"felix/internal/felix/wire"
	"felix/internal/record/runrecord"
	"felix/latencydemo/internal/measure/clock"
	"felix/latencydemo/internal/measure/tracing"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
)

// localBroker is a Felix broker that runs inside this process. A trial calls mark at the end of its
// warm-up, counters at any time, and stop at its end.
type localBroker struct {
	svc    *service.Service
	addr   string
	scopes []wire.Scope    // the streams of the trial
	tracer *tracing.Tracer // nil if tracing is off
	writes *writeTracer    // nil without --trace-writes
	work   *workWatch
}

// openBroker starts a broker in this process. tag identifies the messages of the trial, so that the broker can trace them.
// ownProcess is true if the process runs nothing else, which allows the broker to set the process's memory limit.
func openBroker(
	ctx context.Context, p *runplan.Plan, doc role.BrokerDoc, tag uint32, clock *clock.Clock, ownProcess bool,
) (*localBroker, error) {
	tracer, err := p.NewTracer(tag)
	if err != nil {
		return nil, err
	}
	var trace broker.Trace
	if tracer != nil {
		trace = brokerTrace{tracer, clock}
	}
	var writes *writeTracer
	var traceWrites broker.TraceWrites
	if p.Sizes.TraceWrites {
		writes = &writeTracer{stream: p.Scopes()[0], clock: clock}
		traceWrites = writes.choose
	}
	brokerSettings := p.Broker
	brokerSettings.QUICBind = cmp.Or(doc.Addr, brokerSettings.QUICBind)
	transportSettings := p.BrokerTransport()
	options := service.Options{
		Broker:      &brokerSettings,
		Transport:   &transportSettings,
		Config:      p.Settings.Sections,
		CertPEM:     doc.CertPEM,
		KeyPEM:      doc.KeyPEM,
		JWKS:        doc.JWKS,
		LimitMemory: ownProcess,
		Trace:       trace,
		TraceWrites: traceWrites,
	}
	if m := p.SimulatedMachine; m != nil {
		options.ListenPacket, options.ListenAdmin = m.ListenPacket, m.ListenAdmin
	}
	svc, err := service.New(options)
	if err != nil {
		return nil, fmt.Errorf("broker: %w", err)
	}
	ready, err := svc.Start(ctx)
	if err != nil {
		return nil, fmt.Errorf("broker: %w", err)
	}
	work := newWorkWatch(p, svc.Pressure, clock, ownProcess)
	return &localBroker{svc: svc, addr: ready.Addr, scopes: p.Scopes(), tracer: tracer, writes: writes, work: work}, nil
}

// Mark takes a snapshot of the connection statistics at the end of the warm-up.
func (b *localBroker) Mark(context.Context, int64) error {
	b.svc.Monitor().Mark()
	b.writes.mark()
	b.work.mark()
	return nil
}

// Counters returns the broker's message counts so far. It never fails.
func (b *localBroker) Counters(context.Context) (*role.ServerCounts, error) {
	stats := b.svc.Stats()
	return countsOf(&stats, b.scopes), nil
}

// Windows implements role.WindowSource. It never fails.
func (b *localBroker) Windows(context.Context) ([]role.Window, error) {
	return role.WindowsOf(b.svc.Monitor().Finals()), nil
}

// Stop shuts the broker down and returns its final statistics, even if the shutdown fails.
func (b *localBroker) Stop(ctx context.Context) (*role.Result, error) {
	work := b.work.stop()
	_, err := b.svc.Stop(ctx)
	stats := b.svc.Stats() // read after Stop to include the messages that Stop discarded
	result := &role.Result{
		Server: countsOf(&stats, b.scopes),
		Conns:  b.svc.Monitor().Timelines(),
		Traces: b.tracer.Result(),
		Work:   work,
		Writes: b.writes.result(),
	}
	return result, err
}

// countsOf converts the statistics of a Felix broker to the counters that a benchmark trial records.
// scopes lists the streams that the trial uses, in the order of their indexes.
func countsOf(s *broker.Stats, scopes []wire.Scope) *role.ServerCounts {
	c := &role.ServerCounts{Flow: flowOf(s.Flow), Ingress: ingressDropsOf(s, scopes)}
	for _, sub := range s.Subscriptions {
		counts := role.BrokerSubscription{
			ID:            sub.ID,
			Remote:        sub.Remote,
			DroppedQueue:  sub.DroppedQueue,
			DroppedWriter: sub.DroppedWriter,
			Discarded:     sub.DiscardedClosed,
			WriteNs:       sub.WriteNs,
		}
		if sub.Live { // a subscription that has ended holds nothing
			counts.Held = sub.Queued + sub.QueuedWriter
		}
		c.Subscriptions = append(c.Subscriptions, counts)
	}
	for _, checkpoint := range s.Checkpoints {
		c.Checkpoints = append(c.Checkpoints, checkpointOf(s, checkpoint))
	}
	for _, loop := range s.Wakeups {
		c.Loops = append(c.Loops, role.LoopCounts{Place: loop.Place, Wakeups: loop.Wakeups})
	}
	return c
}

// flowOf converts the number of messages that reached each stage in the broker. The record uses
// pointers because nil stands for a count that is unknown.
func flowOf(f broker.Flow) runrecord.Flow {
	return runrecord.Flow{
		Received:  new(int64(f.ReceivedMsgs)),
		Accepted:  new(int64(f.AcceptedMsgs)),
		Published: new(int64(f.PublishedMsgs)),
		Queued:    new(int64(f.QueuedMsgs)),
		Sent:      new(int64(f.SentMsgs)),
	}
}

// ingressDropsOf returns, per index in scopes, how many messages the broker dropped before they
// reached that stream.
func ingressDropsOf(s *broker.Stats, scopes []wire.Scope) map[uint32]uint64 {
	byScope := map[string]uint64{}
	for _, stream := range s.Streams {
		byScope[stream.Scope] = stream.IngressDroppedMsgs
	}
	byIndex := map[uint32]uint64{}
	for i, scope := range scopes {
		byIndex[uint32(i)] = byScope[scope.String()]
	}
	return byIndex
}

// checkpointOf converts the statistics of one checkpoint, a bounded queue in the broker where
// messages wait or are dropped. A limit of 0 means unlimited, and is left out of the result.
func checkpointOf(s *broker.Stats, c broker.Checkpoint) runrecord.Checkpoint {
	r := runrecord.Checkpoint{
		Number:    c.Number,
		Name:      c.Name,
		Policy:    c.Policy,
		BlockedNs: &c.BlockedNs,
		Dropped:   new(int64(c.Dropped)),
	}
	if c.Bound > 0 {
		r.BoundItems = &c.Bound
		r.HighWater = &c.HighWater
	}
	if c.BoundBytes > 0 {
		r.BoundBytes = &c.BoundBytes
		r.HighWaterBytes = &c.HighWaterBytes
	}
	if c.ConnBoundBytes > 0 {
		r.ConnBoundBytes = &c.ConnBoundBytes
		r.ConnHighWaterBytes = &c.ConnHighWaterBytes
	}
	// Only these two checkpoints can reject a publish.
	const (
		admission    = 3
		publishQueue = 4
	)
	if c.Number == admission || c.Number == publishQueue {
		r.Rejected = new(int64)
		for _, count := range s.Ingress.Counts {
			if count.Checkpoint == c.Number {
				*r.Rejected += int64(count.RejectedMsgs)
			}
		}
	}
	return r
}
