package trial

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"felix/client"
	"felix/internal/transport"
	"felix/internal/workload"
	"felix/latencydemo/internal/system"
)

// SimulatedBroker is a fake broker for testing the benchmark itself. It delays, loses, repeats and reorders batches exactly as
// configured, and records what it did, so the correct result of a trial is known. The rest of the trial runs the same code as
// with a real broker. The zero value delivers everything at once.
//
// Publishers and subscribers must run in the process that calls Run, and each stream must have exactly one subscriber.
type SimulatedBroker struct {
	// Delays lists the times from publish to delivery. The batches of each stream cycle through the list. Later batches wait
	// behind earlier batches.
	Delays []time.Duration
	Rate   float64 // messages/s that each stream delivers; 0 = no limit

	// Faults to inject. Batches are counted per stream from the end of the warm-up; 0 = never.
	LoseEvery   int // every n-th batch is lost
	RepeatEvery int // every n-th batch arrives twice
	SwapEvery   int // the first two of every n batches arrive in reverse order; publishers must not wait for acks

	// Served is an output, set when the trial ends: the delays and the rate actually achieved after the warm-up. On a busy
	// machine they differ slightly from Delays and Rate. Served stays empty if neither Delays nor Rate is set.
	Served Served
}

// Served holds a SimulatedBroker's own measurements of its deliveries.
type Served struct {
	Delays []time.Duration // from the publish to the delivery of each batch, in ascending order
	PerSec float64         // messages per second, from the first publish to the last delivery
}

// simulatedTarget is a SimulatedBroker as the system under test. Its record has the settings of Felix.
type simulatedTarget struct {
	felixTarget
	simulation *simulation // nil until Start
}

func (t *simulatedTarget) traits() Traits {
	traits := t.felixTarget.traits()
	traits.Stages = false
	return traits
}

func (t *simulatedTarget) describe() {
	t.felixTarget.describe()
	t.Description.Promise = nil
}

func (t *simulatedTarget) Start(context.Context, Runner) (brokerSide, *access, error) {
	t.simulation = newSimulation(t.Plan)
	return t.simulation, &access{}, nil
}

func (t *simulatedTarget) Publishers(context.Context, *access, *transport.Monitor, client.Trace) (system.Publishers, error) {
	return simulatedPublishers{t.simulation}, nil
}

func (t *simulatedTarget) Subscribers(context.Context, *access, *transport.Monitor, client.Trace) (system.Subscribers, error) {
	return simulatedSubscribers{t.simulation}, nil
}

// simulation is the state of a SimulatedBroker during one trial. The trial sees it as its broker
// (brokerSide), and the publishers see it as their client (system.Publisher).
type simulation struct {
	broker   *SimulatedBroker
	streams  []*simulatedStream
	warmedUp atomic.Bool
}

func newSimulation(p *Plan) *simulation {
	sim := &simulation{broker: p.Simulated}
	for range p.Case.AllStreams() {
		sim.streams = append(sim.streams, newSimulatedStream(p.Simulated, &sim.warmedUp))
	}
	return sim
}

// mark ends the warm-up, and so turns on the faults and the measurements.
func (sim *simulation) mark(context.Context, int64) error {
	sim.warmedUp.Store(true)
	return nil
}

// counters returns nil, because the trial must detect losses without the broker's help.
func (sim *simulation) counters(context.Context) (*serverCounts, error) { return nil, nil }

// stop fills in SimulatedBroker.Served, and returns no result of its own. It needs no lock, because
// the subscribers have ended by now.
func (sim *simulation) stop(context.Context) (*roleResult, error) {
	served := &sim.broker.Served
	var firstPublish, lastDelivery time.Time
	messages := 0
	for _, s := range sim.streams {
		if len(s.delays) == 0 {
			continue
		}
		if firstPublish.IsZero() || s.firstPublish.Before(firstPublish) {
			firstPublish = s.firstPublish
		}
		if s.lastDelivery.After(lastDelivery) {
			lastDelivery = s.lastDelivery
		}
		messages += s.messages
		served.Delays = append(served.Delays, s.delays...)
	}
	slices.Sort(served.Delays)
	if messages > 0 {
		served.PerSec = float64(messages) / lastDelivery.Sub(firstPublish).Seconds()
	}
	return nil, nil
}

// PublishFunc accepts a batch. It blocks while the stream is full. The ack follows when the
// subscriber has read the batch.
func (sim *simulation) PublishFunc(
	ctx context.Context, stream int, sizes []int, fill func([][]byte), acks workload.Acks,
) (system.Ack, error) {
	publishedAt := time.Now()
	s := sim.streams[stream]
	var b *simulatedBatch
	select {
	case b = <-s.free:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	b.publishedAt = publishedAt
	b.ack = nil
	b.payloads = b.buffer.Make(sizes, fill)
	if acks == workload.AcksNone {
		s.queue <- b // never blocks: the queue has room for all batches of the stream
		return system.Accepted, nil
	}
	ack := &simulatedAck{done: make(chan struct{})}
	b.ack = ack
	s.queue <- b
	return ack, nil
}

// Adapters from a simulation to system.Publishers and system.Subscribers.
type (
	simulatedPublishers  struct{ *simulation }
	simulatedSubscribers struct{ *simulation }
)

func (p simulatedPublishers) Publisher(int) system.Publisher { return p.simulation }
func (p simulatedPublishers) Flush(context.Context) error    { return nil }
func (p simulatedPublishers) Close(context.Context) error    { return nil }

func (p simulatedSubscribers) Subscribe(_ context.Context, stream, _ int) (system.Subscription, error) {
	return p.streams[stream], nil
}

func (p simulatedSubscribers) Close(context.Context) error {
	for _, s := range p.streams {
		s.alarm.Close()
	}
	return nil
}
